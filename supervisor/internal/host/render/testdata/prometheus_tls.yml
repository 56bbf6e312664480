# /etc/prometheus/pgvigil/uneven.yml: the members of the cluster "uneven", for Prometheus.
# When you add or remove a member, print this file again. Prometheus finds the change by itself.

- targets: ["[fd00:1::1]:9008"]
  labels: {scope: "uneven", name: "a", __scheme__: https}
- targets: ["localhost:8008"]
  labels: {scope: "uneven", name: "b", __scheme__: https}
