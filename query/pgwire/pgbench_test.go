package pgwire_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// pgbench makes its tables and runs its scripts, and one of ours, by each protocol that it knows.
func TestPgbench(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	_, errs, err := s.program(t, "", "pgbench", "-i", "-s", "1", "-q")
	require.NoError(t, err, errs)
	c := s.connect(t, "")
	var n int
	require.NoError(t, c.QueryRow(t.Context(), "select count(*) from pgbench_accounts where aid between 1 and 100000 and abalance = 0").Scan(&n))
	require.Equal(t, 100_000, n)
	script := filepath.Join(t.TempDir(), "script.sql")
	require.NoError(t, os.WriteFile(script, []byte(`\set aid random(1, 100000)
begin;
select abalance from pgbench_accounts where aid = :aid \gset
insert into pgbench_history (tid, bid, aid, delta, mtime) values (1, 1, :aid, :abalance, current_timestamp);
end;
`), 0o600))
	for _, mode := range []string{"simple", "extended", "prepared"} {
		for _, args := range [][]string{{"-b", "tpcb-like"}, {"-b", "select-only"}, {"-f", script}} {
			out, errs, err := s.program(t, "", "pgbench", append(args, "-n", "-M", mode, "-c", "4", "-t", "10", "--max-tries", "100")...)
			require.NoError(t, err, "%v: %s", args, errs)
			require.Contains(t, out, "number of transactions actually processed: 40/40", "%v %v: %s", mode, args, errs)
			require.Contains(t, out, "number of failed transactions: 0", "%v %v: %s", mode, args, errs)
		}
	}
	// Each transaction has changed all balances by the same.
	require.NoError(t, c.QueryRow(t.Context(), `select count(*) from (select sum(abalance) s from pgbench_accounts) a, (select sum(bbalance) s from pgbench_branches) b,
		(select sum(tbalance) s from pgbench_tellers) t where a.s = b.s and b.s = t.s`).Scan(&n))
	require.Equal(t, 1, n)
}
