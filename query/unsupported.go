package query

import (
	"strings"
	"unicode"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// commandWords are the commands of statements that are not supported, where they differ from the name of their node in the syntax tree.
var commandWords = map[string]string{
	"Rule": "CREATE RULE", "CreateStats": "CREATE STATISTICS", "CreatePLang": "CREATE LANGUAGE",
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
		With("Supported are SELECT, VALUES, INSERT, UPDATE, DELETE, MERGE, TRUNCATE, COPY, CREATE, ALTER and DROP of tables, views, indexes, sequences, "+
			"types, domains, functions, procedures, triggers, schemas, databases and roles, GRANT, DO, CALL, LISTEN, transactions, cursors, SET and SHOW.", "")
}
