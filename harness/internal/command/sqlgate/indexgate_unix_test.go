//go:build unix

package sqlgate

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
	"github.com/phantomdb/phantomdb/harness/internal/study/statmix"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// With an index on the time, the planner looks for the newest event of a large account from the end. One such account has only old events.
func TestIndexGateFindsRareVictims(t *testing.T) {
	slowtest.Mark(t)
	ctx := t.Context()
	admin, err := sqladdress.ParseNode(postgres.Need(t, "autovacuum=off").Address(), "test")
	require.NoError(t, err)
	require.NoError(t, dbcopy.Execute(ctx, admin, "create role app login", "grant all on schema public to app", "set role app",
		`create table events (id int primary key, account int, at int, note int check (note = id)); create index on events (account);
		insert into events select i, case when i <= 300 then 1 when i > 18000 then 2 + i % 5 else i end, i, i from generate_series(1, 20000) i;
		create view feed as select id, account as owner, at from events;
		create function newest(p_account int) returns int language plpgsql as
			'begin return (select id from events where account = p_account order by at desc limit 1); end'`, "vacuum analyze"))
	copied, table := &templateCopy{admin: admin}, trace.Relation{Schema: "public", Name: "events"}
	prepare := func(hasIndexes bool) error {
		if hasIndexes {
			return dbcopy.Execute(ctx, admin, "create index if not exists by_time on events (at)")
		}
		return dbcopy.Execute(ctx, admin, "drop index by_time")
	}
	const slower, gap = "gets slower", "does not run on the copy"
	for sql, want := range map[string]string{
		"select id from events where account = $1 order by at desc limit $2": slower,
		"select max(at) from feed where owner = $1":                          slower,
		"select newest($1)": slower,
		"delete from events where id = (select id from events where account = $1 order by at desc limit $2)": slower,
		"select from events join scratch using (id) order by at limit $1":                                    gap,
		"select from events join scratch using (id)":                                                         "",
		"select dropped from events where at = $1":                                                           "",
		"select id from events where at = $1":                                                                "",
		"insert into events (id, at, note) select i, i, -i from generate_series($1, $2) i":                   "",
	} {
		role := "app"
		if len(sql)%2 == 0 {
			role = "another"
		}
		gate, err := OpenIndexGate(ctx, copied, table, []statmix.Statement{{Query: sql, Role: role, Calls: 1, Rows: 1}}, time.Minute)
		require.NoError(t, err)
		objection, err := gate.Judge(ctx, []diagnosis.Index{{Keys: []string{"at"}}}, prepare)
		require.NoError(t, err)
		assert.Equal(t, want == "", objection.Reason == "", "%s: %s", sql, objection.Reason)
		assert.Contains(t, objection.Reason, want, sql)
		assert.Equal(t, want == gap, objection.IsGap, sql)
	}
}
