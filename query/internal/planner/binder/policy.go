package binder

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Row-level security is a rewrite. USING is a filter at the scan, behind a plan.Barrier. WITH CHECK is a test in the verdict of a new
// row. The result depends on the role only through the answers to some questions, so roles with the same answers share
// a plan.

// A Question asks whether a table restricts a role, or if Policy is set whether that applies to the role.
type Question struct {
	Table  *catalog.Table
	Policy *catalog.Policy
	// Role is the owner of the view that names the table, 0 for the current role.
	Role uint32
}

// An Answer is what a plan has assumed.
type Answer struct {
	Question
	Yes bool
}

// Security applies policies while one statement is bound. Without it they are ignored, and the result must not run.
type Security struct {
	Ask func(Question) bool
	// Unrestricted is the statement's change as it was bound without policies, nil for a query.
	Unrestricted *Change
	// Answers are the results of Ask.
	Answers []Answer

	scans map[plan.ID]*guardedScan // by their first columns
}

// A guard has the policies of a table that apply to one of its references. It is nil if the table does not restrict that.
type guard struct {
	table    *catalog.Table
	policies []*catalog.Policy
	// owner is a view in whose name the policies read other tables.
	owner *catalog.Table
}

// A guardedScan is a scan with its filter. The statement adds conditions when it knows what it does with the rows.
type guardedScan struct {
	*guard
	row    []namedColumn
	filter *plan.Filter
}

// guardOf returns the guard of a table that the innermost of some views names, or else the query that is being bound.
func (b *binder) guardOf(t *catalog.Table, through viewChain) *guard {
	if !t.HasRowSecurity() || EnvironmentOf(b.ctx).Security == nil {
		return nil
	}
	var need plan.RequiredPrivilege
	if through != nil {
		need.View = through[len(through)-1].view
	} else if len(b.views) > 0 {
		need.View = b.views[len(b.views)-1]
	}
	s, role := EnvironmentOf(b.ctx).Security, need.Owner()
	ask := func(p *catalog.Policy) bool {
		a := Answer{Question: Question{t, p, role}}
		a.Yes = s.Ask(a.Question)
		if !slices.Contains(s.Answers, a) {
			s.Answers = append(s.Answers, a)
		}
		return a.Yes
	}
	if !ask(nil) {
		return nil
	}
	g := &guard{table: t, owner: &catalog.Table{ID: t.ID, Name: t.Name, Access: &catalog.Access{Owner: role}, View: &catalog.View{Invoker: role == 0}}}
	for i := range t.Policies() {
		if p := &t.Policies()[i]; ask(p) {
			g.policies = append(g.policies, p)
		}
	}
	slices.SortFunc(g.policies, func(a, b *catalog.Policy) int { return strings.Compare(a.Name, b.Name) })
	return g
}

// A rowTest is a condition that policies put on a row. policy is the name of a restrictive one, and empty for all permissive ones.
type rowTest struct {
	cond   *plan.Expr
	policy string
}

// A policyClause returns the SQL of a policy for existing or for new rows.
type policyClause func(p *catalog.Policy) string

func usingClause(p *catalog.Policy) string { return p.Using }
func checkClause(p *catalog.Policy) string { return cmp.Or(p.Check, p.Using) }

// rowTests binds the conditions for a command: one of the permissive policies must allow the row, and all restrictive ones.
func (b *binder) rowTests(g *guard, row []namedColumn, command catalog.Event, clause policyClause) ([]rowTest, error) {
	permitted := &plan.Expr{Op: plan.Or, Type: plan.Boolean, Args: []*plan.Expr{truthConstant(false)}}
	tests := []rowTest{{cond: permitted}}
	for _, p := range g.policies {
		if clause(p) == "" || cmp.Or(p.Command, command) != command {
			continue
		}
		switch cond, err := b.policyCondition(g, row, clause(p)); {
		case err != nil:
			return nil, err
		case p.Restrictive:
			tests = append(tests, rowTest{cond, p.Name})
		default:
			permitted.Args = append(permitted.Args, cond)
		}
	}
	return tests, nil
}

func truthConstant(v bool) *plan.Expr {
	return &plan.Expr{Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(v)}
}

// policyCondition binds the SQL of a policy for a row. Its columns need no privileges, unlike the tables of its subqueries.
func (b *binder) policyCondition(g *guard, row []namedColumn, sql string) (*plan.Expr, error) {
	n, err := parseExpr(sql)
	if err != nil {
		return nil, err
	}
	if hasSubLink(n) && slices.ContainsFunc(b.views, func(v *catalog.Table) bool { return v.ID == g.table.ID }) {
		return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "infinite recursion detected in policy for relation %q", g.table.Name)
	}
	g.owner.View.Query = exprPrefix + sql
	defer b.enterView(g.owner)()
	defer b.restoreOperands(b.withoutOperands())
	src := &source{name: g.table.Name, namespace: g.table.SchemaName(), table: g.table, columns: namedAs(g.table, row)}
	for i := range src.columns {
		src.columns[i].from = system.Place{}
	}
	constants, values := new(plan.Project), map[plan.ID]*plan.Expr{}
	b.addTableOID(constants, src)
	for _, c := range constants.Columns {
		values[c.ID] = c.Expr
	}
	cond, err := b.condition(&scope{sources: []*source{src}, place: policyPlace}, n, "POLICY")
	if err != nil {
		return nil, err
	}
	return plan.Substitute(cond, values), nil
}

const policyPlace = "policy expressions"

func hasSubLink(n *pgquery.Node) (found bool) {
	parse.Walk(n.ProtoReflect(), func(n any) bool {
		_, is := n.(*pgquery.SubLink)
		found = found || is
		return !found
	})
	return found
}

// guardScan puts the rows of a table behind its policies. They are all hidden until admitRows is called.
func (b *binder) guardScan(rel plan.Rel, row []namedColumn, g *guard) plan.Rel {
	if g == nil {
		return rel
	}
	s, filter := EnvironmentOf(b.ctx).Security, &plan.Filter{Input: rel, Cond: truthConstant(false)}
	if s.scans == nil {
		s.scans = map[plan.ID]*guardedScan{}
	}
	s.scans[row[0].id] = &guardedScan{g, row, filter}
	return plan.Barrier(filter)
}

// admitRows lets the scan below a source return the rows that the policies allow for a command, and with reads also for SELECT.
func (b *binder) admitRows(src *source, command catalog.Event, reads bool) error {
	s := b.security()
	if s == nil || len(src.columns) == 0 || s.scans[src.columns[0].id] == nil || (src.definition != nil && src.definition.IsView()) {
		return nil
	}
	scan := s.scans[src.columns[0].id]
	tests, err := b.testsOfCommand(scan.guard, scan.row, command, usingClause, reads)
	conds := []*plan.Expr{truthConstant(true)}
	for _, t := range tests {
		conds = append(conds, t.cond)
	}
	scan.filter.Cond = plan.Conjunction(conds)
	return err
}

// security returns the Security of the environment, which may be nil.
func (b *binder) security() *Security {
	if !slices.ContainsFunc(b.tables, (*catalog.Table).HasRowSecurity) {
		return nil
	}
	return EnvironmentOf(b.ctx).Security
}

// changeReadsRows reports whether a change that is bound with policies reads columns of its target. It must then obey those for SELECT too.
func (b *binder) changeReadsRows() bool {
	s := b.security()
	return s != nil && (s.Unrestricted == nil || s.Unrestricted.readsTarget)
}

// markTarget notes that a source has the rows that the statement changes.
func markTarget(src *source) {
	for i := range src.columns {
		src.columns[i].isTarget = true
	}
}

// testsOfCommand returns the rowTests of a command, unless that is empty, and with reads those of SELECT.
func (b *binder) testsOfCommand(g *guard, row []namedColumn, command catalog.Event, clause policyClause, reads bool) (tests []rowTest, err error) {
	if command != "" {
		tests, err = b.rowTests(g, row, command, clause)
	}
	if err != nil || !reads {
		return tests, err
	}
	more, err := b.rowTests(g, row, catalog.Select, usingClause)
	return append(tests, more...), err
}

// targetGuard returns the guard of the relation that the statement changes. t is the table of its change.
func (b *binder) targetGuard(t *catalog.Table) *guard {
	if b.family != nil {
		t = b.family.Parent
	}
	return b.guardOf(t, b.through)
}

// A rowRule is what a change demands of a row, with the message for one that fails.
type rowRule struct {
	clause  policyClause
	message string
}

var (
	newRowRule      = rowRule{checkClause, "new row violates row-level security policy%s for table %q"}
	conflictRowRule = rowRule{usingClause, "new row violates row-level security policy%s (USING expression) for table %q"}
	mergedRowRule   = rowRule{usingClause, "target row violates row-level security policy%s (USING expression) for table %q"}
)

// policyTests returns the tests by which the policies for a command allow a row.
func (b *binder) policyTests(g *guard, row []namedColumn, command catalog.Event, rule rowRule, reads bool) (tests []ruleTest, err error) {
	list, err := b.testsOfCommand(g, row, command, rule.clause, reads)
	for _, t := range list {
		if t.policy != "" {
			t.policy = " " + strconv.Quote(t.policy)
		}
		message := fmt.Sprintf(rule.message, t.policy, g.table.Name)
		tests = append(tests, ruleTest{t.cond, violation{PolicyRule, func() error { return sqlstate.New(sqlstate.InsufficientPrivilege, "%s", message) }}})
	}
	return tests, err
}

// requireTests returns a condition that fails at once unless all tests pass. It is for an existing row, which no other expression may see
// before. It is volatile, so that it is not computed for rows that a later condition removes.
func requireTests(tests []ruleTest) *plan.Expr {
	signature := function.Scalar{Name: "policy check", Args: []value.Kind{value.Null}, More: true, Result: value.Bool, Nulls: true, Volatile: true}
	call := &plan.Expr{Op: plan.Call, Type: plan.Boolean, Args: []*plan.Expr{truthConstant(true)}}
	call.Func = function.Local(signature, func(a []value.Value) (value.Value, error) {
		if i := slices.IndexFunc(a[1:], func(v value.Value) bool { return v.IsNull() || !v.Bool() }); i >= 0 {
			return value.Value{}, tests[i].err()
		}
		return a[0], nil
	})
	for _, t := range tests {
		call.Args = append(call.Args, t.cond)
	}
	return call
}

// testsByClause is policyTests for a MERGE, by the action of the clause with the number chosen. Rows of the action except pass.
func (b *binder) testsByClause(g *guard, row []namedColumn, actions []catalog.Event, chosen *plan.Expr, rule rowRule, except catalog.Event) (all []ruleTest, _ error) {
	for i, action := range actions {
		if action == "" || action == except {
			continue
		}
		tests, err := b.policyTests(g, row, action, rule, action == catalog.Update && b.changeReadsRows())
		if err != nil {
			return nil, err
		}
		for _, t := range tests {
			number := &plan.Expr{Op: plan.Constant, Type: chosen.Type, Value: value.NewInt(value.Int4, int64(i))}
			isChosen := &plan.Expr{Op: plan.Compare, Type: plan.Boolean, Args: []*plan.Expr{chosen, number}}
			t.cond = &plan.Expr{Op: plan.Case, Type: plan.Boolean, Args: []*plan.Expr{isChosen, t.cond, truthConstant(true)}}
			all = append(all, t)
		}
	}
	return all, nil
}

// withPolicyTests adds the policies' tests of the new row to the verdict, above p, the projection of a change with the columns all. It is
// like showChangedRow.
func (b *binder) withPolicyTests(c *Change, p *plan.Project, all, row []namedColumn, others []*source) (_ *plan.Project, err error) {
	g := b.targetGuard(c.Table)
	if g == nil || !c.New {
		return p, nil
	}
	var tests []ruleTest
	if c.Merges == nil {
		tests, err = b.policyTests(g, row, c.Event(), newRowRule, b.changeReadsRows())
	} else {
		clause := all[c.versionColumns()]
		tests, err = b.testsByClause(g, row, c.Merges, plan.ColumnRef(clause.id, clause.typ), newRowRule, catalog.Delete)
	}
	if err != nil || len(tests) == 0 {
		return p, err
	}
	p.Columns = append(p.Columns, keepColumns(nil, nil, others).Columns...)
	tested := keepColumns(p, slices.Concat(all, row), others)
	b.addTests(&c.verdict, tested, tests)
	return keepColumns(tested, slices.Concat(c.verdict.after(all), row), nil), nil
}

// checkConflictingRow adds the policies' check of the existing row to cond, the WHERE clause of ON CONFLICT DO UPDATE, which may be nil.
// PostgreSQL tests WHERE first. Here that only happens if its errors and functions cannot show the row.
func (b *binder) checkConflictingRow(t *catalog.Table, row []namedColumn, cond *plan.Expr) (*plan.Expr, error) {
	g := b.targetGuard(t)
	if g == nil {
		return cond, nil
	}
	tests, err := b.policyTests(g, row, catalog.Update, conflictRowRule, b.changeReadsRows())
	check := requireTests(tests)
	if cond == nil {
		return check, err
	}
	if plan.IsLeakproof(cond) {
		check, cond = cond, check
	}
	return &plan.Expr{Op: plan.Case, Type: plan.Boolean, Args: []*plan.Expr{check, cond, truthConstant(false)}}, err
}
