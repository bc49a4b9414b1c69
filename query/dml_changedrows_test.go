package query_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// bootSmall is a cluster and an engine that spills the changed rows of a statement early.
func bootSmall(t *testing.T) (*testCluster, *query.Engine) {
	t.Helper()
	w := boot(t, 3, 4, sqltest.DefaultMemTable)
	c, err := txn.NewClient(w.Node(1), w.Participants[0], txn.ClientOptions{Level: txn.Serializable, MaxBytes: 1 << 20})
	require.NoError(t, err)
	e, err := query.New(w.Node(1), c, query.Options{Buckets: 4})
	require.NoError(t, err)
	e.KeepChanged(10_000)
	return w, e
}

// Statements change more rows than a transaction keeps in memory, as if they were few.
func TestLargeChanges(t *testing.T) {
	slowtest.MarkLong(t)
	virtualtime.Test(t, func(t *testing.T) {
		w, e := bootSmall(t)
		s := e.Session()
		run := func(want, sql string) {
			t.Helper()
			r, err := s.Run(t.Context(), sql)
			got := ""
			if err != nil {
				got = string(sqlstate.Of(err))
			} else if got = fmt.Sprint(r.Changed); len(r.Rows) > 0 {
				var values []string
				for _, v := range r.Rows[0] {
					values = append(values, v.String())
				}
				got = strings.Join(values, " ")
			}
			require.Equal(t, want, got, sql)
		}
		run("0", "create table t (id int primary key, u int unique, v int, pad text)")
		run("0", "create index on t (v)")
		run("1", "insert into t values (0, 0, 0, repeat('x', 300))")
		for n := 1; n < 4096; n *= 2 {
			run(fmt.Sprint(n), fmt.Sprintf("insert into t select id + %d, u + %d, 0, pad from t", n, n))
		}
		all := "select count(*), count(distinct u), sum(v), min(id), sum(id) from t"
		run("4096 4096 0 0 8386560", all)
		run("4096", "update t set v = v + id % 2")
		run("4096 4096 2048 0 8386560", all)
		run("2048", "select count(*) from t where v = 1")
		run("4096", "update t set u = 4095 - u") // each row gets the value of another one
		run("4096", "update t set id = id + 1")
		run("4096 4096 2048 1 8390656", all)
		run("4096", "select count(*) from t where id + u = 4096")
		run(string(sqlstate.UniqueViolation), "insert into t select id + 4096, case id when 4000 then 5 else u + 20000 end, 0, pad from t")
		run(string(sqlstate.UniqueViolation), "update t set u = u / 2")
		run("4096 4096 2048 1 8390656", all)
		// If a row has several matches, the first one counts.
		run("100", "update t set v = 7 from (select id % 100 + 1 as id from t) s where s.id = t.id")
		run("100", "select count(*) from t where v = 7")

		run("0", "begin")
		run("4096", "update t set v = 3")
		run("12288", "select sum(v) from t")
		run("4096", "select count(*) from t where v = 3")
		run("2048", "delete from t where id > 2048")
		run("2048", "insert into t select id + 2048, -id, 4, pad from t")
		run("14336", "select sum(v) from t")
		run("0", "rollback")
		run("4096 4096 2698 1 8390656", all)
		w.entriesAsWritten(t)
		run("4096", "delete from t")
		run("0", "select count(*) from t")
		w.entriesAsWritten(t)
	})
}

// A large change runs concurrently with clients that write single rows, and none of their writes is lost.
func TestLargeChangeBesideOthers(t *testing.T) {
	slowtest.MarkLong(t)
	virtualtime.Test(t, func(t *testing.T) {
		w, e := bootSmall(t)
		s := e.Session()
		must := func(s *query.Session, sql string) *query.Result {
			r, err := s.Run(t.Context(), sql)
			require.NoError(t, err, sql)
			return r
		}
		must(s, "create table t (id int primary key, v int, pad text)")
		must(s, "insert into t values (0, 0, repeat('x', 300))")
		for n := 1; n < 4096; n *= 2 {
			must(s, fmt.Sprintf("insert into t select id + %d, 0, pad from t", n))
		}
		ctx, cancel := context.WithCancel(t.Context())
		var work sync.WaitGroup
		written := make([]int, 3)
		for i := range written {
			work.Go(func() {
				other := w.Engines[i].Session()
				for n := i; ctx.Err() == nil; n += 97 {
					if _, err := other.Run(t.Context(), fmt.Sprintf("update t set v = v + 1 where id = %d", n%4096)); err == nil {
						written[i]++
					} else if !assert.Equal(t, sqlstate.SerializationFailure, sqlstate.Of(err), "%v", err) {
						return
					}
				}
			})
		}
		const times = 3
		for range times {
			require.Equal(t, 4096, must(s, "update t set v = v + 1000").Changed)
		}
		cancel()
		work.Wait()
		sum := must(s, "select sum(v) from t").Rows[0][0].String()
		require.Equal(t, fmt.Sprint(times*4096*1000+written[0]+written[1]+written[2]), sum)
		require.NotZero(t, written[0]*written[1]*written[2])
	})
}
