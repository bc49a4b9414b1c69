package processes

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
)

// quietTime is how long the shards of new tables must have stayed as they are, before validate.Crowding. Nodes look for large shards every 2 s.
const quietTime = 2500 * time.Millisecond

// A placementWatch tells from the metrics of a fleet when the shards of its new tables have come to rest.
type placementWatch struct {
	quiet     time.Duration
	changes   float64 // a split shows as the election in the new shard
	changedAt time.Time
}

// isAtRest records the metrics of a moment.
func (w *placementWatch) isAtRest(nodes scrape, now time.Time) bool {
	if changes := nodes.mean(serverusage.ElectionsMetric) + nodes.mean(snapshotsMetric); changes != w.changes || w.changedAt.IsZero() {
		w.changes, w.changedAt = changes, now
	}
	return now.Sub(w.changedAt) >= w.quiet
}

// awaitPlacement waits until the shards of new tables are at rest. If that takes longer than the patience, the samples show it.
func (f fleet) awaitPlacement(ctx context.Context, patience, quiet time.Duration) error {
	watch := placementWatch{quiet: quiet}
	for begin := time.Now(); time.Since(begin) < patience; {
		nodes, err := f.scrape(ctx)
		if err != nil || watch.isAtRest(nodes, time.Now()) {
			return err
		}
		if err := sleep(ctx, quiet/4); err != nil {
			return err
		}
	}
	return nil
}
