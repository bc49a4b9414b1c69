package query_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// entriesAsWritten fails the test unless each row has its index entries, with the right values.
func (w *testCluster) entriesAsWritten(t testing.TB) {
	t.Helper()
	ctx := t.Context()
	require.NoError(t, w.Clients[0].Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		return sqltest.EachRow(ctx, tx, func(table *catalog.Table, values []value.Value) error {
			for i, e := range table.Entries(values) {
				b, there, err := tx.Get(ctx, e.Key)
				if err != nil {
					return err
				}
				require.True(t, there, "%s: entry %d of %v", table.Name, i, values)
				require.Equal(t, string(e.Value), string(b), "%s: entry %d of %v", table.Name, i, values)
			}
			return nil
		})
	}))
}

// Random UPDATEs end with an error exactly if two rows would be the same to a unique constraint, and leave all entries in order.
func TestUpdatesKeepEntries(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 3)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		rng := rand.New(rand.NewPCG(5, 5))
		play(t, s, []step{
			{"create table p (a numeric primary key, b numeric, c float8, d text, e int default 1, unique (b), unique (c, d))", nil},
			{"create index on p (d, e)", nil}, {"create index on p (e)", nil},
			{"create table h (a numeric, b numeric, c float8, d text, e int default 1, unique (b), unique (c, d))", nil},
			{"create index on h (d, e)", nil}, {"create index on h (a)", nil},
			{"create table q (a float8, b numeric, c float8, d text, e int default 1, primary key (a, d), unique (b), unique (c, d)) shard by hash (d)", nil},
			{"create index on q (d, e)", nil}, {"create index on q (e)", nil},
		})
		exprs := map[string][]string{
			"a": {"a", "a + 1", "a * 1.0", "-a", "9 - a", "a - 1", "round(a)"},
			"b": {"b", "b * 1.0", "b + 1", "9 - b", "-b", "null", "round(b)", "a"},
			"c": {"c", "-c", "0", "'-0'", "'NaN'", "c + 1", "null", "9 - c"},
			"d": {"d", "'x'", "''", "null", "d || ''", "'y'"},
			"e": {"e", "e + 1", "1", "null"},
		}
		failed, changed := 0, 0
		for i := range sqltest.Rounds(slowtest.Rounds(60, 180), 600) {
			table := []string{"p", "h", "q"}[i%3]
			if i%60 < 3 {
				play(t, s, []step{{"delete from " + table, nil},
					{fmt.Sprintf("insert into %s (a, b, c, d) select i, i, i, case when i %% 3 = 0 then 'x' else 'y' || i end from generate_series(0, 9) i", table), nil}})
			}
			where := []string{"true", "a < 5", "a >= 5", "b in (1, 2)", "e = 1", "a = 3", "d = 'x'"}[rng.IntN(7)]
			next, set := map[string]string{"a": "a", "b": "b", "c": "c", "d": "d", "e": "e"}, ""
			for _, c := range []string{"a", "b", "c", "d", "e"} {
				if rng.IntN(3) == 0 || c == "e" && set == "" {
					x := exprs[c][rng.IntN(len(exprs[c]))]
					if table == "q" && c == "d" && x == "null" {
						x = "d"
					}
					if set != "" {
						set += ", "
					}
					set += c + " = " + x
					kind := map[string]string{"a": "numeric", "b": "numeric", "c": "float8", "d": "text", "e": "int"}[c]
					if table == "q" && c == "a" {
						kind = "float8"
					}
					next[c] = fmt.Sprintf("case when %s then cast(%s as %s) else %s end", where, x, kind, c)
				}
			}
			twice := 0
			view := fmt.Sprintf("(select %s as a, %s as b, %s as c, %s as d, %s as e from %s) v", next["a"], next["b"], next["c"], next["d"], next["e"], table)
			keys := []string{"b", "c, d"}
			switch table {
			case "p":
				keys = append(keys, "a")
			case "q":
				keys = append(keys, "a, d")
			}
			for _, k := range keys {
				cond := map[string]string{"b": "b is not null", "c, d": "c is not null and d is not null", "a": "true", "a, d": "true"}[k]
				r := run(t, s, fmt.Sprintf("select count(*) from (select %s from %s where %s group by %s having count(*) > 1) g", k, view, cond, k))
				twice += int(r.Rows[0][0].Int())
			}
			want := rows(run(t, s, fmt.Sprintf("select * from %s order by a::text, b::text, c::text, d, e", view)))
			sql := fmt.Sprintf("update %s set %s where %s", table, set, where)
			_, err := s.Run(t.Context(), sql)
			if twice > 0 {
				require.Equal(t, sqlstate.UniqueViolation, sqlstate.Of(err), "%s: %v", sql, err)
				failed++
				continue
			}
			require.NoError(t, err, sql)
			changed++
			require.Equal(t, want, rows(run(t, s, fmt.Sprintf("select a, b, c, d, e from %s order by a::text, b::text, c::text, d, e", table))), sql)
			if i%5 == 0 {
				w.CheckKeys(t)
				w.entriesAsWritten(t)
			}
		}
		w.CheckKeys(t)
		w.entriesAsWritten(t)
		t.Log(failed, changed)
	})
}

// RETURNING may call functions with effects, also in a statement without triggers or procedures.
func TestReturningCallsSessionFunctions(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		play(t, boot(t, 1, 0).Engines[0].Session(), []step{
			{"create table t (id int primary key, n int)", nil},
			{"create sequence s", nil},
			{"insert into t values (10, 20), (30, 40) returning n, nextval('s')", []string{"20|1", "40|2"}},
			{"update t set n = 5 where id = 10 returning set_config('app.n', n::text, false)", []string{"5"}},
			{"insert into t values (10, 0) on conflict (id) do update set n = 6 returning n, nextval('s')", []string{"6|3"}},
			{"delete from t where id = 30 returning setval('s', n)", []string{"40"}},
		})
	})
}
