package raftlog_test

import (
	"errors"
	"runtime"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/harness"
)

// A groupWriter appends batches to one group and truncates its log.
type groupWriter struct {
	g       *raftlog.Group
	next    uint64
	batch   int
	keep    uint64
	data    []byte
	entries []*pb.Entry
	done    writeDone
}

func newWriter(tb testing.TB, l *raftlog.Log, g raftlog.GroupID, batch, size int) *groupWriter {
	return &groupWriter{
		g: create(tb, l, g, 1), next: 1, batch: batch, keep: uint64(max(64, 4<<20/size)),
		data: make([]byte, size), entries: make([]*pb.Entry, batch), done: make(writeDone, 1),
	}
}

// append allocates the entries of a batch together, as a decoder does, and appends them.
func (w *groupWriter) append(done raftlog.Completion) {
	slab := make([]struct {
		entry       pb.Entry
		index, term uint64
	}, w.batch)
	for i := range slab {
		s := &slab[i]
		s.index, s.term = w.next, 1
		s.entry.Index, s.entry.Term, s.entry.Data = &s.index, &s.term, w.data
		w.entries[i] = &s.entry
		w.next++
	}
	w.g.Append(nil, w.entries, done)
	if w.next%w.keep < uint64(w.batch) && w.next > w.keep {
		w.g.Truncate(w.next - w.keep)
	}
}

func counters(d *raftlog.Disk) func() harness.Counters {
	return func() harness.Counters {
		s := d.Stats()
		return harness.Counters{Fsyncs: s.Syncs + s.PrepareSyncs, DiskBytes: s.Bytes + s.PreparedBytes}
	}
}

// grownLogs returns a function that gives each case of parent an empty log on a grown disk.
func grownLogs(parent *testing.B) func(*testing.B) (*raftlog.Disk, *raftlog.Log) {
	grown, owner := harness.Share(parent, openGrownLog), uint64(0)
	return func(b *testing.B) (*raftlog.Disk, *raftlog.Log) {
		d := grown(b, struct{}{})
		owner++
		return d, logOf(b, d, owner)
	}
}

// openGrownLog opens a log on a real disk and writes until it recycles segments. A new log
// preallocates files, which would make the result depend on the length of the run.
func openGrownLog(b *testing.B, life testing.TB, _ struct{}) *raftlog.Disk {
	b.Helper()
	const segment, owner = 16 << 20, 1 << 32
	d := open(b, vfs.Default, harness.DurableDir(b), raftlog.Options{MinSegmentBytes: segment, MaxSegmentBytes: segment})
	life.Cleanup(func() { require.NoError(life, d.Close()) })
	l := logOf(b, d, owner)
	w := newWriter(b, l, 1, 1, 1<<20)
	w.keep = 1
	for st := d.Stats(); st.SegmentsRetired < 2 || st.SegmentsRecycled < 2; st = d.Stats() {
		if w.next > 1<<10 {
			b.Fatalf("no segment was used again: %+v", st)
		}
		w.append(w.done)
		require.NoError(b, <-w.done)
	}
	removeLog(b, l, w)
	return d
}

// removeLog destroys the groups of a log and closes it, so that its segments can be recycled.
func removeLog(b *testing.B, l *raftlog.Log, writers ...*groupWriter) {
	b.Helper()
	for _, w := range writers {
		w.g.Destroy(w.done)
	}
	for _, w := range writers {
		require.NoError(b, <-w.done)
	}
	require.NoError(b, l.Close())
}

// entrySizes returns the sizes of entries to measure. The quick mode has large entries in the benchmarks of Propose.
func entrySizes() []int {
	if harness.Quick() {
		return []int{128}
	}
	return []int{128, 8192}
}

// BenchmarkAppend measures the cost of durability per entry for growing batches. An operation is a
// batch.
//
//	go test -run='^$' -bench=Append/ -count=10 ./consensus/raftlog
func BenchmarkAppend(b *testing.B) {
	newLog := grownLogs(b)
	for _, size := range entrySizes() {
		for _, batch := range harness.Points([]int{1, 256}, []int{1, 16, 256}) {
			b.Run(harness.Name("disk", harness.DiskLabel("sync"), "batch", batch, "size", size), func(b *testing.B) {
				d, l := newLog(b)
				w := newWriter(b, l, 1, batch, size)
				harness.Run(b, harness.Spec{Counters: counters(d)}, func(*harness.Client) error {
					w.append(w.done)
					return <-w.done
				})
				b.ReportMetric(float64(b.N*batch)/b.Elapsed().Seconds(), "entries/s")
				removeLog(b, l, w)
			})
		}
	}
}

// BenchmarkAppendGroups measures how many groups share a sync. Each client appends to a group of
// its own.
//
//	go test -run='^$' -bench=AppendGroups -count=10 ./consensus/raftlog
func BenchmarkAppendGroups(b *testing.B) {
	newLog := grownLogs(b)
	for _, groups := range []int{1, 48} {
		b.Run(harness.Name("disk", harness.DiskLabel("sync"), "groups", groups, "size", 128), func(b *testing.B) {
			d, l := newLog(b)
			var writers []*groupWriter
			for g := range groups {
				writers = append(writers, newWriter(b, l, raftlog.GroupID(g), 1, 128))
			}
			harness.Run(b, harness.Spec{Clients: groups, Counters: counters(d)}, func(c *harness.Client) error {
				w := writers[c.ID]
				w.append(w.done)
				return <-w.done
			})
			removeLog(b, l, writers...)
		})
	}
}

// entries is a number of entries and their size.
type entries struct{ batch, size int }

// BenchmarkEncode measures the processor time of an append without a disk, including the creation
// of its entries. An operation is a batch.
//
//	go test -run='^$' -bench=Encode -count=10 ./consensus/raftlog
func BenchmarkEncode(b *testing.B) {
	for _, c := range harness.Points([]entries{{1, 128}}, []entries{{1, 128}, {256, 128}, {1, 8192}}) {
		b.Run(harness.Name("batch", c.batch, "size", c.size), func(b *testing.B) {
			d := open(b, vfs.NewMem(), "log", raftlog.Options{Inline: true, MaxSegmentBytes: 4 << 20})
			w := newWriter(b, logOf(b, d, 1), 1, c.batch, c.size)
			harness.Micro(b, func() error {
				w.append(nil)
				if d.Buffered() > 1<<20 {
					return d.Flush()
				}
				return nil
			})
			require.NoError(b, d.Close())
		})
	}
}

// BenchmarkOpen measures how fast a log is recovered. An operation is an open.
//
//	go test -run='^$' -bench=Open -count=10 ./consensus/raftlog
func BenchmarkOpen(b *testing.B) {
	total := int64(1 << 30)
	if harness.Quick() {
		total = 128 << 20
	}
	for _, size := range entrySizes() {
		b.Run(harness.Name("size", size), func(b *testing.B) {
			dir := harness.Dir(b)
			d := open(b, vfs.Default, dir, raftlog.Options{})
			w := newWriter(b, logOf(b, d, 1), 1, 64, size)
			w.keep = 1 << 62
			for d.Stats().Bytes < total {
				w.append(nil) // a sync for each batch would take longer than the measurement
				require.NoError(b, d.Flush())
			}
			w.append(w.done)
			require.NoError(b, <-w.done)
			bytes := d.Stats().Bytes
			require.NoError(b, d.Close())
			d, w = nil, nil
			runtime.GC()
			b.SetBytes(bytes)
			harness.Run(b, harness.Spec{Warmup: 1}, func(*harness.Client) error {
				d, err := raftlog.OpenDisk(vfs.Default, dir, raftlog.Options{})
				return errors.Join(err, d.Close())
			})
		})
	}
}

// An idle group takes little memory, since a process may have thousands.
func TestIdleHeap(t *testing.T) {
	const groups = 20_000
	d := open(t, vfs.NewMem(), "log", raftlog.Options{Inline: true, CacheBytes: 1})
	l := logOf(t, d, 1)
	keep := make([]*raftlog.Group, groups)
	before := heap()
	for i := range keep {
		g, err := l.Create(raftlog.GroupID(i+1), 1, 1, 1, nil, nil)
		require.NoError(t, err)
		g.Append(hard(2, 1, 1), []*pb.Entry{entry(2, 2, "")}, nil)
		keep[i] = g
		if i%1000 == 0 {
			require.NoError(t, d.Flush())
		}
	}
	require.NoError(t, d.Flush())
	disk := d.Stats().DiskBytes // files in memory are on the heap too
	per := (heap() - before - disk) / groups
	t.Logf("%d bytes of heap per group", per)
	require.Less(t, per, int64(600))
	runtime.KeepAlive(keep)
	require.NoError(t, d.Close())
}

func heap() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// An append makes at most one allocation on average.
func TestAppendAllocations(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector allocates")
	}
	d := open(t, vfs.NewMem(), "log", raftlog.Options{Inline: true, MaxSegmentBytes: 1 << 20})
	g := create(t, logOf(t, d, 1), 1, 1)
	entries := make([]*pb.Entry, 5000)
	for i := range entries {
		entries[i] = entry(uint64(i+1), 1, string(make([]byte, 1000)))
	}
	i := 0
	allocs := testing.AllocsPerRun(4000, func() {
		g.Append(nil, entries[i:i+1], nil)
		if i++; i%100 == 0 {
			require.NoError(t, d.Flush())
		}
	})
	require.LessOrEqual(t, allocs, 1.0)
	require.NoError(t, d.Close())
}
