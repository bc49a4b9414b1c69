package interleave

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// The statements of RandomRowLocks, with the placeholders of Random. LOCK becomes a locking clause with a MODE and a WAIT policy, and TAKE one
// that excludes writes. ROWS and IDS become sorted queries. PostgreSQL locks the same rows for them whatever its plan is.
var (
	lockingQueries = []string{
		"ROWS LOCK",
		"select id from @ where id [= #|in (#, 5)][| and n = 0| and n = 1][| order by id limit 1] LOCK",
		"select * from (ROWS LOCK) s[| where id > #| where n = 0][| limit #| limit 1 offset #]",
		"select id + 1 from (select * from (select * from @ order by id LOCK) s where n >= 0) t[| order by id] limit #",
		"select [count(*)|max(id)] from (ROWS LOCK) s",
		"with w as (ROWS LOCK) select * from w[| where id > #][| limit 1]",
		"with w as (select * from node) select l.id from leaf l join w on w.id = l.parent where l.id <= # order by l.id LOCK",
		"select * from generate_series(1, 3) g [join|left join] lateral (select id from @ where parent = g order by id limit [1|2] LOCK) s on true",
		"select * from generate_series(1, 3) g, lateral (select id from @ where parent = g order by id LOCK) s limit #",
		"select g, (select n from @ where id = g + # LOCK) from generate_series(0, 3) g[| limit #]",
		"select g from generate_series(1, 4) g where [|not ]exists (select from @ where parent = g order by id LOCK)[| limit 1]",
		"select n from node where id [in (IDS LOCK)|= any (array(IDS LOCK))] order by id",
		"select c.id from @ c join node p on p.id = c.parent where c.id [=|>] # order by c.id[| limit 2| limit 1 offset 1] LOCK",
		"select c.id from @ c join node p on p.id = c.parent where c.id [=|>] # order by c.id[| limit 2] for MODE of [c|p]WAIT",
		"select id from (select id, n from @ where id > #) s join (select id from node) t using (id) where n = 0 order by id[| limit 1] for MODE of [s|t]WAIT",
		"select * from (ROWS) s[| where id > #] LOCK",
		"select id from family where id [=|>] # order by id[| limit 1] LOCK",
		"update node set n = n + 1 where id [in (IDS TAKE)|= any (array(IDS TAKE))|= (select id from node order by n, id limit 1 TAKE)]",
		"with next as (IDS TAKE) update node set n = node.n + 1 from next where node.id = next.id",
	}
	// These wait for a locked row. Above READ COMMITTED a change locks only the rows that it names by key.
	keyedChanges = []string{
		"update node set n = (select n + 1 from node where id = #) where id = #[| and n = 0| and n = 1]",
		"update leaf set n = p.n from [leaf|node] p where leaf.id = # and p.id = leaf.parent[| and p.n = 1]",
		"delete from leaf where id [= #|in (#, 5)] and [n = 1|exists (select from leaf where id = # and n = 0)]",
	}
)

const (
	lockMode   = "[key share|share|no key update|update]"
	sortedRows = "[| where id > #| where parent <= #] order by [id|id desc|parent, id|n, id desc][| limit #| limit # offset #| offset #]"

	rowLocksSetup = `create table node (id int primary key, parent int, n int);
create table leaf (id int primary key, parent int, n int);
[|create index on node (parent, id); create index on leaf (n);]
insert into node select i, (i + 1) / 2, i % 2 from generate_series(1, 6) i;
insert into leaf select i, 1 + i % 3, i / 4 from generate_series(1, 6) i;
create view family as select l.id, p.n from leaf l join node p on p.id = l.parent`

	// freeRows shows which rows are locked, and whether in a shared mode.
	freeRows = `select id from node order by id for update skip locked; select id from node order by id for share skip locked;
select id from leaf order by id for update skip locked; select id from leaf order by id for share skip locked`
)

// RandomRowLocks returns transactions at all isolation levels that lock rows through joins, subqueries, views, WITH and limits, and their
// order. After each statement another session lists the rows that are free. No step waits.
func RandomRowLocks(seed uint64) (*Spec, []*Step) {
	const worker, holder, observer, transactions = 0, 1, 2, 12
	r := rand.New(rand.NewPCG(seed, 66))
	tables := []string{"node", "leaf"}
	s := &Spec{Setup: []string{fillTemplate(r, rowLocksSetup, tables)}, Sessions: []Session{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
	var order []*Step
	add := func(i int, template string) {
		session := &s.Sessions[i]
		step := &Step{Name: session.Name + strconv.Itoa(len(session.Steps)+1), SQL: fillTemplate(r, template, tables), Session: i}
		session.Steps, order = append(session.Steps, step), append(order, step)
	}
	for range transactions {
		wait, choices := "[|| nowait| skip locked]", slices.Concat(keyedChanges, keyedChanges, lockingQueries)
		isContended := r.IntN(2) == 0
		if isContended {
			wait, choices = " skip locked", lockingQueries
			add(holder, "begin; select from @ where id in (#, #) for [share|update]")
		}
		add(worker, "begin isolation level [read committed|repeatable read|serializable]")
		add(worker, lockingStatement(r, choices[r.IntN(len(choices))], wait, tables))
		add(observer, freeRows)
		add(worker, "rollback")
		if isContended {
			add(holder, "rollback")
		}
	}
	return s, order
}

// lockingStatement fills a template, and replaces the words that stand for queries and locking clauses by further templates.
func lockingStatement(r *rand.Rand, template, wait string, tables []string) string {
	return strings.NewReplacer(
		"ROWS", "select * from @"+sortedRows, "IDS", "select id from node"+sortedRows,
		"LOCK", "for "+lockMode+wait, "MODE", lockMode, "WAIT", wait, "TAKE", "for [no key update|update]"+wait,
	).Replace(fillTemplate(r, template, tables))
}
