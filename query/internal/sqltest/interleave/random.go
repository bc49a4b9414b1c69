package interleave

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The statements of Random. Each # becomes a small number, each @ a table, and each [a|b] one of its choices. Those on rows name one,
// because a statement that has waited runs again here, and so can find more rows than on PostgreSQL.
var (
	rowStatements = []string{
		"insert into parent (id, code, n) values (#, #, 0)[| on conflict do nothing| on conflict (id) do update set n = parent.n + 1]",
		"insert into child (id, parent, n) values (#, #, 0)",
		"insert into child (id, parent, n) values (1#, #, 0)",
		"insert into loose (id, parent, n) values (1#, #, [0|-1])",
		"update @ set n = n + 1 where id = #[| and n = 0| and n > 0] returning n",
		"update [child|loose] set parent = # where id = #",
		"delete from @ where id = #",
		"delete from parent where id = #",
		"select n from @ where id = #[| and n = 0] for [key share|share|no key update|update][||| nowait| skip locked]",
		"update @ set n = n + 1 where id + 0 = # returning n",
		"select add_once(#)",
	}
	// These run only in transaction blocks: by design, outside one a query does not wait for DDL, nor the update of a unique column for KEY SHARE.
	lockStatements = []string{
		"update parent set code = 1# where id = #",
		"select sum(n) from @",
		"lock table @ in [row share|row exclusive|share update exclusive|share|share row exclusive|exclusive|access exclusive] mode[|| nowait]",
		"select pg_advisory_xact_lock[|_shared]([1|2])",
		"savepoint a",
		"rollback to a",
	}
	schemaStatements = []string{
		"alter table @ add column if not exists extra# int[| default 5| not null default 5]",
		"alter table loose add foreign key (parent) references parent",
		"alter table loose add check (n >= 0)",
		"alter table loose alter column n [set not null|type bigint]",
		"truncate [loose|child|parent cascade]",
		"create table other# (id int primary key[| references parent])",
		"create temporary table scratch# as select # n",
	}
	// Only one session runs these: on PostgreSQL two can build an index of one table at once.
	indexStatements = []string{"create [|unique ]index on loose (parent)"}
)

const randomSetup = `create table parent (id int primary key, code int unique, n int);
create table child (id int primary key, parent int references parent[| on delete cascade| on delete set null| deferrable initially deferred], n int);
create table loose (id int primary key, parent int, n int);
insert into parent values (1, 1, 0), (2, 2, 0), (3, 3, 0);
insert into child values (1, 1, 0), (2, 1, 0);
insert into loose values (1, 2, 0), (2, 3, 0);
create table audit (what text);
create or replace function add_once(target int) returns int language plpgsql as $$ begin
	if current_setting('app.added', true) = 'yes' then return null; end if;
	perform set_config('app.added', 'yes', true);
	update loose set n = n + 1 where id + 0 = target returning n into target;
	return target;
end $$;
create or replace function count_change() returns trigger language plpgsql as $$ begin
	insert into audit values (set_config('app.changes', concat(current_setting('app.changes', true), tg_op), true));
	return null;
end $$;
create trigger early before update or delete on [parent|loose] execute function count_change();
create trigger late after [insert|update|delete] on loose for each row execute function count_change()`

var placeholder = regexp.MustCompile(`#|@|\[[^\]]*\]`)

// fillTemplate replaces each placeholder by one of its choices.
func fillTemplate(r *rand.Rand, template string, tables []string) string {
	return placeholder.ReplaceAllStringFunc(template, func(p string) string {
		switch p {
		case "#":
			return strconv.Itoa(1 + r.IntN(4))
		case "@":
			return tables[r.IntN(len(tables))]
		}
		choices := strings.Split(p[1:len(p)-1], "|")
		return fillTemplate(r, choices[r.IntN(len(choices))], tables)
	})
}

var exclusiveStatement = regexp.MustCompile(`^(alter table|truncate|lock table) (parent|child)( add| cascade| in (access )?exclusive|$)`)

// excludesChecks reports whether a step conflicts with the table lock of a foreign key check.
func excludesChecks(s *Step) bool { return exclusiveStatement.MatchString(s.SQL) }

// Random returns two or three sessions at READ COMMITTED that change rows, call functions, lock and run DDL, and one order of their steps.
func Random(seed uint64) (*Spec, []*Step) {
	r := rand.New(rand.NewPCG(seed, 65))
	oneOf := func(list ...string) string { return list[r.IntN(len(list))] }
	fill := func(template string) string { return fillTemplate(r, template, []string{"parent", "child", "loose"}) }
	s := &Spec{Setup: []string{fill(randomSetup)}, Sessions: make([]Session, 2+r.IntN(3)/2)}
	for i := range s.Sessions {
		session := &s.Sessions[i]
		session.Name = string(rune('a' + i))
		add := func(sql string) {
			session.Steps = append(session.Steps, &Step{Name: session.Name + strconv.Itoa(len(session.Steps)+1), SQL: sql, Session: i})
		}
		// Each session prefers some kinds, so that they meet more often.
		choices := slices.Concat(slices.Repeat(rowStatements, 1+r.IntN(2)), slices.Repeat(lockStatements, r.IntN(3)), slices.Repeat(schemaStatements, r.IntN(3)))
		if i == 0 {
			choices = append(choices, indexStatements...)
		}
		for range 2 {
			add("begin" + oneOf("", "; savepoint a"))
			for range 1 + r.IntN(4) {
				add(fill(oneOf(choices...)))
			}
			if add(oneOf("commit", "commit", "commit", "rollback")); r.IntN(2) == 0 {
				add(fill(oneOf(rowStatements...)))
			}
		}
	}
	return s, s.shuffle(r)
}

// CompareRandom runs an order of Random or RandomRowLocks on both sides, and returns the differences. conclusive is the number of steps that it could compare.
func CompareRandom(ctx context.Context, s *Spec, order []*Step, postgres, cluster *Database) (lines []string, conclusive int, err error) {
	want, err := postgres.Run(ctx, s, order)
	if err != nil {
		return nil, 0, err
	}
	got, err := cluster.Run(ctx, s, order)
	if err != nil {
		return nil, 0, err
	}
	if want.Setup.Code != "" || got.Setup.Code != "" {
		return nil, 0, fmt.Errorf("interleave: setup: %v; on PostgreSQL %v", &got.Setup, &want.Setup)
	}
	before := len(order) + 1
	for i, step := range order {
		w, g := &want.Steps[i], &got.Steps[i]
		switch {
		case g.Code == serializationFailure || strings.HasPrefix(g.Code, "XX"):
			lines = append(lines, fmt.Sprintf("%s returns %v", step.Name, g))
		case g.Until != w.Until && g.Code != "" && w.Code != "" && (g.Code == "23503" || w.Code == "23503" || g.Code == "55006"):
			before = min(before, g.Until, w.Until) // checks run in another order, so one side can fail before the other has waited
		case g.Code == "42P07" && w.Code == "23505": // PostgreSQL finds a concurrent CREATE TABLE by an index of its catalog
			before = min(before, w.Until)
		case w.Code == "55P03" && g.Code == "" && upgradesBeforeWaiter(order, want, i):
			before = min(before, i) // a holder goes before those that wait for it; PostgreSQL 15 does that only without NOWAIT
		case w.Code == deadlock: // either session may be its victim
			before = min(before, w.Until)
		case strings.HasPrefix(step.SQL, "insert") && g.Until > w.Until && (w.Code == "23505" || slices.Equal(w.Results, []string{"INSERT 0 0"})):
			before = min(before, w.Until) // a duplicate also waits for a session that has only locked the row
		case g.Until > w.Until && strings.Contains(s.Setup[0], "deferred") && slices.ContainsFunc(order[:i+1], excludesChecks):
			before = min(before, w.Until) // a deferred check locks its table with the write, not at the commit
		}
		if w.Waiters > 1 { // PostgreSQL wakes them in any order
			before = min(before, i+1)
		}
	}
	return append(lines, differences(order, want, got, before, nil)...), min(before, len(order)), nil
}

// upgradesBeforeWaiter reports whether step i is a LOCK TABLE whose failure has let a waiting step go on.
func upgradesBeforeWaiter(order []*Step, t *Trace, i int) bool {
	return strings.HasPrefix(order[i].SQL, "lock table") && slices.ContainsFunc(t.Steps[:i], func(o Outcome) bool { return o.Until == i })
}

// Shrink returns as few of the steps of an order as still differ.
func Shrink(order []*Step, differs func([]*Step) bool) []*Step {
	for i := len(order) - 1; i >= 0; i-- {
		if fewer := slices.Delete(slices.Clone(order), i, i+1); differs(fewer) {
			order = fewer
		}
	}
	return order
}
