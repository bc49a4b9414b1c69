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
	"CreateRange": "CREATE TYPE ... AS RANGE", "Define": "CREATE TYPE or CREATE AGGREGATE",
	"CreateFdw": "CREATE FOREIGN DATA WRAPPER", "SecLabel": "SECURITY LABEL", "CheckPoint": "CHECKPOINT",
}

// errUnsupported returns the error for a kind of statement that is not supported, by its command.
func errUnsupported(n *pgquery.Node) error {
	m := n.ProtoReflect()
	name := ""
	if f := m.WhichOneof(m.Descriptor().Oneofs().Get(0)); f != nil {
		name = strings.TrimSuffix(string(f.Message().Name()), "Stmt")
	}
	command := commandWords[name]
	if command == "" {
		for _, c := range name {
			if command != "" && unicode.IsUpper(c) {
				command += " "
			}
			command += string(unicode.ToUpper(c))
		}
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not supported", command).
		With("Supported are SELECT, VALUES, INSERT, UPDATE, DELETE, MERGE, TRUNCATE, COPY, CREATE, ALTER and DROP of tables, views, indexes, sequences, types, domains, schemas, databases and roles, transactions, cursors, SET and SHOW.", "")
}
