package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
)

// A statement needs EXECUTE on each user-defined function that it calls: by name, or through a view, a default, a constraint, an index
// or a generated column. The function of a trigger is checked when the trigger is created.

// These locations mark the calls and other names in a tree that has been parsed from the catalog. The parser produces no location below -1.
const (
	storedCall   = -2
	identityCall = -3 // nextval of an identity column, which needs no privilege on the sequence
)

// MarkStored records in a tree that it is a stored expression. Its creator needed USAGE on the schemas of its functions, and a
// statement that evaluates it does not.
func MarkStored(n *pgquery.Node) { markCalls(n, storedCall) }

func markCalls(n *pgquery.Node, location int32) {
	parse.Walk(n.ProtoReflect(), func(n any) bool {
		switch n := n.(type) {
		case *pgquery.FuncCall:
			n.Location = location
		case *pgquery.A_Expr:
			n.Location = storedCall
		case *pgquery.SubLink:
			n.Location = storedCall
		case *pgquery.CaseExpr:
			n.Location = storedCall
		case *pgquery.JoinExpr:
			n.Rtindex = storedCall // it has no location, and the grammar leaves this field 0
		case *pgquery.TypeName:
			n.Location = storedCall
		case *pgquery.CollateClause:
			n.Location = storedCall
		}
		return true
	})
}

// parseDefault returns the default of a column as a marked tree.
func (b *binder) parseDefault(c *catalog.Column) (*pgquery.Node, error) {
	n, err := parseExpr(b.schema.DefaultOf(c))
	switch {
	case err != nil, n.GetAConst() != nil:
	case c.Identity != "":
		markCalls(n, identityCall)
	default:
		MarkStored(n)
	}
	return n, err
}

// requireExecute records that the statement calls callee, by the call f in the scope s.
func (b *binder) requireExecute(s *scope, f *pgquery.FuncCall, callee *catalog.Function) {
	stored := len(f.Funcname) == 1 || f.Location == storedCall || slices.Contains(storedPlaces, s.place)
	b.needs = append(b.needs, plan.RequiredPrivilege{Function: callee, May: catalog.MayExecute, Stored: stored})
}

// markSequenceName returns e, the bound call f, with Scalar.ByName if it names a sequence outside of stored SQL. The name is often a
// parameter of a cached plan, so only the session can check its schema.
func (b *binder) markSequenceName(f *pgquery.FuncCall, e *plan.Expr) *plan.Expr {
	if e.Op != plan.Call || !slices.Contains([]string{function.Nextval, function.Currval, function.Setval}, e.Func.Name) || f.Location == storedCall || len(b.views) > 0 {
		return e
	}
	if arg := e.Args[0]; arg.Op == plan.Call && arg.Func.Name == system.ClassOf && (!b.inStandardBody() || arg.Args[0].Op != plan.Constant) {
		named := *e.Func
		named.ByName = true
		e.Func = &named
	}
	return e
}

// requireOfInlined records that the plan has the body of f instead of a call. needs are those of the body.
func (b *binder) requireOfInlined(f *catalog.Function, needs []plan.RequiredPrivilege) {
	for i := range b.needs {
		if n := &b.needs[i]; n.Function == f {
			plan.ConditionsOf(n).Replaced = true
		}
	}
	if f.Options.StandardBody() != nil {
		markStoredNeeds(needs)
	}
	for _, n := range needs {
		if n.Inlined = true; f.SecurityDefiner && n.Definer == nil {
			n.Definer = f
		}
		b.needs = append(b.needs, n)
	}
}

// requireOfTable records the calls that the constraints and indexes of a table make for a new row. sets are the columns that an
// UPDATE assigns, nil for an INSERT. As in PostgreSQL, an UPDATE of no indexed column evaluates no index.
func (b *binder) requireOfTable(t *catalog.Table, sets []int) {
	if t.Dependencies == nil || len(t.Dependencies.Functions) == 0 {
		return
	}
	b.needs = append(b.needs, CallsOfChecks(t.Scope(), t, t.Checks)...)
	isSet := func(column int) bool { return slices.Contains(sets, column) }
	if sets == nil || slices.ContainsFunc(t.Key, isSet) || slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return slices.ContainsFunc(x.Inputs(), isSet) }) {
		b.needs = append(b.needs, CallsOfIndexes(t.Scope(), t, t.Indexes...)...)
	}
}

// CallsOfChecks returns the privileges that CHECK constraints of t need. Those that cannot be bound fail when they are evaluated.
func CallsOfChecks(schema *catalog.Schema, t *catalog.Table, list []catalog.Check) []plan.RequiredPrivilege {
	b := &binder{resolver: resolver{schema: schema}}
	for _, check := range list {
		_, _ = b.storedCondition(b.rowScope(t), check.Condition)
	}
	return b.needs
}

// CallsOfIndexes is CallsOfChecks for the expressions and predicates of indexes.
func CallsOfIndexes(schema *catalog.Schema, t *catalog.Table, list ...catalog.Index) []plan.RequiredPrivilege {
	b := &binder{resolver: resolver{schema: schema}}
	for i := range list {
		_, _, _ = b.indexParts(b.rowScope(t), &list[i])
	}
	return b.needs
}

// CallsOfCopy returns the privileges on functions that COPY FROM needs for new rows of t. into are the columns that it provides.
func CallsOfCopy(schema *catalog.Schema, t *catalog.Table, into []int) ([]plan.RequiredPrivilege, error) {
	hasDefault := func(c catalog.Column) bool { return c.Default != "" }
	if len(schema.Functions) == 0 || t.Dependencies == nil && !slices.ContainsFunc(t.Columns, hasDefault) {
		return nil, nil
	}
	b := &binder{resolver: resolver{schema: schema}}
	row := make([]*plan.Expr, len(t.Columns))
	for i := range t.Columns {
		if row[i] = plan.ColumnRef(b.newID(), t.Columns[i].Type); !slices.Contains(into, i) {
			if _, err := b.defaultOrNull(&t.Columns[i]); err != nil {
				return nil, err
			}
		}
	}
	b.requireOfTable(t, nil)
	_, err := b.completeRow(t, row, func(int) bool { return true })
	return b.needs, err
}

// WithoutUnusedCalls removes from needs the functions of views that the optimized query r does not call, such as those in columns
// that it does not select.
func WithoutUnusedCalls(needs []plan.RequiredPrivilege, r plan.Rel) []plan.RequiredPrivilege {
	unused := func(n plan.RequiredPrivilege) bool {
		return n.Function != nil && n.View != nil && !plan.ConditionsOf(&n).Replaced && !callsFunction(r, n.Function.Key())
	}
	if !slices.ContainsFunc(needs, unused) {
		return needs
	}
	return slices.DeleteFunc(slices.Clone(needs), unused)
}

// callsFunction reports whether an operator, one below it or one of their subqueries calls the user-defined function with a key.
func callsFunction(r plan.Rel, key string) (found bool) {
	var visit func(e *plan.Expr)
	visit = func(e *plan.Expr) {
		found = found || e.Op == plan.Call && e.Func.User != nil && e.Func.User.Key == key || e.Sub != nil && callsFunction(e.Sub, key)
		for _, a := range e.Args {
			visit(a)
		}
	}
	plan.EachExpr(r, visit)
	return found || slices.ContainsFunc(r.Inputs(), func(in plan.Rel) bool { return callsFunction(in, key) })
}
