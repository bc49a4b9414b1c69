package backup_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/backup"
)

// A restored table has its enums, domains, generated columns and the functions of its indexes, also where it is restored alone.
func TestRestoreTypes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1)[0]
		ask(t, e, "create type mood as enum ('sad', 'happy')", "alter type mood add value 'ok' before 'happy'", "create domain positive as int check (value > 0)",
			"create function glad(m mood) returns bool language sql immutable as $$select m > 'sad'$$",
			"create table p (id positive primary key, m mood, note text, b bit(2), words tsvector generated always as (to_tsvector('english', note)) stored)",
			"create unique index on p (note) where glad(m)", "create index on p using gin (words)", "insert into p values (1, 'happy', 'cats', '01'), (2, 'ok', 'dogs', '10')")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), e, dir, backup.CreateOptions{})
		require.NoError(t, err)

		other := boot(t, 1, 1)[0]
		_, err = backup.Restore(t.Context(), other, open(t, dir), backup.RestoreOptions{})
		require.NoError(t, err)
		require.Equal(t, "1", ask(t, other, "select id from p where words @@ 'cat'")) // by the GIN index
		require.Equal(t, "{ok,happy}", ask(t, other, "select array_agg(m order by m) from p where glad(m)"))

		ask(t, e, "drop table p", "drop domain positive", "drop type mood cascade", "create type mood as enum ('happy', 'sad')")
		alone := backup.RestoreOptions{Table: "p", As: "q"}
		_, err = backup.Restore(t.Context(), e, open(t, dir), alone)
		require.ErrorContains(t, err, "type public.mood is defined differently in the backup")
		ask(t, e, "drop type mood")
		_, err = backup.Restore(t.Context(), e, open(t, dir), alone)
		require.NoError(t, err)
		require.Equal(t, "'rat':1", ask(t, e, "alter type mood add value 'wild'", "insert into q values (3, 'wild', 'rats') returning words"))
		require.Equal(t, "2|10", ask(t, e, "select id, b from q where m = 'ok'::mood and words @@ 'dog'"))
		for sql, want := range map[string]string{"insert into q values (0)": "domain positive", "insert into q values (4, 'ok', 'cats')": "duplicate key"} {
			_, err = e.Session().Run(t.Context(), sql)
			require.ErrorContains(t, err, want)
		}
	})
}

// A table that is restored alone brings its composite types, whose fields then have the enums of the new database.
func TestRestoreCompositeTypes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1)[0]
		ask(t, e, "create type mood as enum ('sad')", "create type visit as (m mood, n int)", "create table p (v visit)", "insert into p values (('sad', 1))")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), e, dir, backup.CreateOptions{})
		require.NoError(t, err)

		ask(t, e, "drop table p", "drop type visit", "drop type mood", "create type mood as enum ('sad')", "create type visit as (m mood)")
		alone := backup.RestoreOptions{Table: "p", As: "q"}
		_, err = backup.Restore(t.Context(), e, open(t, dir), alone)
		require.ErrorContains(t, err, "type public.visit is defined differently in the backup")
		ask(t, e, "drop type visit")
		_, err = backup.Restore(t.Context(), e, open(t, dir), alone)
		require.NoError(t, err)
		require.Equal(t, "(sad,1)", ask(t, e, "select v from q where (v).m = 'sad'::mood"))
	})
}

// A table that is restored alone brings the extensions of its columns, checks, defaults and indexes.
func TestRestoreExtensions(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1)[0]
		ask(t, e, "create extension citext", "create extension unaccent", "create extension fuzzystrmatch",
			"create table p (name citext primary key check (soundex(name) <> 'B100'), plain text default unaccent('é'))", "insert into p values ('Ann')",
			"create extension pg_trgm", "create index on p using gin (plain gin_trgm_ops)")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), e, dir, backup.CreateOptions{})
		require.NoError(t, err)
		ask(t, e, "drop table p", "drop extension citext, unaccent, fuzzystrmatch, pg_trgm")
		_, err = backup.Restore(t.Context(), e, open(t, dir), backup.RestoreOptions{Table: "p", As: "q"})
		require.NoError(t, err)
		require.Equal(t, "Ann", ask(t, e, "select name from q where plain % 'e'"))
		require.Equal(t, "Cy|e", ask(t, e, "insert into q values ('ANN'), ('Cy') on conflict do nothing returning *"))
		_, err = e.Session().Run(t.Context(), "insert into q values ('Bob')")
		require.ErrorContains(t, err, "check constraint")
	})
}
