package query_test

import (
	"fmt"
	"math"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn/testdata/reads"
)

// createDocuments creates a table whose rows have a large value of each kind.
func createDocuments(t *testing.T, s *query.Session, rows, words int) {
	sqltest.RunEach(t, s, "create table docs (id int primary key, views int not null, tag int, body text, data bytea, j json, b jsonb, list text[], words tsvector)",
		"create index on docs (tag)", "create table picks (id int)", "insert into picks values (1), (2), (2), (3)",
		fmt.Sprintf(`insert into docs select id, 0, id, a::text, convert_to(a::text, 'utf8'), to_json(a), to_jsonb(a), a, array_to_string(a[:99], ' ')::tsvector
			from generate_series(1, %d) id, lateral (select array_agg(md5((id * n)::text)) a from generate_series(1, %d) n) l`, rows, words))
}

func TestChangesDoNotReadCarriedValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not parallel: it counts the allocations of the process
		const words = 10_000
		w := boot(t, 1, 0, sqltest.DefaultMemTable)
		s := streamingSession(t, w.Engines[0])
		createDocuments(t, s, 3, words)
		for _, sql := range []string{
			"update docs set views = views + 1",
			"update docs set views = views + 1 where id = 2 returning views",
			"update docs set tag = 7 where tag < 3",
			"update docs set views = p.id from picks p where p.id = docs.id",
			"delete from docs where id in (select id from docs order by id limit 2)",
			"with gone as (delete from docs where id > 0 returning id) select count(*) from gone",
		} {
			least := uint64(math.MaxUint64)
			for range 3 {
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				sqltest.RunEach(t, s, "begin", sql, "rollback")
				runtime.ReadMemStats(&after)
				least = min(least, after.TotalAlloc-before.TotalAlloc)
			}
			assert.Less(t, least, uint64(32*words), sql) // one of the values
		}
	})
}

func TestCarriedValuesKeepResults(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const rows, digest = 70, "select md5(string_agg(concat(body, data, j, b, list, words), '' order by id)) from docs"
		w := boot(t, 3, 3, sqltest.DefaultMemTable)
		s := streamingSession(t, w.Engines[1])
		createDocuments(t, s, rows, 99)
		one := func(sql string) string { return run(t, s, sql).Rows[0][0].String() }
		want, body := one(digest), one("select body from docs where id = 2")
		for _, c := range []struct{ setUp, change, check string }{
			{"set verify = on", "update docs set views = 1", "views = 1"},
			{"select", "update docs set views = 1 where body like '{%'", "views = 1"},
			{"select", "update docs set views = length(docs::text)", "views > 20000"},
			{"select", "update docs set views = (select count(*) from picks where docs.b ->> 0 <> picks.id::text)", "views = 4"},
			{"select", "update docs set views = length(o.body) from docs o where o.id = docs.id", "views = length(body)"},
			{"select", "update docs set id = id + 1000", "id > 1000"},
			{"alter table docs add twin text", "update docs set twin = body", "twin = body"},
			{"alter table docs add check (length(body) > 100)", "update docs set views = 1", "views = 1"},
			{"alter table docs add n int generated always as (length(body) + views) stored", "update docs set views = 1", "n = length(body) + 1"},
			{"create index on docs (views, length(body))", "update docs set views = 1", "views = 1 and length(body) = 3268"},
			{"create index on docs (views) where body like '{%'", "update docs set views = 1", "views = 1 and body like '{%'"},
			{"create view long as select * from docs where length(body) > 100 with check option", "update long set views = 1", "views = 1"},
		} {
			sqltest.RunEach(t, s, "begin", c.setUp, c.change)
			require.Equal(t, want, one(digest), c)
			require.Equal(t, fmt.Sprint(rows), one("select count(*) from docs where "+c.check), c)
			run(t, s, "rollback")
		}
		require.Equal(t, body, one("update docs set views = 2 where id = 2 returning body"))
		run(t, s, "alter table docs add check (views >= 0)")
		for _, sql := range []string{"update docs set views = null where id = 2", "update docs set views = 1 - id"} {
			_, err := s.Run(t.Context(), sql)
			var failure *sqlstate.Error
			require.ErrorAs(t, err, &failure)
			require.NotContains(t, failure.Detail, ", ...", sql)
			require.Equal(t, 6, strings.Count(failure.Detail, "..."), failure.Detail)
		}

		// A short value with the form of a reference stays what it is.
		imitation := `\x` + strings.Repeat("01", 16) + "00100000f741545400000000"
		sqltest.RunEach(t, s, "update docs set data = '"+imitation+"' where id = 2", "update docs set views = 3")
		require.Equal(t, imitation, one("select data from docs where id = 2"))
		require.Equal(t, body, one("delete from docs where id = 2 returning body"))
		run(t, s, "delete from docs")
		require.Zero(t, w.pieces(t))
	})
}

func TestSelectiveChangeKeepsCachedColumns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not parallel: it counts the reads of the process
		s := streamingSession(t, boot(t, 1, 0, sqltest.DefaultMemTable).Engines[0])
		const change = "update docs set views = 1 where tag = 4000"
		sqltest.RunEach(t, s, "create table docs (id int primary key, tag int, views int, body text)",
			"insert into docs select n, n, 0, repeat('x', case when n < 9 then 3000 else 1 end) from generate_series(1, 5000) n")
		time.Sleep(time.Second) // until the writes of the INSERT are resolved, which mirrors wait for
		sqltest.RunEach(t, s, change, change)
		before := reads.Total().Keys
		run(t, s, change)
		require.Less(t, reads.Total().Keys-before, int64(100))
	})
}
