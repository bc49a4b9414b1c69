package ddl_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A definitionKind is a place that stores an expression. In its SQL, EXPR is the expression, TYPE its type and PRETTY a boolean.
type definitionKind struct {
	name string
	// isCondition requires a boolean, and isConstant an expression without columns.
	isCondition, isConstant bool
	// create has the place DEFINITION: first for written, and then for the result of the query shown.
	create, written, shown string
	// stored is a query that uses the definition. It must have the rows of direct.
	stored, direct string
}

const (
	directValues   = "select (EXPR)::TYPE from operands order by id"
	directValue    = "select (EXPR)::TYPE"
	acceptedRows   = "select accepts('insert into d select * from operands where id = ' || id) from generate_series(1, 6) id"
	shownDefault   = "select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'd'::regclass"
	shownCheck     = "select pg_get_constraintdef(oid, PRETTY) from pg_constraint where conname = 'c'"
	shownIndex     = "select pg_get_indexdef('x'::regclass, 0, PRETTY)"
	emptyCopy      = "create table d (like operands); "
	renamedColumns = "; alter table d rename b1 to renamed; alter table d rename renamed to b1"
)

var definitionKinds = []definitionKind{
	{
		name: "view", create: emptyCopy + "insert into d select * from operands; create view v as DEFINITION" + renamedColumns,
		written: "select distinct (EXPR)::TYPE as x from d", shown: "select rtrim(pg_get_viewdef('v'::regclass, PRETTY), ';')",
		stored: "select x from v order by 1", direct: "select distinct (EXPR)::TYPE from operands order by 1",
	},
	{
		name: "generated column", create: "create table d (like operands, x TYPE generated always as (DEFINITION) stored)" + renamedColumns,
		written: "EXPR", shown: shownDefault, stored: "insert into d select * from operands; select x from d order by id", direct: directValues,
	},
	{
		name: "check", isCondition: true, create: "create table d (like operands, constraint c DEFINITION)" + renamedColumns,
		written: "check (EXPR)", shown: shownCheck, stored: acceptedRows, direct: "select (EXPR) is not false from operands order by id",
	},
	{
		name: "index expression", create: emptyCopy + "DEFINITION" + renamedColumns, written: "create unique index x on d ((EXPR)) nulls not distinct",
		shown: shownIndex, stored: acceptedRows, direct: "select row_number() over (partition by EXPR order by id) = 1 from operands order by id",
	},
	{
		name: "index predicate", isCondition: true, create: emptyCopy + "DEFINITION" + renamedColumns, written: "create unique index x on d (id) where EXPR",
		shown: shownIndex, stored: "insert into d select * from operands; " + acceptedRows, direct: "select (EXPR) is not true from operands order by id",
	},
	{
		name: "trigger", isCondition: true, create: emptyCopy + "DEFINITION" + renamedColumns,
		written: "create trigger g before insert on d for each row when (OF_NEW) execute function skip_row()",
		shown:   "select pg_get_triggerdef(oid, PRETTY) from pg_trigger where tgname = 'g'",
		stored:  "insert into d select * from operands; select id from d order by id", direct: "select id from operands where (EXPR) is not true order by id",
	},
	{
		name: "default", isConstant: true, create: "create table d (x TYPE default DEFINITION null)", written: "(EXPR)",
		shown: shownDefault, stored: "insert into d default values; select x from d", direct: directValue,
	},
	{
		name: "domain default", isConstant: true, create: "create domain m as TYPE default DEFINITION null; create table d (x m)", written: "(EXPR)",
		shown:  "select domain_default from information_schema.domains where domain_name = 'm'",
		stored: "insert into d default values; select x from d", direct: directValue,
	},
	{
		name: "domain check", isConstant: true, create: "create domain m as TYPE constraint c DEFINITION", written: "check (value is distinct from (EXPR))",
		shown: shownCheck, stored: "select accepts($q$select (EXPR)::m$q$)", direct: "select false",
	},
	{
		name: "parameter default", isConstant: true, create: "create function f(DEFINITION) returns TYPE language sql as 'select x'",
		written: "x TYPE default EXPR", shown: "select pg_get_function_arguments('f'::regproc)", stored: "select f()::TYPE", direct: directValue,
	},
	{
		name: "function body", isConstant: true, create: "DEFINITION", written: "create function f() returns TYPE language sql as $q$select EXPR$q$",
		shown: "select pg_get_functiondef('f'::regproc)", stored: "select f()::TYPE", direct: directValue,
	},
}

// A definition computes what its expression does in a query, and so does one that is restored from the catalog's text.
func TestRandomDefinitions(t *testing.T) {
	t.Parallel()
	checkRandomDefinitions(t, sqltest.Rounds(slowtest.Rounds(110, 220), 3_000))
}

// The catalog's text of a definition has the meaning of the original for PostgreSQL too.
func TestRandomDefinitionsRestoreInPostgreSQL(t *testing.T) {
	slowtest.MarkLong(t)
	t.Parallel()
	ask := postgres.Need(t, "jit=off").Ask(t)
	script, restored := checkRandomDefinitions(t, sqltest.Rounds(110, 1_500))
	var ends []int
	for _, pair := range restored {
		for _, statements := range pair {
			script = append(script, strings.Split("begin; "+statements+"; rollback", "; ")...)
			ends = append(ends, len(script)-2)
		}
	}
	answers := ask(script)
	refused := 0
	for i, pair := range restored {
		want := answers[ends[2*i]]
		if want.Error != "" { // PostgreSQL 15 finds no collation for a comparison of constant strings in a generated column
			refused++
			continue
		}
		require.Equal(t, want, answers[ends[2*i+1]], "%s\n%s", pair[0], pair[1])
	}
	require.Less(t, refused, len(restored)/10, "PostgreSQL refuses too many of the originals")
}

// checkRandomDefinitions checks n definitions on one node. It returns the statements that have prepared the database, and for each
// definition those that create and use it: as it was written, and as the catalog shows it.
func checkRandomDefinitions(t *testing.T, n int) (setup []string, restored [][2]string) {
	t.Logf("seed %d (PHANTOM_SEED)", harness.Seed())
	rng := rand.New(rand.NewPCG(harness.Seed(), 0))
	s := sqltest.Boot(t, 1, 0).Sessions(t)[0]
	setup = append(operandTable(rng),
		"create function skip_row() returns trigger language plpgsql as 'begin return null; end'",
		`create function accepts(statement text) returns boolean language plpgsql as
			'begin execute statement; return true; exception when check_violation or unique_violation then return false; end'`)
	for _, sql := range setup {
		play(t, s, []step{{sql, nil}})
	}
	for i := range n {
		kind, key := definitionKinds[i%len(definitionKinds)], byte('b')
		if !kind.isCondition && rng.IntN(2) == 0 {
			key = operandKeys[rng.IntN(len(operandKeys))]
		}
		e := randomOperation(rng, key, 2+rng.IntN(2))
		if kind.isConstant {
			e = operandColumn.ReplaceAllStringFunc(e, func(column string) string { return randomOperand(rng, column[0]) })
		}
		fill := strings.NewReplacer("EXPR", e, "OF_NEW", operandColumn.ReplaceAllString(e, "new.$0"),
			"TYPE", operandKinds[key].typeName, "PRETTY", strconv.FormatBool(rng.IntN(2) == 0)).Replace
		using := func(definition string) string {
			return strings.Replace(fill(kind.create), "DEFINITION", definition, 1) + "; " + fill(kind.stored)
		}
		direct, err := rolledBack(t, s, fill(directValues+"; "+kind.direct))
		if err != nil && strings.HasPrefix(string(sqlstate.Of(err)), "22") { // such as a pattern that ends in its escape character
			continue
		}
		require.NoError(t, err)

		results, err := rolledBack(t, s, using(fill(kind.written))+"; "+fill(kind.shown))
		require.NoError(t, err, "%s: %s", kind.name, e)
		shown := results[len(results)-1][0]
		require.Equal(t, direct[1], results[len(results)-2], "%s: %s\nis stored as %s", kind.name, e, shown)

		results, err = rolledBack(t, s, using(shown))
		require.NoError(t, err, "restored %s: %s", kind.name, e)
		require.Equal(t, direct[1], results[len(results)-1], "restored %s: %s\nis shown as %s", kind.name, e, shown)
		restored = append(restored, [2]string{using(fill(kind.written)), using(shown)})
	}
	require.Greater(t, len(restored), n*9/10, "too many expressions fail")
	return setup, restored
}

// rolledBack runs statements in a transaction that it rolls back, and returns the rows of each.
func rolledBack(t *testing.T, s *query.Session, statements string) (results [][]string, err error) {
	play(t, s, []step{{"begin", nil}})
	defer play(t, s, []step{{"rollback", nil}})
	for sql := range strings.SplitSeq(statements, "; ") {
		r, err := s.Run(t.Context(), sql)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", sql, err)
		}
		results = append(results, rows(r))
	}
	return results, nil
}
