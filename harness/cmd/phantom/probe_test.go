package main

import (
	"context"
	"encoding/json"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/command/probe"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// patient are levels that a busy machine holds as well.
const patient = "--timeout=1m --p99=1h --lag=1h --errors=1"

// proberOf is a prober of the nodes that arguments name.
func proberOf(t *testing.T, args ...string) *probe.Prober {
	t.Helper()
	c := &cli.Console{Out: &clitest.Buffer{}, Err: &clitest.Buffer{}, Getenv: func(string) string { return "" }}
	config, err := probe.ReadConfig(c, probe.Command(), args)
	require.NoError(t, err)
	return probe.New(config)
}

// exposed returns a probe's Prometheus metrics.
func exposed(t *testing.T, p *probe.Prober) map[string]*dto.MetricFamily {
	t.Helper()
	web := httptest.NewServer(p.Routes())
	defer web.Close()
	return scrape(t, web.Listener.Addr().String())
}

// TestProbe has a probe watch a node, by two connections as if there were two.
func TestProbe(t *testing.T) {
	at, _ := serving(t)
	args := append([]string{"probe", at["sql"], at["sql"], "--rate=50", "--for=400ms", "--json"}, strings.Fields(patient)...)
	out, errs, status := phantom(t, clitest.NoGo, args...)
	require.Zero(t, status, out+errs)
	var f probe.Findings
	require.NoError(t, json.Unmarshal([]byte(out), &f), out)
	require.Empty(t, f.Missed)
	require.Len(t, f.Nodes, 2)
	var done uint64
	for _, n := range f.Nodes {
		require.Equal(t, at["sql"], n.Name)
		require.EqualValues(t, 10, n.Done+n.Failed, "as many as were to start, however long they took")
		done += n.Done
	}
	require.EqualValues(t, done, f.Kinds[probe.KindConnect].Count+f.Kinds[probe.KindWrite].Count+f.Kinds[probe.KindRead].Count)
	out, errs, _ = sqlWith(t, "select count(*) as rows from phantom_probe", at["sql"])
	require.Equal(t, "rows\n   0\n(1 row)\n", out, errs)

	t.Run("lost", func(t *testing.T) { probeLoses(t, at["sql"]) })
	t.Run("reconnect", func(t *testing.T) { probeReconnects(t, at["sql"]) })
	t.Run("buckets", func(t *testing.T) {
		bounds := func(f *dto.MetricFamily) (list []float64) {
			for _, b := range f.GetMetric()[0].GetHistogram().GetBucket() {
				list = append(list, b.GetUpperBound())
			}
			return list
		}
		require.Equal(t, bounds(scrape(t, at["http"])["phantomdb_sql_statement_seconds"]), bounds(exposed(t, proberOf(t, at["sql"]))["phantomdb_probe_seconds"]))
	})
}

// probeLoses deletes the writes of a probe.
func probeLoses(t *testing.T, at string) {
	p := proberOf(t, at, at, "--timeout=1m", "--lag=1ns")
	ask := func(node, turn int) {
		t.Helper()
		_, err := p.ProbeOnce(t.Context(), node, turn)
		require.NoError(t, err)
	}
	take := func(statement string) {
		t.Helper()
		_, errs, status := sqlWith(t, statement, at)
		require.Zero(t, status, errs)
	}
	const write, read = 0, 1
	ask(0, write)
	ask(0, write)
	ask(1, read)
	require.Zero(t, p.Findings().Stale+p.Findings().Lost)
	take("update phantom_probe set writes = 1")
	ask(1, read)
	require.EqualValues(t, 1, p.Findings().Stale)
	ask(0, write)
	require.EqualValues(t, 1, p.Findings().Lost)
	ask(0, write)
	require.EqualValues(t, 1, p.Findings().Lost, "it is reported once")
	take("delete from phantom_probe")
	take("insert into phantom_probe values ('killed', 1, now() - interval '31 days'), ('running', 1, now())")
	p.DeleteRows(t.Context())
	left, errs, _ := sqlWith(t, "delete from phantom_probe returning id", at)
	require.Contains(t, left, "running", errs)
	require.NotContains(t, left, "killed")
	require.EqualValues(t, 4, p.Findings().Lost)
	f := p.Findings()
	require.Equal(t, cli.StatusMiss, f.Status)
	require.Contains(t, f.Missed, "4 writes were acknowledged and are gone")
	require.Contains(t, f.Missed, "1 read did not see a write to another node that was acknowledged more than 1ns before")
}

// probeReconnects lets a connection exceed its maximum age.
func probeReconnects(t *testing.T, at string) {
	for reconnect, kinds := range map[string][]probe.Kind{"1h": {probe.KindConnect, probe.KindRead, probe.KindWrite}, "20ms": {probe.KindConnect, probe.KindConnect}} {
		p := proberOf(t, at, "--timeout=1m", "--rate=100", "--reconnect="+reconnect)
		for turn, want := range kinds {
			kind, err := p.ProbeOnce(t.Context(), 0, turn)
			require.NoError(t, err)
			require.Equal(t, want, kind, "--reconnect=%s, turn %d", reconnect, turn)
			time.Sleep(20 * time.Millisecond)
		}
		p.DeleteRows(t.Context())
	}
}

func TestProbeOfNothing(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out clitest.Buffer
	c := &cli.Console{Out: &out, Err: &clitest.Buffer{}, Getenv: func(string) string { return "" }}
	require.Equal(t, cli.StatusMissing, dispatch(ctx, c, []string{"probe", "127.0.0.1:1", "--http=127.0.0.1:0"}))
	require.Contains(t, out.String(), "no read and no write was timed\n")
}

func TestProbeReportsAllInvalidFlags(t *testing.T) {
	_, errs, status := phantom(t, clitest.NoGo, "probe", "--rate=0", "--for=-1s", "--errors=2", "--p99=0s", "--http=0.0.0.0:80")
	require.Equal(t, cli.StatusBadInput, status)
	for _, want := range []string{"no addresses: ", "--for is -1s", "--errors is 2, ", "--p99 is 0s", "--http is 0.0.0.0:80, expected a loopback address"} {
		require.Contains(t, errs, want)
	}
	for args, want := range map[string]string{
		"db:1 --rate=101": "--rate is 101, expected at most 100", "db:1 --rate=NaN": "--rate is NaN, ", "db:1 db:2 --rate=1 --reconnect=2s --for=1ms": "--reconnect is 2s, expected above 2s", "db:1,db:2": "db:1 and db:2 in one address: expected an argument for each node",
		"db:x": "cannot parse", "--nodes=db:1,,": "expected names",
	} {
		_, errs, status := phantom(t, clitest.NoGo, append([]string{"probe"}, strings.Fields(args)...)...)
		require.Equal(t, cli.StatusBadInput, status)
		require.Contains(t, errs, want)
	}
}

// Any server will do that speaks PostgreSQL's protocol.
func TestProbeOfPostgreSQL(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	at := postgres.Need(t).Address()
	out, errs, status := phantom(t, clitest.NoGo, append([]string{"probe", at, at, "--rate=50", "--for=200ms"}, strings.Fields(patient)...)...)
	require.Zero(t, status, out+errs)
	require.Contains(t, out, "all service levels held\n")
}
