package backup_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/backup"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Constraints are enforced after a restore. A table that is restored alone has no foreign keys: the tables that it referred
// to may have other rows now.
func TestRestoreConstraints(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1)
		ask(t, e[0], "create table p (id int primary key)", "create table c (id int primary key check (id < 100), p int references p, parent int references c)",
			"insert into p values (1)", "insert into c values (1, 1, 1)")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), e[0], dir, backup.CreateOptions{})
		require.NoError(t, err)
		fails := func(e *query.Engine, sql string, code sqlstate.Code) {
			t.Helper()
			s := e.Session()
			defer s.Close(t.Context())
			_, err := s.Run(t.Context(), sql)
			require.Equal(t, code, sqlstate.Of(err), "%s: %v", sql, err)
		}

		_, err = backup.Restore(t.Context(), e[0], open(t, dir), backup.RestoreOptions{Table: "c", As: "c_before"})
		require.NoError(t, err)
		fails(e[0], "insert into c_before values (200, 1, 1)", sqlstate.CheckViolation)
		ask(t, e[0], "insert into c_before values (2, 2, 9)", "drop table c", "delete from p")

		other := boot(t, 1, 1)
		_, err = backup.Restore(t.Context(), other[0], open(t, dir), backup.RestoreOptions{})
		require.NoError(t, err)
		fails(other[0], "insert into c values (200, 1, 1)", sqlstate.CheckViolation)
		fails(other[0], "insert into c values (2, 2, 1)", sqlstate.ForeignKeyViolation)
		fails(other[0], "delete from p", sqlstate.ForeignKeyViolation)
	})
}
