package raftlog_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// crashOnce writes and crashes during a file operation or between two flushes.
func (r *modelTest) crashOnce() {
	clone, loose := (*vfs.MemFS)(nil), map[string][][2]int64(nil)
	acked := 0
	countdown := r.rng.IntN(40)
	r.hook.before = func() {
		if countdown--; countdown == 0 {
			clone, loose, acked = r.clone(), maps.Clone(r.hook.unsynced), r.acked
		}
	}
	for range 12 + r.rng.IntN(12) {
		r.step()
		if r.rng.IntN(3) == 0 {
			r.ok(r.flush(), "flush")
		}
		if clone != nil {
			break
		}
		if r.rng.IntN(60) == 0 {
			r.crashOwner(r.rng.Uint64N(rigOwners))
		}
	}
	if clone == nil {
		clone, loose, acked = r.clone(), r.hook.unsynced, r.acked
	}
	r.hook.before = nil
	s := r.disk.Stats()
	r.retired += s.SegmentsRetired
	r.rewritten += s.RewrittenBytes
	r.readBack += s.ReadBytes
	r.damage(clone, loose)
	r.fs, r.hook = clone, nil
	if r.rng.IntN(4) == 0 {
		r.crashWhileOpening()
	}
	r.open()
	r.dropDurable(acked)
	r.matchPrefix()
}

// crashWhileOpening cuts the power again during recovery.
func (r *modelTest) crashWhileOpening() {
	h := &hookFS{FS: r.fs}
	clone, countdown := (*vfs.MemFS)(nil), r.rng.IntN(8)
	h.before = func() {
		if countdown--; countdown == 0 {
			clone = r.clone()
		}
	}
	r.hook = h
	d := open(r.t, h, "log", r.opts)
	if h.before = nil; clone != nil {
		r.fs = clone
	} else {
		r.ok(d.Close(), "close")
	}
}

func (r *modelTest) clone() *vfs.MemFS {
	return r.fs.CrashClone(vfs.CrashCloneCfg{
		UnsyncedDataPercent: []int{0, 30, 70, 100}[r.rng.IntN(4)],
		RNG:                 rand.New(rand.NewPCG(r.rng.Uint64(), 2)),
	})
}

// damage flips bits and zeroes parts of the unsynced ranges. A disk may also tear within a block.
func (r *modelTest) damage(fs *vfs.MemFS, loose map[string][][2]int64) {
	for _, name := range slices.Sorted(maps.Keys(loose)) { // sorted, so that a seed is reproducible
		ranges := loose[name]
		if !strings.HasSuffix(name, ".seg") || r.rng.IntN(2) == 0 {
			continue
		}
		if _, err := fs.Stat(name); err != nil {
			continue // the file name was lost
		}
		b := readFile(r.t, fs, name)
		for _, rg := range ranges {
			rg[1] = min(rg[1], int64(len(b)))
			if rg[0] >= rg[1] {
				continue
			}
			at := rg[0] + r.rng.Int64N(rg[1]-rg[0])
			switch r.rng.IntN(3) {
			case 0:
				b[at] ^= 1 << r.rng.IntN(8)
			case 1:
				clear(b[at:rg[1]])
			case 2:
				if rg[1] == int64(len(b)) {
					b = b[:at]
				}
			}
		}
		writeFile(r.t, fs, name, b)
	}
}

// matchPrefix finds the prefix of ops that recovery has kept. It must include all acknowledged
// ones.
func (r *modelTest) matchPrefix() {
	got := r.contents()
	m := maps.Clone(r.base)
	for n := 0; ; n++ {
		if digest(m) == got {
			r.ops, r.now = nil, m
			r.base = maps.Clone(m)
			r.acked, r.flushed = r.seq, r.seq
			return
		}
		if n == len(r.ops) {
			break
		}
		op := r.ops[n]
		m[op.key] = op.apply(m[op.key])
	}
	r.t.Fatalf("seed %d: recovery kept no prefix of %d writes after the acknowledged ones:\nacknowledged %s\nall %s\ngot %s",
		r.seed, len(r.ops), digest(r.base), digest(r.now), got)
}

// Whenever the power fails, and whatever happens to unsynced blocks, no acknowledged write is lost
// and no truncated one returns.
func TestCrash(t *testing.T) {
	const cycles = 110
	chains := uint64(slowtest.Rounds(4, 12))
	if harness.CurrentMode() == harness.ModeStandard {
		chains = 100
	}
	first := harness.Seed()
	t.Logf("seeds %d to %d; PHANTOM_SEED=%d repeats them", first, first+chains-1, first)
	var retired, rewritten, readBack int64
	for seed := first; seed < first+chains; seed++ {
		r := newModelTest(t, seed)
		for range cycles {
			r.crashOnce()
		}
		r.check("at the end")
		require.NoError(t, r.disk.Close())
		retired, rewritten, readBack = retired+r.retired, rewritten+r.rewritten, readBack+r.readBack
	}
	t.Logf("%d crashes, %d segments retired, %d bytes rewritten, %d read back", int(chains)*cycles, retired, rewritten, readBack)
	require.Positive(t, retired, "the test must reach garbage collection")
	require.Positive(t, rewritten, "the test must rewrite records")
}

// A crashed owner gets no Completion, neither for buffered writes nor for those being written.
func TestCrashedOwnerGetsNoCompletion(t *testing.T) {
	for _, way := range []string{"buffered", "in flight"} {
		fs := &hookFS{FS: vfs.NewMem()}
		d := open(t, fs, "log", small)
		l, other := logOf(t, d, 1), create(t, logOf(t, d, 2), 1, 1)
		g := create(t, l, 1, 1)
		require.NoError(t, d.Flush())
		done, theirs := make(writeDone, 1), make(writeDone, 1)
		g.Append(nil, []*pb.Entry{entry(1, 1, "a")}, done)
		other.Append(nil, []*pb.Entry{entry(1, 1, "a")}, theirs)
		if way == "buffered" {
			l.Crash()
		} else {
			fs.before = atCall(1, l.Crash)
		}
		require.NoError(t, d.Flush())
		fs.before = nil
		require.Empty(t, done, way)
		require.NoError(t, <-theirs)
		last, err := groupOf(t, logOf(t, d, 1), 1).LastIndex()
		require.NoError(t, err)
		require.Equal(t, way == "in flight", last == 1, way)
		g.Append(nil, []*pb.Entry{entry(2, 1, "stray")}, done)
		require.Empty(t, done, "a write after the crash has no effect and calls no Completion")
		require.NoError(t, d.Flush())
		require.NoError(t, d.Close())
	}
}

// A group of a closed owner does not read segments that may be recycled.
func TestReadAfterCrash(t *testing.T) {
	o := small
	o.CacheBytes = 1
	d := open(t, vfs.NewMem(), "log", o)
	l := logOf(t, d, 1)
	g := create(t, l, 1, 1)
	fill(t, d, g, 2)
	l.Crash()
	_, err := g.Entries(1, 2, 1)
	require.ErrorIs(t, err, raftlog.ErrClosed)
	require.NoError(t, d.Close())
}

// atCall returns a function that calls f at its n-th call.
func atCall(n int, f func()) func() {
	return func() {
		if n--; n == 0 {
			f()
		}
	}
}
