package ddl

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// PrepareReindex checks a REINDEX, and returns its tables and the indexes for RebuildIndexes. Indexes do not bloat here, so those
// are only the ones for which mayBeOutdated holds. tx may be read-only.
func (ch *Change) PrepareReindex(ctx context.Context, tx *txn.Tx) (tables []*catalog.Table, indexes []string, err error) {
	a, err := ch.Host.Authority(ctx)
	if err != nil {
		return nil, nil, err
	}
	schema, err := ch.Host.SchemaFor(ctx, tx)
	if err != nil {
		return nil, nil, err
	}
	schema, s := ch.Host.UnderSearchPath(schema), ch.node.GetReindexStmt()
	tables, indexes = reindexed(schema, s)
	return tables, indexes, ch.checkReindex(schemaPermit{Authority: a, schema: schema}, s)
}

// LockReindexed takes the table locks of a REINDEX: until the end of a transaction block, and otherwise one at a time.
func (ch *Change) LockReindexed(ctx context.Context, tables []*catalog.Table) (err error) {
	if ch.Host.Tx() != nil {
		var list []tablelock.Request
		for _, t := range tables {
			list = append(list, tablelock.Of(t, lock.Shared))
		}
		_, err = ch.Host.TableLocks().Lock(ctx, list, false)
		return err
	}
	mode := lock.Shared
	if slices.ContainsFunc(ch.node.GetReindexStmt().Params, func(n *pgquery.Node) bool { return n.GetDefElem().GetDefname() == "concurrently" }) {
		mode = lock.ShareUpdateExclusive
	}
	for i := 0; err == nil && i < len(tables); i++ {
		err = ch.DB.Locks.Holding(ctx, func(ctx context.Context, h *tablelock.Holder) error {
			if _, err := h.Lock(ctx, []tablelock.Request{tablelock.Of(tables[i], mode)}, false); err != nil || mode == lock.Shared {
				return err
			}
			return ch.DB.AwaitUsers(ctx, tables[i])
		})
	}
	return err
}

// checkReindex returns an error if the object of a REINDEX does not exist, or if the role does not own it.
func (ch *Change) checkReindex(p schemaPermit, s *pgquery.ReindexStmt) error {
	for _, n := range s.Params {
		switch d := n.GetDefElem(); {
		case d.Defname == "tablespace" && syntax.OptionText(d) != "pg_default":
			return sqlstate.New(sqlstate.UndefinedObject, "tablespace %q does not exist", syntax.OptionText(d))
		case !slices.Contains([]string{"concurrently", "tablespace", "verbose"}, d.Defname):
			return sqlstate.New(sqlstate.SyntaxError, "unrecognized REINDEX option %q", d.Defname)
		}
	}
	if s.Kind == pgquery.ReindexObjectType_REINDEX_OBJECT_DATABASE || s.Kind == pgquery.ReindexObjectType_REINDEX_OBJECT_SYSTEM {
		if s.Name != "" && s.Name != ch.Host.DatabaseName() {
			return sqlstate.New(sqlstate.FeatureNotSupported, "can only reindex the currently open database")
		}
		return p.RequireOwner(acl.DatabaseObject(ch.currentDatabase()))
	}
	if s.Relation == nil {
		if !system.Exists(p.schema, s.Name) {
			return sqlstate.New(sqlstate.UndefinedSchema, "schema %q does not exist", s.Name)
		}
		if n := p.schema.Namespace(s.Name); n != nil {
			return p.RequireOwner(acl.NamespaceObject(n))
		}
		return nil
	}
	name := syntax.RelationName(p.schema, s.Relation)
	switch isTable := p.schema.Table(name) != nil; {
	case !isTable && !p.schema.IsNameTaken(name):
		return sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", s.Relation.Relname)
	case s.Kind == pgquery.ReindexObjectType_REINDEX_OBJECT_INDEX && p.schema.IndexedTable(name) == nil:
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not an index", s.Relation.Relname)
	case !isTable && s.Kind == pgquery.ReindexObjectType_REINDEX_OBJECT_TABLE:
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not a table or materialized view", s.Relation.Relname)
	}
	return p.requireRelationOwner(s.Relation)
}

// reindexed returns the tables that a REINDEX covers, and the qualified names of its indexes for which mayBeOutdated holds.
func reindexed(schema *catalog.Schema, s *pgquery.ReindexStmt) (tables []*catalog.Table, list []string) {
	covers := func(t *catalog.Table, index string) bool {
		switch s.Kind {
		case pgquery.ReindexObjectType_REINDEX_OBJECT_DATABASE:
			return !catalog.IsTemporary(t.Namespace) || t.Namespace == schema.TemporaryNamespace()
		case pgquery.ReindexObjectType_REINDEX_OBJECT_SCHEMA:
			return t.SchemaName() == s.Name
		case pgquery.ReindexObjectType_REINDEX_OBJECT_SYSTEM:
			return false
		}
		name := syntax.RelationName(schema, s.Relation)
		return name == index || name == t.QualifiedName()
	}
	var indexed *catalog.Table
	if s.Relation != nil {
		indexed = schema.IndexedTable(syntax.RelationName(schema, s.Relation))
	}
	for _, t := range sortedTables(schema) {
		if !t.IsView() && (t == indexed || covers(t, "")) {
			tables = append(tables, t)
		}
		for _, x := range t.Indexes {
			if name := catalog.QualifiedName(t.Namespace, x.Name); covers(t, name) && mayBeOutdated(x) && !t.IsPartitioned() { // it has no entries, and links use its ID
				list = append(list, name)
			}
		}
	}
	return tables, list
}

// mayBeOutdated reports whether an earlier version may have left a finished index with entries that differ from those this version
// would write. It wrote none for inverted indexes, and any expression may have had another result: by other time zone rules, on another
// processor, or through a bug.
func mayBeOutdated(x catalog.Index) bool {
	return !x.Filling && ((x.Inverted() && !x.HasTokens) || len(x.Expressions) > 0 || x.Condition != "")
}

// RebuildIndexes rebuilds indexes in the open transaction block, or in one of its own. It checks no privileges.
func (ch *Change) RebuildIndexes(ctx context.Context, names []string) error {
	ch.trusted = true
	run := func() (err error) {
		for i := 0; err == nil && i < len(names); i++ {
			err = ch.rebuildIndex(ctx, names[i])
		}
		return err
	}
	return ch.Host.InTransaction(ctx, run)
}

// rebuildIndex replaces an index by one with a new ID, and writes its entries in the open transaction block. It does nothing if
// another session has dropped the index, or has built it for good.
func (ch *Change) rebuildIndex(ctx context.Context, name string) error {
	schema, err := ch.beginSchemaChange(ctx)
	if err != nil {
		return err
	}
	t, x := schema.Index(name)
	switch {
	case t == nil || !mayBeOutdated(x):
		return nil
	case t.Moving != nil:
		return sqlstate.New(sqlstate.ObjectInUse, "cannot reindex %q while its table is being rewritten", x.Name)
	}
	if err := ch.lockTables(ctx, lock.Exclusive, t); err != nil {
		return err
	}
	if schema, err = schema.DropIndex(ch.Host.Tx(), t, x); err != nil {
		return err
	}
	t = schema.Table(t.QualifiedName())
	c := t.Copy()
	x.HasTokens = x.Inverted()
	c.AddIndex(x)
	if _, err := schema.Alter(ch.Host.Tx(), t, c); err != nil {
		return err
	}
	return ch.fillIndexInBlock(ctx, name)
}
