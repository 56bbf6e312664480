// SPDX-License-Identifier: Apache-2.0

package api

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// metricsHandler returns the handler that serves the metrics in Prometheus' text format, or in the
// OpenMetrics format if the client asks for it. Each server has its own registry.
func (s *Server) metricsHandler() http.HandlerFunc {
	registry := prometheus.NewRegistry()
	registry.MustRegister(
		newCollector(s),
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{EnableOpenMetrics: true}).ServeHTTP
}

// metric describes one metric. Each of its values has the labels scope and name, and the additional
// labels.
type metric struct {
	name, help string
	counter    bool
	labels     []string
	// collect calls send for each value that the metric has at an instant. It passes the values of
	// the additional labels in their order.
	collect func(v *view, now cluster.Instant, send func(x float64, labels ...string))
}

// allMetrics returns the metrics of a server, other than those of the Go runtime and of the
// process.
func allMetrics(certificates func() map[string]time.Time) []metric {
	var all []metric
	for _, g := range append(patroniGauges(), ownGauges()...) {
		all = append(all, g.asMetric())
	}
	return append(append(all, labelledMetrics()...), certificateMetric(certificates))
}

// gauge describes a metric without additional labels. The function value returns false if the
// metric has no value at that instant.
type gauge struct {
	name, help string
	counter    bool
	value      func(*view, cluster.Instant) (float64, bool)
}

func (g gauge) asMetric() metric {
	return metric{
		name: g.name, help: g.help, counter: g.counter,
		collect: func(v *view, now cluster.Instant, send func(float64, ...string)) {
			if x, ok := g.value(v, now); ok {
				send(x)
			}
		},
	}
}

// collector reads the latest snapshot when Prometheus asks for the metrics.
type collector struct {
	server  *Server
	metrics []metric
	descs   []*prometheus.Desc
}

func newCollector(s *Server) *collector {
	c := &collector{server: s, metrics: allMetrics(s.config.Certificates)}
	for _, m := range c.metrics {
		labels := append([]string{"scope", "name"}, m.labels...)
		c.descs = append(c.descs, prometheus.NewDesc(m.name, m.help, labels, nil))
	}
	return c
}

// Describe sends the descriptions of all metrics.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range c.descs {
		out <- d
	}
}

// Collect sends the values from the latest snapshot. Before the first snapshot it sends nothing.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	v := c.server.currentView()
	if v == nil {
		return
	}
	now := c.server.config.Now()
	for i, m := range c.metrics {
		kind := prometheus.GaugeValue
		if m.counter {
			kind = prometheus.CounterValue
		}
		m.collect(v, now, func(x float64, labels ...string) {
			all := []string{v.Cluster, v.Name}
			for _, l := range labels {
				all = append(all, strings.ToValidUTF8(l, "?"))
			}
			out <- prometheus.MustNewConstMetric(c.descs[i], kind, x, all...)
		})
	}
}

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// versionNumber encodes a version as Patroni does: "4.1.2" becomes 40102. It ignores suffixes.
func versionNumber(version string) float64 {
	n := 0
	version = strings.TrimPrefix(version, "v")
	for i, part := range append(strings.SplitN(version, ".", 3), "0", "0")[:3] {
		digits := part[:len(part)-len(strings.TrimLeft(part, "0123456789"))]
		x, err := strconv.Atoi(digits)
		if err != nil {
			x = 0
		}
		n += x * [3]int{10000, 100, 1}[i]
	}
	return float64(n)
}
