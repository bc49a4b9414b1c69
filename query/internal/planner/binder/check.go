package binder

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A CHECK constraint passes if its condition is true or null, unlike a WHERE clause. It is stored as SQL text without
// table qualifiers, so that renaming the table does not affect it.

// Checks are the bound CHECK constraints of a table, in the order in which PostgreSQL evaluates them: by name.
type Checks struct {
	List       []catalog.Check
	Conditions []*plan.Expr // of List
	Columns    []plan.ID    // of the table
	Types      []value.Type
}

// BindChecks binds CHECK constraints of a table.
func BindChecks(t *catalog.Table, list []catalog.Check) (*Checks, error) {
	b := &binder{resolver: resolver{schema: t.Scope()}}
	s := b.rowScope(t)
	c := &Checks{List: slices.SortedStableFunc(slices.Values(list), func(a, b catalog.Check) int { return strings.Compare(a.Name, b.Name) })}
	for _, column := range s.sources[0].columns {
		c.Columns, c.Types = append(c.Columns, column.id), append(c.Types, column.typ)
	}
	for _, check := range c.List {
		e, err := b.storedCondition(s, check.Condition)
		if err != nil {
			return nil, err
		}
		c.Conditions = append(c.Conditions, e)
	}
	return c, nil
}

// ChecksCallMutable reports whether a CHECK constraint of a table calls a function that is neither declared IMMUTABLE nor inlined.
func ChecksCallMutable(t *catalog.Table) (found bool) {
	c, err := BindChecks(t, t.Checks)
	for i := 0; err == nil && i < len(c.Conditions); i++ {
		c.Conditions[i].Walk(func(e *plan.Expr) bool {
			found = found || e.Op == plan.Call && e.Func.User != nil && !e.Func.User.Immutable
			return !found
		})
	}
	return found
}

// storedCondition parses and binds the SQL of a stored CHECK constraint. The result has no positions.
func (b *binder) storedCondition(s *scope, sql string) (*plan.Expr, error) {
	n, err := parseExpr(sql)
	if err != nil {
		return nil, err
	}
	defer b.enterStored()()
	e, err := b.checkCondition(s, n)
	if err != nil {
		return nil, err
	}
	return withoutPositions(e), nil
}

// withoutPositions removes the positions of a stored expression, which are not those of the statement.
//
// It modifies e.
func withoutPositions(e *plan.Expr) *plan.Expr {
	e.Walk(func(e *plan.Expr) bool {
		e.At = 0
		return true
	})
	return e
}

const constraintPlace = "check constraints"

// rowScope returns a scope in which names are those of the columns of one row.
func (b *binder) rowScope(t *catalog.Table) *scope {
	row := &source{name: t.Name}
	for _, c := range t.Columns {
		row.columns = append(row.columns, namedColumn{name: c.Name, id: b.newID(), typ: b.columnType(&c), hidden: c.Hidden})
	}
	return &scope{sources: []*source{row}, place: constraintPlace, ofTable: true, formerTypes: !t.WholeTypes}
}

// checkCondition binds the condition of a CHECK constraint. It refuses subqueries, parameters and functions of the
// session.
func (b *binder) checkCondition(s *scope, n *pgquery.Node) (*plan.Expr, error) {
	defer b.withoutParameters()()
	e, err := b.condition(s, n, "CHECK")
	switch {
	case err != nil:
		return nil, err
	case plan.ContainsSubquery(e):
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot use subquery in check constraint").At(e.At)
	case len(b.facts) > 0 || readsSession(e): // nodes evaluate constraints without a session, as in COPY
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a function of the session in a CHECK constraint is not supported").At(e.At)
	case len(b.params) > 0:
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", len(b.params)).At(e.At)
	}
	return e, nil
}

// columnsOf returns the positions in a source of the columns that an expression refers to.
func columnsOf(s *source, e *plan.Expr) (columns []int) {
	e.ReferencedColumns(func(id plan.ID) {
		if i := slices.IndexFunc(s.columns, func(c namedColumn) bool { return c.id == id }); i >= 0 && !slices.Contains(columns, i) {
			columns = append(columns, i)
		}
	})
	return columns
}

// CheckColumns returns the columns that a CHECK constraint refers to.
func CheckColumns(t *catalog.Table, c catalog.Check) ([]int, error) {
	b := &binder{resolver: resolver{schema: t.Scope()}}
	s := b.rowScope(t)
	e, err := b.storedCondition(s, c.Condition)
	if err != nil {
		return nil, err
	}
	columns := columnsOf(s.sources[0], e)
	slices.Sort(columns)
	return columns, nil
}

// rewriteReferences applies rename to the column names in the SQL text of an expression, and removes their table
// qualifiers.
func rewriteReferences(text string, rename func(name string) string) (string, error) {
	n, err := parseExpr(text)
	if err != nil {
		return "", err
	}
	parse.Walk(n.ProtoReflect(), func(n any) bool {
		r, ok := n.(*pgquery.ColumnRef)
		if ok {
			last := r.Fields[len(r.Fields)-1]
			if s := last.GetString_(); s != nil {
				s.Sval = rename(s.Sval)
			}
			r.Fields = []*pgquery.Node{last}
		}
		return !ok
	})
	return deparse(n)
}
