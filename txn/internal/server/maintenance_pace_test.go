package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// The search for sparse garbage costs a node as much as its bytes would in full shards, however they are divided, and at least as much as one.
func TestSweepsFollowBytesAndNotShards(t *testing.T) {
	const rounds = 20000
	for _, c := range []struct{ shards, bytes, fullShards int64 }{
		{1, 1 << 20, 1}, {1, fullShardBytes, 1}, {2, fullShardBytes / 2, 1}, {50, 1 << 20, 1}, {32, fullShardBytes / 8, 4}, {3, 2 * fullShardBytes, 3},
	} {
		pauses, batches := sweepPauses{}, 0
		for range rounds {
			for id := range meta.ShardID(c.shards) {
				if _, paused := pauses[id]; !paused {
					batches++
					pauses.begin(id, c.bytes)
				}
			}
			pauses.countDown()
		}
		require.InEpsilon(t, c.fullShards*rounds/(sweepPause+1), batches, 0.1, "%+v", c)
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
