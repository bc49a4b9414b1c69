package query_test

import (
	"bytes"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// defective makes a function panic until the end of the test.
func defective(t *testing.T, name string) {
	t.Helper()
	f := function.Scalars(name)[0]
	sound := *f
	*f = *function.Local(sound, func(args []value.Value) (value.Value, error) { return args[len(args)], nil })
	f.Local = false
	t.Cleanup(func() { *f = sound })
}

// A panic only ends its statement, wherever it occurs: the session continues, the statement's memory
// and files are released, and the panic is logged.
func TestDefects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not in parallel: it changes a function of all engines
		var log bytes.Buffer
		elsewhere := &sqlstate.Defects{Logger: slog.New(slog.NewTextHandler(&log, nil))}
		w := boot(t, 2, 4, func(o *txn.Options) { o.Programs = query.ProgramsWithin(1<<20, elsewhere) })
		ctx, e := t.Context(), w.Engines[0]
		here := e.Defects()
		here.Logger = elsewhere.Logger
		s, other := e.Session(), e.Session()
		defer s.Close(ctx)
		defer other.Close(ctx)
		play(t, s, []step{{"create table t (a int primary key, b float8) shard by hash (a) buckets 4", nil}, {"insert into t select i, i from generate_series(1, 100) i", nil}})
		run(t, s, "set statement_forwarding = off") // or the leaseholder would log the panic of the UPDATE
		defective(t, "cbrt")
		fails := func(sql string) {
			t.Helper()
			_, err := s.Run(ctx, sql)
			require.Equal(t, sqlstate.InternalError, sqlstate.Of(err), sql)
			require.ErrorContains(t, err, "internal error: runtime error: index out of range [1] with length 1", sql)
			require.Zero(t, e.Memory().Used(), sql)
		}
		for _, c := range []struct {
			sql  string
			from *sqlstate.Defects
		}{
			{"select cbrt(-1)", here},            // when it is planned
			{"select cbrt(b) from t", elsewhere}, // by the nodes that have the rows
			{"select cbrt(i) from (select i from generate_series(1, 1600) i order by -i limit 1500) x", here},
			{"update t set b = cbrt(b) where a = 1", here},
			{"declare c cursor with hold for select cbrt(-1)", here},
		} {
			before := c.from.Count()
			log.Reset()
			fails(c.sql)
			require.Greater(t, c.from.Count(), before, c.sql)
			require.Contains(t, log.String(), "level=ERROR", c.sql)
			require.Contains(t, log.String(), "defects_test.go", c.sql)
			play(t, s, []step{{"select count(*) from t", []string{"100"}}})
		}
		// A block is to be rolled back, with all that it has locked.
		play(t, s, []step{{"begin", nil}, {"select a from t where a = 1 for update", []string{"1"}}, {"delete from t where a = 2", nil}})
		fails("select cbrt(b) from t where a = 3")
		require.Equal(t, query.Failed, s.State())
		play(t, s, []step{{"rollback", nil}})
		play(t, other, []step{{"update t set b = 0 where a = 1", nil}, {"select count(*) from t", []string{"100"}}})

		f := function.Scalars("cbrt")[0]
		f.Args, f.More = nil, true // a malformed statement, to cause a panic
		_, err := s.Prepare(ctx, "select cbrt(1)", nil)
		require.Equal(t, sqlstate.InternalError, sqlstate.Of(err))
	})
}
