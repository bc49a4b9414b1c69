package ddl

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/txn"
)

// errShadows reports that a new table has the name of one in another schema, which it can shadow in a search path. So
// no session may keep using the old catalog.
var errShadows = errors.New("the new table may shadow a table in another schema")

// createTable runs CREATE TABLE outside a transaction block, and then creates the table's shards.
func (ch *Change) createTable(ctx context.Context) error {
	var t *catalog.Table
	closed := false
	create := func(tx *txn.Tx, schema *catalog.Schema) (err error) {
		if t, err = ch.createTableIn(ctx, tx, schema); err == nil && !closed && schema.HidesOthers(t) {
			return errShadows
		}
		return err
	}
	err := ch.changeSchema(ctx, create)
	if errors.Is(err, errShadows) {
		closed = true
		err = ch.changeTables(ctx, create)
	}
	if t == nil || err != nil && !runner.IsAmbiguous(err) {
		return err
	}
	return errors.Join(err, ch.createShards(ctx, t, nil))
}

// createTableIn adds the table of CREATE TABLE and its sequences to the catalog in tx, without creating shards. With
// IF NOT EXISTS it can return the existing table.
func (ch *Change) createTableIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) (*catalog.Table, error) {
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
	if err := ch.permitCheckCalls(ch.Host.LatestSchema(), t); err != nil {
		return nil, err
	}
	for _, parent := range schema.Parents(t) {
		if schema, err = ch.admitChild(ctx, schema, parent, t, s.Partbound); err != nil {
			return nil, err
		}
	}
	if t, err = ch.createSharded(tx, schema, t); err != nil || s.Partbound == nil {
		return t, err
	}
	if schema, err = ch.currentSchema(ctx, schema); err == nil {
		_, err = ch.validateDefault(ctx, schema, t)
	}
	return t, err
}
