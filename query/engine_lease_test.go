package query_test

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A transaction that begins after a schema change sees it, on every node, even if the node has a lease
// of the old schema. Once one transaction has seen the change, no later one sees the old schema.
func TestSchemaChangeIsVisible(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 2)
		s := w.Engines[0].Session()
		play(t, s, []step{{"create table t (id int primary key)", nil}, {"insert into t values (1)", nil}})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var work sync.WaitGroup
		var seen atomic.Int64 // columns
		var read, leased atomic.Int64
		for _, e := range w.Engines {
			work.Go(func() {
				s := e.Session()
				for ctx.Err() == nil {
					least := seen.Load()
					r, err := s.Run(ctx, "select * from t")
					if ctx.Err() != nil || !assert.NoError(t, err) {
						return
					}
					n := int64(len(r.Columns))
					if !assert.GreaterOrEqual(t, n, least) {
						return
					}
					for was := seen.Load(); was < n && !seen.CompareAndSwap(was, n); was = seen.Load() {
					}
					read.Add(1)
					time.Sleep(testnodes.Latency) // a read of the node's own rows takes no time
					if l, err := e.Leased(ctx); err == nil && l {
						leased.Add(1)
					}
				}
			})
		}
		for i := range 10 {
			before := read.Load() // the readers have leases some time later
			require.Eventually(t, func() bool { return read.Load() > before+30 || t.Failed() }, time.Minute, time.Millisecond)
			_, err := s.Run(t.Context(), fmt.Sprintf("alter table t add column c%d int default %d", i, i))
			require.NoError(t, err)
			for was := seen.Load(); was < int64(i+2) && !seen.CompareAndSwap(was, int64(i+2)); was = seen.Load() {
			}
		}
		cancel()
		work.Wait()
		require.Positive(t, leased.Load())
	})
}

// Transactions that begin after a table was dropped, renamed or truncated see that, and new tables are
// found.
func TestLeases(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 2)
		ctx := t.Context()
		s, other := w.Engines[0].Session(), w.Engines[1].Session()
		leased := func() bool {
			l, err := w.Engines[1].Leased(ctx)
			require.NoError(t, err)
			return l
		}
		lease := func(sql string) {
			t.Helper()
			require.Eventually(t, func() bool {
				_, err := other.Run(ctx, sql)
				require.NoError(t, err)
				return leased()
			}, time.Minute, time.Millisecond)
		}
		play(t, s, []step{{"create table t (id int primary key, v int)", nil}, {"insert into t values (1, 2)", nil}})
		lease("select * from t")
		play(t, s, []step{{"create table u (id int primary key)", nil}, {"create index v on t (v)", nil}, {"insert into u values (7)", nil}})
		play(t, other, []step{{"select * from u", []string{"7"}}})
		lease("select * from u")
		play(t, s, []step{{"truncate t", nil}})
		play(t, other, []step{{"select count(*) from t", []string{"0"}}})
		lease("select * from t")
		play(t, s, []step{{"alter table t rename to w", nil}})
		_, err := other.Run(ctx, "select * from t")
		require.ErrorContains(t, err, "does not exist")
		lease("select * from w")
		play(t, s, []step{{"drop table w", nil}})
		_, err = other.Run(ctx, "select * from w")
		require.ErrorContains(t, err, "does not exist")

		// A session has failed in the middle of a schema change. No lease begins until the lease barrier has expired.
		require.NoError(t, w.Engines[0].CloseCatalog(ctx, 0))
		require.Eventually(t, func() bool { return !leased() }, time.Minute, time.Millisecond)
		for range 10 {
			play(t, other, []step{{"select * from u", []string{"7"}}})
			require.False(t, leased())
		}
	})
}

// A lease barrier whose session has failed is removed.
func TestExpiredSchemaChange(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1)
		s := w.Engines[0].Session()
		play(t, s, []step{{"create table t (id int primary key)", nil}})
		require.NoError(t, w.Engines[0].CloseCatalog(t.Context(), time.Hour))
		require.Eventually(t, func() bool {
			play(t, s, []step{{"select * from t", nil}})
			l, err := w.Engines[0].Leased(t.Context())
			require.NoError(t, err)
			return l
		}, time.Minute, time.Millisecond)
	})
}

// The first statement in a new cluster creates the shards of the catalog, and concurrent ones use them.
func TestFirstStatements(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 2)
		var work sync.WaitGroup
		for i := range 12 {
			work.Go(func() {
				_, err := w.Engines[i%3].Session().Run(t.Context(), fmt.Sprintf("create table t%d (id int primary key)", i))
				assert.NoError(t, err)
			})
		}
		work.Wait()
	})
}

// A schema change makes all nodes give up their leases, and waits only for transactions that use one.
func TestSchemaChangeRevokesLeases(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 2)
		ctx := t.Context()
		s, e := w.Engines[0].Session(), w.Engines[1]
		play(t, s, []step{{"create table t (id int primary key)", nil}})
		leased, err := e.RenewBehind(ctx, func() error { return nil })
		require.NoError(t, err)
		require.True(t, leased)
		leased, err = e.RenewBehind(ctx, func() error {
			_, err := s.Run(ctx, "alter table t add column v int")
			return err
		})
		require.NoError(t, err)
		require.False(t, leased, "by a table that has been changed since")

		var horizon hlc.Timestamp
		strict := txn.TxOptions{Level: txn.Strict, Set: true, ReadOnly: true}
		for horizon == 0 {
			_, err := e.Session().Run(ctx, "select * from t")
			require.NoError(t, err)
			horizon, err = e.HorizonLeased(ctx, strict)
			require.NoError(t, err)
		}
		require.GreaterOrEqual(t, e.GiveUp(0), horizon)
	})
}

// Concurrent CREATE TABLE statements do not conflict.
func TestConcurrentCreateTable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 1)
		const each = 5
		var work sync.WaitGroup
		for i, e := range w.Engines {
			for j := range each {
				work.Go(func() {
					_, err := e.Session().Run(t.Context(), fmt.Sprintf("create table t%d_%d (a int)", i, j))
					assert.NoError(t, err)
				})
			}
		}
		work.Wait()
		ids := map[uint32]string{}
		require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{Level: txn.Strict, Set: true}, func(tx *txn.Tx) error {
			schema, err := catalog.Load(t.Context(), tx, nil)
			if err != nil {
				return err
			}
			clear(ids)
			for table := range schema.AllTables() {
				ids[table.ID] = table.Name
			}
			return nil
		}))
		require.Len(t, ids, 2*each)
	})
}

// A node that reads only the changes has the same schema as one that reads all.
func TestSchemaFromChangesIsComplete(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		run(t, s, "create table kept (k text primary key)")
		for _, statements := range [][]string{
			{"create schema app"},
			{"create type app.mood as enum ('ok')"},
			{"create table app.t (id serial primary key, m app.mood)"},
			{"create function f(m app.mood) returns int language sql as 'select 1'"},
			{"alter type app.mood rename to feeling"},
			{"begin", "alter table app.t rename to u", "savepoint a", "create table lost (n int)", "table lost", "rollback to a", "create sequence q", "commit"},
			{"alter table app.u set schema public"},
			{"create view v as select nextval('q') from u"},
			{"alter sequence q rename to r"},
			{"alter default privileges grant select on tables to public"},
			{"truncate u"},
			{"alter schema app rename to other"},
			{"drop table u cascade"},
			{"drop schema other cascade"},
		} {
			run(t, s, "table kept")
			before, _ := w.Engines[0].CachedSchemas()
			for _, sql := range statements {
				run(t, s, sql)
			}
			run(t, s, "select from pg_class")
			got, _ := w.Engines[0].CachedSchemas()
			want, err := w.Engines[0].WholeSchema(t.Context())
			require.NoError(t, err)
			require.Same(t, want.Table("kept"), want.Tables["kept"], "Load fills the exported maps")
			if len(want.Defaults) == len(before.Defaults) {
				require.Same(t, before.Table("kept"), got.Table("kept"), "%s has read all definitions", statements)
			}
			require.Equal(t, normalized(t, want), normalized(t, got), "%s", statements)
		}
	})
}

// normalized returns a schema as decoded JSON. An empty map and a missing one are the same, and groups have no order.
func normalized(t *testing.T, s *catalog.Schema) map[string]any {
	text, err := json.Marshal(s)
	require.NoError(t, err)
	var fields map[string]any
	require.NoError(t, json.Unmarshal(text, &fields))
	for name, v := range fields {
		if m, ok := v.(map[string]any); ok && len(m) == 0 {
			fields[name] = nil
		}
	}
	sequences := map[string]any{}
	for q := range s.AllSequences() {
		sequences[q.QualifiedName()] = *q
	}
	tables, err := json.Marshal(s.TablesByName(nil))
	require.NoError(t, err)
	fields["Tables"], fields["Sequences"] = string(tables), sequences
	groups, _ := fields["Groups"].([]any)
	fields["Groups"] = len(groups)
	return fields
}

// If another session considers the COMMIT of a schema change abandoned, the block is rolled back, and the schema can be
// changed again.
func TestAbandonedCommitOfSchemaChange(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1)
		s := w.Engines[0].Session()
		play(t, s, []step{{"create table t (id int primary key)", nil}, {"begin", nil}, {"alter table t add column a int", nil}})
		w.Engines[0].ReadUnderLease(time.Second) // the commit waits for it, with the catalog closed
		committed := sqltest.Later(t, s, "commit")
		sqltest.RequireWaits(t, committed)
		require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
			list, err := catalog.LeaseBarriers(t.Context(), tx)
			if err != nil {
				return err
			}
			require.Len(t, list, 1)
			_, err = list[0].Remove(t.Context(), tx)
			return err
		}))
		require.Equal(t, []string{"!" + string(sqlstate.ObjectInUse)}, <-committed)
		play(t, s, []step{{"select a from t", []string{"!42703"}}, {"alter table t add column a int", nil}, {"select a from t", nil}})
	})
}
