package sqlload

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/command/loadoutput"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/present/livepage"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadrun"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadtext"
)

// A crowdedServer slows down with the number of concurrent statements, and keeps running those whose client has timed out.
type crowdedServer struct{ underWay atomic.Int64 }

const (
	// statementTime is that of one alone: the server can do 50 per second.
	statementTime = 20 * time.Millisecond
	// mostSlow is how many under way make a statement slower.
	mostSlow = 100
)

func (s *crowdedServer) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	go s.serve(server)
	return client, nil
}

func (s *crowdedServer) serve(conn net.Conn) {
	defer conn.Close()
	b := pgproto3.NewBackend(conn, conn)
	m, err := b.ReceiveStartupMessage()
	if _, ok := m.(*pgproto3.StartupMessage); err != nil || !ok {
		return
	}
	b.Send(&pgproto3.AuthenticationOk{})
	ready := &pgproto3.ReadyForQuery{TxStatus: 'I'}
	b.Send(ready)
	for b.Flush() == nil {
		m, err := b.Receive()
		if err != nil {
			return
		}
		switch m.(type) {
		case *pgproto3.Query:
			time.Sleep(time.Duration(min(s.underWay.Add(1), mostSlow)) * statementTime)
			s.underWay.Add(-1)
			b.Send(&pgproto3.CommandComplete{CommandTag: []byte("SELECT 0")})
			b.Send(ready)
		case *pgproto3.Parse: // those of the extended protocol prepare the run
			b.Send(&pgproto3.ParseComplete{})
		case *pgproto3.Bind:
			b.Send(&pgproto3.BindComplete{})
		case *pgproto3.Describe:
			b.Send(&pgproto3.NoData{})
		case *pgproto3.Execute:
			b.Send(&pgproto3.CommandComplete{CommandTag: []byte("SELECT 0")})
		case *pgproto3.Sync:
			b.Send(ready)
		default:
			return
		}
	}
}

// loadCrowded has the command load a crowded server, in no time, and returns what it prints and its status.
func loadCrowded(t *testing.T, args ...string) (out string, status int) {
	out, r := loadMock(t, new(crowdedServer).dial, args...)
	return out, r.Verdict().Status
}

// loadMock runs the command against a mock server in simulated time, and returns what it prints and its results.
func loadMock(t *testing.T, dial pgconn.DialFunc, args ...string) (out string, r *loadresult.Result) {
	return loadMockUntil(t, 24*time.Hour, dial, args...)
}

const mockAddress = "postgres://u@127.0.0.1:1/d?sslmode=disable"

// loadMockUntil is like loadMock, but interrupts the command after a time.
func loadMockUntil(t *testing.T, interrupt time.Duration, dial pgconn.DialFunc, args ...string) (out string, r *loadresult.Result) {
	out, r, status := runMock(t, interrupt, dial, append([]string{mockAddress, "-s=1", "-c=20", "--warmup=0s"}, args...)...)
	require.Equal(t, r.Verdict().Status, status, out)
	var text strings.Builder
	require.NoError(t, loadtext.Write(r, &text))
	return out + text.String(), r
}

// runMock runs the command in simulated time, without its inspection of the server.
func runMock(t *testing.T, interrupt time.Duration, dial pgconn.DialFunc, args ...string) (out string, r *loadresult.Result, status int) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), interrupt)
		defer cancel()
		var text cli.Buffer
		c := &cli.Console{Out: &text, Err: &text, Getenv: func(string) string { return "" }}
		p, err := parseArguments(c, Command(nil), args)
		require.NoError(t, err)
		p.Nodes[0].DialFunc = dial
		running := loadrun.New(p.Config, dbserver.Info{})
		status = p.measure(ctx, c, running)
		out, r = text.String(), running.Result
		time.Sleep(time.Minute) // until connections that clients gave up are closed
	})
	return out, r, status
}

// printed returns the text and the benchmark text of a result.
func printed(t *testing.T, r *loadresult.Result) string {
	var text strings.Builder
	for _, o := range new(loadoutput.Options).List(nil, nil, nil) {
		require.NoError(t, o.Finish(&cli.Console{Out: &text}, r))
	}
	require.NoError(t, loadtext.Write(r, &text))
	return text.String()
}

func readPage(t *testing.T, path string) livepage.About {
	page, err := livepage.ReadEarlier(path)
	require.NoError(t, err)
	return page.About
}

// After a spike a server drains its queue if its clients wait. If they time out and retry, it never does.
func TestMetastableFailure(t *testing.T) {
	out, status := loadCrowded(t, "-b=select-only", "--rate=spike:10..100", "--for=30s")
	require.Regexp(t, `\nspike:10..100/s: the queue peaked at [0-9]{3} transactions. [0-9]+s after the spike they were as fast as before: a median of [24]0 ms\n`, out)
	require.Regexp(t, `rate=spike=10..100/effect=spike\t1\t[0-9e+.]+ recover-ns\t[0-9]{3} waiting-ops\n`, out)
	require.Zero(t, status)

	out, status = loadCrowded(t, "-b=select-only", "--rate=spike:10..100", "--for=30s", "--try-timeout=200ms")
	require.Contains(t, out, "It did not recover: metastable failure: the load is back at its level before the spike")
	require.Regexp(t, "Retries keep it busy: [0-9.]+ per second, 0 before", out)
	require.Equal(t, cli.StatusMiss, status)
}

func TestShortSpikeReportsNoRecoveryTime(t *testing.T) {
	out, status := loadCrowded(t, "-b=select-only", "--rate=spike:10..20", "--for=4s")
	require.Contains(t, out, "The run was too short to measure whether the server recovers")
	require.Regexp(t, `effect=spike\t1\t[0-9]+ waiting-ops\n`, out)
	require.NotContains(t, out, "did not recover")
	require.Equal(t, cli.StatusMissing, status)
}
