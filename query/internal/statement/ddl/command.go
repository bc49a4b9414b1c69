package ddl

import (
	"cmp"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/parse"
)

// Command returns the command of a DDL statement, empty for other statements.
func Command(n *pgquery.Node) string {
	if command := DatabaseCommand(n); command != "" {
		return command
	}
	command, _ := extensionCommand(n)
	policy, _, _ := policyCommand(n)
	if command := cmp.Or(command, policy, statisticsCommand(n), routineCommand(n), typeStatementOf(n).command); command != "" {
		return command
	}
	if _, ok := alteredSchemaName(n); ok && n.GetCommentStmt() == nil {
		return "ALTER SCHEMA"
	}
	switch {
	case n.GetCreateStmt() != nil:
		return "CREATE TABLE"
	case n.GetCreateFunctionStmt().GetIsProcedure():
		return "CREATE PROCEDURE"
	case n.GetCreateFunctionStmt() != nil:
		return "CREATE FUNCTION"
	case isRoutine(n.GetAlterOwnerStmt().GetObjectType()):
		return "ALTER " + strings.TrimPrefix(n.GetAlterOwnerStmt().ObjectType.String(), "OBJECT_")
	case n.GetAlterFunctionStmt() != nil:
		return "ALTER " + objectName(n.GetAlterFunctionStmt().Objtype)
	case n.GetCreateTrigStmt() != nil:
		return "CREATE TRIGGER"
	case n.GetViewStmt() != nil:
		return "CREATE VIEW"
	case n.GetRefreshMatViewStmt() != nil:
		return "REFRESH MATERIALIZED VIEW"
	case CreateTableAsOf(n).GetObjtype() == pgquery.ObjectType_OBJECT_MATVIEW:
		return "CREATE MATERIALIZED VIEW"
	case CreateTableAsOf(n) != nil:
		return "CREATE TABLE AS"
	case n.GetCommentStmt() != nil:
		return "COMMENT"
	case n.GetGrantStmt() != nil:
		return map[bool]string{true: "GRANT", false: "REVOKE"}[n.GetGrantStmt().IsGrant]
	case n.GetAlterDefaultPrivilegesStmt() != nil:
		return "ALTER DEFAULT PRIVILEGES"
	case n.GetReassignOwnedStmt() != nil:
		return "REASSIGN OWNED"
	case n.GetDropOwnedStmt() != nil:
		return "DROP OWNED"
	case n.GetIndexStmt() != nil:
		return "CREATE INDEX"
	case n.GetDropStmt() != nil:
		return "DROP " + objectName(n.GetDropStmt().RemoveType)
	case n.GetCreateSeqStmt() != nil:
		return "CREATE SEQUENCE"
	case n.GetTruncateStmt() != nil:
		return "TRUNCATE TABLE"
	case n.GetCreateSchemaStmt() != nil:
		return "CREATE SCHEMA"
	}
	return alterRelationCommand(n)
}

// alterRelationCommand returns the command of a statement that alters, renames or moves a relation, empty for other statements.
func alterRelationCommand(n *pgquery.Node) string {
	alter, rename, move := n.GetAlterTableStmt(), n.GetRenameStmt(), n.GetAlterObjectSchemaStmt()
	isKind := func(kind pgquery.ObjectType) bool {
		return alter.GetObjtype() == kind || rename.GetRenameType() == kind || rename.GetRelationType() == kind || move.GetObjectType() == kind
	}
	switch {
	case n.GetAlterSeqStmt() != nil, rename.GetRenameType() == pgquery.ObjectType_OBJECT_SEQUENCE, move.GetObjectType() == pgquery.ObjectType_OBJECT_SEQUENCE:
		return "ALTER SEQUENCE"
	case isKind(pgquery.ObjectType_OBJECT_TRIGGER):
		return "ALTER TRIGGER"
	case isKind(pgquery.ObjectType_OBJECT_INDEX):
		return "ALTER INDEX"
	case isKind(pgquery.ObjectType_OBJECT_VIEW):
		return "ALTER VIEW"
	case isKind(pgquery.ObjectType_OBJECT_MATVIEW):
		return "ALTER MATERIALIZED VIEW"
	case alter != nil, rename != nil, move.GetObjectType() == pgquery.ObjectType_OBJECT_TABLE:
		return "ALTER TABLE"
	}
	return ""
}

// objectName returns the name of a kind of object in statements, such as TABLE.
func objectName(kind pgquery.ObjectType) string {
	if kind == pgquery.ObjectType_OBJECT_MATVIEW {
		return "MATERIALIZED VIEW"
	}
	return strings.ReplaceAll(strings.TrimPrefix(kind.String(), "OBJECT_"), "_", " ")
}

// DatabaseCommand returns the command of a statement about a whole database, empty for other statements.
func DatabaseCommand(n *pgquery.Node) string {
	switch {
	case n.GetCreatedbStmt() != nil:
		return "CREATE DATABASE"
	case n.GetDropdbStmt() != nil:
		return "DROP DATABASE"
	case n.GetAlterDatabaseStmt() != nil, n.GetAlterDatabaseSetStmt() != nil,
		n.GetRenameStmt().GetRenameType() == pgquery.ObjectType_OBJECT_DATABASE,
		n.GetAlterOwnerStmt().GetObjectType() == pgquery.ObjectType_OBJECT_DATABASE:
		return "ALTER DATABASE"
	case n.GetAlterRoleSetStmt() != nil && n.GetAlterRoleSetStmt().Role == nil && n.GetAlterRoleSetStmt().Database != "":
		return "ALTER ROLE" // ALL IN DATABASE ... SET, which is ALTER DATABASE ... SET
	case n.GetCommentStmt().GetObjtype() == pgquery.ObjectType_OBJECT_DATABASE:
		return "COMMENT"
	case n.GetAlterSystemStmt() != nil:
		return "ALTER SYSTEM"
	case n.GetGrantStmt().GetObjtype() == pgquery.ObjectType_OBJECT_DATABASE && n.GetGrantStmt().IsGrant:
		return "GRANT"
	case n.GetGrantStmt().GetObjtype() == pgquery.ObjectType_OBJECT_DATABASE:
		return "REVOKE"
	}
	return ""
}

// RoleCommand returns the command of a statement about roles, empty for other statements.
func RoleCommand(n *pgquery.Node) string {
	command, _ := roleAction(n)
	return command
}

// createdName returns the name of the relation, routine or type that a statement creates in a schema, nil for other statements.
func createdName(n *pgquery.Node) *pgquery.RangeVar {
	switch {
	case n.GetCreateStmt() != nil:
		return n.GetCreateStmt().Relation
	case n.GetCreateSeqStmt() != nil:
		return n.GetCreateSeqStmt().Sequence
	case n.GetViewStmt() != nil:
		return n.GetViewStmt().View
	case CreateTableAsOf(n) != nil:
		return CreateTableAsOf(n).Into.Rel
	case n.GetCreateFunctionStmt() != nil:
		return asRangeVar(n.GetCreateFunctionStmt().Funcname)
	case n.GetDefineStmt() != nil:
		return asRangeVar(n.GetDefineStmt().Defnames)
	case typeStatementOf(n).creates:
		return asRangeVar(typeStatementOf(n).names)
	}
	return nil
}

// asRangeVar returns a qualified name as the syntax tree has that of a relation.
func asRangeVar(names []*pgquery.Node) *pgquery.RangeVar {
	namespace, name := parse.QualifiedName(names)
	return &pgquery.RangeVar{Schemaname: namespace, Relname: name}
}
