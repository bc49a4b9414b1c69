package mvcc

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/stats"
)

func rowKey(i int) string { return fmt.Sprintf("k%06d", i) }

// putMany writes every step-th key of [from, to), a second after the last command. The value "" deletes them.
func (r *rig) putMany(from, to, step int, value string) {
	r.closed = r.closed.Add(time.Second)
	var commands [][]byte
	for i := from; i < to; i += step {
		commands = append(commands, r.put(uint64(r.closed), r.closed+1, rowKey(i), value))
	}
	require.Equal(r.t, Done, r.apply(commands...)[0].Verdict)
}

// age raises the GC threshold above all writes.
func (r *rig) age() {
	r.closed = r.closed.Add(time.Second)
	r.must(Header{Closed: r.closed})
	r.must(Header{}, threshold(r.closed))
}

// collect sweeps in large batches until nothing is left to do.
func (r *rig) collect() (removed int) {
	for {
		n, ended, err := r.s.Sweep(1<<12, all)
		require.NoError(r.t, err)
		removed += n
		if ended {
			return removed
		}
	}
}

func (r *rig) compact() {
	lower, upper := r.s.claim.Load().bounds("", "")
	require.NoError(r.t, dbOf(r.e).pebble.Compact(r.t.Context(), lower, upper, false))
}

func stepsOf(work func()) int {
	before := stats.TotalReads().Steps
	work()
	return int(stats.TotalReads().Steps - before)
}

// checkCollected sweeps to the end, and checks that no garbage is left.
func (r *rig) checkCollected() {
	r.t.Helper()
	r.sweep()
	r.s.stats.pausedUntil = 0 // a pause only delays the next round
	r.sweep()
	last, st := "", r.s.State()
	require.NoError(r.t, r.s.eachVersion(tableVersions, "", "", func(key string, v *Version) bool {
		if st.table.resolveTimestamp(key, v, id.Key{}) && v.TS <= st.Threshold {
			assert.False(r.t, v.Deleted || key+"." == last, "%s is garbage at %d", formatVersion(key, v), st.Threshold)
			last = key + "."
		}
		return true
	}))
}

// Collection reads the blocks that have changed, and no others, whatever happens to the store between the change and its collection.
func TestCollectionFollowsChanges(t *testing.T) {
	const rows, changed = 20_000, 4
	for name, meanwhile := range map[string]func(r *rig){
		"compaction": (*rig).compact,
		"restart": func(r *rig) {
			require.NoError(r.t, r.s.Flush(r.t.Context(), r.index))
			r.crash()
		},
		"crash without the latest statistics": func(r *rig) {
			r.compact()
			r.crash()
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.putMany(0, rows, 1, strings.Repeat("x", 100))
			r.age()
			require.Zero(t, r.collect())
			r.compact()
			require.False(t, r.s.HasGarbageUpTo(hlc.Max))
			r.putMany(0, rows, rows/changed, "new")
			meanwhile(r)
			require.Less(t, stepsOf(func() {
				require.Zero(t, r.collect())
				require.Equal(t, []bool{false, true}, []bool{r.s.HasGarbageUpTo(r.closed), r.s.HasGarbageUpTo(r.closed + 1)})
				r.age()
				require.Equal(t, changed, r.collect())
			}), rows/10)
			r.age()
			meanwhile(r)
			require.Zero(t, stepsOf(func() { r.collect() }))
			require.False(t, r.s.HasGarbageUpTo(hlc.Max))
		})
	}
}

func TestBulkLoadIsNotSwept(t *testing.T) {
	r := newRig(t)
	r.must(r.header(1, 1), fillWith(packed("b", "1", "c", "2")))
	require.False(t, r.s.HasGarbageUpTo(hlc.Max))
}

// The versions of a large transaction are stored below its commit timestamp, and a round in between must not forget them.
func TestLateCommitIsCollected(t *testing.T) {
	r := newRig(t)
	r.apply(r.put(1, 5, "a", "old"))
	r.must(r.header(10, 10), provisional("new", "a"), conclude(10, 30))
	r.must(Header{Closed: 40})
	for ts, want := range []int{20: 0, 30: 1} {
		r.must(Header{}, threshold(hlc.Timestamp(ts)))
		require.Equal(t, want, r.sweep(), "at %d", ts)
	}
}

// A block with an old and a recent version passes the time filter at each threshold between them. It is still read only a few times.
func TestLongHistoryIsNotReadInEachRound(t *testing.T) {
	const rows, rounds = 5000, 200
	r := newRig(t)
	r.putMany(0, rows, 1, "old")
	r.age()
	r.collect()
	began := r.closed
	for i := range rounds {
		r.putMany(i, rows, 1000, "new")
	}
	r.compact()
	require.Less(t, stepsOf(func() {
		for i := range rounds / 2 {
			r.must(Header{}, threshold(began.Add(time.Duration(i)*time.Second)))
			r.collect()
		}
	}), 4*rows)
	r.age()
	r.checkCollected()
}

func TestRangeDeletionSparesConcurrentWrites(t *testing.T) {
	for name, key := range map[string]int{"between deleted keys": 101, "a deleted key": 100, "the first key": 0, "the last key": 198} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.putMany(0, 200, 2, "old")
			r.putMany(0, 200, 2, "")
			r.age()
			r.s.stats.changed.add(changedSpan{last: "z"})
			r.sweepAround(func() { r.putMany(key, key+1, 1, "new") })
			r.checkCollected()
			require.Equal(t, "new", r.get(rowKey(key), hlc.Max))
		})
	}
}

// Readers do not keep paying for what was collected. After a long run they never do, and after scattered garbage only for a while.
func TestReadersSkipCollectedVersions(t *testing.T) {
	const rows = 3000
	page := func(rd *Reader) error {
		found := 0
		_, err := rd.Scan("k", "l", hlc.Max, 0, func(string, *Version) bool {
			found++
			return found < 200
		})
		return err
	}
	tail := func(rd *Reader) error {
		_, err := rd.TailStart("k", "l", 200)
		return err
	}
	scatter := func(r *rig) {
		for first := 1; first < 10; first++ {
			r.putMany(first, rows, 10, "")
		}
	}
	for name, c := range map[string]struct {
		change func(*rig)
		read   func(*Reader) error
		reads  int
	}{
		"queue":              {func(r *rig) { r.putMany(0, rows-200, 1, "") }, page, 0},
		"behind a stuck job": {func(r *rig) { r.putMany(1, rows-200, 1, "") }, page, 0},
		"stack":              {func(r *rig) { r.putMany(200, rows, 1, "") }, tail, 0},
		"hot row": {func(r *rig) {
			for range 2000 {
				r.putMany(rows-1, rows, 1, "new")
			}
		}, tail, 0},
		"slow queue": {func(r *rig) {
			for i := 0; i < 400; i += 5 {
				r.putMany(i, i+5, 1, "")
				r.age()
				r.collect()
			}
		}, page, 1},
		"scattered":          {scatter, page, 100},
		"scattered backward": {scatter, tail, 100},
	} {
		for _, isCompacted := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/compacted=", isCompacted), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := newRig(t)
					r.putMany(0, rows, 1, "old")
					if isCompacted {
						r.compact()
					}
					c.change(r)
					r.age()
					r.collect()
					read := func() {
						time.Sleep(time.Second) // for the engine's background work
						rd, err := r.s.Reader()
						require.NoError(t, err)
						require.NoError(t, errors.Join(c.read(rd), rd.Close()))
					}
					for range c.reads {
						read()
					}
					require.Less(t, stepsOf(read), 300)
				})
			})
		}
	}
}

func TestCensusDoesNotDelayCollection(t *testing.T) {
	r, source := newRig(t), newRig(t)
	source.putMany(0, 1000, 1, "old")
	install(t, r.s, snapshot(t, source.s))
	r.index, r.closed = source.index, source.closed
	r.putMany(999, 1000, 1, "new")
	r.age()
	removed, ended, err := r.s.Sweep(10, all)
	require.NoError(t, err)
	require.Equal(t, []any{1, false}, []any{removed, ended})
}
