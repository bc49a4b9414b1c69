package ddl

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// truncate runs TRUNCATE in the open transaction.
func (ch *Change) truncate(ctx context.Context, s *pgquery.TruncateStmt) error {
	ch.notices = nil
	schema, err := ch.Host.SchemaFor(ctx, ch.Host.Tx())
	var list []*catalog.Table
	if err == nil {
		schema = ch.Host.UnderSearchPath(schema)
		err = ch.permitChange(ctx, schema)
	}
	if err == nil {
		list, err = ch.truncatedTables(ch.Host.Tx(), schema, s)
	}
	if err == nil {
		err = ch.lockTables(ctx, lock.KeyExclusive, list...)
	}
	if err == nil && s.RestartSeqs {
		err = ch.lockSequencesOf(ctx, schema, list)
	}
	if err != nil {
		return err
	}
	return ch.Host.WithTruncateTriggers(ctx, schema, list, func() (err error) {
		for i := 0; err == nil && s.RestartSeqs && i < len(list); i++ {
			err = ch.restartSequences(ctx, ch.Host.Tx(), schema, list[i])
		}
		if err != nil {
			return err
		}
		return ch.replaceTables(ctx, slices.Clone(list))
	})
}

// replaceTables gives tables new IDs, under which they have no rows. In a client's transaction block it skips the empty ones, so that a COPY
// that follows can be a bulk load.
func (ch *Change) replaceTables(ctx context.Context, list []*catalog.Table) (err error) {
	list = slices.DeleteFunc(list, func(t *catalog.Table) (empty bool) {
		if ch.inBlock && err == nil {
			empty, err = ch.holdIfEmpty(ctx, t)
		}
		return empty
	})
	if len(list) == 0 || err != nil {
		return err
	}
	schema, err := ch.Overlay.Edit(ctx, ch.DB, ch.Host.Tx())
	for _, t := range list {
		if err != nil {
			return err
		}
		if t = schema.Table(t.QualifiedName()); t != nil {
			schema, err = schema.Truncate(ch.Host.Tx(), t)
		}
	}
	if err != nil {
		return err
	}
	return ch.lockEdits(ctx)
}

// holdIfEmpty reports whether a table is empty, now and in the snapshot. Without the table's lock, the commit then fails if it has got rows
// from others. With the lock only the session's own bulk load can add rows, which must not conflict.
func (ch *Change) holdIfEmpty(ctx context.Context, t *catalog.Table) (bool, error) {
	tx := ch.Host.Tx()
	found, err := rowwriter.MayHaveRows(ctx, ch.Runner, tx, t)
	switch {
	case err != nil || found:
	case tx.ObjectMode(t.LockKey()).Conflicts(lock.Add):
		err = tx.ReadUnvalidated(func() (err error) {
			found, err = rowwriter.HasRows(ctx, tx, t)
			return err
		})
	default:
		found, err = holdHasRows(ctx, tx, t)
	}
	return !found && err == nil, err
}
