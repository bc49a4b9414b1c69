package sqlload

import (
	"context"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadrun"
)

// A mockServer answers each simple query with one value, or with an error if it returns a SQLSTATE.
type mockServer func(sql string) (value, sqlState string)

func (s mockServer) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	go s.serve(server)
	return client, nil
}

func (s mockServer) serve(conn net.Conn) {
	defer conn.Close()
	b := pgproto3.NewBackend(conn, conn)
	m, _ := b.ReceiveStartupMessage()
	if _, ok := m.(*pgproto3.StartupMessage); !ok {
		return
	}
	for b.Send(&pgproto3.AuthenticationOk{}); ; {
		b.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		if b.Flush() != nil {
			return
		}
		m, _ := b.Receive()
		q, ok := m.(*pgproto3.Query)
		if !ok {
			return
		}
		value, state := "", "0A000"
		if !strings.Contains(q.String, "pg_database_size") {
			value, state = s(q.String)
		}
		if state != "" {
			b.Send(&pgproto3.ErrorResponse{Severity: "ERROR", Code: state, Message: "planted <b>\x1b[2J"})
			continue
		}
		b.Send(&pgproto3.RowDescription{Fields: []pgproto3.FieldDescription{{Name: []byte("a")}}})
		b.Send(&pgproto3.DataRow{Values: [][]byte{[]byte(value)}})
		b.Send(&pgproto3.CommandComplete{CommandTag: []byte("SELECT 1")})
	}
}

// load runs the script order, a single insert, against the server.
func (s mockServer) load(t *testing.T, args ...string) (out string, r *loadresult.Result) {
	script := filepath.Join(t.TempDir(), "order.sql")
	require.NoError(t, os.WriteFile(script, []byte("insert;\n"), 0o600))
	return loadMock(t, s.dial, append(args, script)...)
}

// taking returns a server whose statements take a fixed time.
func taking(d time.Duration) mockServer {
	return func(string) (string, string) {
		time.Sleep(d)
		return "0", ""
	}
}

// failing returns a server that fails n of ten statements.
func failing(n int64, sqlState string) mockServer {
	var count atomic.Int64
	return func(string) (string, string) {
		if count.Add(1)%10 < n {
			return "", sqlState
		}
		return "0", ""
	}
}

// readSamples reads the benchmark text in an output, as phantom check does.
func readSamples(t *testing.T, out string) *results.Set {
	path := filepath.Join(t.TempDir(), "out.txt")
	require.NoError(t, os.WriteFile(path, []byte(out[strings.Index(out, "goos: "):]), 0o600))
	return results.ReadFiles(path)
}

func TestFailuresReachTheVerdict(t *testing.T) {
	out, r := failing(9, "23505").load(t, "--rate=100", "--level=p99 < 20ms")
	require.Equal(t, cli.StatusMiss, r.Verdict().Status, out)
	require.Regexp(t, `p99 < 20ms: (89|90)[.0-9]* % failed`, out)

	out, r = failing(9, "23505").load(t, "--rate=100")
	require.Equal(t, cli.StatusMiss, r.Verdict().Status, out)
	require.Regexp(t, `order errors < 1%: (89|90)[.0-9]* % failed`, r.Verdict().Headline)

	for _, n := range []int64{1, 10} {
		out, r = failing(n, "XX000").load(t, "--rate=100")
		require.Equal(t, cli.StatusMiss, r.Verdict().Status, out)
		require.Contains(t, out, "\nFAIL\n")
		require.Contains(t, r.Verdict().Headline, "the server reported an internal error")
	}
}

// The server can do 10 transactions a second, and is asked for 100.
func TestOverloadIsReported(t *testing.T) {
	out, r := taking(100*time.Millisecond).load(t, "-c=1", "--rate=100", "--for=5s")
	require.Equal(t, cli.StatusMiss, r.Verdict().Status)
	require.Regexp(t, `\n100/s +(9|10)[0-9][.0-9]* +(10|9\.9[0-9]*) .* overloaded: `, out, "asked and done")

	out, r = taking(100*time.Millisecond).load(t, "-c=1", "--rate=100", "--for=1m")
	x := r.Measurements[0].Result
	require.InDelta(t, 100, x.OfferedRate(), 10, "of the part of the schedule that ran")
	require.Contains(t, out, fmt.Sprintf("dropped: %d transactions", x.Dropped))
	set := readSamples(t, out)
	require.Len(t, set.Samples, 1)
	require.True(t, set.Samples[0].Invalid)
	require.Contains(t, set.Skips[0].Why, "overloaded: ")
	require.Regexp(t, `ops/s\t1 invalid\t0\.[89][0-9]* errors/op\n`, out)
}

// Without a rate, the command measures the capacity and then shares of it.
func TestCurve(t *testing.T) {
	loads := func(r *loadresult.Result) (all []string) {
		for _, m := range r.Measurements {
			all = append(all, m.Load)
		}
		return all
	}
	page := filepath.Join(t.TempDir(), "page.html")
	out, r := taking(20*time.Millisecond).load(t, "-c=4", "--level=p99 < 41ms", "--page="+page)
	require.Zero(t, r.Verdict().Status, out)
	require.Equal(t, []string{"", "0.1", "0.3", "0.5", "0.7", "0.9"}, loads(r))
	require.InDelta(t, 200, r.Measurements[0].Result.Rate(), 1)
	for i, share := range loadrun.CurveShares {
		require.InEpsilon(t, 200*share, r.Measurements[i+1].Result.OfferedRate(), 0.2)
	}
	require.Regexp(t, `\n10 % .* not judged: p99 needs 1000 transactions\n(.*\n)*90 % .*  missed p99 < 41ms: measured`, out)
	require.Contains(t, r.Verdict().Headline, "The capacity is 200 transactions per second, and the server keeps up with")
	chart := readPage(t, page).ByLoad
	require.InEpsilonSlice(t, []float64{20, 60, 100, 140, 180}, chart.Rates, 0.2)
	require.InDelta(t, 200, chart.Lines[0].Capacity, 1)
	require.InEpsilon(t, 20e6, chart.Lines[0].Nanos[0], 0.02)
	require.True(t, math.IsNaN(chart.Lines[1].Nanos[0]), "too few for a p99")
	require.Greater(t, chart.Lines[1].Nanos[4], 41e6)

	for _, m := range r.Measurements[1:] {
		m.Result.Invalid = "the generator was late"
	}
	require.Equal(t, cli.StatusMissing, r.Verdict().Status)

	_, r = taking(20*time.Millisecond).load(t, "-c=1", "--level=p50 < 1ms")
	require.Equal(t, cli.StatusMiss, r.Verdict().Status)
	require.Equal(t, "The levels hold at no load.", r.Verdict().Headline)

	out, r = taking(500*time.Millisecond).load(t, "-c=1")
	require.Zero(t, r.Verdict().Status, out)
	require.Equal(t, []string{"", "0.3", "0.5", "0.7", "0.9"}, loads(r), "a tenth is too little")

	out, r = taking(5*time.Second).load(t, "-c=1")
	require.Zero(t, r.Verdict().Status, out)
	require.Contains(t, r.Verdict().Headline, "too low for a curve")

	out, r = taking(5*time.Second).load(t, "-c=1", "--level=max < 1h")
	require.Equal(t, cli.StatusMissing, r.Verdict().Status)
	require.Contains(t, out, "The levels were not evaluated")
}

func TestPhaseWithoutFiguresIsNoMiss(t *testing.T) {
	out, r := taking(time.Millisecond).load(t, "--phase=a 10s 200", "--phase=b 1s 10", "--level=a: p99 < 1s")
	require.Zero(t, r.Verdict().Status)
	require.Regexp(t, `\na, 200/s .* holds\n`, out)
	r.Measurements[1].Result.Invalid = "the generator was late"
	require.Equal(t, cli.StatusMissing, r.Verdict().Status)
}

func TestLeakIsInTheVerdict(t *testing.T) {
	_, r := taking(time.Millisecond).load(t, "--rate=10")
	require.Equal(t, verdict.Pass, r.Verdict().State)
	r.Growth = []serverusage.GrowthReport{{Server: "db1", Findings: []artifact.Observation{{Reason: "leak", Text: "goroutines grow"}}}}
	require.Equal(t, verdict.Undecided, r.Verdict().State)
	require.Contains(t, r.Verdict().Headline, "leak: db1: goroutines")
}

// plantedMessage is how the error of a mockServer must be shown.
const plantedMessage = `order.sql:1: ERROR: planted <b>\x1b[2J (SQLSTATE 23505)`

func TestErrorsHaveAnExample(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.html")
	out, _ := failing(1, "23505").load(t, "--phase=a 1s 100", "--phase=b 1s 100", "--page="+page)
	require.Equal(t, 1, strings.Count(out, plantedMessage), out)
	tables := readPage(t, page).Tables
	require.Contains(t, tables[len(tables)-1].Rows[0][2].Text, "order.sql:1: ERROR: ?[? (SQLSTATE 23505)", "a message can quote a row")
	html, err := os.ReadFile(page)
	require.NoError(t, err)
	require.NotContains(t, string(html), "planted")

	out, _ = failing(1, "XX000").load(t, "--rate=100")
	require.NotContains(t, out, "\x1b")
}

func TestSkippedFaultsAreNoPass(t *testing.T) {
	_, r := taking(time.Millisecond).load(t, "--rate=10")
	r.Faults.Skipped = []string{"one-way", "partition"}
	require.Equal(t, cli.StatusMissing, r.Verdict().Status)
	const want = "not injected: one-way, partition."
	require.Regexp(t, `^`+want+`(?s).*\n`+want+`.*\n# `+want, printed(t, r))
}
