package query

import (
	"context"
	"strings"
	"unicode"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/statement/ddl"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A utility runs a statement that has no plan, from its tree.
type utility func(st *statement, ctx context.Context) (*Result, error)

// utilityOf returns the function for a statement, nil if that has a plan. readsTables is false if it needs no new snapshot at READ
// COMMITTED, or takes that itself.
func utilityOf(n *pgquery.Node) (_ utility, readsTables bool) {
	switch n.Node.(type) {
	case *pgquery.Node_VariableSetStmt, *pgquery.Node_VariableShowStmt, *pgquery.Node_DiscardStmt:
		return (*statement).runSetting, false
	case *pgquery.Node_ConstraintsSetStmt:
		return (*statement).setConstraints, false
	case *pgquery.Node_ListenStmt, *pgquery.Node_UnlistenStmt, *pgquery.Node_NotifyStmt:
		return (*statement).listenOrNotify, false
	case *pgquery.Node_PrepareStmt:
		return (*statement).prepare, false
	case *pgquery.Node_ExecuteStmt:
		return (*statement).executePrepared, false
	case *pgquery.Node_DeallocateStmt:
		return (*statement).deallocate, false
	case *pgquery.Node_DeclareCursorStmt:
		return (*statement).declare, false
	case *pgquery.Node_FetchStmt:
		return (*statement).fetch, false
	case *pgquery.Node_ClosePortalStmt:
		return (*statement).closeCursor, false
	case *pgquery.Node_DoStmt:
		return (*statement).do, false
	case *pgquery.Node_ExplainStmt:
		return (*statement).explain, false
	case *pgquery.Node_CheckPointStmt:
		return (*statement).checkpoint, false
	case *pgquery.Node_LockStmt:
		return (*statement).lockTable, true
	case *pgquery.Node_CopyStmt:
		return (*statement).copy, true
	case *pgquery.Node_VacuumStmt:
		return (*statement).analyze, true
	case *pgquery.Node_ReindexStmt:
		return (*statement).reindex, true
	}
	switch {
	case isBackup(n):
		return (*statement).backup, false
	case ddl.RoleCommand(n) != "":
		return (*statement).changeRoles, false
	case n.GetCreateTableAsStmt().GetQuery().GetExecuteStmt() != nil:
		return (*statement).createTableAsExecute, false
	case ddl.Command(n) != "":
		return (*statement).changeSchema, true
	}
	return nil, true
}

// beginUtility takes the steps that all parsed statements share, and returns their utilityOf.
func (st *statement) beginUtility(ctx context.Context) (utility, error) {
	s := st.session
	if r := parse.CrossDatabaseReference(st.scan.Text(), st.node, s.databaseName()); r != nil {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cross-database references are not implemented: %q", r.Catalogname+"."+r.Schemaname+"."+r.Relname).
			At(parse.Position(st.sql, int(r.Location)))
	}
	if err := st.shieldQueries(ctx, st.node); err != nil {
		return nil, err
	}
	run, readsTables := utilityOf(st.node)
	if readsTables && s.block.tx != nil {
		return run, s.block.tx.NextSnapshot(ctx)
	}
	return run, nil
}

// checkpoint runs CHECKPOINT. Committed data is already on disk.
func (st *statement) checkpoint(ctx context.Context) (*Result, error) {
	return &Result{Command: "CHECKPOINT"}, st.permitCheckpoint(ctx)
}

// commandWords are the commands of statements that are not supported, where they differ from the name of their node in the syntax tree.
var commandWords = map[string]string{
	"Rule": "CREATE RULE", "AlterStats": "ALTER STATISTICS", "CreatePLang": "CREATE LANGUAGE",
	"CreateRange": "CREATE TYPE ... AS RANGE",
	"CreateFdw":   "CREATE FOREIGN DATA WRAPPER", "SecLabel": "SECURITY LABEL", "CheckPoint": "CHECKPOINT",
}

// definedObjects are the commands that share the node DefineStmt.
var definedObjects = map[pgquery.ObjectType]string{
	pgquery.ObjectType_OBJECT_AGGREGATE: "CREATE AGGREGATE", pgquery.ObjectType_OBJECT_OPERATOR: "CREATE OPERATOR",
	pgquery.ObjectType_OBJECT_TYPE: "CREATE TYPE of a base type", pgquery.ObjectType_OBJECT_COLLATION: "CREATE COLLATION",
	pgquery.ObjectType_OBJECT_TSPARSER: "CREATE TEXT SEARCH PARSER", pgquery.ObjectType_OBJECT_TSDICTIONARY: "CREATE TEXT SEARCH DICTIONARY",
	pgquery.ObjectType_OBJECT_TSTEMPLATE: "CREATE TEXT SEARCH TEMPLATE", pgquery.ObjectType_OBJECT_TSCONFIGURATION: "CREATE TEXT SEARCH CONFIGURATION",
}

// errUnsupported returns the error for a kind of statement that is not supported, by its command.
func errUnsupported(n *pgquery.Node) error {
	m := n.ProtoReflect()
	name := ""
	if f := m.WhichOneof(m.Descriptor().Oneofs().Get(0)); f != nil {
		name = strings.TrimSuffix(string(f.Message().Name()), "Stmt")
	}
	command := commandWords[name]
	if d := n.GetDefineStmt(); d != nil {
		command = definedObjects[d.Kind]
	}
	if command == "" {
		for _, c := range name {
			if command != "" && unicode.IsUpper(c) {
				command += " "
			}
			command += string(unicode.ToUpper(c))
		}
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not supported", command).
		With("The supported statements are SELECT, VALUES, INSERT, UPDATE, DELETE, MERGE, TRUNCATE, COPY, CREATE, ALTER and DROP of tables, views, indexes, sequences, "+
			"types, domains, functions, procedures, triggers, policies, extensions, schemas, databases and roles, COMMENT, GRANT, DO, CALL, LISTEN, transactions, cursors, SET and SHOW.", "")
}
