package query

import (
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/txn"
)

// reindex runs REINDEX. Indexes do not bloat here, so it only checks that the object exists and that the role owns it.
func (st *statement) reindex(ctx context.Context, s *pgquery.ReindexStmt) (*Result, error) {
	r := &Result{Command: "REINDEX"}
	a, err := st.authority(ctx)
	if err != nil {
		return nil, err
	}
	if s.Kind == pgquery.ReindexObjectType_REINDEX_OBJECT_DATABASE || s.Kind == pgquery.ReindexObjectType_REINDEX_OBJECT_SYSTEM {
		if s.Name != "" && s.Name != st.databaseName() {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "can only reindex the currently open database")
		}
		return r, a.requireOwner(databaseObject(st.currentDatabase()))
	}
	return r, st.inBlockOrReadOnly(ctx, func(tx *txn.Tx) error {
		schema, err := st.schemaFor(ctx, tx)
		if err != nil {
			return err
		}
		schema = st.underSearchPath(schema)
		if s.Relation == nil {
			if !system.Exists(schema, s.Name) {
				return sqlstate.New(sqlstate.UndefinedSchema, "schema %q does not exist", s.Name)
			}
			if n := schema.Namespace(s.Name); n != nil {
				return a.requireOwner(namespaceObject(n))
			}
			return nil
		}
		name := relationName(schema, s.Relation)
		switch isTable := schema.Tables[name] != nil; {
		case !isTable && !schema.IsNameTaken(name):
			return sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", s.Relation.Relname)
		case isTable && s.Kind == pgquery.ReindexObjectType_REINDEX_OBJECT_INDEX:
			return sqlstate.New(sqlstate.WrongObjectType, "%q is not an index", s.Relation.Relname)
		case !isTable && s.Kind == pgquery.ReindexObjectType_REINDEX_OBJECT_TABLE:
			return sqlstate.New(sqlstate.WrongObjectType, "%q is not a table or materialized view", s.Relation.Relname)
		}
		return schemaPermit{authority: a, schema: schema}.requireRelationOwner(s.Relation)
	})
}
