package query

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/txn"
)

// reindex runs REINDEX. Indexes do not bloat here, so it only checks that the object exists and that the role owns it. The exception
// are inverted indexes without entries, which REINDEX TABLE and REINDEX INDEX build.
func (st *statement) reindex(ctx context.Context, s *pgquery.ReindexStmt) (*Result, error) {
	empty, err := st.checkReindex(ctx, s)
	if err == nil && len(empty) > 0 {
		err = st.buildEmptyIndexes(ctx, empty)
	}
	return &Result{Command: "REINDEX"}, err
}

// checkReindex returns an error if the object of a REINDEX does not exist, or if the role does not own it. Otherwise it returns the
// qualified names of the inverted indexes to build.
func (st *statement) checkReindex(ctx context.Context, s *pgquery.ReindexStmt) (empty []string, err error) {
	a, err := st.authority(ctx)
	if err != nil {
		return nil, err
	}
	if s.Kind == pgquery.ReindexObjectType_REINDEX_OBJECT_DATABASE || s.Kind == pgquery.ReindexObjectType_REINDEX_OBJECT_SYSTEM {
		if s.Name != "" && s.Name != st.databaseName() {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "can only reindex the currently open database")
		}
		return nil, a.requireOwner(databaseObject(st.currentDatabase()))
	}
	err = st.inBlockOrReadOnly(ctx, func(tx *txn.Tx) error {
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
		case s.Kind == pgquery.ReindexObjectType_REINDEX_OBJECT_INDEX && schema.IndexedTable(name) == nil:
			return sqlstate.New(sqlstate.WrongObjectType, "%q is not an index", s.Relation.Relname)
		case !isTable && s.Kind == pgquery.ReindexObjectType_REINDEX_OBJECT_TABLE:
			return sqlstate.New(sqlstate.WrongObjectType, "%q is not a table or materialized view", s.Relation.Relname)
		}
		empty = emptyIndexes(schema, name)
		return schemaPermit{authority: a, schema: schema}.requireRelationOwner(s.Relation)
	})
	return empty, err
}

// emptyIndexes returns the inverted indexes without entries that have a name, or whose table has it. All names are qualified.
func emptyIndexes(schema *catalog.Schema, name string) (list []string) {
	for _, t := range schema.Tables {
		for _, x := range t.Indexes {
			if own := catalog.QualifiedName(t.Namespace, x.Name); x.Inverted() && !x.HasTokens && !x.Filling && (own == name || t.QualifiedName() == name) {
				list = append(list, own)
			}
		}
	}
	return list
}

// buildEmptyIndexes writes the entries of inverted indexes that have none, in the open block or in one of its own. It checks no
// privileges.
func (st *statement) buildEmptyIndexes(ctx context.Context, names []string) error {
	if st.isReadOnly() {
		return sqlstate.New(sqlstate.ReadOnlyTransaction, "cannot execute REINDEX in a read-only transaction")
	}
	if err := st.writeLoadsInBlock(ctx); err != nil {
		return err
	}
	if err := st.shareSchemaChange(ctx, true); err != nil {
		return err
	}
	st.trusted = true
	run := func() (err error) {
		for i := 0; err == nil && i < len(names); i++ {
			err = st.buildEmptyIndex(ctx, names[i])
		}
		return err
	}
	if st.tx != nil {
		return st.retryInBlock(ctx, run)
	}
	return st.inOwnBlock(ctx, run)
}

// buildEmptyIndex marks an inverted index as one with entries, and writes them in the open block. It does nothing if another session
// has built or dropped the index.
func (st *statement) buildEmptyIndex(ctx context.Context, name string) error {
	schema, err := st.beginSchemaChange(ctx)
	if err != nil || !slices.Contains(emptyIndexes(schema, name), name) {
		return err
	}
	t, x := schema.Index(name)
	if t.Moving != nil {
		return sqlstate.New(sqlstate.ObjectInUse, "cannot reindex %q while its table is being rewritten", x.Name)
	}
	c := t.Copy()
	c.IndexByID(x.ID).HasTokens = true
	if _, err := schema.Alter(st.tx, t, c); err != nil {
		return err
	}
	return st.fillIndexInBlock(ctx, name)
}
