package ddl

import (
	"cmp"
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// permitChange checks whether the session may run a DDL statement, in the transaction that makes the change. A statement without a
// rule is refused. An object that does not exist is left to the statement, which reports it. Superusers, and the parts of another
// statement or of a restore, are not checked.
func (ch *Change) permitChange(ctx context.Context, schema *catalog.Schema) error {
	if ch.trusted || ch.node == nil { // a part of another statement, or of a restore
		return nil
	}
	a, err := ch.Host.Authority(ctx)
	if err != nil || a.Super {
		return err
	}
	if a.Role == nil { // a new object would have no owner
		return acl.Denied("permission denied: the session's role was dropped, or may no longer be assumed")
	}
	p := schemaPermit{a, schema, ch.currentDatabase()}
	if err := ch.permitByKind(p); err != nil {
		return err
	}
	return p.useNamedSchemas(ch.node)
}

// permitByKind applies the rule for the statement's kind.
func (ch *Change) permitByKind(p schemaPermit) error {
	if s := typeStatementOf(ch.node); s.command != "" {
		return p.changeType(s, ch.node)
	}
	switch n := ch.node; {
	case n.GetCreateFunctionStmt() != nil, isRoutine(n.GetDefineStmt().GetKind()):
		return p.createObject(createdName(n)) // the statement checks the owner of a routine that it replaces
	case isAboutExtension(n), routineCommand(n) != "", statisticsCommand(n) != "", isRoutine(n.GetDropStmt().GetRemoveType()):
		return nil // these statements check each object
	case policyTable(n) != nil:
		return p.requireRelationOwner(policyTable(n))
	case n.GetCreateStmt() != nil:
		return p.createTable(n.GetCreateStmt())
	case isRoutine(n.GetAlterOwnerStmt().GetObjectType()), n.GetAlterFunctionStmt() != nil:
		return nil // the statement checks the function
	case n.GetCreateTrigStmt() != nil:
		return p.createTrigger(n.GetCreateTrigStmt())
	case n.GetRefreshMatViewStmt() != nil:
		return p.requireRelationOwner(n.GetRefreshMatViewStmt().Relation)
	case n.GetViewStmt() != nil:
		return p.createView(n.GetViewStmt())
	case CreateTableAsOf(n) != nil:
		return p.createObject(CreateTableAsOf(n).Into.Rel)
	case n.GetCreateSeqStmt() != nil:
		return p.createObject(n.GetCreateSeqStmt().Sequence)
	case n.GetIndexStmt() != nil:
		return p.createIndex(n.GetIndexStmt())
	case n.GetAlterTableStmt() != nil:
		return p.alterTable(n.GetAlterTableStmt())
	case n.GetAlterSeqStmt() != nil:
		return p.requireRelationOwner(n.GetAlterSeqStmt().Sequence)
	case n.GetTruncateStmt() != nil:
		return p.truncateAll(n.GetTruncateStmt())
	case n.GetDropStmt() != nil:
		return p.drop(n.GetDropStmt())
	case n.GetCreateSchemaStmt() != nil:
		return p.Require(acl.DatabaseObject(p.database), catalog.MayCreate)
	case n.GetAlterObjectSchemaStmt() != nil:
		if err := p.requireRelationOwner(n.GetAlterObjectSchemaStmt().Relation); err != nil {
			return err
		}
		return p.RequireCreate(p.schema, n.GetAlterObjectSchemaStmt().Newschema)
	case n.GetCommentStmt() != nil:
		return p.comment(n.GetCommentStmt())
	case n.GetGrantStmt() != nil, n.GetAlterDefaultPrivilegesStmt() != nil, n.GetReassignOwnedStmt() != nil, n.GetDropOwnedStmt() != nil:
		return nil // these statements check each object
	}
	if name, ok := alteredSchemaName(ch.node); ok {
		return p.alterSchema(name)
	}
	if n := ch.node.GetRenameStmt(); n != nil && n.Relation != nil {
		return p.rename(n)
	}
	return acl.Denied("permission denied: must be superuser for %s", Command(ch.node))
}

// truncateAll checks TRUNCATE for each of its tables.
func (p schemaPermit) truncateAll(s *pgquery.TruncateStmt) error {
	for _, r := range s.Relations {
		if err := p.truncate(r.GetRangeVar()); err != nil {
			return err
		}
	}
	return nil
}

// alterSchema requires the ownership of a schema, if it exists, and CREATE on the database.
func (p schemaPermit) alterSchema(name string) error {
	n := p.schema.Namespace(name)
	if n == nil {
		return nil
	}
	if err := p.RequireOwner(acl.NamespaceObject(n)); err != nil {
		return err
	}
	return p.Require(acl.DatabaseObject(p.database), catalog.MayCreate)
}

// currentDatabase returns the directory's entry of the session's database, or one with only a name if it is not known.
func (ch *Change) currentDatabase() *catalog.Database {
	if dir := ch.Cluster.LastDirectory(); dir != nil {
		for _, db := range dir.Databases {
			if ch.isInDatabase(db) {
				return db
			}
		}
	}
	return &catalog.Database{Name: ch.Host.DatabaseName()}
}

// A schemaPermit checks the privileges for a DDL statement. Each method returns an error if the role may not run what it is named
// after.
type schemaPermit struct {
	*acl.Authority
	schema   *catalog.Schema
	database *catalog.Database
}

// createObject requires CREATE on the schema of a new object, or TEMPORARY on the database for a temporary one.
func (p schemaPermit) createObject(r *pgquery.RangeVar) error {
	if binder.IsTemporary(p.schema, r) {
		return p.Require(acl.DatabaseObject(p.database), catalog.MayCreateTemporary)
	}
	namespace, _ := catalog.SplitName(binder.NewRelationName(p.schema, r))
	return p.RequireCreate(p.schema, namespace)
}

// changeType requires CREATE on the schema in which a type is created or to which it moves. The statement checks the
// owner of an existing type.
func (p schemaPermit) changeType(s typeStatement, n *pgquery.Node) error {
	if move := n.GetAlterObjectSchemaStmt(); move != nil {
		return p.RequireCreate(p.schema, move.Newschema)
	}
	if !s.creates {
		return nil
	}
	return p.createObject(createdName(n))
}

// createView requires the privileges for a new relation, and for OR REPLACE the ownership of the existing view.
func (p schemaPermit) createView(s *pgquery.ViewStmt) error {
	if s.Replace {
		if err := p.requireOwnerOfName(binder.NewRelationName(p.schema, s.View)); err != nil {
			return err
		}
	}
	return p.createObject(s.View)
}

// createTable checks a new table, with the tables whose definitions it copies and to which its foreign keys refer.
func (p schemaPermit) createTable(s *pgquery.CreateStmt) error {
	if err := p.createObject(s.Relation); err != nil {
		return err
	}
	for _, parent := range s.InhRelations {
		if err := p.requireRelationOwner(parent.GetRangeVar()); err != nil {
			return err
		}
	}
	for _, n := range s.TableElts {
		if like := n.GetTableLikeClause(); like != nil {
			if err := p.requireOnTable(like.Relation, catalog.MaySelect); err != nil {
				return err
			}
		}
		for _, c := range append(n.GetColumnDef().GetConstraints(), n) {
			if err := p.foreignKey(c.GetConstraint()); err != nil {
				return err
			}
		}
	}
	return nil
}

// foreignKey requires REFERENCES on the columns to which a foreign key refers. It accepts other constraints.
func (p schemaPermit) foreignKey(c *pgquery.Constraint) error {
	if c.GetPktable() == nil {
		return nil
	}
	t := p.schema.Table(syntax.RelationName(p.schema, c.Pktable))
	if t == nil {
		return nil
	}
	var columns []int
	for _, n := range c.PkAttrs {
		columns = append(columns, t.Column(n.GetString_().GetSval()))
	}
	if columns == nil {
		columns = t.Key
	}
	return p.RequirePrivileges(p.schema, []plan.RequiredPrivilege{acl.RequiredOnColumns(t, catalog.MayReference, columns)})
}

// requireOnTable requires privileges on a whole table, if it exists.
func (p schemaPermit) requireOnTable(r *pgquery.RangeVar, privileges catalog.Privileges) error {
	if t := p.schema.Table(syntax.RelationName(p.schema, r)); t != nil {
		return cmp.Or(p.RequireUse(p.schema, t.SchemaName()), p.Require(acl.TableObject(t), privileges))
	}
	return nil
}

func (p schemaPermit) truncate(r *pgquery.RangeVar) error {
	return p.requireOnTable(r, catalog.MayTruncate)
}

// requireRelationOwner requires the ownership of a table, an index or a sequence, if it exists.
func (p schemaPermit) requireRelationOwner(r *pgquery.RangeVar) error {
	return p.requireOwnerOfName(syntax.RelationName(p.schema, r))
}

// requireOwnerOfName requires the ownership of the table, index or sequence with a qualified name, and USAGE on its
// schema. It returns nil if there is no such relation.
func (p schemaPermit) requireOwnerOfName(name string) error {
	namespace, bare := catalog.SplitName(name)
	var err error
	if t, q := p.schema.Table(name), p.schema.Sequence(name); t != nil {
		err = p.RequireOwner(acl.TableObject(t))
	} else if q != nil {
		err = p.RequireOwner(acl.SequenceObject(q))
	} else if t := p.schema.IndexedTable(name); t != nil && p.RequireOwner(acl.TableObject(t)) != nil {
		err = acl.Denied("must be owner of index %s", bare)
	} else {
		return nil
	}
	if use := p.RequireUse(p.schema, namespace); use != nil {
		return use
	}
	return err
}

// rename checks ALTER ... RENAME of a relation, or of a part of it.
func (p schemaPermit) rename(s *pgquery.RenameStmt) error {
	err := p.requireRelationOwner(s.Relation)
	if err != nil || s.RenameType == pgquery.ObjectType_OBJECT_COLUMN || s.RenameType == pgquery.ObjectType_OBJECT_TABCONSTRAINT {
		return err
	}
	namespace, _ := catalog.SplitName(syntax.RelationName(p.schema, s.Relation))
	return p.RequireCreate(p.schema, namespace)
}

// createIndex requires the ownership of the table, and CREATE on its schema.
func (p schemaPermit) createIndex(s *pgquery.IndexStmt) error {
	if err := p.requireRelationOwner(s.Relation); err != nil {
		return err
	}
	if t := p.schema.Table(syntax.RelationName(p.schema, s.Relation)); t != nil {
		return p.RequireCreate(p.schema, t.SchemaName())
	}
	return nil
}

// alterTable requires the ownership of the table, REFERENCES for a new foreign key, and CREATE on the schema for a
// new primary key or unique constraint.
func (p schemaPermit) alterTable(s *pgquery.AlterTableStmt) error {
	if err := p.requireRelationOwner(s.Relation); err != nil {
		return err
	}
	for _, n := range s.Cmds {
		if c := n.GetAlterTableCmd(); c.Subtype == pgquery.AlterTableType_AT_AttachPartition || c.Subtype == pgquery.AlterTableType_AT_AddInherit {
			if err := p.requireRelationOwner(otherRelative(c)); err != nil {
				return err
			}
		}
		d := n.GetAlterTableCmd().Def
		for _, c := range append(d.GetColumnDef().GetConstraints(), d) {
			err := p.foreignKey(c.GetConstraint())
			if k := c.GetConstraint().GetContype(); err == nil && (k == pgquery.ConstrType_CONSTR_PRIMARY || k == pgquery.ConstrType_CONSTR_UNIQUE || k == pgquery.ConstrType_CONSTR_EXCLUSION) {
				namespace, _ := catalog.SplitName(syntax.RelationName(p.schema, s.Relation))
				err = p.RequireCreate(p.schema, namespace) // for the index
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// drop checks the ownership of the dropped object, or of its schema.
func (p schemaPermit) drop(s *pgquery.DropStmt) error {
	switch s.RemoveType {
	case pgquery.ObjectType_OBJECT_TYPE, pgquery.ObjectType_OBJECT_DOMAIN:
		return nil // the statement checks each object
	case pgquery.ObjectType_OBJECT_TRIGGER:
		for _, n := range s.Objects {
			items := n.GetList().GetItems()
			if err := p.requireOwnerOfName(p.schema.Lookup(parse.QualifiedName(items[:len(items)-1]))); err != nil {
				return err
			}
		}
		return nil
	}
	for _, n := range s.Objects {
		if s.RemoveType == pgquery.ObjectType_OBJECT_SCHEMA {
			if n := p.schema.Namespace(n.GetString_().GetSval()); n != nil {
				if err := p.RequireOwner(acl.NamespaceObject(n)); err != nil {
					return err
				}
			}
			continue
		}
		namespace, name := parse.QualifiedName(n.GetList().GetItems())
		qualified := p.schema.Lookup(namespace, name)
		relationSchema, _ := catalog.SplitName(qualified)
		if n := p.schema.Namespace(relationSchema); n != nil && p.Owns(n.EffectiveAccess().OwnerID()) {
			continue
		}
		if err := p.requireOwnerOfName(qualified); err != nil {
			return err
		}
	}
	return nil
}

// comment requires the ownership of the schema or relation that COMMENT ON names. For a function it checks nothing:
// findOwnedFunction does.
func (p schemaPermit) comment(s *pgquery.CommentStmt) error {
	items := s.Object.GetList().GetItems()
	if isRoutine(s.Objtype) {
		return nil // findOwnedFunction checks
	}
	if s.Objtype == pgquery.ObjectType_OBJECT_SCHEMA {
		if n := p.schema.Namespace(s.Object.GetString_().GetSval()); n != nil {
			return p.RequireOwner(acl.NamespaceObject(n))
		}
		return nil
	}
	if isPartOfTable(s.Objtype) && len(items) > 0 {
		items = items[:len(items)-1]
	}
	return p.requireOwnerOfName(p.schema.Lookup(parse.QualifiedName(items)))
}

// permitDatabase checks whether the session may run CREATE, DROP, ALTER and COMMENT ON DATABASE, and ALTER SYSTEM.
func (ch *Change) permitDatabase(ctx context.Context) error {
	a, err := ch.Host.Authority(ctx)
	if err != nil || a.Super {
		return err
	}
	name := ""
	switch n := ch.node; {
	case n.GetCreatedbStmt() != nil:
		if a.Role == nil || !a.Role.CreateDB {
			return acl.Denied("permission denied to create database")
		}
		return nil
	case n.GetDropdbStmt() != nil:
		name = n.GetDropdbStmt().Dbname
	case n.GetRenameStmt() != nil:
		name = n.GetRenameStmt().Subname
	case n.GetAlterOwnerStmt() != nil:
		name = n.GetAlterOwnerStmt().Object.GetString_().GetSval()
	case n.GetCommentStmt() != nil:
		name = n.GetCommentStmt().Object.GetString_().GetSval()
	case n.GetAlterDatabaseStmt() != nil:
		name = n.GetAlterDatabaseStmt().Dbname
	case n.GetAlterDatabaseSetStmt() != nil:
		name = n.GetAlterDatabaseSetStmt().Dbname
	case n.GetAlterRoleSetStmt() != nil:
		name = n.GetAlterRoleSetStmt().Database
	case n.GetGrantStmt() != nil:
		return nil // the statement checks each database
	default:
		return sqlstate.New(sqlstate.InsufficientPrivilege, "must be superuser to execute ALTER SYSTEM command")
	}
	dir, err := ch.Cluster.Directory(ctx)
	if err != nil {
		return err
	}
	db := dir.Databases[name]
	if db == nil {
		return nil // the statement reports it
	}
	if err := a.RequireOwner(acl.DatabaseObject(db)); err != nil {
		return err
	}
	if a.Role != nil && a.Role.CreateDB {
		return nil
	}
	switch {
	case ch.node.GetRenameStmt() != nil:
		return acl.Denied("permission denied to rename database")
	case ch.node.GetAlterOwnerStmt() != nil:
		return acl.Denied("permission denied to change owner of database")
	}
	return nil
}
