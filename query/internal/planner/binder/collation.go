package binder

import (
	"fmt"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Collations are derived as in PostgreSQL (manual, "Collation Support"): an operation has the strongest collation of its operands, and
// a result that is a string inherits it. While an expression is bound, binder.collation collects those of its operands. Calls then pick
// the function for it, so plans need no collation.

// bindCollation returns the collation that a COLLATE clause gives to type t.
func (b *resolver) bindCollation(c *pgquery.CollateClause, t value.Type) (value.Collation, error) {
	_, name := parse.QualifiedName(c.Collname)
	collation, known := plan.ExplicitCollations[name]
	switch {
	case t.Kind != value.Null && !plan.IsString(plan.ScalarType(t)):
		return 0, sqlstate.New(sqlstate.DatatypeMismatch, "collations are not supported by type %s", typeText(t)).At(b.positionOf(c.Location))
	case !known:
		return 0, b.unsupported(c, fmt.Sprintf("collation %q", name))
	}
	return collation, b.checkBuiltInSchema("collation", c.Collname, c.Location, sqlstate.UndefinedObject)
}

// asciiCase binds the COLLATE clause of a column, and returns its catalog.Column.ASCIICase.
func (b *resolver) asciiCase(c *pgquery.CollateClause, t value.Type) (bool, error) {
	collation, err := b.bindCollation(c, t)
	return plan.Implicit(collation) == plan.ImplicitC, err
}

// collate binds an expression with a COLLATE clause.
func (b *binder) collate(s *scope, c *pgquery.CollateClause) (*plan.Expr, error) {
	e, err := b.wholeExpr(s, c.Arg)
	if err != nil {
		return nil, err
	}
	collation, err := b.bindCollation(c, e.Type)
	if !b.formerTypes {
		b.collation = collation
	}
	return e, err
}

// deriveCollation gives the expression e, which was bound from n, its collation: its own as a column, or that of its operands.
func (b *binder) deriveCollation(e *plan.Expr, n *pgquery.Node) (*plan.Expr, error) {
	own := plan.Implicit(e.Type.Collation)
	switch {
	case b.formerTypes && e.Kind() != value.Text:
		return retyped(e, plan.Collated(e.Type, plan.DefaultCollation)), nil
	case e.Type.OID == nameType.OID && !b.formerTypes:
		own = plan.ImplicitC
	}
	c := plan.MergeCollations(own, b.collation)
	if c == plan.ConflictingCollations && n.GetRowExpr() == nil && b.sql != "" && len(b.views) == 0 { // stored SQL of older releases may have one
		return nil, sqlstate.New(sqlstate.CollationMismatch, "collation mismatch between explicit collations").At(e.At)
	}
	if c == e.Type.Collation {
		return e, nil
	}
	return retyped(e, plan.Collated(e.Type, c)), nil
}

// withoutOperands begins to bind expressions that are no operands of the one around them, such as the sort keys of an aggregate. The
// caller then passes the result to restoreOperands.
func (b *binder) withoutOperands() (outer value.Collation) {
	outer, b.collation = b.collation, plan.DefaultCollation
	return outer
}

// restoreOperands undoes withoutOperands.
func (b *binder) restoreOperands(outer value.Collation) { b.collation = outer }

// inCollation returns a call of a built-in function for the collation of its operands.
func (b *binder) inCollation(call *plan.Expr) *plan.Expr {
	if plan.Implicit(b.collation) != plan.ImplicitC {
		return call
	}
	if name := call.Func.Name; name == "upper" || name == "lower" { // in the form that all releases can compute
		const letters = "abcdefghijklmnopqrstuvwxyz"
		from, to := letters, strings.ToUpper(letters)
		if name == "lower" {
			from, to = to, from
		}
		call.Func = plan.ScalarFunction("translate", value.Text, value.Text, value.Text)
		call.Args = []*plan.Expr{call.Args[0], plan.TextConstant(from), plan.TextConstant(to)}
		return call
	}
	variants := function.Scalars("ascii " + call.Func.Name)
	if i := slices.IndexFunc(variants, func(f *function.Scalar) bool { return slices.Equal(f.Args, call.Func.Args) }); i >= 0 && !b.formerTypes {
		call.Func = variants[i]
	}
	return call
}
