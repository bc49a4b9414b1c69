package plan_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

func TestMain(m *testing.M) { harness.Main(m) }

// TestPlans shows what statements mean: as they are bound, with conditions pushed, and
// optimized.
func TestPlans(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		p := &planner{schema: &catalog.Schema{Tables: map[string]*catalog.Table{}}, input: &plan.OptimizerInput{Tables: map[uint32]*catalog.Statistics{}}}
		datadriven.RunTest(t, path, p.run)
	})
}

// A planner has the tables of a script.
type planner struct {
	schema *catalog.Schema
	input  *plan.OptimizerInput
}

func (p *planner) run(t *testing.T, d *datadriven.TestData) string {
	if d.Cmd == "statistics" {
		readStatistics(t, p.input.Tables, p.schema, d.Input)
		return "ok"
	}
	list, err := parse.Parse(d.Input)
	require.NoError(t, err)
	if d.Cmd == "create" {
		for _, s := range list {
			if x := s.Stmt.GetIndexStmt(); x != nil {
				table, index, err := binder.BindIndex(p.schema, d.Input, x)
				require.NoError(t, err)
				index.Filling = d.HasArg("filling")
				table.AddIndex(index)
				continue
			}
			table, _, err := binder.BindCreateTable(p.schema, d.Input, s.Stmt.GetCreateStmt())
			require.NoError(t, err)
			table.ID = uint32(len(p.schema.Tables) + 1)
			if d.HasArg("group") { // sharded by the first column of its key
				table.Group, table.Shard = catalog.Group{Method: catalog.Hash, Buckets: 16}, table.Key[:1]
				d.ScanArgs(t, "group", &table.Group.ID)
			}
			if d.HasArg("range") {
				table.Group = catalog.Group{ID: table.ID, Method: catalog.Range, Buckets: 1}
			}
			p.schema.Tables[table.Name] = table
		}
		return "ok"
	}
	q, err := binder.Bind(p.schema, d.Input, list[0].Stmt.GetSelectStmt(), nil)
	if err != nil {
		return err.Error()
	}
	p.input.Params = nil
	for _, a := range d.CmdArgs { // what parameters are at first
		if len(a.Vals) > 0 {
			p.input.Params = append(p.input.Params, value.NewText(a.Vals[0]))
		}
	}
	switch d.Cmd {
	case "distribute":
		var rows func(plan.Rel) float64
		if len(p.input.Tables) > 0 {
			rows = plan.NewEstimator(p.input).Rows
		}
		var joins plan.JoinOptions
		if d.HasArg("joins") {
			joins.Strategy, _ = plan.ParseStrategy(d.CmdArgs[0].Vals[0])
		}
		q = joins.Distribute(plan.Optimize(q, p.input), rows)
		if d.HasArg("costs") {
			return plan.Explain(q.Rel, joinCosts)
		}
	case "push":
		q.Rel = plan.PushDown(q.Rel)
	case "optimize":
		q = plan.Optimize(q, p.input)
	case "estimate":
		q = plan.Optimize(q, p.input)
		e := plan.NewEstimator(p.input)
		return plan.Explain(q.Rel, func(r plan.Rel) string { return fmt.Sprintf("   ~%.0f", e.Rows(r)) })
	}
	return plan.Tree(q.Rel)
}

// joinCosts are the ways in which a join can be carried out.
func joinCosts(r plan.Rel) string {
	w, ok := r.(interface{ Alternatives() []plan.Alternative })
	if !ok {
		return ""
	}
	text := "  "
	for _, a := range w.Alternatives() {
		text += fmt.Sprintf(" %v=%.0f", a.Way, a.Cost)
	}
	return strings.TrimRight(text, " ")
}

// readStatistics reads lines like "t rows=1000 a=1000 b=10..20": how many rows a table has, and
// how many values columns have, or which.
func readStatistics(t *testing.T, stats map[uint32]*catalog.Statistics, schema *catalog.Schema, text string) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		table := schema.Tables[fields[0]]
		s := &catalog.Statistics{Columns: make([]catalog.Distribution, len(table.Columns))}
		for _, f := range fields[1:] {
			name, number, _ := strings.Cut(f, "=")
			low, high, ranged := strings.Cut(number, "..")
			n, err := strconv.ParseInt(low, 10, 64)
			require.NoError(t, err)
			if name == "rows" {
				s.Rows = n
				continue
			}
			c := &s.Columns[table.Column(name)]
			if c.Distinct = n; ranged {
				end, err := strconv.ParseInt(high, 10, 64)
				require.NoError(t, err)
				kind := table.Columns[table.Column(name)].Type.Kind
				c.Distinct = end - n + 1
				c.Bounds = []value.Value{value.NewInt(kind, n), value.NewInt(kind, end)}
			}
		}
		stats[table.ID] = s
	}
}

// A statement that is too deep or too large is refused, and does not end the process.
func TestLimits(t *testing.T) {
	schema := &catalog.Schema{Tables: map[string]*catalog.Table{}}
	bind := func(sql string) error {
		list, err := parse.Parse(sql)
		if err != nil {
			return err
		}
		_, err = binder.Bind(schema, sql, list[0].Stmt.GetSelectStmt(), nil)
		return err
	}
	require.Equal(t, sqlstate.StatementTooComplex, sqlstate.Of(bind("select "+strings.Repeat("- (", 600)+"x"+strings.Repeat(")", 600))))
	many := "with a0 as (select 1 as x)"
	for i := range 30 { // each twice as large as the one before
		from := "a" + string(rune('0'+i%10)) + strings.Repeat("_", i/10)
		to := "a" + string(rune('0'+(i+1)%10)) + strings.Repeat("_", (i+1)/10)
		many += ", " + to + " as (select p.x from " + from + " p, " + from + " q)"
	}
	require.NoError(t, bind(many+" select 1"), "the references share the rows")
	require.Equal(t, sqlstate.StatementTooComplex, sqlstate.Of(bind(strings.ReplaceAll(many, " as (", " as not materialized (")+" select 1")))
	var chain strings.Builder
	for i := range 2000 {
		fmt.Fprintf(&chain, ", a%d as (select x from a%d)", i+1, i)
	}
	require.Equal(t, sqlstate.StatementTooComplex, sqlstate.Of(bind("with a0 as (select 1 as x)"+chain.String()+" select 1")))
	// So is one whose parts come more often in a plan, if each level multiplies those below.
	for _, form := range []string{"(%s between 0 and 1)::int", "(%s between symmetric 0 and 1)::int", "(0 between symmetric 1 and %s)::int", "(%s in (0, 1))::int", "nullif(%s, 5)", "case %s when 1 then 2 when 3 then 5 end"} {
		e := "1"
		for range 40 {
			e = fmt.Sprintf(form, e)
		}
		require.Equal(t, sqlstate.StatementTooComplex, sqlstate.Of(bind("select "+e)), form)
	}
	require.Equal(t, sqlstate.TooManyColumns, sqlstate.Of(bind("select 1"+strings.Repeat(", 1", 2000))))
}

// A condition does not grow exponentially through nested projections that each use a column twice.
func TestConditionsDoNotGrow(t *testing.T) {
	sql := "select 1 as x"
	for range 60 {
		sql = "select x + x as x from (" + sql + ") s"
	}
	sql = strings.Replace(sql, "select 1 as x", "select x from (values (1::numeric), (0)) v (x)", 1)
	list, err := parse.Parse("select x from (" + sql + ") s where x > 0")
	require.NoError(t, err)
	q, err := binder.Bind(&catalog.Schema{}, sql, list[0].Stmt.GetSelectStmt(), nil)
	require.NoError(t, err)
	require.Less(t, len(plan.Tree(plan.Optimize(q, nil).Rel)), 10_000)
}

// Subqueries that need parts of a plan more than once do not multiply one another.
func TestSubqueryCopiesAreBounded(t *testing.T) {
	schema := &catalog.Schema{Tables: map[string]*catalog.Table{}}
	list, err := parse.Parse("create table t (a int primary key, b int)")
	require.NoError(t, err)
	schema.Tables["t"], _, err = binder.BindCreateTable(schema, "", list[0].Stmt.GetCreateStmt())
	require.NoError(t, err)
	inside := "select b from t"
	for range 15 {
		inside = "select b from t where b not in (" + inside + ")"
	}
	beside := "select 1 from t x where true"
	for range 15 {
		beside += " and not exists (select 1 from t y where not exists (select 1 from t z where z.a = y.a and z.b = x.b))"
	}
	for _, sql := range []string{inside, beside} {
		list, err := parse.Parse(sql)
		require.NoError(t, err)
		q, err := binder.Bind(schema, sql, list[0].Stmt.GetSelectStmt(), nil)
		require.NoError(t, err)
		require.Less(t, strings.Count(plan.Tree(plan.Optimize(q, nil).Rel), "scan"), 600)
	}
}

// The error of an unsupported feature has its name and position.
func TestNotSupported(t *testing.T) {
	table := &catalog.Table{ID: 1, Name: "t", Columns: []catalog.Column{{Name: "i", Type: value.Type{Kind: value.Int4}, NotNull: true}}, Key: []int{0}}
	schema := &catalog.Schema{Tables: map[string]*catalog.Table{"t": table}}
	for sql, want := range map[string]string{
		"select distinct on (i) generate_series(1, 2) from t":                                 "set-returning functions are not supported with DISTINCT ON",
		"select * from (with x as (delete from t returning i) select i from x) y":             "WITH clause containing a data-modifying statement must be at the top level (SQLSTATE 0A000, at character 21)",
		"with x as (delete from t) select * from x":                                           "does not have a RETURNING clause",
		"select count(generate_series(1, 2))":                                                 "set-returning functions are not supported in aggregates and windows",
		"select 1 where generate_series(1, 2) = 1":                                            "set-returning functions are not allowed here",
		"select '1'::polygon":                                                                 `type "polygon" does not exist (SQLSTATE 42704, at character 13)`,
		"select a from (values (1)) as x (a) order by a fetch first (random()) row with ties": "WITH TIES with a volatile count or offset is not supported",
	} {
		list, err := parse.Parse(sql)
		require.NoError(t, err, sql)
		_, err = binder.Bind(schema, sql, list[0].Stmt.GetSelectStmt(), nil)
		require.ErrorContains(t, err, want, sql)
	}
}
