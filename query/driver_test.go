package query_test

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

func TestDriver(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 2)
		db := w.Engines[1].DB()
		defer db.Close()
		ctx := t.Context()
		exec := func(text string, args ...any) int64 {
			t.Helper()
			r, err := db.ExecContext(ctx, text, args...)
			require.NoError(t, err, text)
			n, err := r.RowsAffected()
			require.NoError(t, err)
			return n
		}
		exec("create table t (a int primary key, b text, c numeric(10,2), d date, e timestamp, f bytea, g boolean, h float8)")
		at := time.Date(2001, 2, 3, 4, 5, 6, 789_000, time.UTC)
		require.EqualValues(t, 1, exec("insert into t values ($1, $2, $3, $4, $5, $6, $7, $8)", 1, "x", "1.5", at, at, []byte{0, 1}, true, 2.5))
		require.EqualValues(t, 1, exec("insert into t (a, b) values ($1, $2)", 2, nil))
		var (
			a    int
			b, c string
			d, e time.Time
			f    []byte
			g    bool
			h    float64
		)
		require.NoError(t, db.QueryRowContext(ctx, "select * from t where a = $1", 1).Scan(&a, &b, &c, &d, &e, &f, &g, &h))
		require.Equal(t, []any{1, "x", "1.50", at.Truncate(24 * time.Hour), at.Truncate(time.Microsecond), []byte{0, 1}, true, 2.5}, []any{a, b, c, d, e, f, g, h})
		var none sql.NullString
		require.NoError(t, db.QueryRowContext(ctx, "select b from t where a = 2").Scan(&none))
		require.False(t, none.Valid)

		rows, err := db.QueryContext(ctx, "select c, b, a from t order by a")
		require.NoError(t, err)
		types, err := rows.ColumnTypes()
		require.NoError(t, err)
		precision, scale, ok := types[0].DecimalSize()
		require.Equal(t, []any{int64(10), int64(2), true, "NUMERIC", "INT4"}, []any{precision, scale, ok, types[0].DatabaseTypeName(), types[2].DatabaseTypeName()})
		require.NoError(t, rows.Close())

		tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelSerializable})
		require.NoError(t, err)
		_, err = tx.ExecContext(ctx, "delete from t")
		require.NoError(t, err)
		require.NoError(t, tx.Rollback())
		tx, err = db.BeginTx(ctx, nil)
		require.NoError(t, err)
		_, err = tx.ExecContext(ctx, "insert into t values (1)")
		require.Equal(t, sqlstate.UniqueViolation, sqlstate.Of(err))
		require.Equal(t, sqlstate.FailedTransaction, sqlstate.Of(tx.Commit())) // and not a success
		var n int
		require.NoError(t, db.QueryRowContext(ctx, "select count(*) from t").Scan(&n))
		require.Equal(t, 2, n)

		tx, err = db.BeginTx(ctx, nil)
		require.NoError(t, err)
		_, err = tx.ExecContext(ctx, "declare c cursor for select i from generate_series(1, 1500) i")
		require.NoError(t, err)
		rows, err = tx.QueryContext(ctx, "fetch all in c")
		require.NoError(t, err)
		_, err = tx.ExecContext(ctx, "close c")
		require.NoError(t, err)
		for n = 0; rows.Next(); n++ {
		}
		require.NoError(t, rows.Err())
		require.Equal(t, 1500, n, "the rows are there without the cursor")
		require.NoError(t, tx.Commit())

		for _, v := range []any{"a\x00b", "a\xff", time.Date(300_000, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(-4713, 1, 1, 0, 0, 0, 0, time.UTC)} {
			_, err = db.ExecContext(ctx, "insert into t (a, b) values (100, $1)", v)
			require.Contains(t, []sqlstate.Code{sqlstate.CharacterNotInRepertoire, sqlstate.DatetimeOutOfRange}, sqlstate.Of(err), "%v", v)
		}
		for _, year := range []int{-43, 10_000} {
			sent, back := time.Date(year, 3, 15, 0, 0, 0, 0, time.UTC), time.Time{}
			require.NoError(t, db.QueryRowContext(ctx, "select $1::timestamp", sent).Scan(&back))
			require.Equal(t, sent, back)
		}
		late, cancel := context.WithCancel(ctx)
		cancel()
		_, err = db.ExecContext(late, "delete from t")
		require.ErrorIs(t, err, context.Canceled)
		_, err = db.Prepare("select from where")
		require.Equal(t, sqlstate.SyntaxError, sqlstate.Of(err))
	})
}
