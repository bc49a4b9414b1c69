package main

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/phantomdb/phantomdb/harness/exposition"
	"github.com/phantomdb/phantomdb/harness/internal/cli"
	"github.com/phantomdb/phantomdb/harness/internal/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// patient are levels that a busy machine holds as well.
const patient = "--timeout=1m --p99=1h --lag=1h --errors=1"

// proberOf is a prober of the nodes that arguments name.
func proberOf(t *testing.T, args ...string) *prober {
	t.Helper()
	c := &cli.Console{Out: &clitest.Buffer{}, Err: &clitest.Buffer{}, Getenv: func(string) string { return "" }}
	config, err := readProbeConfig(c, probeCommand(), args)
	require.NoError(t, err)
	return newProber(config)
}

// exposed returns a probe's Prometheus metrics.
func exposed(t *testing.T, p *prober) map[string]*dto.MetricFamily {
	t.Helper()
	var text strings.Builder
	e := exposition.NewWriter(&text)
	p.tally.expose(e)
	require.NoError(t, e.Flush())
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(text.String()))
	require.NoError(t, err, text.String())
	return families
}

// TestProbe has a probe watch a node, by two connections as if there were two.
func TestProbe(t *testing.T) {
	at, _ := serving(t)
	args := append([]string{"probe", at["sql"], at["sql"], "--rate=50", "--for=400ms", "--json"}, strings.Fields(patient)...)
	out, errs, status := phantom(t, clitest.NoGo, args...)
	require.Zero(t, status, out+errs)
	var f probeFindings
	require.NoError(t, json.Unmarshal([]byte(out), &f), out)
	require.Empty(t, f.Missed)
	require.Len(t, f.Nodes, 2)
	var done uint64
	for _, n := range f.Nodes {
		require.Equal(t, at["sql"], n.Name)
		require.EqualValues(t, 10, n.Done+n.Failed, "as many as were to start, however long they took")
		done += n.Done
	}
	require.EqualValues(t, done, f.Kinds[kindConnect].Count+f.Kinds[kindWrite].Count+f.Kinds[kindRead].Count)
	out, errs, _ = sqlWith(t, "select count(*) as rows from phantom_probe", at["sql"])
	require.Equal(t, "rows\n   0\n(1 row)\n", out, errs)

	t.Run("lost", func(t *testing.T) { probeLoses(t, at["sql"]) })
	t.Run("reconnect", func(t *testing.T) { probeReconnects(t, at["sql"]) })
	t.Run("alerts", func(t *testing.T) {
		requireAlertMetricsExist(t, scrape(t, at["http"]), exposed(t, proberOf(t, at["sql"])))
	})
}

// probeLoses deletes the writes of a probe.
func probeLoses(t *testing.T, at string) {
	p := proberOf(t, at, at, "--timeout=1m", "--lag=1ns")
	ask := func(node, turn int) {
		t.Helper()
		_, err := p.probeOnce(t.Context(), node, turn)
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
	require.Zero(t, p.tally.stale+p.tally.lost)
	take("update phantom_probe set writes = 1")
	ask(1, read)
	require.EqualValues(t, 1, p.tally.stale)
	ask(0, write)
	require.EqualValues(t, 1, p.tally.lost)
	ask(0, write)
	require.EqualValues(t, 1, p.tally.lost, "it is reported once")
	take("delete from phantom_probe")
	take("insert into phantom_probe values ('killed', 1, now() - interval '31 days'), ('running', 1, now())")
	p.deleteRows(t.Context())
	left, errs, _ := sqlWith(t, "delete from phantom_probe returning id", at)
	require.Contains(t, left, "running", errs)
	require.NotContains(t, left, "killed")
	require.EqualValues(t, 4, p.tally.lost)
	f := p.tally.findings(p.config)
	require.Equal(t, cli.StatusMiss, f.Status)
	require.Contains(t, f.Missed, "4 writes were acknowledged and are gone")
	require.Contains(t, f.Missed, "1 read did not see a write to another node that was acknowledged more than 1ns before")
}

// probeReconnects lets a connection exceed its maximum age.
func probeReconnects(t *testing.T, at string) {
	p := proberOf(t, at, "--timeout=1m", "--reconnect=1h")
	defer p.deleteRows(t.Context())
	for turn, want := range []probeKind{kindConnect, kindRead, kindWrite, kindConnect} {
		if turn == 3 {
			p.nodes[0].connectedAt -= time.Hour
		}
		kind, err := p.probeOnce(t.Context(), 0, turn)
		require.NoError(t, err)
		require.Equal(t, want, kind, turn)
	}
}

// requireAlertMetricsExist requires that a node or a probe exports every metric that an alert uses.
func requireAlertMetricsExist(t *testing.T, node, probe map[string]*dto.MetricFamily) {
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert, Expr         string
				Labels, Annotations map[string]string
			}
		}
	}
	text, err := os.ReadFile("deploy/alerts.yaml")
	require.NoError(t, err)
	require.NoError(t, yaml.Unmarshal(text, &file))
	require.Len(t, file.Groups, 2)
	for i, g := range file.Groups {
		there := []map[string]*dto.MetricFamily{node, probe}[i]
		for _, r := range g.Rules {
			names := regexp.MustCompile(`\bphantom\w+`).FindAllString(r.Expr, -1)
			require.NotEmpty(t, names, r.Alert)
			for _, name := range names {
				f := there[regexp.MustCompile(`_(bucket|count)$`).ReplaceAllString(name, "")]
				require.NotNil(t, f, "%s goes by %s", r.Alert, name)
				require.NotEmpty(t, f.GetMetric(), name)
			}
			require.Contains(t, []string{"page", "ticket"}, r.Labels["severity"], r.Alert)
			require.NotEmpty(t, r.Annotations["summary"], r.Alert)
			require.NotEmpty(t, r.Annotations["description"], r.Alert)
		}
	}
}

// A server accepts connections and never responds. The probe does not send it the missed operations later.
func TestProbeOfAServerThatStopsAnswering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := proberOf(t, "postgres://me@192.0.2.1/?sslmode=disable", "--rate=10", "--for=1m", "--timeout=5s")
		var mu sync.Mutex
		var ends []net.Conn
		p.nodes[0].config.DialFunc = func(context.Context, string, string) (net.Conn, error) {
			mu.Lock()
			defer mu.Unlock()
			here, there := net.Pipe()
			ends = append(ends, there)
			return here, nil
		}
		p.run(t.Context())
		for _, c := range ends {
			_ = c.Close()
		}
		require.Len(t, ends, 13, "one in 5 s, until the last operation has failed")
		f := p.tally.findings(p.config)
		require.Equal(t, cli.StatusMiss, f.Status)
		require.Equal(t, []string{"600 of 600 operations failed, expected at most 1 %"}, f.Missed)
		require.Len(t, f.Errors, 1)
		require.Equal(t, "timeout", f.Errors[0].Class)
		require.GreaterOrEqual(t, f.Down, time.Minute)
	})
}

// A database is down while no node serves, and not before.
func TestProbeDownTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := proberOf(t, "a:1", "b:1")
		second := func(n int) time.Duration { return time.Duration(n) * time.Second }
		time.Sleep(second(5))
		p.tally.recordSuccess(1, kindRead, second(4))
		p.tally.recordFailure(0, second(1), &pgconn.PgError{Severity: "ERROR", Message: "retry", Code: "40001"})
		time.Sleep(second(5))
		require.Zero(t, p.tally.downtime(), "the other node serves")
		p.tally.recordFailure(1, second(7), errors.New("reset"))
		p.tally.recordFailure(0, second(8), errors.New("reset"))
		require.Equal(t, second(3), p.tally.downtime())
		time.Sleep(second(1))
		p.tally.recordSuccess(0, kindWrite, second(11))
		time.Sleep(second(1))
		require.Equal(t, second(4), p.tally.downtime())
		p.tally.recordFailure(0, second(9), errors.New("reset"))
		time.Sleep(second(1))
		require.Equal(t, second(6), p.tally.downtime(), "what was counted is not counted again")
		f := p.tally.findings(p.config)
		require.Equal(t, []classTally{{"40", 1, "ERROR: retry (SQLSTATE 40001)"}, {"connection", 3, "reset"}}, f.Errors)
		var out clitest.Buffer
		f.write(&cli.Console{Out: &out})
		require.Contains(t, out.String(), "no node served for 6 s\n")
		require.Contains(t, out.String(), "missed: 4 of 6 operations failed, expected at most 1 %\n")
	})
}

func TestProbeOfNothing(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out clitest.Buffer
	c := &cli.Console{Out: &out, Err: &clitest.Buffer{}, Getenv: func(string) string { return "" }}
	require.Equal(t, cli.StatusMissing, dispatch(ctx, c, []string{"probe", "127.0.0.1:1", "--http=127.0.0.1:0"}))
	require.Contains(t, out.String(), "no read and no write was timed\n")
}

// A probe that only connects, or whose operations all fail, does not pass.
func TestProbeThatTimesNothing(t *testing.T) {
	for name, note := range map[string]func(*tally){
		"connects": func(l *tally) { l.recordSuccess(0, kindConnect, 0) },
		"fails":    func(l *tally) { l.recordFailure(0, 0, errors.New("reset")) },
	} {
		p := proberOf(t, "a:1", "--errors=1")
		note(p.tally)
		require.Equal(t, cli.StatusMissing, p.tally.findings(p.config).Status, name)
		p.tally.recordSuccess(0, kindRead, 0)
		require.Zero(t, p.tally.findings(p.config).Status, name)
	}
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
