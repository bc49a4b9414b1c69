package query_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

const beginReadCommitted = "begin isolation level read committed"

// Each statement of a volatile function or a trigger sees what was committed before it, so a check after a lock sees the work of
// the last holder. The calling statement and stable functions keep their snapshot.
func TestFunctionsSeeTheLastHolder(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 2)
		all := w.Sessions(t)
		s, other := all[0], all[1]
		play(t, s, []step{
			{"create table rooms (id int primary key)", nil}, {"insert into rooms values (1)", nil},
			{"create table stays (guest text primary key)", nil}, {"create table requests (found bigint)", nil},
			{"create function seen() returns bigint stable language sql as 'select count(*) from stays'", nil},
			{`create function by_row() returns bigint language plpgsql as $$
			begin perform from rooms where id = 1 for update; return (select count(*) from stays); end $$`, nil},
			{"create function by_scan() returns bigint language sql as 'select from rooms for update; select seen()'", nil},
			{"create function by_number() returns bigint language sql as 'select pg_advisory_xact_lock(1); select count(*) from stays'", nil},
			{`create function check_request() returns trigger language plpgsql as $$
			begin perform from rooms for update; select count(*) into new.found from stays; return new; end $$`, nil},
			{"create trigger c before insert on requests for each row execute function check_request()", nil},
		})
		for sql, want := range map[string]string{
			"select by_row(), seen()": "1|0", "select by_scan(), (select count(*) from stays)": "1|0", "select by_number(), seen()": "1|0",
			"insert into requests values (null) returning found": "1",
		} {
			play(t, s, []step{{"delete from stays", nil}, {"select count(*) from stays", []string{"0"}}})
			play(t, other, []step{{"select by_row(), by_number()", nil}})
			play(t, s, []step{{beginReadCommitted, nil}, {"select by_row(), by_number()", nil}, {"insert into stays values ('first')", nil}})
			play(t, other, []step{{beginReadCommitted, nil}})
			second := sqltest.Later(t, other, sql)
			sqltest.RequireWaits(t, second)
			play(t, s, []step{{"commit", nil}})
			require.Equal(t, []string{want}, <-second, sql)
			play(t, other, []step{{"commit", nil}})
		}
	})
}

// A function locks a row that has changed since the snapshot of the UPDATE that calls it. The change is not lost.
func TestFunctionLocksARowOfItsCaller(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 2)
		all := w.Sessions(t)
		s, other := all[0], all[1]
		play(t, s, []step{
			{"create table t (id int primary key, n int)", nil}, {"insert into t values (1, 0)", nil},
			{"create function locked() returns int language sql as 'select 1 from t for update'", nil},
			{beginReadCommitted, nil}, {"update t set n = n + 10", nil},
		})
		play(t, other, []step{{beginReadCommitted, nil}})
		second := sqltest.Later(t, other, "update t set n = n + locked() returning n")
		sqltest.RequireWaits(t, second)
		play(t, s, []step{{"commit", nil}})
		require.Equal(t, []string{"11"}, <-second)
		play(t, other, []step{{"commit", nil}})
	})
}

// An advisory lock belongs to the session, also if its first one is taken by a function, or by a trigger of a cascade.
func TestAdvisoryLocksOfFunctions(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 1, 1)
		observer := w.Sessions(t)[0]
		play(t, observer, []step{
			{"create table parent (id int primary key)", nil}, {"create table child (id int references parent on delete cascade)", nil},
			{"insert into parent values (1)", nil}, {"insert into child values (1)", nil},
			{"create function guard() returns text language sql as 'select pg_advisory_xact_lock(1)::text || pg_advisory_lock(2)::text'", nil},
			{"create function fire() returns trigger language plpgsql as 'begin perform guard(); return old; end'", nil},
			{"create trigger g before delete on child for each row execute function fire()", nil},
		})
		const held = "select objid from pg_locks where locktype = 'advisory' order by objid"
		for _, sql := range []string{"select guard()", "delete from parent"} {
			s := w.Engines[0].Session()
			play(t, s, []step{{"begin", nil}, {sql, nil}})
			require.Equal(t, []string{"1", "2"}, rows(run(t, observer, held)), sql)
			play(t, s, []step{{"commit", nil}})
			require.Equal(t, []string{"2"}, rows(run(t, observer, held)), sql)
			s.Close(t.Context())
			require.Empty(t, rows(run(t, observer, held)), sql)
		}
	})
}

// A node is cut off until another session has its advisory lock. It has not noticed, as if it had been frozen. Nothing that
// its session does commits afterwards, whether or not the node renews its lease first.
func TestAdvisoryLockFencesCommits(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWith(t, 3, 1, func(o *cluster.Options) { o.DeadAfter = time.Hour }, func(o *txn.Options) { o.Policy = lock.Detect })
		for _, e := range w.Engines {
			e.KeepAdvisoryLocks(2 * time.Second)
		}
		s := w.Sessions(t)[0]
		play(t, s, []step{{"create table t (id int primary key)", nil}})
		late := []struct {
			before, sql, want string
			holder            *query.Session
		}{
			{before: "begin; insert into t values (1)", sql: "commit", want: "!40001"},
			{sql: "insert into t values (2)", want: "!40001"},
			{sql: "create table u (id int)", want: "!40001"},
			{before: "begin; insert into t values (3)", sql: "commit", want: "!57P01"},
		}
		for i := range late {
			late[i].holder = w.Sessions(t)[2]
			for sql := range strings.SplitSeq(fmt.Sprintf("select pg_advisory_lock(%d); %s", i, late[i].before), ";") {
				play(t, late[i].holder, []step{{sql, nil}})
			}
		}
		thaw := w.Engines[2].Advisory().FreezeLease()
		ids := []consensus.NodeID{w.Node(1).ID(), w.Node(2).ID(), w.Node(3).ID()}
		w.Network().Partition(ids[:2], ids[2:])
		play(t, s, []step{{"select pg_advisory_lock(i) from generate_series(0, 3) i", nil}})
		w.Network().Heal()
		next := w.Sessions(t)[2]
		awaitSuccess := func(sql string) {
			require.EventuallyWithT(t, func(c *assert.CollectT) {
				_, err := next.Run(t.Context(), sql)
				assert.NoError(c, err)
			}, 30*time.Second, 10*time.Millisecond)
		}
		awaitSuccess("create table if not exists healed as select * from t")
		for i, l := range late {
			if i == len(late)-1 {
				thaw()
				awaitSuccess("select pg_advisory_lock(9)") // so the node has a lease again
			}
			play(t, l.holder, []step{{l.sql, []string{l.want}}})
		}
		play(t, s, []step{{"select count(*) from t", []string{"0"}}, {"select from u", []string{"!42P01"}}})
	})
}

// A session takes a lock again whose release has failed. The repeated release does not take it away.
func TestAdvisoryLockAfterFailedRelease(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 1, 1)
		s, other := w.Sessions(t)[0], w.Sessions(t)[0]
		play(t, s, []step{{"select pg_advisory_lock(1)", nil}})
		s.AbandonAdvisoryLocks()
		play(t, s, []step{{"select pg_advisory_lock(1)", nil}})
		w.Engines[0].RemoveAbandonedClaims(t.Context())
		play(t, other, []step{{"select pg_try_advisory_lock(1)", []string{"f"}}})
		s.AbandonAdvisoryLocks()
		w.Engines[0].RemoveAbandonedClaims(t.Context())
		play(t, other, []step{{"select pg_try_advisory_lock(1)", []string{"t"}}})
	})
}

// At each level, the next holder of a table lock sees the commit of the last one. A writer waits for it too.
func TestTableLockExcludes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 2)
		all := w.Sessions(t)
		s, other := all[0], all[1]
		play(t, s, []step{{"create table t (id int primary key)", nil}, {"create table u (id int)", nil}})
		for _, level := range []string{"read committed", "repeatable read", "serializable"} {
			begin := "begin isolation level " + level
			for _, mode := range []string{"share", "share row exclusive", "access exclusive"} {
				play(t, s, []step{{"delete from t", nil}, {begin, nil}, {"lock table t in " + mode + " mode", nil}, {"insert into t values (1)", nil}})
				play(t, other, []step{{begin, nil}})
				second := sqltest.Later(t, other, "lock table t")
				sqltest.RequireWaits(t, second)
				play(t, s, []step{{"commit", nil}})
				require.Empty(t, <-second, "%s, %s", level, mode)
				play(t, other, []step{{"select count(*) from t", []string{"1"}}, {"commit", nil}})
			}
			play(t, s, []step{{"delete from t", nil}, {begin, nil}, {"lock table t in share mode", nil}, {"select count(*) from t", []string{"0"}}})
			run(t, s, "insert into u values (1)")
			require.Empty(t, sqltest.RunAfterCommit(t, s, other, "insert into t values (2)"))
		}
	})
}

// A foreign key action reads tables in a statement's own transaction. That must not fix the snapshot of the session's next one.
func TestTableLockAfterCascadeSeesLastHolder(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		all := bootWaiting(t, 3, 2).Sessions(t)
		s, other := all[0], all[1]
		play(t, other, []step{
			{"create table t (id int primary key)", nil}, {"create table parent (id int primary key)", nil},
			{"create table child (id int references parent on delete cascade)", nil},
		})
		for _, level := range []string{"repeatable read", "serializable"} {
			play(t, other, []step{{"delete from t", nil}, {"insert into parent values (1)", nil}, {"insert into child values (1)", nil}, {"delete from parent", nil}})
			play(t, s, []step{{"begin", nil}, {"lock table t in share mode", nil}, {"insert into t values (1)", nil}})
			play(t, other, []step{{"begin isolation level " + level, nil}})
			second := sqltest.Later(t, other, "lock table t")
			sqltest.RequireWaits(t, second)
			play(t, s, []step{{"commit", nil}})
			require.Empty(t, <-second, level)
			play(t, other, []step{{"select count(*) from t", []string{"1"}}, {"commit", nil}})
		}
	})
}

// The modes of LOCK TABLE conflict as in PostgreSQL.
func TestTableLockModes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 2)
		all := w.Sessions(t)
		s, other := all[0], all[1]
		play(t, s, []step{{"create table t (id int primary key)", nil}})
		modes := []struct{ name, conflicts string }{
			{"access share", "       X"}, {"row share", "      XX"}, {"row exclusive", "    XXXX"}, {"share update exclusive", "   XXXXX"},
			{"share", "  XX XXX"}, {"share row exclusive", "  XXXXXX"}, {"exclusive", " XXXXXXX"}, {"access exclusive", "XXXXXXXX"},
		}
		for _, begin := range []string{beginReadCommitted, "begin"} {
			for _, held := range modes {
				play(t, s, []step{{begin, nil}, {"lock t in " + held.name + " mode", nil}})
				for i, asked := range modes {
					want := map[byte][]string{'X': {"!55P03"}}[held.conflicts[i]]
					play(t, other, []step{{begin, nil}, {"lock t in " + asked.name + " mode nowait", want}, {"rollback", nil}})
				}
				play(t, s, []step{{"insert into t select count(*) from t", nil}, {"commit", nil}})
			}
		}
		play(t, s, []step{{beginReadCommitted, nil}, {"lock t in row exclusive mode", nil}, {"lock t in share mode", nil}})
		play(t, other, []step{{"begin", nil}, {"lock t in row exclusive mode nowait", []string{"!55P03"}}, {"rollback", nil}})
		play(t, other, []step{{"begin", nil}, {"lock t in share mode nowait", []string{"!55P03"}}, {"rollback", nil}})
	})
}

// FOR UPDATE respects the locks of others outside of a block too.
func TestRowLocksOutsideOfBlock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 2)
		all := w.Sessions(t)
		s, other := all[0], all[1]
		play(t, s, []step{
			{"create table t (id int primary key, n int)", nil}, {"insert into t values (1, 0), (2, 0)", nil},
			{"begin", nil}, {"update t set n = 1 where id = 1", nil},
		})
		play(t, other, []step{
			{"select id from t for update skip locked", []string{"2"}}, {"select id from (select id from t for share skip locked) free", []string{"2"}},
			{"select n from t where id = 1 for update nowait", []string{"!55P03"}}, {"explain select n from t for update", nil},
		})
		second := sqltest.Later(t, other, "select n from t where id = 1 for update")
		sqltest.RequireWaits(t, second)
		play(t, s, []step{{"commit", nil}})
		require.Equal(t, []string{"1"}, <-second)
	})
}

// An upsert waits for the row's writer without a lock that the writer needs next.
func TestUpsertWaitsForTheRow(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 4)
		all := w.Sessions(t)
		s, other := all[0], all[1]
		play(t, s, []step{{"create table t (id serial primary key, name text unique, n int)", nil}})
		const upsert = "insert into t (name, n) values ('a', 0) on conflict (name) do update set n = t.n + 1 returning n"
		for next, want := range map[string]string{upsert: "12", "delete from t": "0", "update t set name = 'b'": "0"} {
			play(t, s, []step{{"delete from t", nil}, {upsert, nil}, {beginReadCommitted, nil}, {"update t set n = 10", nil}})
			play(t, other, []step{{"select from t for update skip locked", nil}, {beginReadCommitted, nil}, {"select 1 from t", nil}})
			second := sqltest.Later(t, other, upsert)
			sqltest.RequireWaits(t, second)
			play(t, s, []step{{next, nil}, {"commit", nil}})
			require.Equal(t, []string{want}, <-second, next)
			play(t, other, []step{{"commit", nil}})
		}
	})
}

// UPDATE, DELETE and FOR UPDATE lock rows by primary key, whichever shards have them. So they do not deadlock with an
// upsert of ascending keys.
func TestRowsAreLockedByPrimaryKey(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 4)
		all := w.Sessions(t)
		s, other := all[0], all[1]
		play(t, s, []step{{"create table t (id int primary key, n int)", nil}, {"insert into t select i, 0 from generate_series(1, 20) i", nil}})
		for _, sql := range []string{"update t set n = n + 1", "select from t for update", "delete from t"} {
			play(t, s, []step{{beginReadCommitted, nil}, {"update t set n = 1 where id = 1", nil}})
			play(t, other, []step{{beginReadCommitted, nil}})
			second := sqltest.Later(t, other, sql)
			sqltest.RequireWaits(t, second)
			play(t, s, []step{{"select count(*) from (select from t for update skip locked) free", []string{"20"}}, {"commit", nil}})
			require.NotContains(t, <-second, "!40P01", sql)
			play(t, other, []step{{"commit", nil}})
		}
	})
}

// Upserts and changes of single rows never deadlock if they come in the order of their names, however rows are
// distributed. Nor do they fail otherwise.
func TestOrderedWritersDoNotDeadlock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		w := bootWaiting(t, 3, 4)
		play(t, w.Sessions(t)[0], []step{{"create table t (id serial primary key, name text unique, n int)", nil}})
		var work sync.WaitGroup
		for i := range 6 {
			s, rng := w.Sessions(t)[i%3], rand.New(rand.NewPCG(seed, uint64(i)))
			work.Go(func() {
				for range 25 {
					block := orderedBlock(rng)
					assert.NoError(t, sqltest.RunBlock(t.Context(), s, block...), "%q", block)
				}
			})
		}
		work.Wait()
		w.CheckKeys(t)
	})
}

// orderedBlock returns random statements for ascending names. A name that one statement has locked may occur again.
func orderedBlock(rng *rand.Rand) (block []string) {
	const upsert = "insert into t (name, n) values %s on conflict (name) do update set n = t.n + 1"
	for names := strings.Split("abcde", ""); len(names) > 0; {
		n := min(1+rng.IntN(3), len(names))
		some, last := "('"+strings.Join(names[:n], "', 1), ('")+"', 1)", names[n-1]
		switch names = names[n:]; rng.IntN(6) {
		case 0:
			block = append(block, fmt.Sprintf(upsert, some))
		case 1:
			block = append(block, fmt.Sprintf(upsert, some), "delete from t where name = '"+last+"'")
		case 2:
			block = append(block, "update t set n = n + 1 where name = '"+last+"'", fmt.Sprintf(upsert, "('"+last+"', 1)"))
		case 3:
			block = append(block, "insert into t (name, n) values "+some+" on conflict do nothing")
		case 4:
			block = append(block, "delete from t where name = '"+last+"'")
		}
	}
	return block
}
