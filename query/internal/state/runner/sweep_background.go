package runner

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

const (
	// pageRemnants is the number of remnants that one transaction reads or updates. sweepWorkers of them are removed at a time.
	pageRemnants, sweepWorkers = 32, 8
	// passTime is the time after which a pass begins no further page in this sweep, so that the other pass gets its turn.
	passTime = 2 * time.Second
	// shardTimeout keeps an unavailable shard from holding up the remnants in others for ever.
	shardTimeout = 10 * time.Second
	// temporaryRounds is the maxRounds of deleteRows for a temporary table. A larger one waits for a range deletion, which cannot come
	// earlier: versions above the GC threshold tell the outcomes of their transactions.
	temporaryRounds = 4
)

// A backgroundSweep is the position of SweepByRanges. A new leaseholder of the catalog begins again, which does no harm.
type backgroundSweep struct {
	mu          sync.Mutex
	recent, due remnantPass // guarded by mu
}

// A remnantPass goes through a list of remnants, over as many sweeps as it takes, and then begins again.
type remnantPass struct {
	after *catalog.Remnant // the last one visited, nil at the beginning
}

// SweepByRanges removes dropped tables and indexes by range deletions, which cost far less than SweepByRows. It visits a remnant when that
// is new and when it is due, and expires abandoned bulk loads. The next call continues after an error, or if there are many.
func (r *Runner) SweepByRanges(ctx context.Context) {
	s := &r.sweep
	if !s.mu.TryLock() {
		return
	}
	defer s.mu.Unlock()
	r.continuePass(ctx, &s.recent, catalog.NewRemnants, func(ctx context.Context, remnant *catalog.Remnant) sweepOutcome {
		if remnant.Until.IsZero() {
			return r.removeNew(ctx, remnant)
		}
		_ = r.expireLoad(ctx, remnant) // the next pass tries again
		return skipped
	})
	r.continuePass(ctx, &s.due, func(ctx context.Context, tx *txn.Tx, after *catalog.Remnant, limit int) ([]catalog.Remnant, error) {
		return catalog.DueRemnants(ctx, tx, tx.At().Add(-r.Client.History()), after, limit)
	}, r.removeDue)
}

// removeNew removes the rows of a small temporary table, and tells the shards of another remnant that it was dropped.
func (r *Runner) removeNew(ctx context.Context, remnant *catalog.Remnant) sweepOutcome {
	done := false
	if remnant.Temporary {
		short, cancel := context.WithTimeout(ctx, shardTimeout)
		done, _ = r.deleteRows(short, remnant, temporaryRounds) // after an error it waits like others
		cancel()
	}
	if done || r.removeDue(ctx, remnant) == removed {
		return removed
	}
	return postponed
}

func (r *Runner) removeDue(ctx context.Context, remnant *catalog.Remnant) sweepOutcome {
	if done, err := r.deleteRange(ctx, remnant); !done || err != nil {
		return refused
	}
	return removed
}

// continuePass visits the next pages of a list, and records the outcomes. It pauses after a page with refusals and no removal, as while a
// backup protects the rows. The next sweep continues behind that page, so such remnants neither cost much nor hold up others.
func (r *Runner) continuePass(
	ctx context.Context, p *remnantPass,
	list func(ctx context.Context, tx *txn.Tx, after *catalog.Remnant, limit int) ([]catalog.Remnant, error),
	visit func(context.Context, *catalog.Remnant) sweepOutcome,
) {
	for began := time.Now(); time.Since(began) < passTime; {
		var page []catalog.Remnant
		err := r.Run(ctx, serializable, func(tx *txn.Tx) (err error) {
			page, err = list(ctx, tx, p.after, pageRemnants)
			return err
		})
		if err != nil {
			return
		}
		outcomes, err := r.sweepPage(ctx, page, visit)
		if err != nil {
			return
		}
		if len(page) < pageRemnants {
			*p = remnantPass{}
			return
		}
		p.after = &page[len(page)-1]
		if slices.Contains(outcomes, refused) && !slices.Contains(outcomes, removed) {
			return
		}
	}
}

// sweepPage visits some remnants, and records their outcomes in one transaction.
func (r *Runner) sweepPage(ctx context.Context, page []catalog.Remnant, visit func(context.Context, *catalog.Remnant) sweepOutcome) ([]sweepOutcome, error) {
	if len(page) == 0 {
		return nil, nil
	}
	outcomes := make([]sweepOutcome, len(page))
	var workers errgroup.Group
	workers.SetLimit(sweepWorkers)
	for i := range page {
		workers.Go(func() error {
			outcomes[i] = visit(ctx, &page[i])
			return nil
		})
	}
	if err := workers.Wait(); err != nil || !slices.ContainsFunc(outcomes, sweepOutcome.changesCatalog) {
		return outcomes, err
	}
	return outcomes, r.Run(ctx, serializable, func(tx *txn.Tx) (err error) {
		for i := 0; err == nil && i < len(page); i++ {
			if outcomes[i].changesCatalog() {
				err = recordOutcome(ctx, tx, &page[i], outcomes[i])
			}
		}
		return err
	})
}
