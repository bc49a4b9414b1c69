package runner

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

const (
	// sweepRows and sweepPieces bound the rows and the pieces of large values that one transaction removes.
	sweepRows   = 1000
	sweepPieces = 16
)

// RemoveDropped removes the rows of all dropped tables and indexes, unless the node calls query.Engine.Maintain, which does so later.
func (r *Runner) RemoveDropped(ctx context.Context) {
	if !r.Maintained {
		r.SweepByRows(ctx)
	}
}

// sweepDropped calls remove for each dropped table and index, and expires abandoned bulk loads. If remove reports that all
// rows are gone, sweepDropped deletes the remnant from the catalog. It stops silently at the first error, and the next sweep
// continues: no query can see the rows.
func (r *Runner) sweepDropped(ctx context.Context, remove func(ctx context.Context, remnant *catalog.Remnant) (bool, error)) {
	var list []catalog.Remnant
	o := txn.TxOptions{Level: txn.Serializable, Set: true}
	err := r.Run(ctx, o, func(tx *txn.Tx) (err error) {
		list, err = catalog.Remnants(ctx, tx)
		return err
	})
	for i := 0; err == nil && i < len(list); i++ {
		if !list[i].Until.IsZero() {
			if r.Client.ClusterTime().After(list[i].Until) {
				err = r.Run(ctx, o, func(tx *txn.Tx) error { return list[i].ExpireLoad(ctx, tx) }) // the next sweep removes the rows
			}
			continue
		}
		var done bool
		if done, err = remove(ctx, &list[i]); done && err == nil {
			err = r.Run(ctx, o, func(tx *txn.Tx) error {
				if found, err := list[i].Hold(ctx, tx); !found || err != nil {
					return err
				}
				return errors.Join(list[i].RetireStatistics(ctx, tx), list[i].Forget(tx))
			})
		}
	}
}

// deleteRange removes the rows of a dropped table with a range deletion for each bucket, once no
// transaction reads a time before the drop. It reports whether all are gone. In a cluster format without range
// deletions it uses deleteRows. It stops at the first bucket that must wait, unless the remnant is new: a request also frees the
// bucket's mirrors.
func (r *Runner) deleteRange(ctx context.Context, remnant *catalog.Remnant, isNew bool) (bool, error) {
	if r.Node.Format() < meta.FormatFill {
		return r.deleteRows(ctx, remnant)
	}
	all := true
	for bucket := range remnant.Buckets {
		start, end := remnant.Span(bucket)
		found, at := false, hlc.Timestamp(0)
		err := r.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
			at = tx.At()
			found, err = remnant.Hold(ctx, tx)
			return err
		})
		if !found || err != nil {
			return false, err
		}
		done, err := r.Client.Clear(ctx, start, end, remnant.Dropped, at)
		if all = all && done; err != nil || !done && !isNew {
			return false, err
		}
	}
	return all, nil
}

// deleteRows removes the rows of a dropped table one by one, while older transactions may still
// read them. It reports whether all are gone: false after an error, or if the remnant is no longer in the catalog.
func (r *Runner) deleteRows(ctx context.Context, remnant *catalog.Remnant) (bool, error) {
	for bucket := range remnant.Buckets {
		start, end := remnant.Span(bucket)
		if found, err := r.deleteSpanRows(ctx, remnant, start, end); !found || err != nil {
			return false, err
		}
	}
	return true, nil
}

// deleteSpanRows deletes all rows of a span that is no longer written, in transactions of at most sweepRows rows or
// sweepPieces chunks of large values: each reads what it deletes. It returns false if the remnant is no longer in the catalog.
func (r *Runner) deleteSpanRows(ctx context.Context, remnant *catalog.Remnant, start, end string) (found bool, err error) {
	for done := false; !done; {
		next := start
		err := r.Run(ctx, txn.TxOptions{Level: txn.Snapshot, Set: true}, func(tx *txn.Tx) error {
			if found, err = remnant.Hold(ctx, tx); !found || err != nil {
				done = true
				return err
			}
			first, err := tx.Scan(ctx, start, end, 1)
			if done = len(first) == 0; done || err != nil {
				return err
			}
			limit, until, pieces := sweepRows, end, false
			if next, pieces = catalog.EndOfKeyKind(first[0].Key); pieces {
				limit = sweepPieces
			}
			if next < end || end == "" {
				until = next
			}
			rows, err := tx.Scan(ctx, first[0].Key, until, limit)
			if err != nil {
				return err
			}
			if len(rows) == limit {
				next = rows[limit-1].Key + "\x00"
			}
			for _, row := range rows {
				if err := tx.Delete(row.Key); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return false, err
		}
		if start = next; start >= end && end != "" {
			break
		}
	}
	return found, nil
}

// SweepByRows is sweepDropped with deletions of single rows, which need not wait for older transactions.
func (r *Runner) SweepByRows(ctx context.Context) { r.sweepDropped(ctx, r.deleteRows) }

// SweepByRanges is sweepDropped with range deletions, which cost far less.
func (r *Runner) SweepByRanges(ctx context.Context) {
	seen := hlc.Timestamp(r.sweptDrops.Load())
	latest := seen
	r.sweepDropped(ctx, func(ctx context.Context, remnant *catalog.Remnant) (bool, error) {
		if remnant.Dropped > seen {
			if err := r.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return remnant.RetireStatistics(ctx, tx) }); err != nil {
				return false, err
			}
		}
		latest = max(latest, remnant.Dropped)
		return r.deleteRange(ctx, remnant, remnant.Dropped > seen)
	})
	r.sweptDrops.Store(uint64(latest))
}
