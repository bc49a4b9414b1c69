package ddl

import (
	"cmp"
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/runner"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// errShadows reports that a new table has the name of one in another schema, which it can shadow in a search path. So
// no session may keep using the old catalog.
var errShadows = errors.New("the new table may shadow a table in another schema")

// createTable runs CREATE TABLE outside a transaction block, and then creates the table's shards. It first creates the session's
// database if that does not exist yet.
func (ch *Change) createTable(ctx context.Context) error {
	var t *catalog.Table
	closed := false
	create := func(tx *txn.Tx, schema *catalog.Schema) (err error) {
		if t, err = ch.createTableIn(tx, schema); err == nil && !closed && schema.HidesOthers(t) {
			return errShadows
		}
		return err
	}
	if ch.DB.Root() == nil {
		if err := ch.DB.DryRun(ctx, ch.withPreparation(ctx, create)); err != nil {
			return err
		}
		if err := ch.ensureSessionDatabase(ctx); err != nil {
			return err
		}
	}
	err := ch.changeSchema(ctx, create)
	if errors.Is(err, errShadows) {
		closed = true
		err = ch.changeTables(ctx, create)
	}
	if t == nil || err != nil && !runner.IsAmbiguous(err) {
		return err
	}
	return errors.Join(err, ch.Runner.CreateGroupShards(ctx, t.Group, ch.shardBy.Buckets+ch.Runner.Buckets > 0))
}

// defaultBuckets is the default number of buckets of a table, and so the most shards that it can grow to.
const defaultBuckets = 16

// bucketsOfTable returns the number of buckets of the new table.
func (ch *Change) bucketsOfTable() int {
	return cmp.Or(ch.shardBy.Buckets, ch.Runner.Buckets, defaultBuckets)
}

// createTableIn adds the table of CREATE TABLE and its sequences to the catalog in tx, without creating shards. With
// IF NOT EXISTS it can return the existing table.
func (ch *Change) createTableIn(tx *txn.Tx, schema *catalog.Schema) (*catalog.Table, error) {
	s := ch.node.GetCreateStmt()
	ch.notices = nil
	if t := schema.Table(binder.NewRelationName(schema, s.Relation)); s.IfNotExists && t != nil {
		ch.noticeSkipped("relation %q already exists", s.Relation.Relname)
		return t, nil
	}
	t, sequences, err := binder.BindCreateTable(schema.WithLocale(ch.locale()), ch.sql, s)
	if err == nil {
		err = ch.requireColumnFormat(t.Columns)
	}
	if err != nil {
		return nil, err
	}
	if schema, err = ch.createColumnSequences(tx, schema, t, sequences); err != nil {
		return nil, err
	}
	method, buckets, shard := catalog.Hash, ch.bucketsOfTable(), t.DefaultShardKey()
	switch ch.shardBy.By {
	case "range":
		method, shard = catalog.Range, nil
	case "reference":
		method, shard = catalog.Reference, nil
	case "hash":
		shard = nil
		for _, name := range ch.shardBy.Columns {
			i := t.Column(name)
			if i < 0 {
				return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q named in SHARD BY does not exist", name)
			}
			shard = append(shard, i)
		}
		if err := t.CheckShardKey(shard); err != nil {
			return nil, err
		}
	}
	if err := cmp.Or(ch.requireConstraintFormat(t), ch.requireDefaultFormat(schema, nil, t)); err != nil {
		return nil, err
	}
	t.Access = ch.newAccess(schema, catalog.TableObject, t.SchemaName())
	created, _, err := schema.Create(tx, t, method, buckets, shard)
	return created, err
}
