package sqlload

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// counting returns a server that commits an insert in the middle of its 200 ms, and answers other queries with the number of rows. It
// passes that number through distort while inserts are running.
func counting(distort func(rows int64) int64) mockServer {
	var rows, running atomic.Int64
	return func(sql string) (string, string) {
		if strings.HasPrefix(sql, "insert") {
			running.Add(1)
			defer running.Add(-1)
			time.Sleep(100 * time.Millisecond)
			rows.Add(1)
			time.Sleep(100 * time.Millisecond)
		} else if running.Load() > 0 {
			return fmt.Sprint(distort(rows.Load())), ""
		}
		return fmt.Sprint(rows.Load()), ""
	}
}

// During the run, a snapshot may have transactions that are not acknowledged yet. It must not be stale or ahead, even if the final state is
// correct.
func TestCheckDuringTheRun(t *testing.T) {
	args := []string{"--rate=50", "--for=5s", "--check=order = select count"}
	out, r := counting(func(rows int64) int64 { return rows }).load(t, args...)
	require.Zero(t, r.Verdict().Status, out)
	require.Contains(t, out, "compared 6 times")
	require.Contains(t, out, "The load included the query of one check every 1s")

	for _, off := range []int64{-25, 25} {
		distort := func(rows int64) int64 { return rows + off }
		out, r = counting(distort).load(t, args...)
		require.Equal(t, cli.StatusMiss, r.Verdict().Status, out)
		require.Regexp(t, `wrong: .* expected [0-9]+ to [0-9]+\n`, out)

		out, r = counting(distort).load(t, append(args, "--check-every=0")...)
		require.Zero(t, r.Verdict().Status, out)
		require.Contains(t, out, "compared 1 time\n")
		require.NotContains(t, out, "The load included")
	}
}

func TestNamedCheckShowsItsQueryOnlyIfItFails(t *testing.T) {
	args := []string{"--rate=50", "--for=2s", "--check=order = /* each order exists */ select count"}
	out, _ := counting(func(rows int64) int64 { return rows }).load(t, args...)
	require.Contains(t, out, "holds: each order exists, compared")
	require.NotContains(t, out, "select count")
	out, _ = counting(func(rows int64) int64 { return rows + 25 }).load(t, args...)
	require.Contains(t, out, "wrong: order = /* each order exists */ select count")
}

// A check without an answer is no evidence of wrong data. A table that is gone is.
func TestFinalChecks(t *testing.T) {
	for _, x := range []struct {
		takes    time.Duration
		sqlState string
		status   int
		want     string
	}{
		{4 * time.Second, "", cli.StatusOK, "holds: constant = select 2"},
		{6 * time.Second, "", cli.StatusMissing, "not evaluated: constant = select 2: no answer within --timeout 5s"},
		{0, "53200", cli.StatusMissing, "not evaluated: constant = select 2: ERROR: planted"},
		{0, "42P01", cli.StatusMiss, "wrong: constant = select 2: its query failed after the run"},
	} {
		var hasRun atomic.Bool
		server := mockServer(func(sql string) (string, string) {
			if strings.HasPrefix(sql, "insert") {
				hasRun.Store(true)
			} else if hasRun.Load() {
				time.Sleep(x.takes) // the duration of the check's query
				return "0", x.sqlState
			}
			return "0", ""
		})
		out, r := server.load(t, "--rate=10", "--timeout=5s", "--check-every=0", "--check=constant = select 1", "--check=constant = select 2")
		require.Equal(t, x.status, r.Verdict().Status, out)
		require.Contains(t, out, x.want)
		require.Equal(t, x.status == cli.StatusMiss, strings.Contains(out, "\nFAIL\n"))
	}
}
