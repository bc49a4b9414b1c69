package processes

import (
	"context"
	"math"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/gobench/validate"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/monitor"
)

// How many load windows may pass between two steps of a placement.
const (
	// leaderWindows: the rebalancer waits one window for all loads, and moves leaders once per window.
	leaderWindows = 2
	// mergeWindows: a split by size can leave a shard that is nearly empty. It is merged after six whole windows without load.
	mergeWindows = 7
)

// A placementWatch tells from the metrics of a fleet when the shards of its new tables have come to rest.
type placementWatch struct {
	window time.Duration
	kind   validate.Tables

	changes, mostShards float64
	restsAt             time.Time // unless something changes before
}

// isAtRest records the metrics of a moment, and reports whether every step that an earlier one causes is overdue.
func (w *placementWatch) isAtRest(nodes scrape, now time.Time) bool {
	expect := func(windows time.Duration) {
		if due := now.Add(windows * w.window); due.After(w.restsAt) {
			w.restsAt = due
		}
	}
	if changes := nodes.mean(monitor.ElectionsMetric) + nodes.mean(snapshotsMetric); changes != w.changes || w.restsAt.IsZero() {
		w.changes = changes
		expect(leaderWindows)
	}
	// Only a new maximum is a split: the sum also rises when a shard that had lost its leader has one again.
	shards := math.Round(nodes.mean(monitor.LeadsMetric) * float64(len(nodes)))
	if w.kind == validate.DefaultTables && shards > w.mostShards {
		w.mostShards = shards
		expect(mergeWindows)
	}
	return now.After(w.restsAt)
}

// awaitPlacement waits until the shards of new tables are at rest. If that takes longer than the plan's patience, the samples show it.
func (f fleet) awaitPlacement(ctx context.Context, plan validate.ScaleOutPlan, kind validate.Tables) error {
	watch := placementWatch{window: plan.LoadWindow, kind: kind}
	for begin := time.Now(); time.Since(begin) < plan.Patience; {
		nodes, err := f.scrape(ctx)
		if err != nil || watch.isAtRest(nodes, time.Now()) {
			return err
		}
		if err := sleep(ctx, plan.LoadWindow/3); err != nil {
			return err
		}
	}
	return nil
}
