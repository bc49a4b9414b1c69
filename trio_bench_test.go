package phantomdb_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
)

// A trio is three complete nodes that communicate over sockets, each with its own log and store on this machine's disk.
type trio struct {
	nodes []*phantomdb.Node
	disks []*disk
}

// bootTrio boots nodes as users do, with less memory. They end with life.
func bootTrio(b *testing.B, life testing.TB) *trio {
	b.Helper()
	harness.Begin(b)
	t, dir, began := &trio{}, harness.DurableDir(b), time.Now()
	var join []string
	for i := range 3 {
		d := newDisk()
		n, err := phantomdb.Start(within(b, time.Minute), phantomdb.Options{
			Dir: filepath.Join(dir, fmt.Sprint("node", i+1)), FS: d, Join: join, MemoryBytes: 256 << 20,
			Wall: func() time.Time { return began.Add(time.Since(began)) }, // the machine's clock may be set during a benchmark
		})
		require.NoError(b, err)
		t.nodes, t.disks = append(t.nodes, n), append(t.disks, d)
		join = []string{t.nodes[0].Cluster().Address()}
	}
	life.Cleanup(func() {
		var work sync.WaitGroup
		for i, n := range t.nodes {
			t.disks[i].hold(false) // nodes close behind their compactions
			work.Go(func() { _ = n.Close() })
		}
		work.Wait()
	})
	return t
}

// run runs statements at the first node.
func (t *trio) run(b *testing.B, statements ...string) {
	b.Helper()
	s := t.nodes[0].Engine().Session()
	defer s.Close(b.Context())
	for _, sql := range statements {
		_, err := s.Run(within(b, time.Minute), sql)
		require.NoError(b, err, sql)
	}
}

// create creates a table, and returns the start keys of its shards.
func (t *trio) create(b *testing.B, table string) (starts []string) {
	b.Helper()
	before := t.shards(b)
	t.run(b, table)
	return slices.DeleteFunc(t.shards(b), func(start string) bool { return slices.Contains(before, start) })
}

// shards returns the start keys of the shards that have rows, in order.
func (t *trio) shards(b *testing.B) (starts []string) {
	b.Helper()
	s, err := t.nodes[0].Cluster().Latest(within(b, time.Minute))
	require.NoError(b, err)
	for _, sh := range s.Shards() {
		if sh.ID != meta.MetaShard {
			starts = append(starts, sh.Span.Start)
		}
	}
	slices.Sort(starts)
	return starts
}

// leader returns the shard that has a key, and the node that leads it, counted from 0: -1 if none is
// known to.
func (t *trio) leader(key string) (*meta.Shard, int) {
	s, _ := t.nodes[0].Cluster().View()
	sh, ok := s.Locate(key)
	if !ok {
		return nil, -1
	}
	return sh, slices.IndexFunc(t.nodes, func(n *phantomdb.Node) bool {
		return n.Cluster().Host().Leader(consensus.GroupID(sh.ID)).Node == n.Cluster().ID()
	})
}

// transferLeadership makes a node the leader of the shard of a key.
func (t *trio) transferLeadership(b *testing.B, key string, to int) {
	b.Helper()
	require.Eventually(b, func() bool {
		sh, from := t.leader(key)
		if from >= 0 && from != to {
			if m, ok := sh.On(t.nodes[to].Cluster().ID()); ok {
				_ = t.nodes[from].Cluster().Host().Transfer(b.Context(), consensus.GroupID(sh.ID), m.Replica)
			}
		}
		return from == to
	}, time.Minute, time.Millisecond)
}

// counters are the totals of all nodes.
func (t *trio) counters() (c harness.Counters) {
	for i, n := range t.nodes {
		c.Fsyncs += t.disks[i].syncs.Load()
		c.Elections += int64(n.Cluster().Host().Stats().Elections)
		for _, out := range n.Cluster().Traffic().Out {
			c.WireBytes += int64(out.Bytes)
			c.Messages += int64(out.Messages)
		}
	}
	return c
}

// A disk is the file system of one node. A benchmark can slow it down.
type disk struct {
	vfs.FS
	syncs atomic.Int64
	slow  atomic.Int64 // by how much a sync takes longer, in ns
	// compact is locked while held says that compactions are to wait when they write, and merging is
	// how many files they have under way.
	compact sync.RWMutex
	held    bool
	merging atomic.Int64
}

func newDisk() *disk {
	d := new(disk)
	d.FS = errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if k := op.Kind; k == errorfs.OpFileSync || k == errorfs.OpFileSyncData || k == errorfs.OpFileSyncTo {
			d.syncs.Add(1)
			time.Sleep(time.Duration(d.slow.Load()))
		}
		return nil
	}))
	return d
}

// Create implements vfs.FS.
func (d *disk) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if c != "pebble-compaction" {
		return d.FS.Create(name, c)
	}
	d.merging.Add(1)
	f, err := d.FS.Create(name, c)
	if err != nil {
		d.merging.Add(-1)
		return nil, err
	}
	return &merged{f, d}, nil
}

// A merged file is one that a compaction writes.
type merged struct {
	vfs.File
	d *disk
}

func (f *merged) Write(p []byte) (int, error) {
	f.d.compact.RLock()
	defer f.d.compact.RUnlock()
	return f.File.Write(p)
}

func (f *merged) Close() error {
	defer f.d.merging.Add(-1)
	return f.File.Close()
}

// hold pauses or resumes compactions. It is for one goroutine.
func (d *disk) hold(yes bool) {
	if yes == d.held {
		return
	}
	if d.held = yes; yes {
		d.compact.Lock()
	} else {
		d.compact.Unlock()
	}
}
