package backup_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/backup"
)

// A restored table belongs to the roles with the names that they had, whatever their OIDs are, and never to another role. A
// restore of the cluster includes the roles.
func TestRestoreRoles(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1)[0]
		ask(t, e, "create role ann", "create role bob", "create role carl", "create table t (id int primary key)", "create table u (id int primary key)",
			"grant select on t to bob, carl", "alter table t owner to ann", "alter table u owner to carl",
			"create function f() returns text language sql security definer set search_path = '' as 'select current_user::text'", "alter function f owner to ann",
			"revoke execute on function f from public", "grant execute on function f to bob")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), e, dir, backup.CreateOptions{})
		require.NoError(t, err)
		const access = "select relname, relowner::regrole, relacl from pg_class where relname in ('t', 'u') order by 1"
		want := ask(t, e, access)

		other := boot(t, 1, 1)[0]
		ask(t, other, "create role dora", "create role bob", "create role ann", "create table own (id int primary key)")
		for _, name := range []string{"t", "u"} {
			_, err = backup.Restore(t.Context(), other, open(t, dir), backup.RestoreOptions{Table: name})
			require.ErrorContains(t, err, "roles of the backup do not exist: carl")
			_, err = backup.Restore(t.Context(), other, open(t, dir), backup.RestoreOptions{Table: name, Bare: true})
			require.NoError(t, err)
		}
		require.Equal(t, "t|ann|{ann=arwdDxt/ann,bob=r/ann}\nu|phantom|NULL", ask(t, other, access))

		ask(t, other, "drop table t, u, own")
		require.ErrorContains(t, restoreInto(t, other, dir, backup.RestoreOptions{}), `the cluster has role "dora"`)
		ask(t, other, "drop role dora")
		_, err = backup.Restore(t.Context(), other, open(t, dir), backup.RestoreOptions{})
		require.NoError(t, err)
		require.Equal(t, want, ask(t, other, access))
		require.Equal(t, `ann|{"search_path=\"\""}|{ann=X/ann,bob=X/ann}`, ask(t, other, "select f(), proconfig, proacl from pg_proc where proname = 'f'"))
	})
}

// An object that acts as its owner must not go to a superuser because the cluster lacks that owner.
func TestRestoreNeedsOwnersOfCode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		from, to := boot(t, 1, 1)[0], boot(t, 1, 1)[0]
		ask(t, from, "create role boss superuser", "create role clerk", "create role viewer", "create role refresher", "create role definer", "create role firer", "create role setter",
			"create table t (id int primary key)", "alter table t owner to clerk",
			"create function fire() returns trigger language plpgsql as 'begin return old; end'", "alter function fire owner to clerk",
			"create view invoked with (security_invoker) as select * from t", "alter view invoked owner to clerk",
			"create view all_rows as select * from t", "alter view all_rows owner to boss",
			"create view v as select * from t", "alter view v owner to viewer",
			"create materialized view m as select * from t", "alter materialized view m owner to refresher",
			"create function f() returns text language sql security definer as 'select current_user::text'", "alter function f owner to definer",
			"create table fires (id int references t on delete cascade)", "alter table fires owner to firer",
			"create trigger g before delete on fires for each row execute function fire()",
			"create table sets (id int references t on update set default)", "alter table sets owner to setter")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), from, dir, backup.CreateOptions{})
		require.NoError(t, err)
		restore := func(o backup.RestoreOptions) error {
			_, err := backup.Restore(t.Context(), to, open(t, dir), o)
			return err
		}
		database := backup.RestoreOptions{Database: "phantom", As: "copy"}
		require.ErrorContains(t, restore(database), "do not exist: viewer (owner of view v), refresher (owner of materialized view m), "+
			"definer (owner of function f), firer (owner of table fires), setter (owner of table sets)")
		require.ErrorContains(t, restore(backup.RestoreOptions{Table: "m"}), "do not exist: refresher")
		require.NoError(t, restore(backup.RestoreOptions{Table: "fires", Bare: true}), "it loses its trigger")
		ask(t, to, "create role viewer", "create role refresher", "create role definer", "create role firer", "create role setter")
		require.ErrorContains(t, restore(database), "do not exist: clerk")
		database.Bare = true
		require.NoError(t, restore(database))
	})
}

// A restored database has the settings of its roles. Without a role, the members of that role see no more rows than they did.
func TestRestoredDatabaseIsNoMoreOpen(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		from, to := boot(t, 1, 1)[0], boot(t, 1, 1)[0]
		ask(t, from, "create role interns", "create role ann in role interns", "create table t (id int)", "insert into t values (1), (2)", "grant select on t to ann",
			"alter table t enable row level security", "create policy everyone on t using (true)", "create policy few on t as restrictive to interns using (id = 1)",
			"alter role ann in database phantom set default_transaction_read_only = on")
		dir := backUp(t, from)
		ask(t, to, "create role ann")
		require.ErrorContains(t, restoreInto(t, to, dir, backup.RestoreOptions{Database: "phantom", As: "bare"}), "do not exist: interns")
		require.NoError(t, restoreInto(t, to, dir, backup.RestoreOptions{Database: "phantom", As: "bare", Bare: true}))
		s, err := to.Connect(t.Context(), query.Client{Database: "bare"}, nil, nil)
		require.NoError(t, err)
		defer s.Close(t.Context())
		_, err = s.Run(t.Context(), "set role ann")
		require.NoError(t, err)
		r, err := s.Run(t.Context(), "table t")
		require.NoError(t, err)
		require.Len(t, r.Rows, 1)

		ask(t, to, "create role interns")
		require.NoError(t, restoreInto(t, to, dir, backup.RestoreOptions{Database: "phantom", As: "whole"}))
		require.Equal(t, "bare|{default_transaction_read_only=on}\nwhole|{default_transaction_read_only=on}",
			ask(t, to, "select datname, setconfig from pg_db_role_setting join pg_database d on d.oid = setdatabase order by 1"))
	})
}
