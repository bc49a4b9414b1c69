package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/exec"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// mergeOrder lets each action of a MERGE take the keys that the one before has freed.
var mergeOrder = []catalog.Event{catalog.Delete, catalog.Update, catalog.Insert}

// applyMerge writes rows of a MERGE as a DELETE, an UPDATE and an INSERT.
func (w *writer) applyMerge(ctx context.Context, changed *rowwriter.ChangedRows) error {
	var held exec.Hold
	defer held.Release()
	byEvent, err := splitMerge(w.change, changed, &held)
	if err != nil {
		return err
	}
	each := func(step func(context.Context, *binder.Change, *rowwriter.ChangedRows) error) error {
		for _, e := range mergeOrder {
			if err := step(ctx, mergeAction(w.change, e), rowwriter.NewChangedRows(ctx, changed.Runner, byEvent[e])); err != nil {
				return err
			}
		}
		return nil
	}
	if err := each(w.lock); err != nil { // all locks first: a statement that has streamed writes cannot run again
		return err
	}
	return each(w.apply)
}

// mergeAction returns the part of a MERGE for one kind of action.
func mergeAction(c *binder.Change, e catalog.Event) *binder.Change {
	return &binder.Change{Table: c.Table, Old: e != catalog.Insert, New: e != catalog.Delete, Once: true, Sets: c.Sets}
}

func errMergedTwice() error {
	return sqlstate.New(sqlstate.CardinalityViolation, "MERGE command cannot affect row a second time").
		With("", "Ensure that not more than one source row matches any one target row.")
}

// splitMerge groups the rows of a MERGE by their action, in memory, which held counts. An insert keeps only the new values, the others
// the old and the new ones. It returns an error if the statement affects a target row twice.
func splitMerge(c *binder.Change, changed *rowwriter.ChangedRows, held *exec.Hold) (map[catalog.Event][][]value.Value, error) {
	n, byEvent, seen := len(c.Table.Columns), map[catalog.Event][][]value.Value{}, map[string]bool{}
	kept := rowsource.Collector{Runner: changed.Runner, Held: held}
	return byEvent, changed.EachChunk(func(rows [][]value.Value) error {
		if err := kept.Reserve(rowsource.BoxedRowBytes(rows)); err != nil {
			return err
		}
		for _, row := range rows {
			e := c.Merges[row[2*n].Int()]
			if e == catalog.Insert {
				byEvent[e] = append(byEvent[e], row[n:2*n])
				continue
			}
			key := c.Table.RowKey(row[:n])
			if seen[key] {
				return errMergedTwice()
			}
			seen[key], byEvent[e] = true, append(byEvent[e], row[:2*n])
		}
		return nil
	})
}

// mergeActions returns the mergeAction of each kind that a MERGE has, in the order INSERT, UPDATE, DELETE.
func mergeActions(c *binder.Change) (list []*binder.Change) {
	for _, e := range slices.Backward(mergeOrder) {
		if slices.Contains(c.Merges, e) {
			list = append(list, mergeAction(c, e))
		}
	}
	return list
}
