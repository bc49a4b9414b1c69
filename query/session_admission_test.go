package query_test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/txn"
)

// An upsert whose rows do not fit into memory behaves like a small one, also across its chunks, and beyond the rows that it locks.
func TestUpsertInChunks(t *testing.T) {
	slowtest.Mark(t)
	const trigger = "create function f() returns trigger language plpgsql as $$ begin return new; end $$;create trigger f before insert on t for each row execute function f()"
	for name, setup := range map[string]string{
		"plain": "reset all", "locks": "set lock_timeout = '1min'", "read committed": "set default_transaction_isolation = 'read committed'", "trigger": trigger,
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			w := bootWaiting(t, 3, 4)
			c, err := txn.NewClient(w.Node(1), w.Participants[0], txn.ClientOptions{Level: txn.Serializable, MaxBytes: 1 << 20})
			require.NoError(t, err)
			e, err := query.New(w.Node(1), c, query.Options{Buckets: 4, MemoryBytes: 2 << 20})
			require.NoError(t, err)
			e.KeepChanged(10_000)
			s := e.Session()
			defer s.Close(t.Context())
			sqltest.RunEach(t, s, "create table parents (id int primary key)", "insert into parents values (0), (1)",
				"create table t (id int primary key, n int references parents, u int unique)")
			sqltest.RunEach(t, s, strings.SplitAfterN(setup, "$$;", 2)...)
			const again = " on conflict (id) do update set n = 1"
			for _, c := range []struct{ sql, want string }{
				{"insert into t select g % 4500, 0, g from generate_series(1, 9000) g on conflict do nothing", ""},
				{"select concat_ws(' ', count(*), max(u)) from t", "4500 4500"},
				{"insert into t select g % 5000, 0, -g from generate_series(1, 5001) g" + again, "!21000"},
				{"insert into t select g, g / 4500, -g from generate_series(4000, 9000) g" + again, "!23503"},
				{"insert into t select g, 0, -g % 4400 from generate_series(4500, 9000) g" + again, "!23505"},
				{"insert into t select g, 0, -g from generate_series(4000, 8999) g" + again, ""},
				{"select concat_ws(' ', count(*), sum(n)) from t", "9000 500"},
			} {
				sqltest.RunEach(t, s, "begin")
				require.Equal(t, c.want, strings.Join(<-sqltest.Later(t, s, c.sql), ""), c.sql)
				sqltest.RunEach(t, s, "commit")
			}
		})
	}
}

// Transactions that queue for one row wait at the gate instead, all commit, and one that may not wait is refused before it has begun.
func TestContendedTransactionsWaitAtGate(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := bootWaiting(t, 1, 1).Engines[0]
		s := e.Session()
		defer s.Close(t.Context())
		sqltest.RunEach(t, s, "create table t (id int primary key, n int)", "insert into t values (1, 0)", "set admission_timeout = '1ms'")
		const update = "update t set n = n + 1 where id = 1"
		var clients sync.WaitGroup
		for range 40 {
			clients.Go(func() {
				s := e.Session()
				defer s.Close(t.Context())
				for range 15 {
					sqltest.RunEach(t, s, "begin isolation level read committed", update, "select pg_sleep(0.002)", "commit")
				}
			})
		}
		time.Sleep(500 * time.Millisecond) // virtual time, for the gate to see the contention
		waiting, _, _ := e.Admission()
		assert.Greater(t, waiting, 20)
		assert.Equal(t, []string{"!53000"}, <-sqltest.Later(t, s, update))
		sqltest.RunEach(t, s, "insert into t values (2, 0)", "select * from t")
		clients.Wait()
		require.Equal(t, "600", sqltest.FirstColumn(t, s, "select n from t where id = 1"))
	})
}

// The subqueries of an upsert see the table as it was, however many rows the upsert has.
func TestLargeUpsertDoesNotSeeItsWrites(t *testing.T) {
	slowtest.Mark(t)
	const upsert = "insert into w select g, 1 from generate_series(1, 9000) g on conflict (id) do update set "
	for _, sql := range []string{
		upsert + "v = (select x.v + 1 from w x where x.id = 1 + excluded.id % 10)",
		upsert + "v = 1 where exists (select from w x where x.id = 1 and x.v = 0)",
		upsert + "v = first_value_of_w() + 1",
		"with r as (" + upsert + "v = 2 returning id, (select v from w where id = 1) as old) insert into seen select * from r where old <> 0",
	} {
		virtualtime.Run(t, sql[len(upsert):][:8], func(t *testing.T) {
			s := bootWaiting(t, 1, 1).Engines[0].Session()
			defer s.Close(t.Context())
			sqltest.RunEach(t, s, "create table w (id int primary key, v bigint)", "create table seen (id int, v bigint)", "insert into w select g, 0 from generate_series(1, 9000) g",
				"create function first_value_of_w() returns bigint stable language plpgsql as $$ begin return (select v from w where id = 1); end $$", sql)
			require.Equal(t, "1 0", sqltest.FirstColumn(t, s, "select count(distinct v) || ' ' || (select count(*) from seen) from w"))
		})
	}
}
