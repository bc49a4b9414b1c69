package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/boundsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A plan.Expr cannot be printed as SQL: its functions are inlined, its constants folded, and many of its calls are internal. So the
// syntax tree is printed, after it has been bound and the binder's decisions have been written into it.

func init() {
	boundsql.Print = func(schema *catalog.Schema, e boundsql.Expression) string { return printStored(schema, e, asOutput) }
}

// A spelling says how literals are printed.
type spelling byte

const (
	asOutput  spelling = iota // in the output format of their types, as PostgreSQL shows them
	asWritten                 // for storing: the plan cache recognizes the constants of an index by their text
)

// printStored implements boundsql.Print. pg_dump restores the result, so it must never have another meaning.
func printStored(schema *catalog.Schema, e boundsql.Expression, literals spelling) string {
	style := storedsql.Style{Domain: e.Domain != nil}
	original, err := bindForPrinting(schema, e)
	if err != nil {
		return style.Reformat(e.SQL)
	}
	if e.Kind == catalog.PolicyPart && hasSubLink(original.root) { // the printer knows no queries
		return "(" + e.SQL + ")"
	}
	tree, meaning := original.root, original.binder.bound[original.root]
	original.literals = literals
	original.rewrite(tree)
	printed := e
	if printed.SQL, err = style.Format(original.typedLiteral(tree, e.Type)); err != nil {
		return e.SQL
	}
	if printed.SQL == e.SQL || isUntyped(meaning) {
		return printed.SQL
	}
	if again, err := bindForPrinting(schema, printed); err == nil && sameResult(again.binder.bound[again.root], meaning) {
		return printed.SQL
	}
	return style.Reformat(e.SQL)
}

// bindForPrinting parses and binds a stored expression in the scope of its definition.
func bindForPrinting(schema *catalog.Schema, e boundsql.Expression) (*boundTree, error) {
	n, err := parseExpr(e.SQL)
	if err != nil {
		return nil, err
	}
	b := &binder{resolver: resolver{schema: schema.WithoutSearchPath(), sql: exprPrefix + e.SQL, stored: true}, bound: map[*pgquery.Node]*plan.Expr{}}
	s := &scope{}
	switch {
	case e.Kind == catalog.DefaultPart:
		b.storedDefault = true
	case e.Kind == catalog.TriggerPart:
		s = b.triggerScope(e.Table)
	case e.Domain != nil:
		s, _ = b.domainScope(e.Domain)
	default:
		s = b.rowScope(e.Table)
	}
	_, err = b.expr(s, n)
	return &boundTree{binder: b, scope: s, root: n}, err
}

// sameResult is like plan.Expr.Same for the results of two binders. It disregards what normalized removes.
func sameResult(a, b *plan.Expr) bool {
	a, b = normalized(a), normalized(b)
	top := func(e *plan.Expr) *plan.Expr {
		c := *e
		if e.Op != plan.Cast && e.Op != plan.Assign {
			c.Type = value.Type{Kind: e.Kind(), Element: e.Type.Element, Definition: e.Type.Definition}
		}
		c.Args, c.Func = nil, nil
		return &c
	}
	if !top(a).Same(top(b)) {
		return false
	}
	if a.Op == plan.Call && (a.Func.Name != b.Func.Name || !slices.Equal(a.Func.Args, b.Func.Args)) { // each binder creates some functions anew
		return false
	}
	return slices.EqualFunc(a.Args, b.Args, sameResult)
}

// normalized simplifies the top of an expression. It removes a cast that changes no value, pushes NOT down, and flattens AND and OR.
func normalized(e *plan.Expr) *plan.Expr {
	switch e.Op {
	case plan.Cast:
		from, to := e.Args[0].Type.Base(), e.Type.Base()
		if plan.Widens(from, to) || (from.Kind == value.Text && to == value.Type{Kind: value.Text}) {
			return normalized(e.Args[0])
		}
	case plan.Call:
		if e.Func.Name == function.NormalPath { // the cast to jsonpath
			return normalized(e.Args[0])
		}
	case plan.Not:
		switch negated := *e.Args[0]; negated.Op {
		case plan.Compare:
			negated.Test = negated.Test.Not()
			return &negated
		case plan.And, plan.Or:
			negated.Op = map[plan.Op]plan.Op{plan.And: plan.Or, plan.Or: plan.And}[negated.Op]
			negated.Args = plan.MapExprs(negated.Args, plan.Negation)
			return normalized(&negated)
		case plan.Not:
			return normalized(negated.Args[0])
		}
	case plan.And, plan.Or:
		flat := &plan.Expr{Op: e.Op, Type: e.Type}
		for _, term := range plan.MapExprs(e.Args, normalized) {
			if term.Op == e.Op {
				flat.Args = append(flat.Args, term.Args...)
			} else {
				flat.Args = append(flat.Args, term)
			}
		}
		return flat
	}
	return e
}

// indexText returns the SQL text to store for an expression of an index or a generated column. It prefers the printed form, whose
// literals keep their types when those of the columns change. But the planner finds an index by its exact expression, so bind must
// give the same one for that form. The scope has the columns of the table.
func (b *binder) indexText(t *catalog.Table, s *scope, n *pgquery.Node, bind func(*scope, *pgquery.Node) (*plan.Expr, error)) (string, error) {
	e, err := bind(s, n)
	if err != nil {
		return "", err
	}
	text, err := b.storedSQL(n)
	if err == nil {
		text, err = rewriteReferences(text, func(name string) string { return name })
	}
	if err != nil {
		return "", err
	}
	defer b.enterStored()()
	printed := printStored(b.schema, boundsql.Expression{Kind: catalog.IndexPart, SQL: text, Table: t}, asWritten)
	if reparsed, err := parseExpr(printed); err == nil {
		if rebound, err := bind(s, reparsed); err == nil && plan.WithoutRelabels(rebound).Same(plan.WithoutRelabels(e)) {
			return printed, nil
		}
	}
	return text, nil
}
