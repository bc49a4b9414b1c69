package backup_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/backup"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

func open(t *testing.T, name string) *backup.Folder {
	t.Helper()
	f, err := backup.Open(name)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.Close()) })
	return f
}

// A backup during writes is a consistent snapshot: it has all or nothing of each transaction, and
// everything that was acknowledged before it began.
func TestSnapshotIsConsistent(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const accounts, deposit = 20, 100
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		e := boot(t, 3, 4)
		ask(t, e[0], "create table accounts (id int primary key, balance int not null)", "create table told (n int primary key)",
			fmt.Sprintf("insert into accounts select g, %d from generate_series(0, %d) g", deposit, accounts-1))
		ctx, stop := context.WithCancel(t.Context())
		var writers sync.WaitGroup
		var mu sync.Mutex
		acknowledged := 0
		for i, engine := range e {
			writers.Go(func() {
				rng, s := rand.New(rand.NewPCG(seed, uint64(i))), engine.Session()
				defer s.Close(context.WithoutCancel(ctx))
				for ctx.Err() == nil {
					from, n := rng.IntN(accounts), rng.IntN(10)
					to := (from + 1 + rng.IntN(accounts-1)) % accounts
					if _, err := s.Run(ctx, fmt.Sprintf("update accounts set balance = balance + case id when %d then %d else %d end where id in (%d, %d)", from, -n, n, from, to)); err != nil {
						assert.True(t, ctx.Err() != nil || sqlstate.Of(err) == sqlstate.SerializationFailure, "%v", err)
						continue
					}
					if i > 0 {
						continue
					}
					mu.Lock()
					next := acknowledged
					mu.Unlock()
					if _, err := s.Run(ctx, fmt.Sprintf("insert into told values (%d)", next)); err == nil {
						mu.Lock()
						acknowledged++
						mu.Unlock()
					}
				}
			})
		}
		time.Sleep(200 * time.Millisecond) // in which there are some transfers
		dir := t.TempDir()
		for range slowtest.Rounds(2, 3) {
			mu.Lock()
			before := acknowledged
			mu.Unlock()
			m, err := backup.Create(t.Context(), e[1], dir, backup.CreateOptions{})
			require.NoError(t, err)
			require.Positive(t, m.Rows)

			other := boot(t, 1, 0)
			_, err = backup.Restore(t.Context(), other[0], open(t, dir), backup.RestoreOptions{Name: m.Name, Verify: true})
			require.NoError(t, err)
			require.Equal(t, fmt.Sprintf("%d|%d", accounts, accounts*deposit), ask(t, other[0], "select count(*), sum(balance) from accounts"))
			require.Equal(t, "t", ask(t, other[0], fmt.Sprintf("select count(*) >= %d and count(*) = max(n) + 1 from told", before)))
		}
		stop()
		writers.Wait()
	})
}

// An incremental backup has no rows that were deleted since the last one, even after their tombstones
// were garbage collected. Unchanged ranges are not stored again.
func TestIncrementalBackupAfterGarbageCollection(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 3, 0)
		ask(t, e[0], "create table t (id int primary key, k int, text text) shard by range", "create index t_k on t (k)")
		insertRows(t, e[0], "t", 9_000)
		ask(t, e[0], "analyze t")
		dir := t.TempDir()
		first, err := backup.Create(t.Context(), e[0], dir, backup.CreateOptions{})
		require.NoError(t, err)
		require.Greater(t, len(first.Ranges), 3)

		ask(t, e[0], "delete from t where id between 100 and 200", "update t set k = 9 where id = 5", "insert into t values (0, 0, 'first')")
		time.Sleep(3 * retention) // until versions and tombstones are gone
		second, err := backup.Create(t.Context(), e[2], dir, backup.CreateOptions{})
		require.NoError(t, err)
		require.Positive(t, second.Stored)
		require.Less(t, second.Stored, first.Stored*2/3, "what has not changed was stored again")
		third, err := backup.Create(t.Context(), e[1], dir, backup.CreateOptions{})
		require.NoError(t, err)
		require.Zero(t, third.Stored)

		for _, c := range []struct{ name, want string }{{first.Name, "9000|1|9000"}, {second.Name, "8900|0|9000"}, {third.Name, "8900|0|9000"}} {
			other := boot(t, 1, 0)
			_, err = backup.Restore(t.Context(), other[0], open(t, dir), backup.RestoreOptions{Name: c.name, Verify: true})
			require.NoError(t, err)
			require.Equal(t, c.want, ask(t, other[0], "select count(*), min(id), max(id) from t"))
			require.Equal(t, ask(t, other[0], "select count(*) from t where k + 0 = 3"), ask(t, other[0], "select count(*) from t where k = 3"), "by the index")
			ask(t, other[0], "create table more (id int primary key)", "insert into more values (1)", "drop table t")
		}
	})
}

// A single table can be restored with its indexes: next to the existing one, and into a cluster with
// other tables.
func TestRestoreTable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 3, 4)
		ask(t, e[0], "create table other (id int primary key)", "create table t (id int primary key, k int unique, text text default 'x', u uuid unique)", "create index t_k on t (k, id)",
			"insert into t select g, g * 2, g, md5(g::text)::uuid from generate_series(1, 500) g", "insert into other values (1)")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), e[0], dir, backup.CreateOptions{})
		require.NoError(t, err)
		ask(t, e[0], "delete from t where id > 10")

		o := backup.RestoreOptions{Table: "t", As: "t_before", Verify: true}
		_, err = backup.Restore(t.Context(), e[1], open(t, dir), o)
		require.NoError(t, err)
		require.Equal(t, "500|10", ask(t, e[2], "select (select count(*) from t_before), (select count(*) from t)"))
		require.Equal(t, "7", ask(t, e[2], "select id from t_before where k = 14"))
		require.Equal(t, "7", ask(t, e[2], "select id from t_before where u = md5('7')::uuid"))
		ask(t, e[2], "insert into t_before (id, k) values (501, 1)", "drop table t", "alter table t_before rename to t")
		_, err = backup.Restore(t.Context(), e[1], open(t, dir), o)
		require.NoError(t, err, "once more")

		_, err = backup.Restore(t.Context(), e[1], open(t, dir), backup.RestoreOptions{Table: "t"})
		require.Equal(t, sqlstate.DuplicateTable, sqlstate.Of(err))
		_, err = backup.Restore(t.Context(), e[1], open(t, dir), backup.RestoreOptions{Table: "none"})
		require.Equal(t, sqlstate.UndefinedTable, sqlstate.Of(err))
		_, err = backup.Restore(t.Context(), e[1], open(t, dir), backup.RestoreOptions{})
		require.Equal(t, sqlstate.ObjectInUse, sqlstate.Of(err), "all of it, where there are tables")
	})
}

// A restored database exists on all nodes when the restore returns, although they hold leases of the list of databases.
func TestRestoredDatabaseIsVisibleAtOnce(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 3, 4)
		ask(t, e[0], "create database shop")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), e[0], dir, backup.CreateOptions{})
		require.NoError(t, err)
		for i, name := range []string{"first", "second", "third"} {
			count := "select count(*) from pg_database where datname = '" + name + "'"
			for _, node := range e {
				require.Equal(t, "0", ask(t, node, count))
			}
			_, err = backup.Restore(t.Context(), e[i], open(t, dir), backup.RestoreOptions{Database: "shop", As: name})
			require.NoError(t, err)
			for _, node := range e {
				require.Equal(t, "1", ask(t, node, count))
			}
		}
	})
}

// A restored database has its statistics at once, on each node. Its backup can be restored again, although its shards end elsewhere.
func TestRestoredDatabaseIsLikeItsOriginal(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 3, 4)
		run := func(node int, database string, statements ...string) (last string) {
			s, err := e[node].Connect(t.Context(), query.Client{Database: database}, nil, nil)
			require.NoError(t, err)
			defer s.Close(t.Context())
			for _, sql := range statements {
				r, err := s.Run(t.Context(), sql)
				require.NoError(t, err, sql)
				last = fmt.Sprint(r.Rows)
			}
			return last
		}
		const facts = "select reltuples::int, (select count(*) from t) from pg_class where relname = 't'"
		ask(t, e[0], "create database shop0")
		want := run(0, "shop0", "create table t (id int primary key) with (autovacuum_enabled = off)", "insert into t select generate_series(1, 70)", "analyze", facts)
		for i := range 2 {
			dir, from, to := t.TempDir(), fmt.Sprint("shop", i), fmt.Sprint("shop", i+1)
			_, err := backup.Create(t.Context(), e[0], dir, backup.CreateOptions{})
			require.NoError(t, err)
			_, err = backup.Restore(t.Context(), e[1], open(t, dir), backup.RestoreOptions{Database: from, As: to, Verify: true})
			require.NoError(t, err)
			for node := range e {
				require.Equal(t, want, run(node, to, facts))
			}
		}
	})
}

// Damaged, missing and unfinished backups are refused, with the name of the file.
func TestCorruptionNamesFile(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 0)
		ask(t, e[0], "create table t (id int primary key, k int, text text)")
		insertRows(t, e[0], "t", 1_500)
		dir := t.TempDir()
		_, err := open(t, dir).Manifest("")
		require.ErrorIs(t, err, backup.ErrUnfinished)
		m, err := backup.Create(t.Context(), e[0], dir, backup.CreateOptions{})
		require.NoError(t, err)
		_, err = backup.Verify(t.Context(), open(t, dir), "", backup.CreateOptions{})
		require.NoError(t, err)

		blocks, err := filepath.Glob(filepath.Join(dir, "blocks", "*", "*"))
		require.NoError(t, err)
		require.NotEmpty(t, blocks)
		manifest := filepath.Join(dir, m.Name+".backup")
		for _, name := range append(blocks, manifest) {
			good, err := os.ReadFile(name)
			require.NoError(t, err)
			bad := append([]byte{}, good...)
			bad[len(bad)/2] ^= 1
			for _, b := range [][]byte{bad, good[:len(good)-1], nil} {
				require.NoError(t, os.WriteFile(name, b, 0o600))
				_, err = backup.Verify(t.Context(), open(t, dir), "", backup.CreateOptions{})
				require.ErrorIs(t, err, backup.ErrDamaged)
				require.ErrorContains(t, err, filepath.Base(name)[:8])
				_, err = backup.Restore(t.Context(), boot(t, 1, 0)[0], open(t, dir), backup.RestoreOptions{})
				require.ErrorIs(t, err, backup.ErrDamaged)
			}
			require.NoError(t, os.WriteFile(name, good, 0o600))
		}
		require.NoError(t, os.Remove(manifest))
		_, err = backup.Restore(t.Context(), e[0], open(t, dir), backup.RestoreOptions{})
		require.ErrorIs(t, err, backup.ErrUnfinished)
	})
}

// Sequences continue after a restore: of the cluster, of a database under another name, and of a single table, whose
// columns then have sequences of their own.
func TestRestoreSequences(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1)
		ask(t, e[0], "create table t (id serial primary key, k int)", "insert into t (k) select 1 from generate_series(1, 7)", "create sequence q start 5", "select nextval('q')")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), e[0], dir, backup.CreateOptions{})
		require.NoError(t, err)
		next := func(e *query.Engine, table string) int {
			t.Helper()
			n, err := strconv.Atoi(ask(t, e, "insert into "+table+" (k) values (2) returning id"))
			require.NoError(t, err)
			return n
		}
		require.Equal(t, 8, next(e[0], "t"))
		_, err = backup.Restore(t.Context(), e[0], open(t, dir), backup.RestoreOptions{Table: "t", As: "u"})
		require.NoError(t, err)
		require.Greater(t, next(e[0], "u"), 7)
		require.Equal(t, 9, next(e[0], "t"))
		ask(t, e[0], "drop table u")
		require.Equal(t, 10, next(e[0], "t"))

		other := boot(t, 1, 1)
		ask(t, other[0], "create sequence q", "select nextval('q')", "drop sequence q")
		_, err = backup.Restore(t.Context(), other[0], open(t, dir), backup.RestoreOptions{})
		require.NoError(t, err)
		require.Greater(t, next(other[0], "t"), 7)
		require.Equal(t, "6", ask(t, other[0], "select nextval('q')"))
	})
}

// A tenant's rows are hashed, and its other indexes are ordered. A restore finds both, also of a converted table.
func TestRestoreOrderedIndexesOfHashedTable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 3, 0)
		ask(t, e[0], "create table t (tenant int, id int, email text unique, kind int, primary key (tenant, id))", "create index on t (kind)",
			"insert into t select g % 20, g, 'm' || g, g % 100 from generate_series(1, 600) g",
			"create table converted (id int primary key, email text unique) shard by hash (id)", "insert into converted select id, email from t",
			"alter table converted shard by default")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), e[0], dir, backup.CreateOptions{})
		require.NoError(t, err)
		other := boot(t, 1, 0)[0]
		_, err = backup.Restore(t.Context(), other, open(t, dir), backup.RestoreOptions{Verify: true})
		require.NoError(t, err)
		require.Equal(t, "77", ask(t, other, "select id from converted where email = 'm77'"))
		_, err = backup.Restore(t.Context(), other, open(t, dir), backup.RestoreOptions{Table: "t", As: "copy", Verify: true})
		require.NoError(t, err)
		for _, table := range []string{"t", "copy"} {
			require.Equal(t, "77", ask(t, other, "select id from "+table+" where email = 'm77'"))
			require.Equal(t, "6|1542", ask(t, other, "select count(*), sum(id) from "+table+" where kind = 7"))
			require.Equal(t, "1", ask(t, other, "insert into "+table+" values (3, 1000, 'm1') on conflict (email) do update set kind = 0 returning id"))
		}
	})
}
