package sqlload

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadrun"
)

// refusing returns a server that fails each statement after a millisecond, and counts them.
func refusing(count *atomic.Int64) mockServer {
	return func(string) (string, string) {
		count.Add(1)
		time.Sleep(time.Millisecond)
		return "", "23505"
	}
}

func TestRunEndsIfItsFirstTransactionsAllFail(t *testing.T) {
	for _, args := range [][]string{{"--rate=100"}, {"--rate=100", "--warmup=2s", "--artifacts=" + t.TempDir()}, {"--warmup=2s"}, {}} {
		var statements atomic.Int64
		out, r := refusing(&statements).load(t, append(args, "--for=10s")...)
		require.Less(t, statements.Load(), int64(2*loadrun.ProbedTransactions), args)
		require.Equal(t, cli.StatusMissing, r.Verdict().Status)
		require.Contains(t, out, "\nincomplete: no transaction succeeded: 50 x SQLSTATE 23505; for example ")
		require.NotContains(t, out, "PASS")
		require.Contains(t, r.Verdict().Detail(), plantedMessage)
	}

	out, r := refusing(new(atomic.Int64)).load(t, "--rate=2")
	require.Equal(t, cli.StatusMissing, r.Verdict().Status)
	require.Regexp(t, `\n2/s .* no transaction succeeded\n`, out)
	require.Contains(t, r.Verdict().Detail(), plantedMessage)
}

func TestInterruptedRunIsIncomplete(t *testing.T) {
	dir := t.TempDir()
	script := filepath.Join(dir, "order.sql")
	require.NoError(t, os.WriteFile(script, []byte("insert;\n"), 0o600))
	out, r := loadMockUntil(t, 7*time.Second, taking(time.Millisecond).dial, script, "--phase=a 2s 100", "--phase=b 1m 100", "--level=p50 < 1s", "--page="+filepath.Join(dir, "page.html"))
	require.Equal(t, cli.StatusInterrupted, r.Verdict().Status)
	require.Regexp(t, `\na, 100/s .* holds\nb, 100/s .* cut short after 5s\n\nincomplete: interrupted\n`, out)
	require.NotContains(t, out, "PASS")

	set := readSamples(t, out)
	require.Equal(t, []bool{false, true}, []bool{set.Samples[0].Invalid, set.Samples[len(set.Samples)-1].Invalid})
	require.Equal(t, results.Interrupted, set.Problems[0].Kind)

	page := readPage(t, filepath.Join(dir, "page.html"))
	require.Contains(t, page.Status.Sentence, "interrupted")
	require.Equal(t, "cut short after 5s", page.Tables[0].Rows[1][8].Text)
}
