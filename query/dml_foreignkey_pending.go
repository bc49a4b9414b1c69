package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

func (c *foreignKeyCheck) timing() checkTiming { return timingOfKey(c.ForeignKey) }

// run runs a check that has waited. A missing key is only a violation if a row still refers to it.
func (c *foreignKeyCheck) run(ctx context.Context, f *foreignKeys) error {
	current := c.rebind(f.schema)
	if current == nil {
		return nil
	}
	if err := f.keepMissingKeys(ctx, current); err != nil {
		return err
	}
	return f.refuseReferenced(ctx, current)
}

// involves reports whether a table is on either side of the foreign key.
func (c *foreignKeyCheck) involves(table string) bool {
	return c.From.QualifiedName() == table || c.References == table
}

// isForRowsOf reports whether changed rows of a table have caused the check.
func (c *foreignKeyCheck) isForRowsOf(table string) bool {
	if c.event == keyReferenced {
		return c.From.QualifiedName() == table
	}
	return c.References == table
}

// rebind returns a copy of a deferred check for the tables of a later schema: the transaction may have altered the table that the check
// reads. It returns nil if that has dropped the foreign key.
func (c *foreignKeyCheck) rebind(schema *catalog.Schema) *foreignKeyCheck {
	next := new(*c)
	next.keys = slices.Clone(c.keys) // ROLLBACK TO can bring the check back, without the locks of this one
	next.From, next.referenced = schema.Table(c.From.QualifiedName()), schema.Table(c.References)
	if next.From == nil {
		return nil
	}
	i := slices.IndexFunc(next.From.ForeignKeys, func(k catalog.ForeignKey) bool { return k.ID == c.ID })
	if i < 0 {
		return nil
	}
	next.ForeignKey = &next.From.ForeignKeys[i]
	if next.References != c.References && next.referenced != nil {
		next.Referrer, _ = next.ToPartition(schema.Table(next.References), next.referenced)
	}
	if c.event == keyReferenced && next.referenced != c.referenced { // a rewrite moves the keys
		for i := range next.keys {
			next.keys[i].row = next.referencedKey(next.keys[i].values)
		}
	}
	return next
}

// queuedKeyBytes is the memory of a key in a foreignKeyCheck, with its entry in the set and without its values.
const queuedKeyBytes = 128

// keyBytes estimates the memory of the keys of some checks, by the first of each.
func keyBytes[C pendingCheck](checks []C) (n int64) {
	for _, c := range checks {
		if c, ok := pendingCheck(c).(*foreignKeyCheck); ok && len(c.keys) > 0 {
			v := &c.keys[0]
			n += int64(len(c.keys)) * (queuedKeyBytes + 2*int64(len(v.row)) + rowsource.ValueBytes*int64(len(v.values)+len(v.next)))
		}
	}
	return n
}

// checkMemory fails if the keys that wait for the end of the statement, or of the transaction, take too much memory.
func (f *foreignKeys) checkMemory() error {
	if keyBytes(f.queue)+keyBytes(f.deferred) <= max(f.session.engine.runner.MemoryBytes, function.MaxTextBytes) {
		return nil
	}
	return sqlstate.New(sqlstate.OutOfMemory, "out of memory").
		With("The keys that foreign keys must check exceed the memory for a statement.", "Change the rows in several statements.")
}

// addWritten queues the checks for the rows that a change has written. last is true if the statement writes no others. The keys of a DELETE
// do not depend on each other, so it then enforces them whenever they fill the statement's memory.
func (f *foreignKeys) addWritten(ctx context.Context, c *binder.Change, changed *rowwriter.ChangedRows, last bool) error {
	return changed.EachDistinctChunk(c, func(rows [][]value.Value) error {
		if err := f.addChanges(ctx, c, rows); err != nil || c.New || !last || keyBytes(f.queue) < f.session.engine.runner.StatementBytes {
			return err
		}
		if slices.ContainsFunc(f.queue, func(c *foreignKeyCheck) bool { return c.event != keyDeleted }) {
			return nil
		}
		if err := f.tx.NextSnapshot(ctx); err != nil {
			return err
		}
		return f.Finish(ctx)
	})
}
