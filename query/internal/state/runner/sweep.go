package runner

import (
	"context"
	"errors"
	"math"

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

// SweepByRows removes all dropped tables and indexes by deletions of single rows, which need not wait for older transactions. It also
// expires abandoned bulk loads. It stops silently at the first error, and the next sweep continues: no query can see the rows.
func (r *Runner) SweepByRows(ctx context.Context) {
	var list []catalog.Remnant
	err := r.Run(ctx, serializable, func(tx *txn.Tx) (err error) {
		list, err = catalog.Remnants(ctx, tx)
		return err
	})
	for i := 0; err == nil && i < len(list); i++ {
		if !list[i].Until.IsZero() {
			err = r.expireLoad(ctx, &list[i])
			continue
		}
		var done bool
		if done, err = r.deleteRows(ctx, &list[i], math.MaxInt); done && err == nil {
			err = r.Run(ctx, serializable, func(tx *txn.Tx) error { return recordOutcome(ctx, tx, &list[i], removed) })
		}
	}
}

var serializable = txn.TxOptions{Level: txn.Serializable, Set: true}

// expireLoad ends the bulk load of a remnant if its time is over. The next sweep removes the rows.
func (r *Runner) expireLoad(ctx context.Context, remnant *catalog.Remnant) error {
	if !r.Client.ClusterTime().After(remnant.Until) {
		return nil
	}
	return r.Run(ctx, serializable, func(tx *txn.Tx) error { return remnant.ExpireLoad(ctx, tx) })
}

// A sweepOutcome is what a sweep has done with a remnant.
type sweepOutcome int

const (
	skipped   sweepOutcome = iota
	refused                // it is due, but a shard has kept its rows
	postponed              // it is new, and its rows stay for now
	removed
)

// changesCatalog reports whether recordOutcome has work to do.
func (o sweepOutcome) changesCatalog() bool { return o == postponed || o == removed }

// recordOutcome updates the catalog for a remnant that is postponed or removed, unless its record has changed. Both retire the
// statistics, because an ANALYZE can end after the drop.
func recordOutcome(ctx context.Context, tx *txn.Tx, remnant *catalog.Remnant, outcome sweepOutcome) error {
	found, err := remnant.Hold(ctx, tx)
	switch {
	case !found || err != nil:
		return err
	case outcome == removed:
		err = remnant.Forget(tx)
	default:
		err = remnant.Enqueue(tx)
	}
	return errors.Join(err, remnant.RetireStatistics(ctx, tx))
}

// deleteRange removes the rows of a dropped table with a range deletion for each bucket, once no
// transaction reads a time before the drop. It reports whether all are gone.
// It also asks the buckets that must wait: a request frees their mirrors.
func (r *Runner) deleteRange(ctx context.Context, remnant *catalog.Remnant) (bool, error) {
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
		short, cancel := context.WithTimeout(ctx, shardTimeout)
		done, err := r.Client.Clear(short, start, end, remnant.Dropped, at)
		cancel()
		if err != nil {
			return false, err
		}
		all = all && done
	}
	return all, nil
}

// deleteRows removes the rows of a dropped table one by one, while older transactions may still
// read them. It reports whether all are gone: false after an error, if the remnant is no longer in the catalog, or if a bucket needs
// more than maxRounds transactions.
func (r *Runner) deleteRows(ctx context.Context, remnant *catalog.Remnant, maxRounds int) (bool, error) {
	for bucket := range remnant.Buckets {
		start, end := remnant.Span(bucket)
		if found, err := r.deleteSpanRows(ctx, remnant, start, end, maxRounds); !found || err != nil {
			return false, err
		}
	}
	return true, nil
}

// deleteSpanRows deletes all rows of a span that is no longer written, in transactions of at most sweepRows rows or
// sweepPieces chunks of large values: each reads what it deletes. Its result is that of deleteRows.
func (r *Runner) deleteSpanRows(ctx context.Context, remnant *catalog.Remnant, start, end string, maxRounds int) (found bool, err error) {
	for done := false; !done; maxRounds-- {
		if maxRounds == 0 {
			return false, nil
		}
		next := start
		err := r.Run(ctx, txn.TxOptions{Level: txn.Snapshot, Set: true}, func(tx *txn.Tx) error {
			if found, err = remnant.Hold(ctx, tx); !found || err != nil {
				done = true
				return err
			}
			first, _, err := tx.ScanWithAttachments(ctx, start, end, 1)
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
			rows, rest, err := tx.ScanWithAttachments(ctx, first[0].Key, until, limit)
			if err != nil {
				return err
			}
			if rest != "" {
				next = rest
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
