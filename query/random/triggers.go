package random

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

// Triggers generates a chain of tables with cascading foreign keys, triggers, and functions with side effects, and statements that
// run them. Each trigger and function logs what it sees. It compares the results, the logs and the tables with PostgreSQL's, and reports
// the first difference like Session. Here a refusal is a difference too.
//
// The order in which an UPDATE or a DELETE visits several rows is undefined. After such a statement only the number of each kind of log
// entry is compared, and its triggers leave out the actions that depend on the order.
func Triggers(t testing.TB, seed uint64, steps int, ask Ask, run Run) Counts {
	t.Helper()
	c := &comparison{t: t, ask: ask, run: run, strict: true}
	return c.compareSteps(seed, func(_ *Schema, r *rand.Rand) []step {
		g := &triggerScript{r: r}
		g.define()
		for _, s := range g.steps {
			c.definitions = append(c.definitions, s.sql)
		}
		g.steps = nil
		for i := range 2 + r.IntN(7) {
			g.addTrigger(i)
		}
		for range steps {
			g.addStatement()
		}
		return g.steps
	})
}

// A triggerScript generates the steps of Triggers.
type triggerScript struct {
	r     *rand.Rand
	steps []step
}

// chain are the tables of a triggerScript. A row of each can refer to one of the table before, and no two rows to the same.
var chain = []string{"ta", "tb", "tc"}

func (g *triggerScript) add(format string, args ...any) {
	g.steps = append(g.steps, step{sql: fmt.Sprintf(format, args...)})
}

func (g *triggerScript) oneOf(list ...string) string { return list[g.r.IntN(len(list))] }

func (g *triggerScript) id() int { return 1 + g.r.IntN(9) }

// define creates the tables, their rows and the functions.
func (g *triggerScript) define() {
	g.add("set default_transaction_isolation = '%s'", g.oneOf("read committed", "serializable"))
	g.add("select set_config('script.ordered', 'on', false)")
	g.add("create table log (n serial primary key, what text, detail text)")
	for i, table := range chain {
		reference := ""
		if i > 0 {
			reference = fmt.Sprintf(" unique references %s on delete %s on update cascade", chain[i-1], g.oneOf("cascade", "cascade", "set null", "no action"))
		}
		g.add("create table %s (id int primary key, parent int%s, v int not null default 0, w int default 0)", table, reference)
		g.add("insert into %s select n, n, n from generate_series(1, %d) n", table, 6-i)
	}
	const state = "select concat_ws('/', (select count(*) || ':' || sum(v) from ta), (select count(*) || ':' || sum(v) from tb), (select count(*) || ':' || sum(v) from tc))"
	g.add("create function state() returns text language sql as $$ %s $$", state)
	g.add("create function stable_state() returns text language sql stable as $$ %s $$", state)
	g.add("create function note(what text, detail text) returns int language sql as 'insert into log (what, detail) values ($1, $2); select 1'")
	g.add("create function seen(n int) returns int language plpgsql as $$ begin perform note('seen', n || ' ' || state()); return n; end $$")
	g.add("create function bump(n int) returns int language plpgsql as $$ begin update ta set v = v + 1 where id = n; return n; end $$")
}

// addTrigger creates a trigger with a function of its own.
func (g *triggerScript) addTrigger(n int) {
	table, timing, level := g.oneOf(chain...), g.oneOf("before", "after"), g.oneOf("row", "row", "statement")
	event := g.oneOf("insert", "update", "delete", "update of v", "update of w", "insert or update or delete")
	clauses, detail, action := "", "''", ""
	switch {
	case level == "statement" && g.r.IntN(8) == 0:
		event = "truncate"
	case timing == "after" && !strings.Contains(event, " ") && g.r.IntN(2) == 0:
		side := map[string]string{"insert": "new", "delete": "old", "update": g.oneOf("old", "new")}[event]
		clauses, detail = "referencing "+side+" table as changed", "(select string_agg(id || '=' || v, ',' order by id, v) from changed)"
	}
	if clauses += " for each " + level; level == "row" {
		detail += ", old, new"
		if event != "delete" && !strings.Contains(event, " or ") && g.r.IntN(4) == 0 {
			clauses += " when (new.v % 2 = 0)"
		}
		action = g.rowAction(table)
	} else if g.r.IntN(4) == 0 {
		action = fmt.Sprintf("if outermost then update %s set w = w + 1 where id = %d; end if;", g.oneOf(chain...), g.id())
	}
	log := fmt.Sprintf("perform note(concat_ws(' ', tg_name, tg_op), concat_ws(' ', pg_trigger_depth(), %s, %s));", g.oneOf("state()", "stable_state()", "''"), detail)
	g.add(`create function fire%d() returns trigger language plpgsql as $$
declare outermost bool := pg_trigger_depth() = 1 and current_setting('script.ordered') = 'on'; k int := coalesce(new.id, old.id);
begin %s %s return coalesce(new, old); end $$`, n, log, action)
	// The names sort before and after those of PostgreSQL's triggers for foreign keys.
	g.add(`create trigger "%s%d" %s %s on %s %s execute function fire%[2]d()`, g.oneOf("A", "t", "t"), n, timing, event, table, clauses)
}

// rowAction returns what a row trigger of a table does besides logging.
func (g *triggerScript) rowAction(table string) string {
	switch g.r.IntN(12) {
	case 0:
		return "if tg_op <> 'DELETE' then new.v := new.v + 10; end if;"
	case 1:
		return "if k % 4 = 0 then return null; end if;"
	case 2:
		return fmt.Sprintf("if outermost then update %s set w = w + 1 where id = k + %d; end if;", table, g.r.IntN(2))
	case 3:
		return fmt.Sprintf("if outermost then insert into %s (id) values (k + 1) on conflict do nothing; end if;", g.oneOf(chain...))
	case 4:
		return fmt.Sprintf("if outermost then begin insert into %s (id) values (k + 20), (k - 1); exception when unique_violation then perform seen(0); end; end if;", table)
	case 5:
		return fmt.Sprintf("if outermost then delete from %s where id = k + 1; end if;", g.oneOf(chain...))
	case 6:
		return "if outermost and k = 7 then raise exception 'seven'; end if;"
	}
	return ""
}

// addStatement adds a statement, and the queries for what it has done.
func (g *triggerScript) addStatement() {
	table := g.oneOf(chain...)
	if g.r.IntN(5) > 0 {
		g.add("%s", g.orderedStatement(table))
		g.add("select what, detail from log order by n")
	} else {
		g.add("select set_config('script.ordered', 'off', false)")
		g.add("%s", g.unorderedStatement(table))
		g.add("select set_config('script.ordered', 'on', false)")
		g.add("select what, count(*) from log group by what order by what collate \"C\"")
	}
	g.add("delete from log")
	g.add("select 'a', * from ta union all select 'b', * from tb union all select 'c', * from tc order by 1, 2")
}

// value returns an expression for the number n, which may call a function.
func (g *triggerScript) value(n string) string {
	return fmt.Sprintf(g.oneOf("%s", "%s", "%s", "seen(%s)", "bump(%s)", "%s + length(stable_state())", "%s + (select sum(v)::int from ta)"), n)
}

// rows returns the source of an INSERT into (id, parent, v).
func (g *triggerScript) rows(most int) string {
	if most > 1 && g.r.IntN(3) == 0 {
		first := g.id()
		return fmt.Sprintf("select n, %s, %s from generate_series(%d, %d) n", g.oneOf("n", "null"), g.value("n"), first, first+g.r.IntN(most))
	}
	list := make([]string, 1+g.r.IntN(most))
	for i := range list {
		id := strconv.Itoa(g.id())
		list[i] = fmt.Sprintf("(%s, %s, %s)", id, g.oneOf(id, "null"), g.value(id))
	}
	return "values " + strings.Join(list, ", ")
}

// change returns a statement that inserts at most that many rows, or changes one.
func (g *triggerScript) change(table string, most int) string {
	switch g.r.IntN(7) {
	case 0:
		return fmt.Sprintf("insert into %s (id, parent, v) %s", table, g.rows(most))
	case 1:
		return fmt.Sprintf("insert into %s (id, parent, v) %s on conflict do nothing", table, g.rows(most))
	case 2:
		return fmt.Sprintf("insert into %s (id, parent, v) %s on conflict (id) do update set v = %s", table, g.rows(most), g.value("excluded.id"))
	case 3:
		return fmt.Sprintf("delete from %s where id = %d", table, g.id())
	case 4:
		return fmt.Sprintf("update %s set id = %d where id = %d", table, g.id(), g.id())
	}
	return fmt.Sprintf("update %s set %s where id = %d", table, g.oneOf("v = "+g.value("id"), "v = v", "w = w + 1"), g.id())
}

// orderedStatement returns a statement whose steps have a defined order.
func (g *triggerScript) orderedStatement(table string) string {
	switch g.r.IntN(14) {
	case 0:
		return fmt.Sprintf("select %s, %s, stable_state() from generate_series(1, 4) n limit %d", g.value("n"), g.value("n + 1"), g.r.IntN(5))
	case 1:
		return fmt.Sprintf("select id, %s from (select id from %s order by id offset 0) s where seen(id) > %d limit 2", g.value("id"), table, g.r.IntN(4))
	case 2:
		return fmt.Sprintf("select id, v, %s from %s order by id limit 3", g.value("id + 1"), table)
	case 3:
		return fmt.Sprintf("with part as (%s returning id) insert into %s (id, v) select id + 1, %s from part on conflict do nothing returning id", g.change(table, 1), g.oneOf(chain...), g.value("id"))
	case 4:
		return fmt.Sprintf("with one as (%s), two as (%s) %s returning id", g.change(table, 1), g.change(g.oneOf(chain...), 1), g.change(g.oneOf(chain...), 1))
	case 5:
		return fmt.Sprintf("do $$ begin %s; %s; exception when others then perform seen(-1); end $$", g.change(table, 3), g.change(g.oneOf(chain...), 3))
	case 6:
		return fmt.Sprintf("%s returning id, v, %s", g.change(table, 3), g.value("id"))
	case 7:
		return g.oneOf("truncate tc", "insert into ta (id) select generate_series(1, 9) on conflict do nothing")
	}
	return g.change(table, 3)
}

// unorderedStatement returns a statement that changes several rows in an undefined order, with a result that does not depend on that.
func (g *triggerScript) unorderedStatement(table string) string {
	switch g.r.IntN(3) {
	case 0:
		return fmt.Sprintf("delete from %s where id %% 3 = %d", table, g.r.IntN(3))
	case 1:
		return fmt.Sprintf("update %s set v = v + seen(1) where id > %d", table, g.r.IntN(4))
	}
	return fmt.Sprintf("update %s set v = v + 1 from generate_series(1, 2) where id > %d", table, g.r.IntN(4))
}
