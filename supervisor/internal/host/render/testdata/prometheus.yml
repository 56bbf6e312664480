# /etc/prometheus/pgvigil/demo.yml: the members of the cluster "demo", for Prometheus.
# When you add or remove a member, print this file again. Prometheus finds the change by itself.

- targets: ["10.0.0.1:8008"]
  labels: {scope: "demo", name: "mdw", __scheme__: http}
- targets: ["10.0.0.2:8008"]
  labels: {scope: "demo", name: "standby", __scheme__: http}
- targets: ["10.0.0.3:8008"]
  labels: {scope: "demo", name: "standby1", __scheme__: http}
