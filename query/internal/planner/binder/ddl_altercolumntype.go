package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// alterType binds ALTER COLUMN ... TYPE. It changes the type of column i in t, and records in b.rewrite how to convert its
// values and whether the rows need a rewrite.
func (b *ddlBinder) alterType(t *catalog.Table, i int, d *pgquery.ColumnDef) error {
	c := &t.Columns[i]
	at := b.positionOf(d.Location)
	next, oldType := catalog.Column{Name: c.Name}, c.Type
	switch old := &b.rewrite.old.Columns[i]; {
	case old.Generated != "" && d.RawDefault != nil:
		return sqlstate.New(invalidColumnDefinition, "cannot specify USING when altering type of generated column")
	case old.Type != c.Type || old.Domain != c.Domain:
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of column %q twice", c.Name)
	}
	if err := b.setColumnType(&next, d.TypeName); err != nil {
		return err
	}
	if i < len(t.ShownClauses().Columns) {
		shown := &t.EditClauses().Columns[i]
		shown.Storage, shown.Compression = "", ""
	}
	if err := cmp.Or(refuseRetypeForTriggers(t, i), refuseInPartitionKey(t, i, "alter")); err != nil {
		return err
	}
	typ := next.Type
	switch readers, err := generatedReaders(t, i); {
	case err != nil:
		return err
	case len(readers) > 0:
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used by a generated column")
	case c.Identity != "" && !typ.Kind.Integer():
		return sqlstate.New(sqlstate.InvalidParameterValue, "identity column type must be smallint, integer, or bigint")
	case slices.Contains(t.Key, i):
		if err := checkKeyType(typ, at); err != nil {
			return err
		}
	}
	if err := b.retypeIndexes(t, i, typ, at); err != nil {
		return err
	}
	if d.CollClause != nil {
		var err error
		if next.ASCIICase, err = b.asciiCase(d.CollClause, typ); err != nil {
			return err
		}
	}
	b.rewrite.values[i] = func(w *tableRewrite) (*plan.Expr, error) {
		to := next
		if text := plan.WithScalarKind(to.Type, value.Text); plan.ScalarType(to.Type).Kind == value.Char && t.Columns[i].Type == text {
			to.Type = text // as formats before 4 have stored a bpchar
		}
		return w.convertColumn(i, oldType, &to, d.RawDefault)
	}
	// Bind the conversion once now, so that its errors do not depend on whether a rewrite follows.
	if _, err := b.rewrite.values[i](b.rewrite); err != nil {
		return err
	}
	recomputes := next.ASCIICase != c.ASCIICase && (t.Computes() || len(t.Checks) > 0) // they may call upper or lower
	if d.RawDefault != nil || !plan.Widens(c.Type, typ) || next.Domain != "" || recomputes {
		b.rewrite.needed = true
	}
	if err := b.retypeDefault(c, typ); err != nil {
		return err
	}
	c.Type, c.Domain, c.ASCIICase = typ, next.Domain, next.ASCIICase
	return nil
}

// retypeIndexes gives the indexes that have column i in their keys the operator classes for its new type.
func (b *ddlBinder) retypeIndexes(t *catalog.Table, i int, typ value.Type, at int) (err error) {
	retyped := t.Copy()
	retyped.Columns[i].Type = typ
	for j := 0; err == nil && j < len(t.Indexes); j++ {
		if x := &t.Indexes[j]; slices.Contains(x.Columns, i) {
			if err = chooseStructure(retyped, x, at); err == nil {
				err = b.requireDefaultClasses(retyped, x)
			}
		}
	}
	return err
}

// changesLiterals reports whether a quoted literal for a value of one type may mean something else for another one. An
// enum does not count: a literal with its type would keep it from being dropped.
func changesLiterals(from, to value.Type) bool {
	return from.Definition == "" && (from.Kind != to.Kind || from.Element != to.Element)
}

// retypeDefault checks that the default of a column can be assigned to its new type. A quoted literal keeps the old type, so
// that its value is converted like those of the rows.
func (b *ddlBinder) retypeDefault(c *catalog.Column, to value.Type) error {
	if c.Default == "" || c.Identity != "" {
		return nil
	}
	n, err := parseExpr(c.Default)
	if err != nil {
		return err
	}
	if n.GetAConst().GetSval() != nil && changesLiterals(c.Type, to) {
		if n, err = parseExpr(c.Default + "::" + system.TypeText(c.Type)); err == nil {
			c.Default, err = deparse(n)
		}
		if err != nil {
			return err
		}
	}
	if _, err := b.exprBinder().defaultOrNull(&catalog.Column{Name: c.Name, Type: to, Default: c.Default}); err != nil || (c.Type.Definition != to.Definition && to.Definition != "") {
		return sqlstate.New(sqlstate.DatatypeMismatch, "default for column %q cannot be cast automatically to type %v", c.Name, to)
	}
	return nil
}

// convertColumn returns the new value of column i, whose type changes from oldType to that of c. using is the USING
// expression, or nil.
//
// Without USING, PostgreSQL requires an assignment cast from the old type to the new one.
func (w *tableRewrite) convertColumn(i int, oldType value.Type, c *catalog.Column, using *pgquery.Node) (*plan.Expr, error) {
	e := w.oldValue(i, oldType)
	if using != nil {
		var err error
		if e, err = w.binder.expr(w.scope, using); err != nil {
			return nil, err
		}
		if plan.ContainsSubquery(e) {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot use subquery in transform expression")
		}
		if !isUntyped(e) && !IsAssignable(e.Type, c.Type) {
			return nil, sqlstate.New(sqlstate.DatatypeMismatch, "result of USING clause for column %q cannot be cast automatically to type %v", c.Name, c.Type).
				With("", "You might need to add an explicit cast.")
		}
	} else if !IsAssignable(e.Type, c.Type) {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "column %q cannot be cast automatically to type %v", c.Name, c.Type).
			With("", "You might need to specify \"USING "+function.QuoteName(c.Name)+"::"+c.Type.String()+"\".")
	}
	return w.binder.assign(e, c)
}
