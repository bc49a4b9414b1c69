package backup_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/backup"
)

// A backup has the tables, sequences and views of all schemas, and a restore brings them back: all, as a copy of the database, or one
// table alone.
func TestRestoreSchemas(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1)
		ask(t, e[0], "create schema app", "create table app.p (id serial primary key, v text unique)", "create table p (id int primary key)",
			"create table c (p int references app.p)", "create view joined as select v from app.p join c on p.id = c.p", "insert into app.p (v) values ('a'), ('b')", "insert into c values (1)")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), e[0], dir, backup.CreateOptions{})
		require.NoError(t, err)

		ask(t, e[0], "delete from c", "delete from app.p")
		_, err = backup.Restore(t.Context(), e[0], open(t, dir), backup.RestoreOptions{Table: "app.p", As: "app.before"})
		require.NoError(t, err)
		require.Equal(t, "3|c", ask(t, e[0], "insert into app.before (v) values ('c') returning id, v"))
		require.Equal(t, "3", ask(t, e[0], "select count(*) from app.before"))
		_, err = backup.Restore(t.Context(), e[0], open(t, dir), backup.RestoreOptions{Table: "app.p", As: "other.p"})
		require.ErrorContains(t, err, `schema "other" does not exist`)
		_, err = backup.Restore(t.Context(), e[0], open(t, dir), backup.RestoreOptions{Table: "joined", As: "before"})
		require.ErrorContains(t, err, `"joined" is a view`)

		_, err = backup.Restore(t.Context(), e[0], open(t, dir), backup.RestoreOptions{Database: "phantom", As: "copy"})
		require.NoError(t, err)
		s, err := e[0].Connect(t.Context(), query.Client{Database: "copy"}, nil, nil)
		require.NoError(t, err)
		defer s.Close(t.Context())
		for _, sql := range []string{"insert into app.p (v) values ('c')", "insert into c values (3)", "select 1 / (count(*) - 1) from joined", "drop schema app cascade"} {
			_, err = s.Run(t.Context(), sql)
			require.NoError(t, err, sql)
		}

		other := boot(t, 1, 1)
		_, err = backup.Restore(t.Context(), other[0], open(t, dir), backup.RestoreOptions{})
		require.NoError(t, err)
		require.Equal(t, "a", ask(t, other[0], "select v from joined"))
		ask(t, other[0], "delete from c")
	})
}
