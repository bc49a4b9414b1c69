//go:build unix

package main

import (
	"fmt"

	"github.com/stretchr/testify/require"
)

// format3Base has what format3Definitions build on. Format 2 can store it.
const format3Base = `
	create table thing (a text, d jsonb, i interval);
	create table thing_log (what text);
	create function folded(a text) returns text language plpgsql immutable as 'begin return lower(a); end';
	create function log_added() returns trigger language plpgsql as 'begin insert into thing_log select a from added; return null; end';
	create function log_op() returns trigger language plpgsql as 'begin insert into thing_log values (tg_op); return null; end'`

// format3Definitions are those that a node of format 2 would not maintain.
var format3Definitions = []string{
	"create unique index on thing (folded(a))",
	"alter table thing add g text generated always as (folded(a)) stored",
	"create unique index on thing (d)",
	"create unique index on thing (i)",
	"create table single (n int unique nulls not distinct)",
	"create trigger added after insert on thing referencing new table as added execute function log_added()",
	"create trigger emptied after truncate on thing execute function log_op()",
}

// commitAfter writes a row to the table written in a transaction at one node, runs DDL at another, and returns the error of the commit.
func (u *upgradeRun) commitAfter(writer, admin int, ddl string) error {
	u.t.Helper()
	return u.commitAround(writer, func() { u.query(admin, ddl) })
}

// commitAround is commitAfter for any work.
func (u *upgradeRun) commitAround(writer int, work func()) error {
	u.t.Helper()
	c, err := u.connect(u.t.Context(), writer)
	require.NoError(u.t, err)
	defer func() { _ = c.Close(u.t.Context()) }()
	_, err = c.Exec(u.t.Context(), "begin; insert into written values (1)").ReadAll()
	require.NoError(u.t, err)
	work()
	_, err = c.Exec(u.t.Context(), "commit").ReadAll()
	return err
}

// requireNewSchemaChanges runs when the format has been raised.
func (u *upgradeRun) requireNewSchemaChanges() {
	u.query(1, format3Base+"; create table written (n int)")
	for _, sql := range format3Definitions {
		require.NoError(u.t, u.commitAfter(2, 3, sql), sql)
	}
	require.NoError(u.t, u.commitAfter(2, 3, "comment on table written is 'spared'"))
	require.NoError(u.t, u.commitAround(2, func() {
		u.requireRefused(3, "begin; set local lock_timeout = '200ms'; alter table written add m int; commit", "55P03")
	}))
	u.query(1, "insert into single values (null)")
	for i := 1; i <= len(u.Nodes); i++ {
		require.Equal(u.t, "x", string(u.query(i, "insert into thing values ('X', '1.0', '1 day') returning g")[0][0]), "node %d", i)
		for _, row := range []string{"thing (a) values ('x')", "thing (d) values ('1')", "thing (i) values ('24 hours')", "single values (null)"} {
			u.requireRefused(i, "insert into "+row, "23505")
		}
		u.query(i, "truncate thing")
		require.Equal(u.t, fmt.Sprint(2*i), string(u.query(i, "select count(*) from thing_log where what in ('X', 'TRUNCATE')")[0][0]), "node %d", i)
	}
}
