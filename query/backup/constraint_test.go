package backup_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/backup"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Constraints are enforced after a restore. A bare table has no foreign keys.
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

		_, err = backup.Restore(t.Context(), e[0], open(t, dir), backup.RestoreOptions{Table: "c", As: "c_before", Bare: true})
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

// A parent is restored with its partitions, which get valid names of their own.
func TestRestorePartitionedTable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1)[0]
		ask(t, e, "create schema s", "create table p (id serial, k int) partition by list (k)", "create table one partition of p for values in (1)",
			"create table s.one partition of p for values in (2)", "create table "+strings.Repeat("n", 63)+" partition of p default", "insert into p (k) values (1), (2), (3)")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), e, dir, backup.CreateOptions{})
		require.NoError(t, err)
		_, err = backup.Restore(t.Context(), e, open(t, dir), backup.RestoreOptions{Table: "p", As: "old"})
		require.NoError(t, err)
		ask(t, e, "drop table p", "insert into old (k) values (3)", `do $$ begin
			assert (select (count(distinct id), count(distinct tableoid), max(length(tableoid::regclass::text)))::text from old) = '(4,3,63)'; end $$`)
	})
}

// Restored partitions keep the links of their indexes. A partition that is restored alone has none.
func TestRestoreKeepsLinksOfPartitions(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1)[0]
		ask(t, e, "create table p (k int primary key, v int) partition by list (k)", "create table p_1 partition of p for values in (1)",
			"create index p_by_v on p (v)", "create unique index p_1_own on p_1 (k, v)", "create unique index p_top on only p (k, v)")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), e, dir, backup.CreateOptions{})
		require.NoError(t, err)
		for table, as := range map[string]string{"p": "old", "p_1": "alone"} {
			_, err = backup.Restore(t.Context(), e, open(t, dir), backup.RestoreOptions{Table: table, As: as})
			require.NoError(t, err)
		}
		ask(t, e, "drop index old_top, old_by_v", "alter table old drop constraint old_pkey", `do $$ begin
			assert array(select indexname::text from pg_indexes where tablename = 'old_1') = '{old_1_own}'; end $$`,
			"create table q (k int, v int) partition by list (k)", "create index on q (k)", "alter table q attach partition alone default", "drop index alone_v_idx")
	})
}
