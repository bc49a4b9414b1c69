package query

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// mergeOrder lets each action of a MERGE take the keys that the one before has freed.
var mergeOrder = []catalog.Event{catalog.Delete, catalog.Update, catalog.Insert}

// A mergePart has rows of a MERGE with the same action. An insert has only the new values, the others the old and the new ones.
type mergePart struct {
	event catalog.Event
	rows  [][]value.Value
}

// checkMerged takes rows of a MERGE without a command through their steps, in batches of one action, and returns those before the first
// that fails. writeMerge stores them.
func (w *writer) checkMerged(ctx context.Context, rows [][]value.Value) (passed [][]value.Value, err error) {
	w.passed = 0
	for rest := rows; err == nil && len(rest) > 0; {
		e, n := versionsOf(w.change, rest[0]).event(), 1
		for n < len(rest) && versionsOf(w.change, rest[n]).event() == e {
			n++
		}
		err = w.writeRows(ctx, &rowBatch{event: e, rows: rest[:n], own: rest[:n]}, nil)
		rest = rest[n:]
	}
	return rows[:w.passed], err
}

// writeMerge is write for a MERGE. The actions of foreign keys must run in the order of the writes: otherwise the cascade of a delete could
// remove the children that an update has just moved to the freed key.
func (w *writer) writeMerge(ctx context.Context, changed *rowwriter.ChangedRows) error {
	var held exec.Hold
	defer held.Release()
	parts, refused, err := w.splitMerge(ctx, changed, &held)
	if refused != nil && !followsEarlierErrors(ctx, refused) {
		return refused
	}
	for i := 0; err == nil && i < len(mergeOrder); i++ { // all locks first: a statement that has streamed writes cannot run again
		all := rowwriter.NewChangedRows(ctx, changed.Runner, nil)
		for _, p := range parts {
			if p.event == mergeOrder[i] && p.event != catalog.Insert {
				all.Rows = append(all.Rows, p.rows...)
			}
		}
		err = w.lock(ctx, mergeAction(w.change, mergeOrder[i]), all)
	}
	for i := 0; err == nil && i < len(parts); i++ {
		c, rows := mergeAction(w.change, parts[i].event), rowwriter.NewChangedRows(ctx, changed.Runner, parts[i].rows)
		if err = w.store(ctx, c, rows); err == nil {
			err = w.events.addAll(ctx, c, rows, false)
		}
	}
	if refused != nil && !isErrorOfRow(err) {
		return refused
	}
	return err
}

// mergeAction returns the part of a MERGE for one kind of action.
func mergeAction(c *binder.Change, e catalog.Event) *binder.Change {
	return &binder.Change{Table: c.Table, Old: e != catalog.Insert, New: e != catalog.Delete, Once: true, Sets: c.Sets}
}

func errMergedTwice() error {
	return sqlstate.New(sqlstate.CardinalityViolation, "MERGE command cannot affect row a second time").
		With("", "Ensure that not more than one source row matches any one target row.")
}

// splitMerge groups the rows of a MERGE in memory, which held counts. AFTER row triggers see their order, so with those it keeps that, and
// otherwise it has one part for each action of mergeOrder. It returns an error if the statement affects a target row twice.
// Without a command it checks the rows too, and leaves out all from the first that is refused.
func (w *writer) splitMerge(ctx context.Context, changed *rowwriter.ChangedRows, held *exec.Hold) (parts []mergePart, refused, err error) {
	c, n, keepsOrder := w.change, len(w.change.Table.Columns), w.events.rows != nil
	partFor := func(e catalog.Event) *mergePart {
		for i, p := range slices.Backward(parts) {
			if p.event == e {
				return &parts[i]
			} else if keepsOrder {
				break
			}
		}
		parts = append(parts, mergePart{event: e})
		return &parts[len(parts)-1]
	}
	seen, kept := map[string]bool{}, rowsource.Collector{Runner: changed.Runner, Held: held}
	err = changed.EachChunk(func(rows [][]value.Value) error {
		if w.command == nil {
			rows, refused = w.checkMerged(ctx, rows)
		}
		for _, row := range rows {
			v := versionsOf(c, row)
			part := partFor(v.event())
			if v.before == nil {
				part.rows = append(part.rows, v.after)
				continue
			}
			key := c.Table.RowKey(v.before)
			if seen[key] {
				return errMergedTwice()
			}
			seen[key] = true
			part.rows = append(part.rows, row[:2*n])
		}
		return cmp.Or(kept.Reserve(rowsource.BoxedRowBytes(rows)), refused)
	})
	if errors.Is(err, refused) {
		err = nil
	}
	if !keepsOrder {
		slices.SortFunc(parts, func(a, b mergePart) int {
			return slices.Index(mergeOrder, a.event) - slices.Index(mergeOrder, b.event)
		})
	}
	return parts, refused, err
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
