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

// BindCreateDomain binds the definition in a CREATE DOMAIN, and stores it in t.Domain.
func BindCreateDomain(schema *catalog.Schema, sql string, t *catalog.Type, s *pgquery.CreateDomainStmt) error {
	b := newDDLBinder(schema, sql)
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
	if parent := b.domainOf(s.TypeName); parent != nil && s.TypeName.ArrayBounds == nil && t.Domain.Default == "" {
		t.Domain.Default = parent.Domain.Default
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

// BindCreateComposite binds the fields in a CREATE TYPE ... AS, and stores them in t.Composite.
func BindCreateComposite(schema *catalog.Schema, sql string, t *catalog.Type, s *pgquery.CompositeTypeStmt) error {
	if schema.IsNameTaken(t.QualifiedName()) {
		return sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", t.Name)
	}
	fields, err := newDDLBinder(schema, sql).bindFields(s.Coldeflist)
	return cmp.Or(err, setFields(t, fields))
}

// BindAlterComposite applies ADD, DROP and ALTER ATTRIBUTE to t.
func BindAlterComposite(schema *catalog.Schema, sql string, t *catalog.Type, s *pgquery.AlterTableStmt) error {
	fields := slices.Clone(t.Composite.Fields)
	for _, n := range s.Cmds {
		c := n.GetAlterTableCmd()
		name, adds := c.Name+c.Def.GetColumnDef().GetColname(), c.Subtype == pgquery.AlterTableType_AT_AddColumn
		i := slices.IndexFunc(fields, func(f value.Field) bool { return f.Name == name })
		switch {
		case adds && i >= 0:
			return sqlstate.New(sqlstate.DuplicateColumn, "column %q of relation %q already exists", name, t.Name)
		case adds:
			i = len(fields)
		case i >= 0:
			fields = slices.Delete(fields, i, i+1)
		case !c.MissingOk:
			return sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", name, t.Name)
		}
		if c.Def == nil {
			continue
		}
		bound, err := newDDLBinder(schema, sql).bindFields([]*pgquery.Node{c.Def})
		if err != nil {
			return err
		}
		bound[0].Name = name
		if t.IsTypeOf(bound[0].Type) {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "composite type %s cannot be made a member of itself", t.Name)
		}
		fields = slices.Insert(fields, i, bound[0])
	}
	return cmp.Or(checkDefinitionSize(len(fields), func(i int) value.Type { return fields[i].Type }), setFields(t, fields))
}

// setFields makes t a composite type, if its fields can be stored.
func setFields(t *catalog.Type, fields []value.Field) error {
	for _, f := range fields {
		if f.Type.Anonymous() || system.IsRowType(f.Type) {
			return checkStorable(f.Name, f.Type)
		}
	}
	t.Composite = &catalog.Composite{Fields: fields}
	return nil
}

// Relabeling returns the alteration that gives the stored values of an enum the labels that it has now. It is nil if the table has no
// column of the enum.
func Relabeling(t *catalog.Table, enum *catalog.Type) *Alteration {
	a := &Alteration{Table: t.Copy(), Rewrites: true, values: map[int]func(*tableRewrite) (*plan.Expr, error){}}
	labels := enum.ValueType().Definition
	relabel := function.Local(function.Scalar{Name: "relabel", Args: []value.Kind{value.Null}}, func(a []value.Value) (value.Value, error) {
		return labels.Relabel(a[0]), nil
	})
	for i, c := range t.Columns {
		if enum.IsTypeOf(c.Type) && !c.Dropped() {
			a.values[i] = func(w *tableRewrite) (*plan.Expr, error) {
				return &plan.Expr{Op: plan.Call, Type: c.Type, Func: relabel, Args: []*plan.Expr{w.oldValue(i, c.Type)}}, nil
			}
		}
	}
	if len(a.values) == 0 {
		return nil
	}
	return a
}
