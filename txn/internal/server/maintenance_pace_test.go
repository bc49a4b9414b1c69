package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// The search for sparse garbage costs a node one replica's batches in a round at most, and each replica gets its turn.
func TestSparseSweepsTakeTurns(t *testing.T) {
	const rounds = 5000
	for _, shards := range []int{1, 2, 50} {
		pauses, turns := sweepPauses{}, make([]int, shards)
		for range rounds {
			for id := range meta.ShardID(shards) {
				if _, paused := pauses[id]; !paused {
					turns[id]++
					pauses.begin(id)
				}
			}
			pauses.countDown()
		}
		for _, n := range turns {
			require.InEpsilon(t, rounds/(shards+1), n, 0.1, "%d shards", shards)
		}
	}
}

// An unfinished transaction is checked several times in the minute after an outage, however long that was.
func TestOldTransactionsAreCheckedAgain(t *testing.T) {
	const at = hlc.Timestamp(1 << 60)
	for _, outage := range []time.Duration{0, 5 * time.Minute, 24 * time.Hour, 365 * 24 * time.Hour} {
		s, checks := &Leaseholder{}, 0
		for since := time.Duration(0); since < time.Minute; since += MaintenanceInterval {
			now := at.Add(outage + since)
			if s.isAbandonedCheckDue(at, now) {
				checks++
			}
			s.lastMaintained = now
		}
		require.GreaterOrEqual(t, checks, 4, outage)
		require.Less(t, checks, 10, outage)
	}
}
