package query_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
)

// orderedLists define l, with numbers x from 0 to 39 in some order.
var orderedLists = []string{
	"l (x) as (values (21), (4), (35), (17), (4), (null), (8), (39), (1), (30))",
	"l (x) as (select generate_series(39, 0, -3))",
	"l (x) as (select g * 7 % 40 from generate_series(1, 300) g)",
	"l (x) as (select x from unnest(array[9, 33, 22, 1, 31, 14]) with ordinality u (x, n) where n <> 3)",
	"l (x) as materialized (select value::int from jsonb_array_elements('[28, 38, 2, 13, 32, 6]') offset 1)",
	"l (x) as (select 14 union all select 37 union all select 3 union all select 30 union all select 27)",
	"l (x) as (select unnest(array[7, 36, 2]) union all select generate_series(32, 27, -1))",
	"l (x) as (select y from (values (28), (3)) v (x), generate_series(x + 4, x, -1) y)",
	"l (x) as (select x + y from (select 1 y) one, unnest(array[9, 33, 22, 1, 31, 14]) x)",
	"l (x) as (select 36 - row_number() over (order by bin / 4) from stock where bin < 20)",
	"recursive l (x) as (select 38 union all select x - 3 from l where x > 2)",
}

// subqueriesOfList maps queries to equivalent ones without a subquery. stock has the items from 0 to 29.
var subqueriesOfList = map[string]string{
	"select (select max(item) from stock where item = x) from l":                                    "select case when x < 30 then x end from l",
	"select (select item from stock where item = x and bin = x + 30) from l":                        "select case when x < 30 then x end from l",
	"select x || ' ' || exists (select from stock where item = x) from l":                           "select x || ' ' || (x < 30) from l",
	"select x from l where exists (select from stock where item = x)":                               "select x from l where x < 30",
	"select x from l where not exists (select from stock where item = x)":                           "select x from l where x < 30 is not true",
	"select x from l where x in (select item from stock)":                                           "select x from l where x < 30",
	"select x from l where x not in (select item from stock)":                                       "select x from l where x >= 30",
	"select m from l, lateral (select max(item) m from stock where item = x) s":                     "select case when x < 30 then x end from l",
	"select bin from l left join lateral (select * from stock where bin = x) s on true":             "select nullif(x, 0) from l",
	"select (select min(item) from stock where item = x) from l where x in (select bin from stock)": "select case when x < 30 then x end from l where x > 0",
}

// Each kind of list keeps its order through each kind of subquery, in the result, under a limit, in a cursor, and if the join spills.
func TestListKeepsItsOrder(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 3)
		s := w.Sessions(t)[1]
		run(t, s, "create table stock (item int, bin int, primary key (item, bin))")
		run(t, s, "insert into stock select g % 30, g from generate_series(1, 600) g")
		for i, list := range orderedLists {
			if i == 2 { // the first lists are planned without statistics
				run(t, s, "analyze")
			}
			run(t, s, "begin")
			for sql, plain := range subqueriesOfList {
				sql = fmt.Sprintf("with %s %s", list, sql)
				want := rows(run(t, s, fmt.Sprintf("with %s %s", list, plain)))
				require.Equal(t, want, rows(run(t, s, sql)), sql)
				require.Equal(t, want[1:min(4, len(want))], rows(run(t, s, sql+" limit 3 offset 1")), sql)
				run(t, s, "declare c cursor for "+sql)
				require.Equal(t, want, rows(run(t, s, "fetch all c")), sql)
				run(t, s, "close c")
			}
			run(t, s, "commit")
		}
		const firstFree = "select x from generate_series(1, 1e15::bigint) x where (select count(*) from stock where item = x) = 0 limit 1"
		require.Equal(t, []string{"30"}, rows(run(t, s, firstFree)))

		small, err := query.New(w.Node(1), w.Clients[0], query.Options{StatementBytes: 512 << 10, TempDir: t.TempDir()})
		require.NoError(t, err)
		s = small.Session()
		defer s.Close(t.Context())
		const long = "select (select max(y) from generate_series(1, 20000) y where y = x) from generate_series(20000, 1, -1) x"
		require.Equal(t, rows(run(t, s, "select generate_series(20000, 1, -1)")), rows(run(t, s, long)))
		require.Regexp(t, `join.* bytes spilled`, strings.Join(rows(run(t, s, "explain analyze "+long)), "\n"))
	})
}
