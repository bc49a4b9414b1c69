package binder

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The values of a domain are those of its base type. Its constraints are checked where a value of another type is converted to it: in a
// cast, for a column, a parameter, a result or a variable.

// domainType returns the type of the values of a domain.
func domainType(d *catalog.Type) value.Type {
	t := d.Domain.Base
	t.Domain = d.OID()
	return t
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
	if e.Type.Domain == c.Type.Domain {
		return e, nil
	}
	e, err := b.assign(e, &catalog.Column{Name: c.Name, Type: c.Type.Base()})
	if d := b.schema.DomainOf(c.Type); d != nil && err == nil {
		b.namesType = true
		return b.checkDomain(e, d)
	}
	return e, err
}

// domainOf returns the domain that a name refers to, nil for other types and for arrays.
func (b *resolver) domainOf(n *pgquery.TypeName) *catalog.Type {
	if t := b.userDefinedType(n); t != nil && t.Domain != nil && len(n.ArrayBounds)+len(n.Typmods) == 0 {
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

// checkDomain wraps e, a value of the base type, in the checks of the domain t. The result is e, or fails if a
// constraint is violated.
//
// As in PostgreSQL, NOT NULL is checked first, and then the CHECK constraints in the order of their names.
func (b *binder) checkDomain(e *plan.Expr, t *catalog.Type) (*plan.Expr, error) {
	if !t.Domain.NotNull && len(t.Domain.Checks) == 0 {
		return e, nil
	}
	text := func(v value.Value) *plan.Expr {
		return &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.Text}, Value: v}
	}
	return b.computeOnce(e, func(e *plan.Expr) (*plan.Expr, error) {
		checked := e
		require := func(condition *plan.Expr, constraint value.Value) {
			args := []*plan.Expr{checked, condition, text(value.NewText(t.Name)), text(constraint)}
			checked = &plan.Expr{Op: plan.Call, Type: t.Domain.Base.Base(), Func: function.Scalars(function.CheckDomain)[0], Args: args}
		}
		if t.Domain.NotNull {
			require(plan.Negation(&plan.Expr{Op: plan.IsNull, Type: plan.Boolean, Args: []*plan.Expr{e}}), value.Value{})
		}
		inner := &binder{resolver: resolver{schema: b.schema}, ctx: b.ctx, lastID: b.lastID}
		s, id := inner.domainScope(t.Domain)
		for _, c := range slices.SortedFunc(slices.Values(t.Domain.Checks), func(a, b catalog.Check) int { return strings.Compare(a.Name, b.Name) }) {
			condition, err := inner.storedCondition(s, c.Condition)
			if err == nil {
				err = b.countCopies(e, 1)
			}
			if err != nil {
				return nil, err
			}
			require(plan.Substitute(condition, map[plan.ID]*plan.Expr{id: e}), value.NewText(c.Name))
		}
		b.lastID, b.needs, b.procedures = inner.lastID, append(b.needs, inner.needs...), b.procedures || inner.procedures
		return checked, nil
	})
}

// BindCreateDomain binds the definition in a CREATE DOMAIN, and stores it in t.Domain.
func BindCreateDomain(schema *catalog.Schema, sql string, t *catalog.Type, s *pgquery.CreateDomainStmt) error {
	b := newDDLBinder(schema, sql)
	if b.domainOf(s.TypeName) != nil {
		return b.unsupported(s.TypeName, "a domain over a domain")
	}
	var c catalog.Column
	err := b.setColumnType(&c, s.TypeName)
	if err == nil && s.CollClause != nil {
		c.ASCIICase, err = b.asciiCase(s.CollClause, c.Type)
	}
	t.Domain = &catalog.Domain{Base: b.columnType(&c), WholeTypes: true}
	nullable := false
	for i := 0; err == nil && i < len(s.Constraints); i++ {
		switch con := s.Constraints[i].GetConstraint(); con.Contype {
		case pgquery.ConstrType_CONSTR_NULL:
			nullable = true
		case pgquery.ConstrType_CONSTR_DEFAULT:
			if t.Domain.Default != "" {
				return sqlstate.New(sqlstate.SyntaxError, "multiple default expressions")
			}
			err = b.setDomainDefault(t, con.RawExpr)
		default:
			err = b.addDomainConstraint(t, con)
		}
	}
	if err == nil && nullable && t.Domain.NotNull {
		err = sqlstate.New(sqlstate.SyntaxError, "conflicting NULL/NOT NULL constraints")
	}
	return err
}

// setDomainDefault checks and sets the default of a domain, or drops it if n is nil.
func (b *ddlBinder) setDomainDefault(t *catalog.Type, n *pgquery.Node) (err error) {
	if t.Domain.Default = ""; n != nil {
		t.Domain.Default, err = b.checkDefault(&catalog.Column{Name: t.Name, Type: t.Domain.Base}, n)
	}
	return err
}

// addDomainConstraint adds a NOT NULL or CHECK constraint to the domain t. It binds a CHECK, and names it if it has no name.
func (b *ddlBinder) addDomainConstraint(t *catalog.Type, con *pgquery.Constraint) error {
	d := t.Domain
	switch con.Contype {
	case pgquery.ConstrType_CONSTR_NOTNULL:
		d.NotNull = true
		return nil
	case pgquery.ConstrType_CONSTR_CHECK:
	default:
		return sqlstate.New(sqlstate.SyntaxError, "only NOT NULL and CHECK constraints are possible for domains")
	}
	inner := b.exprBinder()
	s, _ := inner.domainScope(d)
	if _, err := inner.checkCondition(s, con.RawExpr); err != nil {
		return err
	}
	text, err := inner.storedSQL(con.RawExpr)
	if err != nil {
		return err
	}
	c := catalog.Check{Name: con.Conname, Condition: text, Unvalidated: con.SkipValidation}
	taken := func(name string) bool { return d.Check(name) >= 0 }
	if c.Name == "" {
		c.Name = freeName(t.Name, "", "check", taken)
	} else if taken(c.Name) {
		return sqlstate.New(sqlstate.DuplicateObject, "constraint %q for domain %q already exists", c.Name, t.Name)
	}
	for _, o := range d.Checks {
		c.ID = max(c.ID, o.ID+1)
	}
	d.Checks = append(d.Checks, c)
	return nil
}

// BindAlterDomain applies an ALTER DOMAIN to t, which must be a copy of the domain.
func BindAlterDomain(schema *catalog.Schema, sql string, t *catalog.Type, s *pgquery.AlterDomainStmt) error {
	b, d := newDDLBinder(schema, sql), t.Domain
	switch i := d.Check(s.Name); {
	case s.Subtype == "T":
		return b.setDomainDefault(t, s.Def)
	case s.Subtype == "N" || s.Subtype == "O":
		d.NotNull = s.Subtype == "O"
	case s.Subtype == "C":
		return b.addDomainConstraint(t, s.Def.GetConstraint())
	case i < 0 && !s.MissingOk:
		return sqlstate.New(sqlstate.UndefinedObject, "constraint %q of domain %q does not exist", s.Name, t.Name)
	case i < 0:
	case s.Subtype == "V":
		d.Checks[i].Unvalidated = false
	default:
		d.Checks = slices.Delete(d.Checks, i, i+1)
	}
	return nil
}

// VerifyDomain returns an error if the stored default or a CHECK constraint of a domain does not bind in schema.
func VerifyDomain(schema *catalog.Schema, t *catalog.Type) error {
	b := &binder{resolver: resolver{schema: schema}}
	e, err := b.defaultOrNull(&catalog.Column{Type: t.Domain.Base, Domain: t.QualifiedName()})
	if err == nil {
		_, err = b.checkDomain(e, t)
	}
	return err
}

// DomainCallsFunction reports whether a CHECK constraint of a domain calls a user-defined function that is not inlined.
func DomainCallsFunction(schema *catalog.Schema, t *catalog.Type) bool {
	b := &binder{resolver: resolver{schema: schema}}
	_, err := b.checkDomain(plan.ColumnRef(b.newID(), t.Domain.Base), t)
	return err == nil && b.procedures
}
