package txn_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/verify/isolation"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// A fillableFS is a file system that can be made to have no free space.
type fillableFS struct {
	full   atomic.Bool
	only   string       // applies to files whose names contain this; empty for all
	denied atomic.Int64 // failed writes
}

func (f *fillableFS) fs() vfs.FS {
	return errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		switch op.Kind {
		case errorfs.OpCreate, errorfs.OpFileWrite, errorfs.OpFileWriteAt, errorfs.OpFilePreallocate, errorfs.OpMkdirAll:
			if f.full.Load() && strings.Contains(op.Path, f.only) {
				f.denied.Add(1)
				return syscall.ENOSPC
			}
		}
		return nil
	}))
}

// Transactions continue while one replica of each shard has no free disk space, for its log or its
// rows. No transaction is lost or half applied afterwards.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	for name, only := range map[string]string{"all": "", "rows": "stores", "manifest": "stores/MANIFEST"} {
		virtualtime.Run(t, name, func(t *testing.T) { fillDisk(t, only) })
	}
}

func fillDisk(t *testing.T, only string) {
	const nodes, victim = 4, 2
	disks := make([]fillableFS, nodes)
	disk := &disks[victim-1]
	disk.only = only
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	o := worldOptions{nodes: nodes, shards: 4, participant: func(_ int, o *txn.Options) { o.Store.MemTableBytes = 256 << 10 }}
	o.local.FS = func(node int) (vfs.FS, string) { return disks[node-1].fs(), "node" }
	o.local.Node = func(_ int, o *cluster.Options) { lan(o) }
	w := boot(t, o)
	m := &listWorkload{w: w, keys: 12, faults: lostNodes, began: time.Now()}
	ctx, stop := context.WithCancel(t.Context())
	var work sync.WaitGroup
	for i := range 8 {
		rng := rand.New(rand.NewPCG(seed, uint64(i)))
		node := 1 + i%nodes
		if node == victim {
			node = 1
		}
		c := w.client(node, txn.ClientOptions{})
		work.Go(func() {
			for ctx.Err() == nil {
				m.runOne(contextWithin(t, 20*time.Second), c, i, rng)
			}
		})
	}
	more := func(n int64) {
		t.Helper()
		before := m.counts[isolation.Committed].Load()
		if !assert.Eventually(t, func() bool { return m.counts[isolation.Committed].Load() >= before+n }, 20*time.Second, time.Millisecond) {
			w.dump()
			disk.full.Store(false) // for Close
			t.FailNow()
		}
	}
	more(100)
	disk.full.Store(true)
	for until := time.Now().Add(20 * time.Second); disk.denied.Load() == 0; more(100) {
		require.True(t, time.Now().Before(until), "nothing was written")
	}
	more(200)
	t.Logf("node %d: %v", victim, w.Node(victim).Err())
	w.crash(victim)
	require.ErrorIs(t, w.start(contextWithin(t, 20*time.Second), victim), syscall.ENOSPC, "it is full yet")
	disk.full.Store(false)
	require.NoError(t, w.start(contextWithin(t, 20*time.Second), victim))
	more(200)
	stop()
	work.Wait()
	m.readAll(t)
	m.check(isolation.Serializable)
	w.agree()
}

// Requests that wait at a leader whose log can no longer be written move to the next leader,
// although the leader has no pending proposal for that shard.
func TestWaitersLeaveLeaderWithFullDisk(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		disks := make([]fillableFS, 3)
		o := worldOptions{nodes: 3, shards: 2}
		o.local.FS = func(node int) (vfs.FS, string) { return disks[node-1].fs(), "node" }
		o.local.Node = func(_ int, o *cluster.Options) { lan(o) }
		w := boot(t, o)
		leader, p := w.leader("00")
		number := 1 + slices.Index(w.Nodes(), leader)
		at, _ := leader.Locate("00")
		r, err := leader.Replica(at.Shard)
		require.NoError(t, err)
		_, waiting, err := p.HoldLatch(contextWithin(t, 20*time.Second), r, "00/key")
		require.NoError(t, err)
		put := func(key string) <-chan error {
			c, ended := w.client(1+number%3, txn.ClientOptions{}), make(chan error, 1)
			ctx := contextWithin(t, 20*time.Second)
			go func() {
				ended <- c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(key, nil) })
			}()
			return ended
		}
		waits := put("00/key")
		require.Eventually(t, func() bool { return waiting() > 0 }, 10*time.Second, time.Millisecond)
		disks[number-1].full.Store(true)
		defer disks[number-1].full.Store(false)
		require.NoError(t, <-put("90/key"))
		require.NoError(t, <-waits)
		require.ErrorIs(t, leader.Err(), syscall.ENOSPC)
		disks[number-1].full.Store(false)
		w.Crash(number)
	})
}
