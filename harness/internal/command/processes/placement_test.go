package processes

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
)

func TestPlacementRestsAfterItsLastChange(t *testing.T) {
	for _, metric := range []string{serverusage.ElectionsMetric, snapshotsMetric} {
		watch := placementWatch{quiet: quietTime}
		node := map[string]float64{serverusage.ElectionsMetric: 0, snapshotsMetric: 0}
		for second := range int64(6) {
			if second == 2 {
				node[metric]++
			}
			require.Equal(t, second == 5, watch.isAtRest(scrape{node}, time.Unix(second, 0)), "%s, second %d", metric, second)
		}
	}
}
