package binder

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/boundsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// retypeDependents adapts the table's indexes and CHECK constraints to new types of columns. It runs after all commands of the
// statement, since an expression may only fit the types that several of them set.
func (b *ddlBinder) retypeDependents(t *catalog.Table) error {
	if len(b.rewrite.values) == 0 {
		return nil
	}
	old := b.rewrite.old
	if err := typeLiteralsOfChecks(old, t); err != nil {
		return err
	}
	b.resolveRetypedCalls(t)
	for i, oldIndex := range t.Indexes {
		if !oldIndex.Computes() {
			continue
		}
		if err := retypeIndex(old, t, &t.Indexes[i]); err != nil {
			return err
		}
		if !slices.EqualFunc(oldIndex.Expressions, t.Indexes[i].Expressions, func(oldExpr, newExpr catalog.Expression) bool { return oldExpr.Type.Kind == newExpr.Type.Kind }) {
			b.rewrite.needed = true // the stored entries have other keys
		}
	}
	for i, c := range t.Checks {
		if _, err := CheckColumns(t, c); err != nil { // revalidate reports it if the casts do not help
			t.Checks[i].Condition = withImplicitCasts(old, t, c.Condition)
		}
	}
	return nil
}

// retypeIndex binds an index of t again, whose columns had the types in old.
func retypeIndex(old, t *catalog.Table, x *catalog.Index) error {
	b, same := &ddlBinder{resolver: resolver{schema: t.Scope(), stored: true}}, func(name string) string { return name }
	addsDays := func(e *plan.Expr) bool { return e.Op == plan.Calculate && e.Kind() == value.TimestampTZ }
	added := countInIndex(old, *x, addsDays)
	if b.rebindIndex(t, x, same) != nil {
		x.Expressions, x.Condition = slices.Clone(x.Expressions), withImplicitCasts(old, t, x.Condition)
		for i, e := range x.Expressions {
			x.Expressions[i].Text = withImplicitCasts(old, t, e.Text)
		}
		if err := b.rebindIndex(t, x, same); err != nil {
			return err
		}
	}
	if countInIndex(t, *x, addsDays) > added { // see addsDaysInZone
		return errNotImmutableInIndex("expression")
	}
	return nil
}

// withImplicitCasts returns a stored expression with the casts written out that the retyped columns of t got implicitly in old.
// PostgreSQL keeps these, so length(v) keeps working when a varchar becomes a number. It returns sql itself if that does
// not bind in old.
func withImplicitCasts(old, t *catalog.Table, sql string) string {
	n, err := parseExpr(sql)
	if sql == "" || err != nil {
		return sql
	}
	b := &binder{resolver: resolver{schema: old.Scope(), stored: true}}
	s := b.rowScope(old)
	meaning, err := b.expr(s, n)
	if err != nil {
		return sql
	}
	for _, operand := range columnOperands(n) {
		_, name := parse.QualifiedName(operand.GetColumnRef().Fields)
		i, column := old.Column(name), operand.Node
		if i < 0 || !changesLiterals(old.Columns[i].Type, t.Columns[i].Type) {
			continue
		}
		castTo := func(name string) {
			to := &pgquery.TypeName{Names: []*pgquery.Node{pgquery.MakeStrNode(name)}, Typemod: -1}
			operand.Node = &pgquery.Node_TypeCast{TypeCast: &pgquery.TypeCast{Arg: &pgquery.Node{Node: column}, TypeName: to}}
		}
		keepsMeaning := func(name string) bool {
			castTo(name)
			e, err := b.expr(s, n)
			return err == nil && plan.WithoutRelabels(e).Same(plan.WithoutRelabels(meaning))
		}
		switch oldType := old.Columns[i].Type; {
		case oldType.Varying(): // it has no operators and functions of its own
			castTo("text")
		case oldType.Kind == value.Numeric && keepsMeaning("float8"):
		case oldType.Kind.Integer() && (keepsMeaning("numeric") || keepsMeaning("float8")):
		default:
			operand.Node = column
		}
	}
	if text, err := deparse(n); err == nil {
		return text
	}
	return sql
}

// columnOperands returns the column references in a tree that are operands of operators or arguments of functions.
func columnOperands(n *pgquery.Node) (list []*pgquery.Node) {
	parse.Walk(n.ProtoReflect(), func(n any) bool {
		switch n := n.(type) {
		case *pgquery.A_Expr:
			list = append(list, n.Lexpr, n.Rexpr)
		case *pgquery.FuncCall:
			list = append(list, n.Args...)
		}
		return true
	})
	return slices.DeleteFunc(list, func(n *pgquery.Node) bool { return n.GetColumnRef() == nil })
}

// typeLiteralsOfChecks writes the types that literals have had in old into the CHECK constraints on retyped columns of t. The
// new types would read them anew: '2024-01-01 12:00' as a date has no time.
func typeLiteralsOfChecks(old, t *catalog.Table) error {
	for i := range t.Checks {
		c := &t.Checks[i]
		if !slices.Contains(old.Checks, *c) || !strings.Contains(c.Condition, "'") {
			continue
		}
		columns, err := CheckColumns(old, *c)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(columns, func(i int) bool { return changesLiterals(old.Columns[i].Type, t.Columns[i].Type) }) {
			continue
		}
		c.Condition = printStored(old.Scope(), boundsql.Expression{Kind: catalog.CheckPart, SQL: c.Condition, Table: old}, asWritten)
	}
	return nil
}

// resolveRetypedCalls resolves the calls in the checks and indexes of t again that can have a retyped column as an argument, as
// PostgreSQL does. A call that fails to resolve keeps its function.
func (b *ddlBinder) resolveRetypedCalls(t *catalog.Table) {
	if t.Dependencies == nil || len(t.Dependencies.Functions) == 0 {
		return
	}
	resolve := func(kind catalog.PartKind, sql *string) {
		byName, retyped := storedsql.WithoutPins(*sql), false
		for i := range b.rewrite.values {
			retyped = retyped || storedsql.Mentions(byName, t.Columns[i].Name)
		}
		if !retyped || byName == *sql {
			return
		}
		with := t.Copy()
		with.Checks = append(with.Checks, catalog.Check{Condition: byName})
		with.Dependencies = b.schema.DependenciesOf(with)
		if text, err := PinCalls(b.schema, catalog.StoredSQL{Part: catalog.Part{Kind: kind}, Text: byName, Table: with}); err == nil {
			*sql = text
		}
	}
	for i := range t.Checks {
		resolve(catalog.CheckPart, &t.Checks[i].Condition)
	}
	for i := range t.Indexes {
		x := &t.Indexes[i]
		x.Expressions = slices.Clone(x.Expressions)
		for j := range x.Expressions {
			resolve(catalog.IndexPart, &x.Expressions[j].Text)
		}
		resolve(catalog.IndexPart, &x.Condition)
	}
	t.Dependencies = b.schema.DependenciesOf(t)
}
