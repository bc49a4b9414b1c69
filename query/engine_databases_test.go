package query_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A databaseSession is a session in a database, with the notices that it has received.
type databaseSession struct {
	*query.Session
	notices []string
	mu      sync.Mutex
	ended   bool
}

// enter connects to a database.
func enter(t *testing.T, e *query.Engine, name string) *databaseSession {
	t.Helper()
	g, err := tryEnter(t, e, name)
	require.NoError(t, err)
	return g
}

// createAndEnter creates a database, and connects to it.
func createAndEnter(t *testing.T, e *query.Engine, name string) *databaseSession {
	t.Helper()
	sqltest.RunEach(t, e.Session(), "create database "+name)
	return enter(t, e, name)
}

func tryEnter(t *testing.T, e *query.Engine, name string) (*databaseSession, error) {
	t.Helper()
	g := new(databaseSession)
	warn := func(n *sqlstate.Error) { g.notices = append(g.notices, n.Message) }
	end := func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.ended = true
	}
	var err error
	g.Session, err = e.Connect(t.Context(), query.Client{User: "ann", Database: name}, warn, end)
	if err == nil {
		t.Cleanup(func() { g.Close(context.Background()) })
	}
	return g, err
}

// The tables of a database are its own, on whichever node.
func TestDatabasesAreIsolated(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 0)
		shop, test := createAndEnter(t, w.Engines[0], "shop"), createAndEnter(t, w.Engines[1], "test")
		early := enter(t, w.Engines[1], "shop")
		play(t, shop.Session, []step{
			{"select * from users", []string{"!42P01"}},
			{"drop table if exists users", nil}, {"drop table users", []string{"!42P01"}}, {"truncate users", []string{"!42P01"}},
			{"create table users (id int primary key, name text)", nil}, {"insert into users values (1, 'ann')", nil},
		})
		play(t, test.Session, []step{
			{"create table users (id text primary key)", nil}, {"insert into users values ('x'), ('y')", nil},
			{"select * from users order by 1", []string{"x", "y"}}, {"select current_database()", []string{"test"}},
			{"select count(*) from pg_class where relname = 'users'", []string{"1"}},
			{"analyze", nil}, {"explain (analyze, verify) select * from users", nil},
			{"begin", nil}, {"declare c cursor for select * from users order by 1", nil}, {"fetch 1 from c", []string{"x"}}, {"commit", nil},
		})
		play(t, early.Session, []step{{"select * from users", []string{"1|ann"}}})
		play(t, enter(t, w.Engines[1], "shop").Session, []step{
			{"select * from users", []string{"1|ann"}}, {"select name from shop.public.users", []string{"ann"}},
			{"select * from test.public.users", []string{"!0A000"}}, {"delete from test.public.users", []string{"!0A000"}}, {"drop table test.public.users", []string{"!0A000"}},
			{"select datname from pg_database order by 1", []string{"phantom", "postgres", "shop", "test"}},
		})
		play(t, test.Session, []step{{"drop table users", nil}, {"select * from users", []string{"!42P01"}}})
		play(t, shop.Session, []step{{"select * from users", []string{"1|ann"}}})
		play(t, w.Engines[0].Session(), []step{{"select * from users", []string{"!42P01"}}, {"select current_database()", []string{"phantom"}}})
	})
}

func TestCreateAndDropDatabase(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 0)
		s := enter(t, w.Engines[0], "postgres")
		require.Empty(t, s.notices)
		play(t, s.Session, []step{
			{"create database shop owner nix", []string{"!42704"}},
			{"create database shop owner ann encoding 'utf8' template template0", nil}, {"create database shop", []string{"!42P04"}},
			{"create database " + strings.Repeat("n", 70), nil}, {"create database x template nix", []string{"!3D000"}},
			{"create database x encoding 'latin1'", []string{"!0A000"}}, {"create database x tablespace nix", []string{"!42704"}},
			{"create database x locale 'en_US.UTF-8'", []string{"!0A000"}}, {"create database x lc_ctype 'C'", []string{"!0A000"}},
			{"create database y locale 'C' lc_ctype 'C.utf8'", nil}, {"alter database y with owner ann", []string{"!42601"}}, {"drop database y", nil},
			{"drop database nix", []string{"!3D000"}}, {"drop database if exists nix", nil},
			{"drop database postgres", []string{"!55006"}}, {"drop database phantom", []string{"!0A000"}},
			{"create database y with owner = ann connection limit = -1 is_template = False allow_connections true", nil}, {"drop database y", nil},
			{"begin", nil}, {"create database x", []string{"!25001"}}, {"rollback", nil},
		})
		require.Contains(t, s.notices, `database "nix" does not exist, skipping`)
		require.Empty(t, enter(t, w.Engines[1], strings.Repeat("n", 70)).notices, "names are cut off alike wherever they come from")
		other := enter(t, w.Engines[1], "shop")
		require.Empty(t, other.notices)
		play(t, other.Session, []step{{"create table t (a int primary key)", nil}, {"insert into t select * from generate_series(1, 1500)", nil}, {"drop database shop", []string{"!55006"}}})
		play(t, s.Session, []step{{"drop database shop", []string{"!55006"}}, {"alter database shop rename to store", []string{"!55006"}}})
		require.False(t, other.ended)

		// FORCE terminates the sessions, and rolls back their transactions.
		play(t, other.Session, []step{{"begin", nil}, {"insert into t values (0)", nil}})
		play(t, s.Session, []step{{"drop database shop with (force)", nil}})
		require.True(t, other.ended)
		_, err := other.Run(t.Context(), "commit")
		require.Error(t, err)
		_, err = other.Run(t.Context(), "select * from t")
		require.Equal(t, sqlstate.UndefinedDatabase, sqlstate.Of(err), "%v", err)
		other.Close(t.Context())

		// A new database of the same name has nothing of the dropped one.
		play(t, s.Session, []step{{"create database shop", nil}})
		play(t, enter(t, w.Engines[1], "shop").Session, []step{{"select * from t", []string{"!42P01"}}, {"create table t (a int)", nil}, {"select * from t", nil}})
		require.Equal(t, 0, rowsLeft(t, w))
	})
}

// rowsLeft is how many keys of rows there are in the cluster.
func rowsLeft(t *testing.T, w *testCluster) (n int) {
	t.Helper()
	require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		rows, err := tx.Scan(t.Context(), catalog.Prefix, "\xff", 0)
		n = len(rows)
		return err
	}))
	return n
}

// Concurrent CREATE DATABASE and DROP DATABASE do not affect each other's databases.
func TestConcurrentCreateDatabase(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 0)
		var work sync.WaitGroup
		for i := range 8 {
			work.Go(func() {
				s, e := w.Engines[i%2].Session(), w.Engines[(i+1)%2]
				for j := range 3 {
					name := fmt.Sprintf("d%d_%d", i, j)
					_, err := s.Run(t.Context(), "create database "+name)
					assert.NoError(t, err)
					in, err := e.Connect(t.Context(), query.Client{Database: name}, nil, func() {})
					if !assert.NoError(t, err) {
						return
					}
					_, err = in.Run(t.Context(), "create table t (a int primary key)")
					assert.NoError(t, err)
					in.Close(t.Context())
					if j > 0 {
						_, err = s.Run(t.Context(), "drop database "+name)
						assert.NoError(t, err, name)
					}
				}
			})
		}
		work.Wait()
		play(t, w.Engines[0].Session(), []step{{"select count(*), count(distinct oid) from pg_database where datname like 'd%0'", []string{"8|8"}}, {"select count(*) from pg_database", []string{"10"}}})
	})
}

// An engine evicts databases without sessions. A transaction that still uses one sees its current tables.
func TestIdleDatabases(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 0)
		shop, other := createAndEnter(t, w.Engines[0], "shop"), enter(t, w.Engines[1], "shop")
		play(t, shop.Session, []step{{"create table t (a int)", nil}, {"insert into t values (1)", nil}, {"select * from t", []string{"1"}}})
		shop.Close(t.Context())
		for i := range 80 {
			createAndEnter(t, w.Engines[0], fmt.Sprint("test", i)).Close(t.Context())
		}
		require.Less(t, w.Engines[0].Opened(), 70)
		for i := range 5 {
			for range 3 {
				play(t, shop.Session, []step{{"select count(*) from t", []string{"1"}}})
			}
			require.False(t, shop.KeepLease(), "which no node would have it give up")
			play(t, other.Session, []step{{fmt.Sprintf("alter table t add column c%d int", i), nil}})
			r, err := shop.Run(t.Context(), "select * from t")
			require.NoError(t, err)
			require.Len(t, r.Columns, i+2)
		}
	})
}

// An engine forgets a session that has ended, in whichever database it was.
func TestClosedSessionsAreReleased(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 0)
		for _, name := range []string{"phantom", "postgres"} {
			g := enter(t, w.Engines[0], name)
			play(t, g.Session, []step{{"select 1", []string{"1"}}})
			g.Close(t.Context())
		}
		require.Zero(t, w.Engines[0].SessionCount())
	})
}

func TestAlterDatabase(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 0)
		s := enter(t, w.Engines[0], "postgres")
		play(t, s.Session, []step{
			{"create database shop", nil}, {"alter database shop set statement_timeout = '7s'", nil}, {"alter database shop set default_transaction_read_only to on", nil},
			{"alter database shop set nix = 1", []string{"!42704"}}, {"alter database nix set statement_timeout = 1", []string{"!3D000"}},
			{"create role bob", nil}, {"alter database shop owner to bob", nil},
			{"alter database postgres rename to other", []string{"!0A000"}}, {"alter database shop rename to postgres", []string{"!42P04"}},
		})
		in := enter(t, w.Engines[1], "shop")
		play(t, in.Session, []step{{"show statement_timeout", []string{"7s"}}, {"create table t (a int)", []string{"!25006"}}, {"set statement_timeout = 0", nil}, {"reset all", nil}, {"show statement_timeout", []string{"7s"}}})
		in.Close(t.Context())
		play(t, s.Session, []step{{"alter database shop reset default_transaction_read_only", nil}, {"alter database shop rename to store", nil}})
		in = enter(t, w.Engines[1], "store")
		play(t, in.Session, []step{{"show statement_timeout", []string{"7s"}}, {"create table t (a int)", nil}, {"select current_database()", []string{"store"}}})
		refusalToEnter(t, w.Engines[1], "shop")
	})
}

// refusalToEnter returns the error for a database that must not exist.
func refusalToEnter(t *testing.T, e *query.Engine, name string) (refusal *sqlstate.Error) {
	t.Helper()
	_, err := tryEnter(t, e, name)
	require.ErrorAs(t, err, &refusal)
	require.Equal(t, sqlstate.UndefinedDatabase, refusal.Code)
	return refusal
}

// A database that does not exist is an error, whatever policy an older release has stored.
func TestUnknownDatabases(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		for _, stored := range []catalog.UnknownPolicy{catalog.UnknownCreated, catalog.UnknownRefused} {
			w := boot(t, 1, 0)
			enter(t, w.Engines[0], "phantom") // creates the shard of the catalog
			require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
				d, err := catalog.CreateDirectory(t.Context(), tx)
				if err == nil {
					_, err = d.SetUnknownPolicy(tx, stored)
				}
				return err
			}))
			play(t, w.Engines[0].Session(), []step{
				{"create database shop", nil}, {"show unknown_databases", []string{"refused"}},
				{"alter system set unknown_databases = created", []string{"!22023"}}, {"alter system set work_mem = 1", []string{"!0A000"}},
			})
			require.Equal(t, `Perhaps you meant "shop".`, refusalToEnter(t, w.Engines[0], "shpo").Hint)
			enter(t, w.Engines[0], "shop")
		}
	})
}

// A cluster that had one database for all names has its tables in the first database, and no empty one takes a name that they may have had.
func TestUpgradedSingleDatabaseCluster(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 0)
		_, err := w.Node(1).CreateShard(t.Context(), cluster.ShardSpec{Span: meta.Span{Start: catalog.Home, End: catalog.Prefix}})
		require.NoError(t, err)
		w.ChangeCatalog(t, func(tx *txn.Tx, schema *catalog.Schema) error { // like 0.1.0, which has no list of databases
			_, err := schema.CreateNamespace(tx, catalog.Namespace{Name: "used"})
			return err
		})
		play(t, w.Engines[0].Session(), []step{{"create table t (a int primary key)", nil}})

		require.Contains(t, refusalToEnter(t, w.Engines[0], "production").Detail, `"phantom"`)
		s := enter(t, w.Engines[0], "phantom")
		play(t, s.Session, []step{
			{"select count(*) from t", []string{"0"}}, {"select datname from pg_database", []string{"phantom"}},
			{"drop database staging", []string{"!3D000"}}, {"drop database if exists production", nil}, {"select count(*) from t", []string{"0"}},
			{"create database staging", []string{"!55000"}}, // its programs would find none of their tables
		})

		// The operator renames the database, and frees the other names.
		play(t, s.Session, []step{{"alter database phantom rename to production", nil}, {"alter system set unknown_databases = refused", nil}})
		s = enter(t, w.Engines[1], "production")
		require.Empty(t, s.notices)
		play(t, s.Session, []step{{"select count(*) from t", []string{"0"}}})
		play(t, createAndEnter(t, w.Engines[1], "staging").Session, []step{{"select * from t", []string{"!42P01"}}})
		play(t, w.Engines[1].Session(), []step{{"select count(*) from t", []string{"0"}}, {"select current_database()", []string{"production"}}})
	})
}

// Changes of tables in one database neither end the transactions of another nor the leases by which it is read.
func TestDatabasesDoNotConflict(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 1)
		ctx := t.Context()
		shop, test := createAndEnter(t, w.Engines[0], "shop"), createAndEnter(t, w.Engines[1], "test")
		for _, s := range []*databaseSession{shop, test} {
			play(t, s.Session, []step{{"create table t (a int primary key, b int)", nil}, {"insert into t values (1, 1)", nil}})
		}
		changes := []string{
			"create table u (a int primary key)", "alter table t add column c int default 1", "create index on t (b)", "truncate t",
			"alter table t rename to v", "drop table v", "create table t (a int primary key, b int)",
		}
		rows := 10
		commits := func(by *databaseSession) (failed int) {
			for _, change := range changes {
				rows++
				play(t, shop.Session, []step{{"begin", nil}, {"select b from t where a = 1", nil}, {"insert into t values (" + fmt.Sprint(rows) + ", 0)", nil}})
				_, err := by.Run(ctx, change)
				require.NoError(t, err, change)
				if _, err := shop.Run(ctx, "commit"); err != nil {
					failed++
					_, _ = shop.Run(ctx, "rollback")
				}
			}
			return failed
		}
		require.Zero(t, commits(test))

		// A reader of one database keeps its schema lease while others change.
		reader := enter(t, w.Engines[1], "shop")
		require.Eventually(t, func() bool {
			play(t, reader.Session, []step{{"select count(*) from t", nil}})
			return reader.KeepLease()
		}, time.Minute, time.Millisecond)
		play(t, test.Session, []step{{"drop table t", nil}, {"create table t (a int)", nil}, {"create database more", nil}})
		require.True(t, reader.KeepLease())
		play(t, enter(t, w.Engines[0], "shop").Session, []step{{"alter table t add column d int", nil}})
		require.False(t, reader.KeepLease())
	})
}

// Ids of tables are unique in the cluster, however many a database has, and identify their database.
func TestIDsOfTables(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 0)
		a, b := createAndEnter(t, w.Engines[0], "a"), createAndEnter(t, w.Engines[0], "b")
		for i := range 40 {
			play(t, a.Session, []step{{fmt.Sprintf("create table t%d (k int primary key, v text) shard by range", i), nil}})
			play(t, b.Session, []step{{fmt.Sprintf("create table t%d (k int primary key)", i), nil}})
		}
		play(t, a.Session, []step{{"insert into t39 values (1, 'x')", nil}})
		list := make([]string, 40)
		for i := range list {
			list[i] = fmt.Sprintf("t%d", i)
		}
		play(t, a.Session, []step{{"truncate " + strings.Join(list, ", "), nil}, {"insert into t39 values (2, 'y')", nil}, {"select * from t39", []string{"2|y"}}})
		play(t, a.Session, []step{{"select count(distinct oid) from pg_class where relkind = 'r' and oid >= 16384", []string{"40"}}})
		require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
			d, err := catalog.LoadDirectory(t.Context(), tx, nil)
			require.NoError(t, err)
			ids := map[uint32]bool{}
			for _, name := range []string{"a", "b"} {
				root := d.Databases[name].Root()
				s, err := root.Load(t.Context(), tx, nil)
				require.NoError(t, err)
				spans, err := root.Rows(t.Context(), tx)
				require.NoError(t, err)
				for table := range s.AllTables() {
					require.False(t, ids[table.ID])
					ids[table.ID] = true
					owner, err := catalog.Owner(t.Context(), tx, table.ID)
					require.NoError(t, err)
					require.Equal(t, root.ID(), owner.ID())
					key, _ := table.Span(0)
					require.True(t, slices.ContainsFunc(spans, func(s meta.Span) bool { return s.Contains(key) }))
				}
			}
			require.Len(t, ids, 80)
			return nil
		}))
	})
}

// client_min_messages decides which notices a client gets.
func TestClientMinMessages(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := enter(t, boot(t, 1, 0).Engines[0], "phantom")
		for level, want := range map[string]string{"debug": "d l i n w", "log": "l i n w", "notice": "i n w", "warning": "i w", "panic": "i"} {
			s.notices = nil
			sqltest.RunEach(t, s.Session, "set client_min_messages = "+level,
				"do $$ begin raise debug 'd'; raise log 'l'; raise info 'i'; raise notice 'n'; raise warning 'w'; end $$")
			require.Equal(t, want, strings.Join(s.notices, " "), level)
		}
	})
}
