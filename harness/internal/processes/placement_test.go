package processes

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/gobench/validate"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/monitor"
)

func TestPlacementRestsWhenNoFurtherStepIsDue(t *testing.T) {
	type step struct{ elections, snapshots, shards float64 }
	for _, c := range []struct {
		name  string
		kind  validate.Tables
		steps map[int]step // by window
		want  int          // the first window at rest
	}{
		{"hashed buckets are not merged", validate.HashedTables, nil, 3},
		{"late leaders", validate.HashedTables, map[int]step{2: {elections: 5}}, 5},
		{"late replicas", validate.HashedTables, map[int]step{2: {snapshots: 1}}, 5},
		{"a merge may follow the splits", validate.DefaultTables, nil, 8},
		{"a late split", validate.DefaultTables, map[int]step{3: {elections: 1, shards: 1}}, 11},
		{"a merge causes no other", validate.DefaultTables, map[int]step{6: {snapshots: 2, shards: -1}}, 9},
		{"an election is no split", validate.DefaultTables, map[int]step{2: {shards: -1}, 3: {elections: 1, shards: 1}}, 8},
	} {
		t.Run(c.name, func(t *testing.T) {
			watch := placementWatch{window: time.Second, kind: c.kind}
			node := map[string]float64{monitor.LeadsMetric: 100}
			for window := range c.want + 1 {
				node[monitor.ElectionsMetric] += c.steps[window].elections
				node[snapshotsMetric] += c.steps[window].snapshots
				node[monitor.LeadsMetric] += c.steps[window].shards
				require.Equal(t, window == c.want, watch.isAtRest(scrape{node}, time.Unix(int64(window), 0)), "window %d", window)
			}
		})
	}
}
