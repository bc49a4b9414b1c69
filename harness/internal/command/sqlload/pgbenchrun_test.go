package sqlload

import (
	"bytes"
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// asPgbench runs a script of one statement with pgbench's arguments, and returns the output and the number of connections.
func (s mockServer) asPgbench(t *testing.T, line string) (out string, connections, status int) {
	script := filepath.Join(t.TempDir(), "order.sql")
	require.NoError(t, os.WriteFile(script, []byte("insert;\n"), 0o600))
	var dials atomic.Int64
	out, _, status = runMock(t, time.Hour, func(ctx context.Context, network, address string) (net.Conn, error) {
		dials.Add(1)
		return s.dial(ctx, network, address)
	}, append(strings.Fields("--pgbench "+mockAddress+" "+line), "-f", script)...)
	return out, int(dials.Load()), status
}

func TestPgbenchRun(t *testing.T) {
	var mu sync.Mutex
	var received bytes.Buffer
	server := mockServer(func(sql string) (string, string) {
		mu.Lock()
		received.WriteString(sql + "\n")
		mu.Unlock()
		return taking(10 * time.Millisecond)(sql)
	})
	out, few, status := server.asPgbench(t, "-c2 -j2 -r")
	require.Zero(t, status)
	require.Contains(t, out, "number of threads: 2\n")
	require.Contains(t, out, "number of transactions actually processed: 20/20\n")
	require.Contains(t, out, "\nlatency average = 10.000 ms\n")
	require.Contains(t, out, "\ntps = 200.000000 (without initial connection time)\n")
	require.Regexp(t, `failures:\n +10.000 +0  insert\n`, out)
	require.Contains(t, received.String(), "vacuum pgbench_tellers\n")
	require.NotContains(t, received.String(), "truncate", "load has not made pgbench_history")

	received.Reset()
	out, many, _ := server.asPgbench(t, "-c2 -nC")
	require.Equal(t, few-3+20, many, "none to vacuum, and one for each transaction")
	require.Contains(t, out, "(including reconnection times)")
	require.NotContains(t, received.String(), "vacuum")

	out, _, _ = server.asPgbench(t, "-n -c2 -t5 -R20")
	require.Contains(t, out, "processed: 10/10\n")

	out, _, status = server.asPgbench(t, "-n -T4 -P2 -R200 -L15")
	require.Zero(t, status, out)
	require.Regexp(t, `^progress: 2.0 s, (9\d|100)\.\d tps, lat \d+\.\d+ ms stddev [0-9.]+, 0 failed, lag \d+\.\d+ ms, [12]\d\d skipped\nprogress: 4.0 s`, out)
	require.Regexp(t, `\n\n200/s: \d+ of \d+ transactions were skipped`, out)
	require.Regexp(t, `number of transactions skipped: \d+ \([45]\d\.\d+%\)\nnumber of transactions above the 15.0 ms latency limit: [1-9]\d+/`, out)
}

// pgbench counts conflicts, and aborts at other errors.
func TestPgbenchStatus(t *testing.T) {
	out, _, status := failing(3, "40001").asPgbench(t, "-n --failures-detailed")
	require.Equal(t, cli.StatusMiss, status)
	require.Contains(t, out, "errors < 1%: 30 % failed")
	require.Contains(t, out, "number of serialization failures: 3 (30.000%)\n")

	out, _, status = failing(3, "23505").asPgbench(t, "-n")
	require.Equal(t, cli.StatusMiss, status)
	require.Contains(t, out, "other errors than conflicts")
}

// -T ends a run although transactions wait, or are retried without a limit.
func TestPgbenchEndsOnTime(t *testing.T) {
	out, _, _ := taking(30*time.Millisecond).asPgbench(t, "-n -R300 -T2")
	require.Regexp(t, `processed: 6[67]\nnumber of failed transactions: 0 \(0.000%\)\nlatency average = [89]\d\d\.`, out)
	require.Contains(t, out, "overloaded")

	out, _, status := taking(200*time.Millisecond).asPgbench(t, "-n -R4 -T60 --random-seed=1")
	require.Zero(t, status, out)
	require.NotContains(t, out, "dropped", "a short queue at the end is no failure")

	var statements atomic.Int64
	out, _, _ = mockServer(func(string) (string, string) {
		if time.Sleep(100 * time.Millisecond); statements.Add(1) > 15 { // a slow server, which then only conflicts
			return "", "40001"
		}
		return "0", ""
	}).asPgbench(t, "-n -T2 -P2 --max-tries=0")
	require.InDelta(t, 20, statements.Load(), 1)
	require.Regexp(t, `failed, 1 retried, [45] retries\n`, out)
}
