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
			require.Greater(t, r.s.SizeBytes(), int64(5*keys*valueBytes))
			r.must(Header{Closed: 900}, threshold(0))
			r.must(Header{}, threshold(1))
			remove(r)
			r.sweep()
			require.Eventually(t, func() bool { return dbOf(r.e).Metrics().Total().TablesSize < 2*keys*valueBytes }, time.Minute, time.Millisecond)
			require.Greater(t, r.s.SizeBytes(), int64(10*valueBytes))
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
	require.Eventually(t, func() bool { return r.s.SizeBytes() < keys*valueBytes*2/3 }, time.Minute, time.Millisecond)
}

func TestRequestedCompactionLeavesOtherRowsAlone(t *testing.T) {
	const rounds, liveKeys, valueBytes = 5, 500, 8 << 10
	r, random, value := newRig(t), rand.NewChaCha8([32]byte{}), make([]byte, valueBytes)
	compact := func(start, end string) (total uint64) {
		lower, upper := r.s.claim.Load().bounds(start, end)
		r.e.toCompact = []pebble.KeyRange{{Start: lower, End: upper}}
		require.NoError(t, r.e.compactRequested(t.Context()))
		return dbOf(r.e).Metrics().Total().TableBytesCompacted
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

// Pebble reports a compaction shortly before its readers see the new files. A size that is read in between must not be kept.
func TestSizeReadDuringACompactionIsNotKept(t *testing.T) {
	r := newRig(t)
	for round := range 200 {
		r.apply(r.put(1, hlc.Timestamp(10+round), "k", "x"))
		require.NoError(t, r.e.flush(t.Context()))
		lower, upper := r.s.claim.Load().bounds("", "")
		compacted := make(chan error, 1)
		go func() { compacted <- dbOf(r.e).Compact(t.Context(), lower, upper, false) }()
		for len(compacted) == 0 {
			r.s.SizeBytes()
		}
		require.NoError(t, <-compacted)
		require.Eventually(t, func() bool { return r.s.SizeBytes() == r.s.SizeOf("", "") }, 10*time.Second, time.Millisecond, "round %d", round)
	}
}
