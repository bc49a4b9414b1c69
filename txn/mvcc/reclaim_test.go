package mvcc

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// The files shrink after versions were collected or a span was cleared, although no further write makes Pebble compact.
func TestIdleStoreFreesDiskSpace(t *testing.T) {
	const keys, valueBytes = 100, 8 << 10
	for name, remove := range map[string]func(r *rig){
		"collected": func(r *rig) { r.must(Header{}, threshold(900)) },
		"cleared":   func(r *rig) { r.must(Header{}, clearing("k010", "l", 1)) },
	} {
		t.Run(name, func(t *testing.T) {
			r, random, value := newRig(t), rand.NewChaCha8([32]byte{}), make([]byte, valueBytes)
			for version := range 6 {
				for key := range keys {
					_, _ = random.Read(value)
					r.apply(r.put(1, hlc.Timestamp(10+version), fmt.Sprintf("k%03d", key), string(value)))
				}
			}
			require.NoError(t, r.e.flush(t.Context()))
			require.Greater(t, r.s.SizeOf("", ""), int64(5*keys*valueBytes))
			r.must(Header{Closed: 900}, threshold(0))
			r.must(Header{}, threshold(1))
			remove(r)
			r.sweep()
			require.Eventually(t, func() bool { return dbOf(r.e).pebble.Metrics().Total().TablesSize < 2*keys*valueBytes }, time.Minute, time.Millisecond)
			require.Greater(t, r.s.SizeOf("", ""), int64(10*valueBytes))
		})
	}
}

func TestSmallShardShrinksAfterASplit(t *testing.T) {
	const keys, valueBytes = 140, 8 << 10
	r, random, value := newRig(t), rand.NewChaCha8([32]byte{}), make([]byte, valueBytes)
	for key := range keys {
		_, _ = random.Read(value)
		r.apply(r.put(1, 10, fmt.Sprintf("k%03d", key), string(value)))
	}
	require.NoError(t, r.e.flush(t.Context()))
	require.NoError(t, r.s.Drop("k070", "", nil))
	r.sweep()
	require.Eventually(t, func() bool { return r.s.SizeOf("", "") < keys*valueBytes*2/3 }, time.Minute, time.Millisecond)
}

func TestRequestedCompactionLeavesOtherRowsAlone(t *testing.T) {
	const rounds, liveKeys, valueBytes = 5, 500, 8 << 10
	r, random, value := newRig(t), rand.NewChaCha8([32]byte{}), make([]byte, valueBytes)
	compact := func(start, end string) (total uint64) {
		lower, upper := r.s.claim.Load().bounds(start, end)
		r.e.toCompact = []pebble.KeyRange{{Start: lower, End: upper}}
		require.NoError(t, r.e.compactRequested(t.Context()))
		return dbOf(r.e).pebble.Metrics().Total().TableBytesCompacted
	}
	for key := range liveKeys {
		_, _ = random.Read(value)
		r.apply(r.put(1, 10, fmt.Sprintf("live%03d", key), string(value)))
	}
	before, after := compact("", ""), uint64(0)
	for round := range hlc.Timestamp(rounds) {
		r.apply(r.put(1, 20+round, "catalog", "x")) // so each flush has keys on both sides of the live rows
		r.apply(r.put(1, 20+round, "queue", "x"))
		after = compact("q", "r")
	}
	require.Less(t, after-before, uint64(liveKeys*valueBytes))
}

// Each of many small shards has less garbage than is worth a compaction while more may follow.
func TestSmallShardFreesItsLastGarbage(t *testing.T) {
	r, value := newRig(t), make([]byte, minReclaimBytes/3)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	r.must(Header{}, replicateSize)
	r.apply(r.put(1, 10, attachedTo("k"), string(value)), r.put(2, 11, attachedTo("k"), ""))
	require.NoError(t, r.e.flush(t.Context()))
	r.must(Header{Closed: 20})
	r.must(Header{}, threshold(20))
	r.sweep()
	require.Eventually(t, func() bool { return dbOf(r.e).pebble.Metrics().Total().TablesSize < int64(len(value)/2) }, time.Minute, time.Millisecond)
}
