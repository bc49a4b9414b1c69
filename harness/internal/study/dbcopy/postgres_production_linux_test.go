package dbcopy

import (
	"context"
	"fmt"
	"math"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/outbound"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// withOutwardPaths creates the database shop, whose paths all lead to the database postgres of the same server.
func withOutwardPaths(t *testing.T, address string) {
	host := inspected(t, address, "create table audit (n int); create publication rates; create role app; create role reader login in role pg_read_all_data",
		"create database shop owner app", "alter role reader set default_transaction_read_only = on; alter role app in database shop set app.tenant = 7",
		"select pg_create_logical_replication_slot('rates', 'pgoutput')").Config.Host
	inspected(t, address+" dbname=shop", fmt.Sprintf(`create extension dblink; create extension postgres_fdw;
		create server other foreign data wrapper postgres_fdw options (host '%s', port '5432', dbname 'postgres'); create user mapping for public server other options (user 'postgres');
		create foreign table audit (n int) server other; create materialized view remote as table audit;
		set role app; create table posts as select 1 as n; create materialized view near as table posts; create publication feed for table posts`, host), "reset role", subscribe(address))
}

func subscribe(address string) string {
	return "create subscription rates connection '" + address + "' publication rates with (connect = false)"
}

func assertCut(t *testing.T, c Copy, address string) {
	t.Helper()
	link := "select dblink_exec('" + address + "', 'insert into audit values (1)')"
	for _, sql := range []string{link, "drop extension dblink; create extension dblink; " + link, "insert into audit values (1)",
		"create subscription later connection '" + address + "' publication rates with (create_slot = false, enabled = false)"} {
		var answer *pgconn.PgError
		if assert.ErrorAs(t, Execute(t.Context(), c.Admin(), sql), &answer, sql) {
			assert.Regexp(t, "may not connect out|has no handler", answer.Message+answer.Detail)
		}
	}
	assert.Equal(t, "0 rates", ask(t, inspected(t, address).Config, "select count(*) || ' ' || (select string_agg(slot_name, ' ') from pg_replication_slots) from audit"))
	assert.Equal(t, "app 7 1", ask(t, c.Config(), "select concat_ws(' ', current_user, current_setting('app.tenant'), n) from near"))
	assert.ErrorContains(t, Execute(t.Context(), c.Config(), "update posts set n = 2"), "55000")
}

func TestNothingLeavesTheCopy(t *testing.T) {
	slowtest.Mark(t)
	eachVersion(t, func(t *testing.T, major int, address string) {
		withOutwardPaths(t, address)
		source := inspected(t, address+" dbname=shop user=reader")
		c, notes, err := tryCopy(t, source, Options{Role: "app"})
		require.NoError(t, err)
		assert.Contains(t, notes, "the extension dblink, the foreign server other")
		assert.Contains(t, notes, "the subscription rates")
		assert.Contains(t, notes, "cannot refresh public.remote (")
		assert.Contains(t, notes, "instead of 1TB")
		twin, err := c.Twin(t.Context())
		require.NoError(t, err)
		defer twin.Close(t.Context())

		listener, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer listener.Close()
		bin, _, _ := postgres.FindVersion(t.Context(), major)
		for _, c := range []Copy{c, twin} {
			assertCut(t, c, address)
			assert.Equal(t, "0 on 2TB t", ask(t, c.Admin(), `select concat_ws(' ', count(*), current_setting('track_counts'), current_setting('effective_cache_size'),
				current_setting('autovacuum_work_mem') <> '1TB') from pg_subscription`))
			if outbound.FilterError() != nil {
				assert.Contains(t, notes, "The kernel does not confine")
				continue
			}
			// Without its environment, psql stands for a client that is not libpq.
			for _, to := range []string{"postgres://postgres@" + listener.Addr().String() + "?connect_timeout=2", address} {
				require.NoError(t, Execute(t.Context(), c.Admin(), "drop table if exists said; create table said (line text)",
					fmt.Sprintf(`copy said from program 'env -i %s/psql -Xc "" "%s" 2>&1 | head -1'`, bin, to)))
			}
			assert.Contains(t, ask(t, c.Admin(), "table said"), "Operation not permitted")
			require.NoError(t, listener.(*net.TCPListener).SetDeadline(time.Now().Add(50*time.Millisecond)))
			_, err = listener.Accept()
			assert.ErrorIs(t, err, os.ErrDeadlineExceeded)
		}
	}, "wal_level=logical", "autovacuum_work_mem=1TB", "effective_cache_size=2TB")
}

func TestClones(t *testing.T) {
	slowtest.Mark(t)
	address := postgres.Need(t, "wal_level=logical").Address()
	withOutwardPaths(t, address)
	run := func(database string, statements ...string) { inspected(t, address+" dbname="+database, statements...) }
	mark := func(database string) string { return "comment on database " + database + " is 'phantom: disposable'" }
	run("postgres", "create role team login in role app; create role stranger login")
	for _, name := range []string{"a", "b", "c"} {
		run("postgres", "create database "+name+" template shop owner app", mark(name))
	}
	run("a", subscribe(address))
	source := inspected(t, address+" dbname=shop user=reader")
	open := func(names ...string) (Copy, string, error) {
		o := Options{Role: "app"}
		for _, name := range names {
			o.Clones = append(o.Clones, address+" dbname="+name)
		}
		return tryCopy(t, source, o)
	}
	refused := func(cause string, names ...string) {
		t.Helper()
		_, _, err := open(names...)
		require.ErrorContains(t, err, cause)
	}
	refused("at least two", "a")
	alias := "shop " + strings.Fields(address)[0] + "/."
	refused("your database itself", "a", "shop")
	refused("not marked", "a", alias)
	refused("same database", "a", "b", "a user=team")
	refused("act as app", "a", "b user=stranger")
	refused("must be owner of extension dblink", "a", "b user=team")
	run("shop", mark("shop"))
	refused("itself marked", "a", alias)
	run("shop", "comment on database shop is null")
	run("b", "create index extra on posts (n)")
	refused("in index public.extra:", "a", "b")
	run("b", "drop index extra; drop extension dblink; alter server other owner to app; grant all on audit to app")

	a, notes, err := open("a", "b user=team", "c")
	require.NoError(t, err)
	require.Contains(t, notes, "clone 2 may not create event triggers")
	require.NoError(t, Execute(t.Context(), a.Admin(), "drop subscription rates"))
	assertCut(t, a, address)
	bin, err := postgres.Find()
	require.NoError(t, err)
	dump, err := exec.CommandContext(t.Context(), filepath.Join(bin, "pg_dump"), "-s", address+" dbname=a").Output()
	require.NoError(t, err)
	require.NotContains(t, string(dump), "phantom_outbound")
	require.Error(t, a.Configure(t.Context(), map[string]string{"work_mem": "1MB"}, false))
	b, err := a.Twin(t.Context())
	require.NoError(t, err)
	require.ErrorContains(t, Execute(t.Context(), b.Config(), "table audit"), "user mapping not found")
	owner, err := b.Owner(t.Context())
	require.NoError(t, err)
	require.Equal(t, "app b", ask(t, owner, "select current_user || ' ' || current_database()"))
	refused("has used it", "c", "b")
	_, err = b.Twin(t.Context())
	require.NoError(t, err)
	_, err = a.Twin(t.Context())
	require.ErrorIs(t, err, ErrNoClone)
}

// A tappedConn shows what a client sends, before the server gets it.
type tappedConn struct {
	net.Conn
	tap func(string)
}

func (c tappedConn) Write(p []byte) (int, error) {
	c.tap(string(p))
	return c.Conn.Write(p)
}

// DDL begins to wait just as the dump asks for the rows. A dump that has started again has the new column.
func TestDumpGivesWay(t *testing.T) {
	slowtest.Mark(t)
	address, bin := postgres.Need(t).Address(), postgres.NeedPrograms(t)
	admin := inspected(t, address, "create unlogged table big with (autovacuum_enabled = off) as select generate_series(1, 400000) n").Config
	awaitWaiters := func(want string) {
		assert.Eventually(t, func() bool { return ask(t, admin, "select count(*) from pg_locks where not granted") == want }, 20*time.Second, 20*time.Millisecond)
	}
	for _, hasSecondSession := range []bool{true, false} {
		p, column := &postgresCopy{source: inspected(t, address), name: "postgres"}, fmt.Sprint("added_", hasSecondSession)
		var ddl sync.WaitGroup
		alter := sync.OnceFunc(func() {
			ddl.Go(func() {
				assert.NoError(t, Execute(t.Context(), admin, "set lock_timeout = '20s'", "alter table big add "+column+" int"))
			})
			if hasSecondSession { // the dump stands still, and must lose its locks all the same
				ddl.Wait()
			} else {
				awaitWaiters("1")
			}
		})
		var sessions atomic.Int32
		p.source.Config.DialFunc = func(ctx context.Context, network, to string) (net.Conn, error) {
			if sessions.Add(1) > 1 && !hasSecondSession {
				return nil, net.ErrClosed
			}
			conn, err := admin.DialFunc(ctx, network, to)
			return tappedConn{conn, func(sent string) {
				assert.NotRegexp(t, `SET [^L]|set_config.*false`, sent)
				if strings.Contains(sent, "TO stdout") {
					alter()
				}
			}}, err
		}
		path := filepath.Join(t.TempDir(), "dump")
		dump := func() error {
			sessions.Store(0)
			return p.dumpThroughRelay(t.Context(), bin, []string{"--no-sync", "--file", path})
		}
		require.NoError(t, retryAfterLocks(t.Context(), dump))
		ddl.Wait()
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		assert.True(t, strings.Contains(string(text), column), column)
		assert.Greater(t, strings.Count(string(text), "\n"), 400000)

		require.ErrorContains(t, sqladdress.With(t.Context(), admin, func(conn *pgconn.PgConn) error {
			require.NoError(t, conn.Exec(t.Context(), "set idle_in_transaction_session_timeout = '20s'; begin; lock big").Close())
			return dump()
		}), "55P03")
	}
}

func TestDumpGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		require.ErrorContains(t, retryAfterLocks(t.Context(), func() error { return &pgconn.PgError{Code: "55P03"} }), "during 5 attempts")
	})
}

func TestCopiesFitTheMachine(t *testing.T) {
	const gib = 1 << 30
	for m, want := range map[machine]string{{8 * gib, math.MaxUint64, 0}: "1024MB ", {64 * gib, 2 * gib, 8 * gib}: "512MB 512MB"} {
		all, err := m.ceilings(&Source{}, gib, 4)
		require.NoError(t, err)
		require.Equal(t, want, all["shared_buffers"].text+" "+all["max_wal_size"].text)
	}
	_, err := machine{gib, gib, 4 * gib}.ceilings(&Source{}, gib, 4)
	require.ErrorContains(t, err, "--clone")
}

func TestCronRunsNoJob(t *testing.T) {
	slowtest.Mark(t)
	server := postgres.Need(t)
	if ask(t, inspected(t, server.Address()).Config, "select name from pg_available_extensions where name = 'pg_cron'") == "" {
		t.Skip("pg_cron is not installed")
	}
	inspected(t, server.Address(), "alter system set shared_preload_libraries = pg_cron")
	require.NoError(t, server.Restart(t.Context()))
	const schedule = "select cron.schedule('0 0 31 2 *', 'select 1')"
	admin := inspected(t, server.Address(), "create extension pg_cron; create role app login; grant usage on schema cron to app", schedule).Config
	c, _, err := tryCopy(t, inspected(t, server.Address()+" user=app"), Options{})
	require.NoError(t, err)
	require.Equal(t, "1", ask(t, c.Config(), schedule))
	require.Equal(t, "template1", ask(t, c.Admin(), "show cron.database_name"))
	require.NoError(t, c.Save(t.Context()))

	snapshot := &postgresCopy{server: admin, name: "postgres"}
	require.NoError(t, snapshot.isolate(t.Context()))
	require.Equal(t, "2", ask(t, admin, schedule))
	require.Equal(t, "f", ask(t, admin, "select bool_or(active) from cron.job"))
}
