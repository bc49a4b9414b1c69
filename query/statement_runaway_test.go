package query_test

import (
	"context"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/parse"
)

// enumerate joins n copies of a text, in each of which # is its number from 1.
func enumerate(text string, n int, separator string) string {
	list := make([]string, n)
	for i := range list {
		list[i] = strings.ReplaceAll(text, "#", strconv.Itoa(i+1))
	}
	return strings.Join(list, separator)
}

// Each statement would take hours, so the test only ends if it stops. It must stop on the other nodes too.
func TestTimeoutStopsTheWork(t *testing.T) {
	t.Parallel()
	const endless = "crypt(b, '$2a$31$' || repeat('a', 22))"
	s := boot(t, 3, 4).Engines[0].Session()
	play(t, s, []step{
		{"create table t (a int primary key, b text)", nil},
		{"insert into t select g, 'x' from generate_series(1, 20) g", nil},
		{"create table checked (b text check (" + endless + " <> ''))", nil},
		{"analyze t", nil},
		{"set statement_timeout = '30ms'", nil},
	})
	for _, sql := range []string{
		"select crypt('x', '$2a$31$aaaaaaaaaaaaaaaaaaaaaa') limit 1",
		"select count(*) from t where " + endless + " = ''",
		"select repeat('a', 2000000) like any (array['%' || repeat('_a', 500000) || 'b%'])",
		"select jsonb_path_match('[1]', ('$' || repeat('[0,0]', 60) || ' ? (@ < 0) == 1')::jsonpath, silent => true)",
		"select count(*) from generate_series(1e100000, 2e100000)",
		"create table copied as select " + endless + " from t",
		"create materialized view hashed as select " + endless + " from t",
		"insert into checked values ('x')",
		"update t set b = " + endless,
		"alter table t alter b type varchar(70) using " + endless,
		"do $$ begin loop begin perform " + endless + " from t; exception when others then null; end; end loop; end $$",
	} {
		play(t, s, []step{{sql, []string{"!57014"}}})
	}
	play(t, s, []step{{"reset statement_timeout", nil}, {"table copied", []string{"!42P01"}}, {"select max(b) from t", []string{"x"}}})
	stacks := make([]byte, 8<<20)
	require.Eventually(t, func() bool {
		return !strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), "query/internal/types/function.crypt")
	}, time.Minute, 10*time.Millisecond)
}

// The steps of planning take quadratic time for some long statements, so each polls the context.
func TestPlanningIsCanceled(t *testing.T) {
	const sql = "select a + 1 from (values (1), (2)) v (a)"
	list, err := parse.Parse(sql)
	require.NoError(t, err)
	schema, s := new(catalog.Schema), list[0].Stmt.GetSelectStmt()
	q, err := binder.BindContext(t.Context(), schema, sql, s, nil)
	require.NoError(t, err)

	_, err = binder.BindContext(interrupt.Expired, schema, sql, s, nil)
	require.ErrorIs(t, err, context.Canceled)
	_, _, err = plan.JoinOptions{}.Plan(interrupt.Expired, q, new(plan.OptimizerInput))
	require.ErrorIs(t, err, context.Canceled)
	_, err = exec.CompileContext(interrupt.Expired, q.Rel, q.Outputs())
	require.ErrorIs(t, err, context.Canceled)
}

// Statements that are long rather than nested, and values that deepen at run time, end with an error or a result.
func TestLongStatements(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		many, tooDeep, tooLarge := strings.Repeat, []string{"!54001"}, []string{"!54000"}
		play(t, boot(t, 1, 1).Engines[0].Session(), []step{
			{"create table t (a int primary key)", nil},
			{"insert into t values (1), (2)", nil},
			{"select from " + enumerate("t t#", 1001, ", "), tooDeep},
			{"select from t " + enumerate("cross join t t#", 1001, " "), tooDeep},
			{"select (" + enumerate("#", 600, ", ") + ") < (" + enumerate("#", 600, ", ") + ")", tooDeep},
			{"select from t group by rollup (" + enumerate("a + #", 5000, ", ") + ")", tooLarge},
			{"select ('$' || repeat('*2', 50000))::jsonpath", tooDeep},
			{"select (repeat('!(', 50000) || 'a' || repeat(')', 50000))::tsquery", tooDeep},
			{"select websearch_to_tsquery(repeat('-', 50000) || 'a')", tooDeep},
			{"with recursive r (q) as (select 'a'::tsquery union all select q && q from r) select count(*) from r", tooDeep},
			{"with recursive r (j) as (select '" + many("[", 4990) + many("]", 4990) + "'::jsonb union all select jsonb_build_object('k', j) from r) select count(*) from r", tooDeep},
			{"select jsonb_pretty((repeat('[', 4900) || repeat(']', 4900))::jsonb)", tooLarge},
			{"select to_char(now(), repeat('HH', 200000))", tooLarge},

			{"select count(*) from t where a in (" + enumerate("#", 5000, ", ") + ")", []string{"2"}},
			{"select count(*) from t where " + enumerate("a = #", 3000, " or "), []string{"2"}},
			{"select '7'::jsonb @? '$ ? (" + enumerate("@ == #", 2000, " || ") + ")'", []string{"t"}},
			{"select jsonb_typeof(jsonb_path_query((repeat('[', 5000) || repeat(']', 5000))::jsonb, 'strict $'))", []string{"array"}},
			{"select btrim('abécé', repeat('é', 200) || 'a')", []string{"béc"}},
		})
	})
}

// Inlining stops at a limit if each function calls the next one many times.
func TestInliningIsLimited(t *testing.T) {
	slowtest.MarkLong(t)
	virtualtime.Test(t, func(t *testing.T) {
		play(t, boot(t, 1, 1).Engines[0].Session(), []step{
			{"create table t (a int primary key)", nil},
			{"insert into t values (1), (2)", nil},
			{"create function f0(a int = 0) returns int language sql immutable as 'select a + 1'", nil},
			{"set check_function_bodies = off", nil},
			{`do $$ begin for i in 1..7 loop
			execute format('create function f%s(a int) returns int language sql immutable as %L', i, 'select 0' || repeat(format(' + f%s(a)', i - 1), 40));
		end loop; end $$`, nil},
			{"select f7(a), a from t", []string{"!54001"}},
		})
	})
}
