package query_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// pieces is how many pieces of large values there are in all tables.
func (w *testCluster) pieces(t *testing.T) (n int) {
	t.Helper()
	require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		n = 0
		for from := catalog.Prefix; from != ""; {
			rows, next, err := tx.ScanWithAttachments(t.Context(), from, catalog.Prefix+"\xff", 0)
			if err != nil {
				return err
			}
			for _, r := range rows {
				if _, is := catalog.EndOfKeyKind(r.Key); is || mvcc.IsAttachment(r.Key) {
					n++
				}
			}
			from = next
		}
		return nil
	}))
	return n
}

// letters is a text of so many bytes whose parts are all different.
func letters(n int) string {
	var b strings.Builder
	for i := 0; b.Len() < n; i++ {
		fmt.Fprintf(&b, "%x,", i*i)
	}
	return b.String()[:n]
}

// Large values are read as they were written, also in conditions and groups. Their pieces stay and are
// deleted with them.
func TestLargeValues(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 3, sqltest.DefaultMemTable)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		run := func(sql string, args ...value.Value) *query.Result {
			t.Helper()
			r, err := s.Run(t.Context(), sql, args...)
			require.NoError(t, err, "%.100s", sql)
			return r
		}
		long, other := letters(2_500_000), letters(700_000)
		run("create table t (a int primary key, b text, c int, d bytea)")
		run("create index on t (c)")
		run("insert into t values (1, $1, 1, null), (2, $2, 2, '\\x00ff'), (3, 'short', 3, null)", value.NewText(long), value.NewText(other))
		want := func(n int) {
			t.Helper()
			require.Equal(t, n, w.pieces(t))
		}
		want(4)
		check := func() {
			t.Helper()
			r := run("select a, b from t order by a")
			require.Len(t, r.Rows, 3)
			for i, text := range []string{long, other, "short"} {
				require.True(t, r.Rows[i][1].Text() == text, "row %d has %d bytes", i, len(r.Rows[i][1].Text()))
			}
			require.Equal(t, "3200005", run("select sum(length(b)) from t").Rows[0][0].String())
			require.Equal(t, "1", run("select a from t where b = $1", value.NewText(long)).Rows[0][0].String())
			require.Equal(t, "2", run("select count(*) from t where b like '%,%'").Rows[0][0].String())
		}
		check()
		run("set verify = on")
		check()
		run("set verify = off")

		run("update t set c = c + 10")
		want(4)
		check()
		require.Equal(t, "36", run("select sum(c) from t").Rows[0][0].String())
		run("insert into t values (1, 'new', 5, null) on conflict (a) do update set c = 11")
		want(4)
		check()
		run("update t set b = $1 || b where a = 2", value.NewText("x"))
		want(4)
		require.Equal(t, "700001", run("select length(b) from t where a = 2").Rows[0][0].String())
		run("begin")
		run("update t set b = $1, d = $2", value.NewText(long), value.NewBytes(other))
		for _, r := range run("select b, d from t").Rows {
			require.True(t, r[0].Text() == long && r[1].Text() == other, "the block does not see what it has written")
		}
		run("rollback")
		want(4)
		run("alter table t add e int default 5")
		run("create unique index on t (c)")
		run("update t set b = 'short' where a = 1")
		want(1)
		run("delete from t where a = 2")
		want(0)
		run("update t set b = $1", value.NewText(long))
		run("drop table t")
		want(0)

		// Those of a dropped column are deleted with the next change of a row.
		run("create table t (a int primary key, b text)")
		run("insert into t values (1, $1), (2, $1)", value.NewText(long))
		want(6)
		run("alter table t drop column b")
		run("insert into t values (1) on conflict (a) do update set a = 1")
		want(3)
		run("delete from t")
		want(0)
	})
}

// A value that is larger than a Raft command can be written by one statement, or is an error with a
// clear message.
func TestValueOf17MiB(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1, sqltest.DefaultMemTable)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		_, err := s.Run(t.Context(), "create table t (a int primary key, b text)")
		require.NoError(t, err)
		text := letters(17 << 20)
		_, err = s.Run(t.Context(), "insert into t values (1, $1)", value.NewText(text))
		require.NoError(t, err)
		r, err := s.Run(t.Context(), "select b from t")
		require.NoError(t, err)
		require.True(t, r.Rows[0][0].Text() == text)
	})
}

// Deleting a row deletes the pieces of its dropped columns, whatever their type.
func TestLargeValuesOfDroppedColumn(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		for i, v := range []string{"to_json(repeat('x', 300000))", "to_jsonb(repeat('x', 300000))", "array[repeat('x', 300000)]"} {
			run(t, s, fmt.Sprintf("create table t%d (a int primary key, b %s)", i, []string{"json", "jsonb", "text[]"}[i]))
			run(t, s, fmt.Sprintf("insert into t%d values (1, %s)", i, v))
			run(t, s, fmt.Sprintf("alter table t%d drop b", i))
			run(t, s, fmt.Sprintf("delete from t%d", i))
			require.Zero(t, w.pieces(t), v)
		}
	})
}

// An UPDATE of a unique column remembers the large values of only so many rows, and writes the others again.
func TestManyLargeValuesSurviveChangedKeys(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1, sqltest.DefaultMemTable)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		run(t, s, "create table t (id int primary key, u int unique, body text)")
		run(t, s, "insert into t select i, i, repeat(md5(i::text), 65) from generate_series(1, 6000) i")
		before := w.pieces(t)
		run(t, s, "update t set u = u + 1")
		require.Equal(t, before, w.pieces(t))
		r, err := s.Run(t.Context(), "select count(*) from t where u = id + 1 and body = repeat(md5(id::text), 65)")
		require.NoError(t, err)
		require.Equal(t, "6000", r.Rows[0][0].String())
	})
}
