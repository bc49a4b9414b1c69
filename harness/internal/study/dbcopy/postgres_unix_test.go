//go:build unix

package dbcopy

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlmark"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

func inspected(t *testing.T, address string, statements ...string) *Source {
	t.Helper()
	s, err := Inspect(t.Context(), address, "test")
	require.NoError(t, err)
	require.NoError(t, Execute(t.Context(), s.Config, statements...))
	s, err = Inspect(t.Context(), address, "test")
	require.NoError(t, err)
	return s
}

// tryCopy returns a copy that ends with the test, and its notes.
func tryCopy(t *testing.T, s *Source, o Options) (c Copy, notes string, err error) {
	o.Note = func(format string, args ...any) { notes += fmt.Sprintf(format, args...) }
	c, err = Open(t.Context(), s, o)
	t.Cleanup(func() { require.NoError(t, c.Close(context.Background())) })
	return c, notes, err
}

func ask(t *testing.T, config *pgconn.Config, sql string) (answer string) {
	t.Helper()
	require.NoError(t, sqladdress.With(t.Context(), config, func(conn *pgconn.PgConn) (err error) {
		answer, err = sqlrows.Text(t.Context(), conn, sql)
		return err
	}))
	return answer
}

// eachVersion runs a test with a server of each supported version that is installed, and in any case with the reference version.
func eachVersion(t *testing.T, test func(t *testing.T, major int, address string), settings ...string) {
	postgres.NeedPrograms(t)
	for major := 14; major <= 18; major++ {
		if bin, found, _ := postgres.FindVersion(t.Context(), major); found == major {
			t.Run(fmt.Sprint("version=", major), func(t *testing.T) {
				server, err := postgres.StartFrom(t.Context(), bin, "", settings...)
				require.NoError(t, err)
				defer server.Close()
				test(t, major, server.Address())
			})
		}
	}
}

const shop = `create schema "Shop"; grant usage on schema "Shop" to app; grant all on schema "Shop" to keeper; set role keeper; set search_path = "Shop";
	create table items (id serial primary key, name text, state text) with (autovacuum_enabled = off);
	create table log (id int generated always as identity, tenant text default current_setting('app.region'));
	create table secrets (id serial); create table "ro.1" (n int);
	insert into items (name, state) select md5(i::text), 'open' from generate_series(1, 5000) i; create index on items (state); analyze;
	update items set state = 'closed' where id > 5; insert into log default values; select setval('items_id_seq', 7000);
	grant select, insert on items, log to app; grant select on "ro.1" to app; grant usage on items_id_seq to app`

// The role of an application gets a copy in which it has the same settings, rights, order of strings and plans.
func TestCopyForAnApplicationRole(t *testing.T) {
	slowtest.Mark(t)
	t.Setenv("PGPORT", "1") // the variables that name the user's server do not affect the scratch one
	eachVersion(t, func(t *testing.T, major int, address string) {
		create := "create database shop template template0"
		if hasICU := ask(t, inspected(t, address).Config, "select count(*) > 0 from pg_collation where collprovider = 'i' and collname <> 'unicode'"); major >= 15 && hasICU == "t" {
			create += " locale_provider icu icu_locale 'en-US' locale 'C'"
		}
		inspected(t, address, "create role keeper; create role app login; create role reader; grant reader to app", create,
			`alter database shop set app.tenant = '7'; alter role app set search_path = "Shop", public; alter role app in database shop set statement_timeout = '1h'`)
		inspected(t, address+" dbname=shop", shop, "reset role; insert into pg_extension values (99999, 'elsewhere', 10, 11, false, '1')",
			`create schema jobs; create table jobs.job as select 1 n; alter extension elsewhere add schema jobs; alter extension elsewhere add table jobs.job;
			update pg_extension set extconfig = array['jobs.job'::regclass], extcondition = '{""}' where oid = 99999; grant usage on schema jobs to app; grant select on jobs.job to app`)
		source := inspected(t, address+" dbname=shop user=app")
		c, notes, err := tryCopy(t, source, Options{})
		require.NoError(t, err)
		require.Equal(t, `The copy lacks "Shop".secrets, which app may not read.The copy lacks the extensions that this machine lacks or would have to preload: elsewhere.`, notes)
		require.NoError(t, c.Save(t.Context()))
		require.NoError(t, c.Restore(t.Context()))
		twin, err := c.Twin(t.Context())
		require.NoError(t, err)
		defer func() { require.NoError(t, twin.Close(t.Context())) }()

		const facts = `select concat_ws(' ', current_user, current_database(), current_setting('is_superuser'), current_setting('server_version_num')::int / 10000,
			current_setting('app.tenant'), current_setting('app.region'), current_setting('timezone'), current_setting('statement_timeout'), 'a' < 'B',
			pg_has_role('reader', 'usage'), has_table_privilege('"ro.1"', 'insert'), (select tableowner from pg_tables where tablename = 'items'), (select count(*) from items),
			(select most_common_vals from pg_stats where attname = 'state'))`
		for _, config := range []*pgconn.Config{c.Config(), twin.Config()} {
			require.Equal(t, ask(t, source.Config, facts), ask(t, config, facts))
			require.Equal(t, "7001", ask(t, config, "insert into items default values returning id"))
			require.Equal(t, "2", ask(t, config, "insert into log default values returning id"))
		}
		owner, err := c.Owner(t.Context())
		require.NoError(t, err)
		require.Equal(t, "keeper", owner.User)

		stale := []statementtimes.Statement{{Key: statementtimes.Key{Script: "a.sql", Line: 1}, Example: statementtimes.Example{SQL: "select id from items where state = 'open'"}}}
		differences, err := source.ComparePlans(t.Context(), c.Config(), stale)
		require.NoError(t, err)
		require.Empty(t, differences)
		require.NoError(t, Execute(t.Context(), c.Admin(), "analyze"))
		differences, err = source.ComparePlans(t.Context(), c.Config(), stale)
		require.NoError(t, err)
		require.Len(t, differences, 1)
		require.Contains(t, differences[0], "your database has Seq Scan on items, and the copy Index Scan using items_state_idx")
	}, "timezone=Asia/Tokyo", "app.region=north")
}

func TestMissingPrivilegesAreNamed(t *testing.T) {
	slowtest.Mark(t)
	eachVersion(t, func(t *testing.T, _ int, address string) {
		inspected(t, address, `create role app login; create table cards (id int primary key); alter table cards enable row level security;
			create table audit (n int); create table parts (card int references cards); create table others (n int);
			grant select on cards to app; grant insert on audit to app;
			insert into pg_extension values (99999, 'elsewhere', 10, 11, false, '1'); create domain member as int; alter extension elsewhere add domain member;
			alter table cards add m member`)
		source := inspected(t, address+" user=app")
		_, _, err := tryCopy(t, source, Options{})
		for _, want := range []string{"app lacks SELECT on public.audit, public.parts, which", "hides rows of public.cards from app", "needs the extension elsewhere"} {
			require.ErrorContains(t, err, want)
		}
		_, _, err = tryCopy(t, source, Options{IsDisposable: true})
		require.ErrorContains(t, err, "ALTER ROLE app CREATEDB")
		require.ErrorContains(t, err, "GRANT postgres TO app")
	})
}

// An administrator copies all rows, and the load runs under the policies. No other user of the machine can reach the copy.
func TestCopyKeepsPolicies(t *testing.T) {
	slowtest.Mark(t)
	address := postgres.Need(t).Address()
	inspected(t, address, `create role app; create table cards as select generate_series(1, 9) id; alter table cards enable row level security;
		create policy own on cards using (id < 3); grant select on cards to app`)
	c, _, err := tryCopy(t, inspected(t, address+" options='-c role=app'"), Options{})
	require.NoError(t, err)
	require.Equal(t, "2 9", ask(t, c.Config(), "select count(*) from cards")+" "+ask(t, c.Admin(), "select count(*) from cards"))
	for _, dir := range []string{c.Admin().Host, filepath.Dir(ask(t, c.Admin(), "show data_directory"))} {
		info, err := os.Stat(dir)
		require.NoError(t, err)
		require.Equal(t, fs.FileMode(0o700), info.Mode().Perm())
	}
	require.Empty(t, ask(t, c.Admin(), "show listen_addresses"))
}

// A disposable server passes on the settings of the database, and keeps one that its administrator has written but not loaded.
func TestUnloadedSettingIsRestored(t *testing.T) {
	slowtest.Mark(t)
	const written = "select setting from pg_file_settings where name = 'max_wal_size' and sourcefile ~ 'auto.conf'"
	s := inspected(t, postgres.Need(t).Address(), "alter system set max_wal_size = '3GB'", "alter database postgres set app.tenant = 7")
	c, err := Open(t.Context(), s, Options{IsDisposable: true})
	require.NoError(t, err)
	require.Equal(t, "7", ask(t, c.Config(), "show app.tenant"))
	require.NoError(t, c.Save(t.Context()))
	require.NoError(t, c.Configure(t.Context(), map[string]string{"max_wal_size": "4GB"}, false))
	require.Equal(t, "4GB", ask(t, s.Config, written))
	require.NoError(t, c.Close(t.Context()))
	require.Equal(t, "3GB", ask(t, s.Config, written))
}

// On a disposable server only the user can connect to a copy, whichever roles may connect to the source. Other privileges are the source's.
func TestDisposableCopyAdmitsOnlyTheUser(t *testing.T) {
	slowtest.Mark(t)
	address := postgres.Need(t).Address()
	inspected(t, address, "create role keeper login createdb; create role app login; create role guest login; grant app to keeper", "create database shop owner keeper",
		"revoke all on database shop from public", "grant connect, temporary on database shop to app")
	c, _, err := tryCopy(t, inspected(t, address+" dbname=shop user=keeper"), Options{IsDisposable: true, Role: "app"})
	require.NoError(t, err)
	check := func(databases ...string) {
		for _, database := range databases {
			for _, user := range []string{"guest", "app"} {
				_, err := pgconn.Connect(t.Context(), address+" user="+user+" dbname="+database)
				require.Regexp(t, "permission denied for database|not currently accepting connections", err)
			}
		}
		require.Equal(t, "app t f f", ask(t, c.Config(), `select concat_ws(' ', current_user, has_database_privilege(current_database(), 'temp'),
			has_database_privilege(current_database(), 'create'), has_database_privilege('guest', current_database(), 'temp'))`))
	}
	check(workDatabase)
	require.NoError(t, c.Save(t.Context()))
	require.NoError(t, c.Restore(t.Context()))
	check(workDatabase, baseDatabase)
}

// The user's databases with the names of the copies stay, also if their comments look like those of a killed run.
func TestUsersDatabasesAreNoCopies(t *testing.T) {
	slowtest.Mark(t)
	s := inspected(t, postgres.Need(t).Address())
	for _, name := range []string{workDatabase, baseDatabase} {
		require.NoError(t, Execute(t.Context(), s.Config, "create database "+name, "comment on database "+name+` is '{"max_wal_size": "5GB"}'`))
		c, err := Open(t.Context(), s, Options{IsDisposable: true})
		require.ErrorIs(t, err, sqlmark.ErrForeign)
		require.ErrorIs(t, c.Close(t.Context()), sqlmark.ErrForeign)
		require.NotEqual(t, "5GB", ask(t, s.Config, "show max_wal_size"))
		require.NoError(t, Execute(t.Context(), s.Config, "drop database "+name))
	}
}
