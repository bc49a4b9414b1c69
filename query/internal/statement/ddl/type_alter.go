package ddl

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// alterTypeIn runs ALTER TYPE, ALTER DOMAIN and COMMENT ON either. It checks stored values against a domain's new
// constraints, and after RENAME VALUE rewrites the tables that use the enum.
func (ch *Change) alterTypeIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, old *catalog.Type) error {
	t := old.Copy()
	if err := ch.bindAlterType(ctx, schema, t); err != nil {
		return err
	}
	if ch.node.GetAlterDomainStmt() != nil {
		if err := ch.permitDomainCalls(schema, t); err != nil {
			return err
		}
		if err := ch.validateDomain(ctx, tx, schema, old, t); err != nil {
			return err
		}
	}
	schema, err := alterType(tx, schema, old, t)
	if err != nil || !renamesLabel(ch.node.GetAlterEnumStmt()) {
		return err
	}
	return ch.relabelRows(ctx, tx, schema, t)
}

func renamesLabel(s *pgquery.AlterEnumStmt) bool { return s.GetOldVal() != "" }

// bindAlterType applies the statement to t, which the caller has copied. It does not write the catalog.
func (ch *Change) bindAlterType(ctx context.Context, schema *catalog.Schema, t *catalog.Type) error {
	switch n := ch.node; {
	case t.Extension() != "" && n.GetCommentStmt() == nil:
		return refuseMember("alter", "type "+t.Name, t.Extension())
	case n.GetAlterTableStmt() != nil:
		return ch.alterAttributes(schema, t)
	case n.GetAlterEnumStmt() != nil:
		return ch.alterLabels(t, n.GetAlterEnumStmt())
	case n.GetAlterDomainStmt() != nil:
		return binder.BindAlterDomain(schema.WithLocale(ch.locale()), ch.sql, t, n.GetAlterDomainStmt())
	case n.GetRenameStmt().GetRenameType() == pgquery.ObjectType_OBJECT_DOMCONSTRAINT:
		return renameDomainCheck(t, n.GetRenameStmt().Subname, n.GetRenameStmt().Newname)
	case n.GetRenameStmt() != nil:
		return nameType(schema, t, t.SchemaName(), n.GetRenameStmt().Newname)
	case n.GetCommentStmt() != nil:
		t.Comment = n.GetCommentStmt().Comment
	case n.GetAlterOwnerStmt() != nil:
		owner, err := ch.newOwner(ctx, n.GetAlterOwnerStmt().Newowner)
		t.Access = t.Access.WithOwner(owner)
		return err
	case n.GetAlterObjectSchemaStmt().Newschema != t.SchemaName():
		target := n.GetAlterObjectSchemaStmt().Newschema
		if err := refuseTemporaryMove(t.Namespace, target); err != nil {
			return err
		}
		return nameType(schema, t, target, t.Name)
	}
	return nil
}

// alterAttributes applies ADD, DROP and ALTER ATTRIBUTE. Only functions may use the type, because stored values have their fields.
func (ch *Change) alterAttributes(schema *catalog.Schema, t *catalog.Type) error {
	if t.Composite == nil {
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not a composite type", t.Name)
	}
	isUsed := slices.ContainsFunc(schema.AllTypes(), func(d *catalog.Type) bool { return d.Number != t.Number && schema.DomainDependencies(d).HasType(t) })
	for _, f := range schema.Functions {
		isUsed = isUsed || (f.HasType(t) && len(callersOf(schema, f)) > 0)
	}
	if isUsed || len(schema.TablesByName(func(user *catalog.Table) bool { return user.Dependencies.HasType(t) })) > 0 {
		return sqlstate.New(sqlstate.FeatureNotSupported, "changing the attributes of type %s while a table, a view or another type uses it is not supported", t.Name)
	}
	err := binder.BindAlterComposite(schema, ch.sql, t, ch.node.GetAlterTableStmt())
	for i := 0; err == nil && i < len(t.Composite.Fields); i++ {
		err = ch.requireTypeFormat(t.Composite.Fields[i].Type)
	}
	return err
}

// alterLabels applies ADD VALUE or RENAME VALUE.
func (ch *Change) alterLabels(t *catalog.Type, s *pgquery.AlterEnumStmt) error {
	if t.Domain != nil || t.Composite != nil {
		return sqlstate.New(sqlstate.WrongObjectType, "%s is not an enum", t.Name)
	}
	if s.SkipIfNewValExists && t.Label(s.NewVal) >= 0 {
		ch.noticeSkipped("enum label %q already exists", s.NewVal)
		return nil
	}
	place := len(t.Labels)
	if other := s.OldVal + s.NewValNeighbor; other != "" {
		if place = t.Label(other); place < 0 {
			return sqlstate.New(sqlstate.InvalidParameterValue, "%q is not an existing enum label", other)
		}
	} else if !s.NewValIsAfter { // the syntax tree does not distinguish an empty label from none
		return sqlstate.New(sqlstate.FeatureNotSupported, "ALTER TYPE that refers to the empty label is not supported")
	}
	if err := checkNewLabel(t, s.NewVal); err != nil {
		return err
	}
	switch {
	case renamesLabel(s):
		t.Labels[place].Stored = t.Labels[place].Value().WithLabel(s.NewVal).Text()
	case s.NewValIsAfter && s.NewValNeighbor != "":
		t.InsertLabel(place+1, s.NewVal)
	default:
		t.InsertLabel(place, s.NewVal)
	}
	return nil
}

// renameDomainCheck renames a CHECK constraint of the domain t in place. It fails if from does not exist, or to does.
func renameDomainCheck(t *catalog.Type, from, to string) error {
	switch i := t.Domain.Check(from); {
	case i < 0:
		return sqlstate.New(sqlstate.UndefinedObject, "constraint %q for domain %s does not exist", from, t.Name)
	case t.Domain.Check(to) >= 0:
		return sqlstate.New(sqlstate.DuplicateObject, "constraint %q for domain %s already exists", to, t.Name)
	default:
		t.Domain.Checks[i].Name = to
		return nil
	}
}

// alterType replaces the type old by t in the catalog, and returns the new schema. It fails if the stored SQL of a
// domain, table, view or function no longer binds: the catalog cannot tell which literals are enum labels, to rewrite them.
func alterType(tx *txn.Tx, schema *catalog.Schema, old, t *catalog.Type) (*catalog.Schema, error) {
	next, err := schema.AlterType(tx, old, t)
	if err != nil {
		return nil, err
	}
	refuse := func(description string, err error) error {
		return sqlstate.New(sqlstate.FeatureNotSupported, "changing a name or a label of type %s that the definition of %s has is not supported", old.Name, description).
			With(sqlstate.MessageOf(err), "Drop the constraint, index, view or function, and create it again afterwards.")
	}
	for _, d := range next.Types {
		if d.Domain != nil && next.DomainDependencies(d).HasType(t) {
			if err := binder.VerifyDomain(next, d); err != nil {
				return nil, refuse("domain "+d.Name, err)
			}
		}
	}
	for oldTable := range schema.AllTables() {
		if oldTable.Dependencies.HasType(old) {
			if err := binder.VerifyTable(next, next.Table(oldTable.QualifiedName())); err != nil {
				return nil, refuse(describeRelation(next, oldTable), err)
			}
		}
	}
	// A literal or a field has no name of its type, so any body can have one.
	if old.Composite != nil || slices.ContainsFunc(old.Labels, func(l catalog.Label) bool { return !slices.Contains(t.Labels, l) }) {
		if f, err := verifyBodies(schema, next, func(string) bool { return true }); err != nil {
			return nil, refuse(describeFunction(f), err)
		}
	}
	return next, nil
}

// relabelRows rewrites the tables with columns of an enum after RENAME VALUE, as stored values have their labels.
func (ch *Change) relabelRows(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, enum *catalog.Type) error {
	for _, t := range sortedTables(schema) {
		if !t.IsView() && slices.ContainsFunc(t.Columns, func(c catalog.Column) bool { return !c.Dropped() && enum.IsFieldOf(c.Type) }) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "renaming a label of type %s, which %s stores in a composite type, is not supported", enum.Name, describeRelation(schema, t))
		}
		a := binder.Relabeling(t, enum)
		if a == nil || t.IsView() || t.View != nil && t.View.Unfilled {
			continue
		}
		err := ch.Host.RefusePendingChecks(tx, "ALTER TYPE", t)
		if err == nil {
			schema, err = schema.Reserve(ctx, tx, 1)
		}
		if err == nil {
			schema, err = ch.rewriteTable(ctx, tx, schema, t, a)
		}
		if err == nil {
			schema, err = ch.reloadSchema(ctx, tx, schema)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// validateDomain checks the stored values of all columns of a domain against the constraints that next adds to old.
func (ch *Change) validateDomain(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, old, next *catalog.Type) error {
	added := slices.DeleteFunc(slices.Clone(next.Domain.Checks), func(c catalog.Check) bool { return c.Unvalidated || slices.Contains(old.Domain.Checks, c) })
	for _, t := range sortedTables(schema) {
		for i, c := range t.Columns {
			d := schema.Types[c.Domain]
			for d != nil && d.Number != old.Number {
				d = schema.DomainOf(d.Domain.Base)
			}
			if d == nil {
				continue
			}
			if next.Domain.NotNull && !old.Domain.NotNull {
				if err := ch.refuseNulls(ctx, tx, schema, t, i); err != nil {
					return err
				}
			}
			column := syntax.QuoteName(c.Name)
			if c.ASCIICase { // VALUE has the collation of the base type
				column += ` collate "default"`
			}
			for _, check := range added {
				sql := "select 1 from (select " + column + " as value from only " + syntax.QuotedTable(t) + ") t where not (" + check.Condition + ") limit 1"
				found, err := ch.findsRow(ctx, tx, schema, sql, !next.Domain.WholeTypes)
				if found {
					err = sqlstate.New(sqlstate.CheckViolation, "column %q of table %q contains values that violate the new constraint", c.Name, t.Name)
				}
				if err != nil {
					return err
				}
			}
		}
	}
	return nil
}
