package serve

import (
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb"
	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/base/exposition"
	"github.com/phantomdb/phantomdb/harness/internal/command/probe"
	"github.com/phantomdb/phantomdb/harness/measure"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

const metricsPage = `# Metrics

Generated from the code: 'go test ./harness/internal/node/serve -run TestMetricsPage -rewrite'.

'phantom serve' and 'phantom probe' serve these metrics in Prometheus format, at '/metrics' of their '--http' address.

## Node

%s
## Process and machine

A node omits those that its operating system does not provide. Each help text also names the source of the value.

%s
## Probe

%s`

// docs/reference/metrics.md has every metric of a node and of a probe.
func TestMetricsPage(t *testing.T) {
	node := scrape(t, startServer(t).routes().ServeHTTP)
	maps.Copy(node, scrape(t, func(w http.ResponseWriter, _ *http.Request) { // these exist only during an outage, and with other nodes
		e := exposition.NewWriter(w)
		exposeAvailability(e, &cluster.Status{Shards: []cluster.ShardStatus{{Unavailable: "no leader"}}})
		exposeCalls(e, map[string]uint64{"txn.get": 1})
		require.NoError(t, e.Flush())
	}))

	// The page must not depend on the meters of this machine.
	process := map[string]*dto.MetricFamily{}
	for name, help := range processHelp {
		kind := dto.MetricType_GAUGE
		if strings.HasSuffix(name, "_total") {
			kind = dto.MetricType_COUNTER
		}
		process[name] = &dto.MetricFamily{Type: &kind, Help: &help}
		if served, ok := node[name]; ok {
			require.Equal(t, kind, served.GetType(), name)
			require.Contains(t, served.GetHelp(), help)
			delete(node, name)
		}
	}

	prober := scrape(t, failedProbe(t).Routes().ServeHTTP)
	page := fmt.Sprintf(strings.ReplaceAll(metricsPage, "'", "`"), metricsTable(node), metricsTable(process), metricsTable(prober))
	clitest.Page(t, "../../../../docs/reference/metrics.md", page)
}

// startServer returns a server with a running node, and without SQL and HTTP listeners.
func startServer(t *testing.T, flags ...string) *server {
	t.Helper()
	s, err := serveWith(t, nil, "", append(flags, "--data", t.TempDir(), "--listen", "127.0.0.1:0", "--memory", "256MiB", "--clock-bound", "30ms")...)
	require.NoError(t, err)
	n := &server{config: s, meters: measure.OpenMeters()}
	t.Cleanup(func() { require.NoError(t, n.meters.Close()) })
	n.reading = n.meters.NewSnapshot()
	n.node, err = phantomdb.Start(t.Context(), s.node)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.node.Close()) })
	n.sql, err = pgwire.New(n.node.Engine(), s.sqlOptions())
	require.NoError(t, err)
	n.useExpiries([]expiry{{"node.crt", time.Now(), time.Now().Add(time.Hour)}})
	n.ready.Store(true)
	return n
}

// failedProbe returns a prober whose only operation has timed out, so that its metric of errors has a sample.
func failedProbe(t *testing.T) *probe.Prober {
	t.Helper()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer silent.Close()
	c := &cli.Console{Getenv: func(string) string { return "" }}
	config, err := probe.ReadConfig(c, probe.Command(), []string{silent.Addr().String(), "--for=1ms", "--timeout=1ms"})
	require.NoError(t, err)
	p := probe.New(config)
	p.Run(t.Context())
	return p
}

// scrape returns the metrics that a handler serves, by name.
func scrape(t *testing.T, serve http.HandlerFunc) map[string]*dto.MetricFamily {
	t.Helper()
	w := httptest.NewRecorder()
	serve(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://127.0.0.1/metrics", nil))
	parser := expfmt.NewTextParser(model.LegacyValidation)
	text := w.Body.String()
	families, err := parser.TextToMetricFamilies(w.Body)
	require.NoError(t, err)
	require.Len(t, families, strings.Count(text, "# HELP "), "the parser drops a metric without samples")
	return families
}

// With the parameter, a node omits just the metrics for which it would ask others.
func TestOwnMetrics(t *testing.T) {
	routes := startServer(t).routes()
	own := scrape(t, func(w http.ResponseWriter, r *http.Request) {
		r.URL.RawQuery = "node"
		routes.ServeHTTP(w, r)
	})
	omitted := slices.DeleteFunc(slices.Sorted(maps.Keys(scrape(t, routes.ServeHTTP))), func(name string) bool { return own[name] != nil })
	require.Equal(t, []string{
		"phantomdb_last_backup_timestamp_seconds", "phantomdb_links_broken", "phantomdb_nodes_lagging", "phantomdb_ready", "phantomdb_shards",
		"phantomdb_shards_unavailable", "phantomdb_shards_under_replicated",
	}, omitted)
}

// metricsTable returns a Markdown table of metrics, sorted by name.
func metricsTable(families map[string]*dto.MetricFamily) string {
	table := "| metric | type | labels | help |\n|---|---|---|---|\n"
	for _, name := range slices.Sorted(maps.Keys(families)) {
		f := families[name]
		labels := map[string]bool{}
		for _, m := range f.GetMetric() {
			for _, l := range m.GetLabel() {
				labels["`"+l.GetName()+"`"] = true
			}
		}
		table += fmt.Sprintf("| `%s` | %s | %s | %s |\n", name, strings.ToLower(f.GetType().String()), strings.Join(slices.Sorted(maps.Keys(labels)), ", "), f.GetHelp())
	}
	return table
}
