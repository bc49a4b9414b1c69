package binder

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// The plan of a change tests domains, policies and check options, because they can have subqueries, which it joins with all rows at once.
// But it must not fail for them: the row, or an earlier one, may have an error that PostgreSQL reports first. So each row gets a verdict,
// the number of the first test that it fails, or null. The writer of the rows reports it at the step of its Rule. Later expressions are
// skipped for such a row, since they may rely on the test, or show a row that a policy hides.

// A Rule is a kind of test in the verdict.
type Rule byte

// The rules, in the order of their tests.
const (
	DomainRule Rule = iota
	PolicyRule
	ViewRule
)

// A violation is the failure of one test.
type violation struct {
	rule Rule
	err  func() error
}

// A ruleTest fails unless its condition is true.
type ruleTest struct {
	cond *plan.Expr
	violation
}

// A verdict describes the column of verdicts while a change is bound. A nil verdict has no tests.
type verdict struct {
	column     namedColumn // of the latest tests
	violations []violation // by the value of the column
}

func (v *verdict) isEmpty() bool { return v == nil || len(v.violations) == 0 }

// after returns some columns, followed by the verdict if there is one.
func (v *verdict) after(columns []namedColumn) []namedColumn {
	if v.isEmpty() {
		return columns
	}
	return append(slices.Clip(columns), v.column)
}

// among returns the other tables of a change, with the verdict at its place in a row: see StoredColumns.
func (v *verdict) among(c *Change, others []*source) []*source {
	if v.isEmpty() {
		return others
	}
	return slices.Insert(slices.Clone(others), min(len(c.Merges), 1), &source{columns: []namedColumn{v.column}})
}

// ifPassed returns a CASE that is e for the rows without a violation, and otherwise is other.
func (v *verdict) ifPassed(e, other *plan.Expr) *plan.Expr {
	passed := &plan.Expr{Op: plan.IsNull, Type: plan.Boolean, Args: []*plan.Expr{plan.ColumnRef(v.column.id, v.column.typ)}}
	return &plan.Expr{Op: plan.Case, Type: e.Type, Args: []*plan.Expr{passed, e, other}}
}

// guard returns an expression that computes e only for the rows without a violation.
func (v *verdict) guard(e *plan.Expr) *plan.Expr {
	if v.isEmpty() || e.Op == plan.Column || e.Op == plan.Constant {
		return e
	}
	return v.ifPassed(e, &plan.Expr{Op: plan.Constant, Type: e.Type})
}

// addTests adds the column of the next verdict to p, whose input has the present one.
func (b *binder) addTests(v *verdict, p *plan.Project, tests []ruleTest) {
	typ := value.Type{Kind: value.Int4}
	e := &plan.Expr{Op: plan.Constant, Type: typ}
	for i, test := range slices.Backward(tests) {
		number := plan.IntegerConstant(len(v.violations) + i)
		e = &plan.Expr{Op: plan.Case, Type: typ, Args: []*plan.Expr{test.cond, e, number}}
	}
	if !v.isEmpty() {
		e = v.ifPassed(e, plan.ColumnRef(v.column.id, typ))
	}
	v.column = namedColumn{id: b.newID(), typ: typ, hidden: true}
	p.Columns = append(p.Columns, plan.Computed{ID: v.column.id, Expr: e})
	for _, test := range tests {
		v.violations = append(v.violations, test.violation)
	}
}

// raise returns an operator that fails at the first row of rel with a violation.
func (v *verdict) raise(rel plan.Rel) plan.Rel {
	signature := function.Scalar{Name: "row check", Args: []value.Kind{value.Int4}, Result: value.Bool, Nulls: true, Volatile: true}
	check := function.Local(signature, func(a []value.Value) (value.Value, error) {
		if a[0].IsNull() {
			return value.NewBool(true), nil
		}
		return value.Value{}, v.violations[a[0].Int()].err()
	})
	return &plan.Filter{Input: rel, Cond: &plan.Expr{Op: plan.Call, Type: plan.Boolean, Func: check, Args: []*plan.Expr{plan.ColumnRef(v.column.id, v.column.typ)}}}
}

// versionColumns returns the number of columns of the old and the new version in a row of the change.
func (c *Change) versionColumns() int {
	if c.Old && c.New {
		return 2 * len(c.Table.Columns)
	}
	return len(c.Table.Columns)
}

// StoredColumns returns how many columns of a row say what to store: the versions, and the clause of a MERGE. The verdict follows them, in
// the rows of each stage that has a test before it.
func StoredColumns(c *Change) int { return c.versionColumns() + min(len(c.Merges), 1) }

// FirstViolation returns the number of rows of a change before the first one that breaks a rule, and the error of that.
func FirstViolation(c *Change, rule Rule, rows [][]value.Value) (valid int, err error) {
	if !slices.ContainsFunc(c.verdict.violations, func(v violation) bool { return v.rule == rule }) {
		return len(rows), nil
	}
	column := StoredColumns(c)
	for i, row := range rows {
		if v := row[column]; !v.IsNull() && c.verdict.violations[v.Int()].rule == rule {
			return i, c.verdict.violations[v.Int()].err()
		}
	}
	return len(rows), nil
}

// WithoutVerdict makes the plans of a change fail at a violation, for a caller that runs them without a session. It passes err on.
func WithoutVerdict(c *Change, err error) (*Change, error) {
	if err != nil || c == nil {
		return c, err
	}
	if !c.verdict.isEmpty() {
		c.Rows.Rel, c.Rows.Columns = new(c.verdict).raise(c.Rows.Rel), slices.Delete(c.Rows.Columns, StoredColumns(c), StoredColumns(c)+1)
		c.verdict = verdict{}
	}
	if c.Conflict != nil {
		_, err = WithoutVerdict(c.Conflict.Update, nil)
	}
	return c, err
}
