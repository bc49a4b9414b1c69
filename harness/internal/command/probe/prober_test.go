package probe

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
)

// A server accepts connections and never responds. The probe does not send it the missed operations later.
func TestProbeOfAServerThatStopsAnswering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := testProber(t, "postgres://me@192.0.2.1/?sslmode=disable", "--rate=10", "--for=1m", "--timeout=5s")
		var mu sync.Mutex
		var ends []net.Conn
		p.nodes[0].config.DialFunc = func(context.Context, string, string) (net.Conn, error) {
			mu.Lock()
			defer mu.Unlock()
			here, there := net.Pipe()
			ends = append(ends, there)
			return here, nil
		}
		p.Run(t.Context())
		for _, c := range ends {
			_ = c.Close()
		}
		require.Len(t, ends, 13, "one in 5 s, until the last operation has failed")
		f := p.Findings()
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
		p := testProber(t, "a:1", "b:1")
		second := func(n int) time.Duration { return time.Duration(n) * time.Second }
		time.Sleep(second(5))
		p.tally.recordSuccess(1, KindRead, second(4))
		p.tally.recordFailure(0, KindWrite, second(1), &pgconn.PgError{Severity: "ERROR", Message: "retry", Code: "40001"})
		time.Sleep(second(5))
		require.Zero(t, p.tally.downtime(), "the other node serves")
		p.tally.recordFailure(1, KindWrite, second(7), errors.New("reset"))
		p.tally.recordFailure(0, KindWrite, second(8), errors.New("reset"))
		require.Equal(t, second(3), p.tally.downtime())
		time.Sleep(second(1))
		p.tally.recordSuccess(0, KindWrite, second(11))
		time.Sleep(second(1))
		require.Equal(t, second(4), p.tally.downtime())
		p.tally.recordFailure(0, KindWrite, second(9), errors.New("reset"))
		time.Sleep(second(1))
		require.Equal(t, second(6), p.tally.downtime(), "what was counted is not counted again")
		f := p.Findings()
		require.Equal(t, []classTally{{"40", 1, "ERROR: retry (SQLSTATE 40001)"}, {"connection", 3, "reset"}}, f.Errors)
		var out clitest.Buffer
		f.document().Print(&cli.Console{Out: &out})
		require.Contains(t, out.String(), "no node served for 6 s\n")
		require.Contains(t, out.String(), "missed: 4 of 6 operations failed, expected at most 1 %\n")
	})
}

// A probe that only connects, or whose operations all fail, does not pass.
func TestProbeThatTimesNothing(t *testing.T) {
	for name, note := range map[string]func(*tally){
		"connects": func(l *tally) { l.recordSuccess(0, KindConnect, 0) },
		"fails":    func(l *tally) { l.recordFailure(0, KindWrite, 0, errors.New("reset")) },
	} {
		p := testProber(t, "a:1", "--errors=1")
		note(p.tally)
		require.Equal(t, cli.StatusMissing, p.Findings().Status, name)
		p.tally.recordSuccess(0, KindRead, 0)
		require.Zero(t, p.Findings().Status, name)
	}
}

// testProber returns a prober of the nodes that arguments name.
func testProber(t *testing.T, args ...string) *Prober {
	t.Helper()
	config, err := ReadConfig(&cli.Console{Getenv: func(string) string { return "" }}, Command(), args)
	require.NoError(t, err)
	return New(config)
}
