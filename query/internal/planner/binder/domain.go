package binder

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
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

// elementDomain returns the OID of the domain of an array type's elements. The type can itself be a domain over an array. It
// returns 0 if they have none, and for other types.
func (b *binder) elementDomain(t value.Type) uint32 {
	for d := b.schema.DomainOf(t); d != nil; d = b.schema.DomainOf(t) {
		if d.IsElementOf(t) {
			return t.Domain
		}
		t = d.Domain.Base
	}
	return 0
}

// arrayDomain returns the OID of the domain of an array that is made of items of a type, or 0. A domain over an array has no arrays.
func (b *binder) arrayDomain(item value.Type) uint32 {
	if d := b.schema.DomainOf(item); d != nil && d.Domain.Base.Kind != value.Array {
		return item.Domain
	}
	return 0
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

// A domainCheck is a constraint of a domain, bound for one value. It passes unless its condition is false.
type domainCheck struct {
	cond   *plan.Expr
	domain *catalog.Type
	name   value.Value // null for NOT NULL
}

// call returns an expression that is e if the check passes, and otherwise fails.
func (c domainCheck) call(e *plan.Expr) *plan.Expr {
	name := &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.Text}, Value: c.name}
	typ := domainType(c.domain, c.domain.IsElementOf(e.Type)).Base()
	return &plan.Expr{Op: plan.Call, Type: typ, Func: function.Scalars(function.CheckDomain)[0], Args: []*plan.Expr{e, c.cond, plan.TextConstant(c.domain.Name), name}}
}

// test returns the check as a test of a verdict.
func (c domainCheck) test() ruleTest {
	passes := &plan.Expr{Op: plan.Case, Type: plan.Boolean, Args: []*plan.Expr{plan.Negation(c.cond), truthConstant(false), truthConstant(true)}}
	args := []value.Value{{}, value.NewBool(false), value.NewText(c.domain.Name), c.name}
	return ruleTest{passes, violation{DomainRule, func() error {
		_, err := function.Scalars(function.CheckDomain)[0].Call(args)
		return err
	}}}
}

// checkDomain wraps e, a value of the base type or an array of these, in the checks of the domain t. The result is e, or fails if a
// constraint is violated.
func (b *binder) checkDomain(e *plan.Expr, t *catalog.Type) (_ *plan.Expr, err error) {
	if parent := b.schema.DomainOf(t.Domain.Base); parent != nil {
		if e, err = b.checkDomain(e, parent); err != nil {
			return nil, err
		}
	}
	if !t.Domain.NotNull && len(t.Domain.Checks) == 0 {
		return e, nil
	}
	return b.computeOnce(e, func(e *plan.Expr) (*plan.Expr, error) {
		checks, err := b.domainChecks(e, t)
		for _, c := range checks {
			e = c.call(e)
		}
		return e, err
	})
}

// domainTests is checkDomain for a column, as tests of a verdict.
func (b *binder) domainTests(column *plan.Expr, t *catalog.Type) (tests []ruleTest, err error) {
	if parent := b.schema.DomainOf(t.Domain.Base); parent != nil {
		if tests, err = b.domainTests(column, parent); err != nil {
			return nil, err
		}
	}
	checks, err := b.domainChecks(column, t)
	for _, c := range checks {
		tests = append(tests, c.test())
	}
	return tests, err
}

// domainChecks binds the domain's own constraints for e, which they copy. As in PostgreSQL, NOT NULL comes first, and then the CHECK
// constraints in the order of their names.
func (b *binder) domainChecks(e *plan.Expr, t *catalog.Type) (checks []domainCheck, _ error) {
	require := func(test func(item *plan.Expr) *plan.Expr, name value.Value) (err error) {
		item := e
		if t.IsElementOf(e.Type) {
			item = plan.ColumnRef(b.newID(), e.Type.ElementType())
		}
		condition := test(item)
		if item != e {
			condition, err = b.anyByQuery(condition, item, e, true)
		}
		checks = append(checks, domainCheck{condition, t, name})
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
	for _, c := range slices.SortedStableFunc(slices.Values(t.Domain.Checks), func(a, b catalog.Check) int { return strings.Compare(a.Name, b.Name) }) {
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
	return checks, nil
}
