package binder

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/sorting"
	"github.com/phantomdb/phantomdb/query/value"
)

// The values of a domain are those of its base type. Its constraints are checked where a value of another type is converted to it: in a
// cast, for a column, a parameter, a result or a variable.

// domainType returns the type of the values of a domain, or of their arrays.
func domainType(d *catalog.Type, isArray bool) value.Type {
	t := d.Domain.Base
	if isArray {
		t = value.ArrayOf(t)
	}
	t.Domain = d.OID()
	return t
}

// DomainSQL returns the name of a type that has a domain.
func DomainSQL(d *catalog.Type, t value.Type) string {
	if d.IsElementOf(t) {
		return d.SQL() + "[]"
	}
	return d.SQL()
}

// columnType returns the whole type of a column.
func (b *resolver) columnType(c *catalog.Column) value.Type {
	t := c.Type
	if c.ASCIICase {
		t.Collation = plan.ImplicitC
	}
	if c.Domain != "" && b.schema.Types[c.Domain] != nil {
		t.Domain = b.schema.Types[c.Domain].OID()
	}
	return t
}

// fieldType returns the whole type of a field.
func (b *binder) fieldType(f value.Field) value.Type {
	return b.columnType(&catalog.Column{Type: f.Type, Domain: f.Domain})
}

// assignToDomain is assign for a parameter or a variable whose type is a domain. A table checks the domains of its columns itself.
func (b *binder) assignToDomain(e *plan.Expr, c *catalog.Column) (*plan.Expr, error) {
	if e.Type.Domain == c.Type.Domain && e.Kind() == c.Type.Kind {
		return e, nil
	}
	e, err := b.assign(e, &catalog.Column{Name: c.Name, Type: c.Type.Base()})
	if d := b.schema.DomainOf(c.Type); d != nil && err == nil {
		b.namesType = true
		return b.checkDomain(e, d)
	}
	return e, err
}

// domainOf returns the domain that a name refers to, or whose array. It is nil for other types.
func (b *resolver) domainOf(n *pgquery.TypeName) *catalog.Type {
	if t := b.userDefinedType(n); t != nil && t.Domain != nil && len(n.Typmods) == 0 && (n.ArrayBounds == nil || t.Domain.Base.Kind != value.Array) {
		return t
	}
	return nil
}

// domainScope returns a scope in which VALUE is a column, and that column. As in PostgreSQL, it has the collation of the base type,
// and not that of the domain.
func (b *binder) domainScope(d *catalog.Domain) (*scope, plan.ID) {
	s := b.rowScope(&catalog.Table{WholeTypes: d.WholeTypes, Columns: []catalog.Column{{Name: "value", Type: d.Base.Base()}}})
	return s, s.sources[0].columns[0].id
}

// checkDomain wraps e, a value of the base type or an array of these, in the checks of the domain t. The result is e, or fails if a
// constraint is violated.
//
// As in PostgreSQL, NOT NULL is checked first, and then the CHECK constraints in the order of their names.
func (b *binder) checkDomain(e *plan.Expr, t *catalog.Type) (_ *plan.Expr, err error) {
	if parent := b.schema.DomainOf(t.Domain.Base); parent != nil {
		if e, err = b.checkDomain(e, parent); err != nil {
			return nil, err
		}
	}
	if !t.Domain.NotNull && len(t.Domain.Checks) == 0 {
		return e, nil
	}
	text := func(v value.Value) *plan.Expr {
		return &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.Text}, Value: v}
	}
	return b.computeOnce(e, func(e *plan.Expr) (*plan.Expr, error) {
		checked, item, typ := e, e, domainType(t, t.IsElementOf(e.Type)).Base()
		require := func(test func(item *plan.Expr) *plan.Expr, constraint value.Value) (err error) {
			if t.IsElementOf(e.Type) {
				item = plan.ColumnRef(b.newID(), e.Type.ElementType())
			}
			condition := test(item)
			if item != e {
				condition, err = b.anyByQuery(condition, item, e, true)
			}
			args := []*plan.Expr{checked, condition, text(value.NewText(t.Name)), text(constraint)}
			checked = &plan.Expr{Op: plan.Call, Type: typ, Func: function.Scalars(function.CheckDomain)[0], Args: args}
			return err
		}
		if t.Domain.NotNull {
			isPresent := func(e *plan.Expr) *plan.Expr {
				return plan.Negation(&plan.Expr{Op: plan.IsNull, Type: plan.Boolean, Args: []*plan.Expr{e}})
			}
			if err := require(isPresent, value.Value{}); err != nil {
				return nil, err
			}
		}
		inner := &binder{resolver: resolver{schema: b.schema}, ctx: b.ctx, lastID: b.lastID}
		s, id := inner.domainScope(t.Domain)
		for _, c := range sorting.Collect(slices.Values(t.Domain.Checks), func(a, b catalog.Check) int { return strings.Compare(a.Name, b.Name) }) {
			condition, err := inner.storedCondition(s, c.Condition)
			if err == nil {
				err = b.countCopies(e, 1)
			}
			if err == nil {
				b.lastID = inner.lastID
				err = require(func(e *plan.Expr) *plan.Expr { return plan.Substitute(condition, map[plan.ID]*plan.Expr{id: e}) }, value.NewText(c.Name))
				inner.lastID = b.lastID
			}
			if err != nil {
				return nil, err
			}
		}
		b.lastID, b.needs, b.procedures = inner.lastID, append(b.needs, inner.needs...), b.procedures || inner.procedures
		return checked, nil
	})
}
