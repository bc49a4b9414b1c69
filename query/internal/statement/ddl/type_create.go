package ddl

import (
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// Statements about enums, domains and composite types run in a transaction block, if necessary in one of their own: some of them read or
// rewrite the tables that use the type.

// A typeStatement is what the statements about one user-defined type have in common.
type typeStatement struct {
	command string // empty for other statements
	names   []*pgquery.Node
	creates bool
	domain  bool // the statement says DOMAIN
}

// typeStatementOf classifies a statement about a user-defined type. It returns the zero value for other statements.
func typeStatementOf(n *pgquery.Node) typeStatement {
	alters := func(kind pgquery.ObjectType, object *pgquery.Node) typeStatement {
		switch kind {
		case pgquery.ObjectType_OBJECT_TYPE:
			return typeStatement{command: "ALTER TYPE", names: object.GetList().GetItems()}
		case pgquery.ObjectType_OBJECT_DOMAIN, pgquery.ObjectType_OBJECT_DOMCONSTRAINT:
			return typeStatement{command: "ALTER DOMAIN", names: object.GetList().GetItems(), domain: true}
		}
		return typeStatement{}
	}
	switch n := n.GetNode().(type) {
	case *pgquery.Node_CreateEnumStmt:
		return typeStatement{command: "CREATE TYPE", names: n.CreateEnumStmt.TypeName, creates: true}
	case *pgquery.Node_CompositeTypeStmt:
		return typeStatement{command: "CREATE TYPE", names: namesOf(n.CompositeTypeStmt.Typevar), creates: true}
	case *pgquery.Node_CreateDomainStmt:
		return typeStatement{command: "CREATE DOMAIN", names: n.CreateDomainStmt.Domainname, creates: true, domain: true}
	case *pgquery.Node_AlterEnumStmt:
		return typeStatement{command: "ALTER TYPE", names: n.AlterEnumStmt.TypeName}
	case *pgquery.Node_AlterTableStmt:
		if n.AlterTableStmt.Objtype == pgquery.ObjectType_OBJECT_TYPE {
			return typeStatement{command: "ALTER TYPE", names: namesOf(n.AlterTableStmt.Relation)}
		}
	case *pgquery.Node_AlterDomainStmt:
		return typeStatement{command: "ALTER DOMAIN", names: n.AlterDomainStmt.TypeName, domain: true}
	case *pgquery.Node_RenameStmt:
		return alters(n.RenameStmt.RenameType, n.RenameStmt.Object)
	case *pgquery.Node_AlterOwnerStmt:
		return alters(n.AlterOwnerStmt.ObjectType, n.AlterOwnerStmt.Object)
	case *pgquery.Node_AlterObjectSchemaStmt:
		return alters(n.AlterObjectSchemaStmt.ObjectType, n.AlterObjectSchemaStmt.Object)
	case *pgquery.Node_CommentStmt:
		if name := n.CommentStmt.Object.GetTypeName(); name != nil {
			return typeStatement{command: "COMMENT", names: name.Names, domain: n.CommentStmt.Objtype == pgquery.ObjectType_OBJECT_DOMAIN}
		}
	}
	return typeStatement{}
}

// namesOf returns the parts of a relation's name, as the syntax tree has those of a type.
func namesOf(r *pgquery.RangeVar) []*pgquery.Node {
	if r.Schemaname == "" {
		return []*pgquery.Node{pgquery.MakeStrNode(r.Relname)}
	}
	return []*pgquery.Node{pgquery.MakeStrNode(r.Schemaname), pgquery.MakeStrNode(r.Relname)}
}

// changeTypeIn runs a CREATE, ALTER or COMMENT of a user-defined type in tx.
func (ch *Change) changeTypeIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) error {
	s := typeStatementOf(ch.node)
	ch.notices = nil
	if s.creates {
		return ch.createTypeIn(tx, schema, s)
	}
	old, err := ch.findOwnedType(schema, s.names, s.domain, false)
	if err != nil {
		return err
	}
	return ch.alterTypeIn(ctx, tx, schema, old)
}

// createTypeIn runs CREATE TYPE and CREATE DOMAIN.
func (ch *Change) createTypeIn(tx *txn.Tx, schema *catalog.Schema, s typeStatement) (err error) {
	name := asRangeVar(s.names)
	var t catalog.Type
	if err := nameType(schema, &t, binder.CreationNamespace(schema, name), name.Relname); err != nil {
		return err
	}
	t.Access = ch.newAccess(schema, catalog.TypeObject, t.SchemaName())
	if s.domain {
		err = binder.BindCreateDomain(schema.WithLocale(ch.locale()), ch.sql, &t, ch.node.GetCreateDomainStmt())
		if err == nil {
			err = ch.requireTypeFormat(t.Domain.Base)
		}
	} else if c := ch.node.GetCompositeTypeStmt(); c != nil {
		err = binder.BindCreateComposite(schema, ch.sql, &t, c)
		for i := 0; err == nil && i < len(t.Composite.Fields); i++ {
			err = ch.requireTypeFormat(t.Composite.Fields[i].Type)
		}
	}
	for _, n := range ch.node.GetCreateEnumStmt().GetVals() {
		label := n.GetString_().GetSval()
		if t.Label(label) >= 0 { // the code of PostgreSQL, in which an index of pg_enum finds it
			return sqlstate.New(sqlstate.UniqueViolation, "enum label %q is given more than once", label)
		}
		if err := checkNewLabel(&t, label); err != nil {
			return err
		}
		t.InsertLabel(len(t.Labels), label)
	}
	if err == nil {
		err = ch.permitDomainCalls(schema, &t)
	}
	if err == nil {
		_, err = schema.CreateType(tx, t)
	}
	return err
}

// nameType sets the namespace and name of t. It fails if a type or table has the name, or if the namespace is missing.
func nameType(schema *catalog.Schema, t *catalog.Type, namespace, name string) error {
	switch qualified := catalog.QualifiedName(namespace, name); {
	case namespace == "":
		return sqlstate.New(sqlstate.UndefinedSchema, "no schema has been selected to create in")
	case schema.Types[qualified] != nil || schema.Table(qualified) != nil: // in PostgreSQL each table has a type
		return sqlstate.New(sqlstate.DuplicateObject, "type %q already exists", name)
	}
	_, err := findSchema(schema, namespace)
	t.Rename(namespace, name)
	return err
}

// The limits of an enum. The length is PostgreSQL's; the number is that of the OIDs which a type has for its labels.
const (
	maxLabelBytes = 63
	maxLabels     = 1022
	_             = uint(catalog.OIDsPerObject - 2 - maxLabels) // does not compile if there are too few
)

// checkNewLabel returns an error if a label is too long or a duplicate, or if the enum has maxLabels already.
func checkNewLabel(t *catalog.Type, label string) error {
	switch {
	case len(label) > maxLabelBytes:
		return sqlstate.New(sqlstate.InvalidName, "invalid enum label %q", label).With("Labels must be 63 bytes or less.", "")
	case t.Label(label) >= 0:
		return sqlstate.New(sqlstate.DuplicateObject, "enum label %q already exists", label)
	case len(t.Labels) >= maxLabels:
		return sqlstate.New(sqlstate.ProgramLimit, "enums can have at most %d labels", maxLabels)
	}
	return nil
}

// findOwnedType finds a type that a statement names. It must belong to the session's role; to drop it, its schema may instead.
func (ch *Change) findOwnedType(schema *catalog.Schema, names []*pgquery.Node, domain, drops bool) (*catalog.Type, error) {
	namespace, name := parse.QualifiedName(names)
	t := schema.FindType(namespace, name)
	switch {
	case namespace != "" && !isSchemaName(schema, namespace):
		return nil, sqlstate.New(sqlstate.UndefinedSchema, "schema %q does not exist", namespace)
	case t == nil && system.IsTypeName(name) && (namespace == "" || namespace == system.Catalog):
		return nil, acl.Denied("permission denied: %q is a built-in type", name)
	case t == nil:
		return nil, sqlstate.New(sqlstate.UndefinedObject, "type %q does not exist", name)
	case domain && t.Domain == nil:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not a domain", name)
	}
	if a := ch.Identity.LastAuthority(); a != nil && !a.Owns(t.Access.OwnerID()) && !(drops && ch.ownsNamespace(schema, t.SchemaName())) {
		return nil, acl.Denied("must be owner of type %s", name)
	}
	return t, nil
}
