package ddl

import (
	"context"
	"errors"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/rowwriter"
)

// truncateInBlock runs TRUNCATE in a transaction block, where it cannot replace the table by a new one: it deletes the rows. It skips
// a table for which MayHaveRows is false, so other transactions can write to that meanwhile.
func (ch *Change) truncateInBlock(ctx context.Context, s *pgquery.TruncateStmt) error {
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
	if err != nil {
		return err
	}
	return ch.Host.WithTruncateTriggers(ctx, schema, list, func() error { return ch.deleteRows(ctx, schema, list, s.RestartSeqs) })
}

// errTruncateFires reports that a TRUNCATE outside a transaction block needs one for its triggers.
var errTruncateFires = errors.New("ddl: TRUNCATE fires triggers")

// firesOnTruncate reports whether a table has an enabled trigger on TRUNCATE.
func firesOnTruncate(t *catalog.Table) bool {
	return slices.ContainsFunc(t.Triggers, func(g catalog.Trigger) bool { return !g.Disabled && slices.Contains(g.Events, catalog.Truncate) })
}

// deleteRows empties tables in the open transaction.
func (ch *Change) deleteRows(ctx context.Context, schema *catalog.Schema, list []*catalog.Table, restartSequences bool) error {
	for _, t := range list {
		hasRows, err := rowwriter.MayHaveRows(ctx, ch.Runner, ch.Host.Tx(), t)
		if err == nil && restartSequences {
			err = ch.restartSequences(ctx, ch.Host.Tx(), schema, t)
		}
		if err == nil && hasRows {
			err = ch.Host.DeleteAllRows(ctx, schema, t)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
