package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/folder"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// An oldCluster has format 3, and a shard with a replica on each node. The real data of each release is in TestDataOfReleases.
type oldCluster struct {
	*cluster.Local
	shard   meta.ShardID
	disks   []*vfs.MemFS
	formats []meta.Range // of the program that each node starts next; zero for this one
	join    []string     // of node 3, unless it is nil
	writes  atomic.Int64
	onWrite atomic.Pointer[func()] // is called before each change of a disk
}

var (
	release3 = meta.Range{Min: 1, Max: 3}
	release6 = meta.Range{Min: 1, Max: 6}
)

func newOldCluster(t *testing.T, nodes int, program meta.Range) *oldCluster {
	c := new(oldCluster)
	for range nodes {
		c.disks, c.formats = append(c.disks, vfs.NewCrashableMem()), append(c.formats, program)
	}
	c.Local = newCluster(t, nodes, func(o *cluster.LocalOptions) {
		o.Node = func(i int, o *cluster.Options) {
			neverDead(i, o)
			o.Node = consensus.NodeID(i)
			if i == 3 && c.join != nil {
				o.Join = c.join
			}
			o.FS = errorfs.Wrap(c.disks[i-1], errorfs.InjectorFunc(c.observe))
			if o.Profile.Formats = c.formats[i-1]; o.Profile.Formats.Min == 1 {
				o.Format, o.Wire = 3, oldWire{o.Wire}
			}
		}
	})
	for _, disk := range c.disks {
		require.NoError(t, folder.Sync(disk, "/")) // the owner of a node makes its directory durable
	}
	var err error
	c.shard, err = c.Node(1).CreateShard(within(t, time.Minute), cluster.ShardSpec{})
	require.NoError(t, err)
	if nodes > 1 {
		await(t, c.Local, "all replicas", isStable)
	}
	put(t, c.Local, c.shard, "k", "old")
	time.Sleep(5 * time.Second) // of virtual time, in which the nodes store their views
	return c
}

// An oldWire opens transports without the service for formats, which no release has.
type oldWire struct{ cluster.Wire }

type oldTransport struct{ transport.Transport }

func (w oldWire) Open(id uint64, node consensus.NodeID, resolve func(consensus.NodeID) (string, error)) (transport.Transport, string, error) {
	tr, address, err := w.Wire.Open(id, node, resolve)
	return oldTransport{tr}, address, err
}

func (t oldTransport) Handle(service string, h transport.Handler) {
	if service != "cluster.formats" {
		t.Transport.Handle(service, h)
	}
}

func (c *oldCluster) observe(op errorfs.Op) error {
	if op.Kind.ReadOrWrite() == errorfs.OpIsRead || op.Kind == errorfs.OpMkdirAll {
		return nil
	}
	if op.Kind != errorfs.OpFileSync {
		c.writes.Add(1)
	}
	if f := c.onWrite.Load(); f != nil {
		(*f)()
	}
	return nil
}

// recordCrashes collects what all disks have synced before each write, until onWrite is reset.
func (c *oldCluster) recordCrashes() *[][]*vfs.MemFS {
	var mu sync.Mutex // no write begins while the disks are copied
	var crashes [][]*vfs.MemFS
	c.onWrite.Store(new(func() {
		mu.Lock()
		defer mu.Unlock()
		var disks []*vfs.MemFS
		for _, disk := range c.disks {
			disks = append(disks, disk.CrashClone(vfs.CrashCloneCfg{}))
		}
		crashes = append(crashes, disks)
	}))
	return &crashes
}

func (c *oldCluster) stopAll() {
	for i := range c.disks {
		if c.Node(i+1) != nil {
			c.Crash(i + 1)
		}
	}
}

// startNew starts some nodes concurrently with this program, and waits until the cluster has recorded their starts.
func (c *oldCluster) startNew(ctx context.Context, nodes ...int) error {
	errs := make([]error, len(nodes))
	var work sync.WaitGroup
	for k, i := range nodes {
		c.formats[i-1] = meta.Range{}
		work.Go(func() { errs[k] = c.Start(ctx, i) })
	}
	work.Wait()
	for k, i := range nodes {
		if errs[k] == nil {
			errs[k] = c.Node(i).Joined(ctx)
		}
	}
	return errors.Join(errs...)
}

// requireMigrated requires that the running nodes have a format and the old data, and accept writes.
func (c *oldCluster) requireMigrated(t *testing.T, format uint64) {
	t.Helper()
	for _, n := range c.Nodes() {
		s, _ := n.View()
		require.Equal(t, format, s.Format)
		text, err := readTestFile(c.disks[n.ID()-1], "node/identity.json")
		require.NoError(t, err)
		require.Contains(t, text, fmt.Sprintf(`"Format": %d`, format))
	}
	put(t, c.Local, c.shard, "other", "new")
	value, err := read(within(t, time.Minute), c.Nodes()[0], "k")
	require.NoError(t, err)
	require.Equal(t, "old", value)
}

// The power fails on all nodes before any one write of a migration. The next start completes the migration.
func TestMigrationSurvivesCrashes(t *testing.T) {
	for _, nodes := range [][]int{{1}, {1, 2, 3}} {
		t.Run(fmt.Sprint("nodes=", len(nodes)), func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				c := newOldCluster(t, len(nodes), release3)
				c.stopAll()
				crashes := c.recordCrashes()
				require.NoError(t, c.startNew(within(t, time.Minute), nodes...))
				c.onWrite.Store(nil)
				c.requireMigrated(t, meta.Format)
				c.stopAll()
				require.NotEmpty(t, *crashes)
				for _, c.disks = range *crashes {
					require.NoError(t, c.startNew(within(t, time.Minute), nodes...))
					c.requireMigrated(t, meta.Format)
					c.stopAll()
				}
			})
		})
	}
}

// The older program has crashed at any write while it created its cluster. This one completes the creation.
func TestMigrationOfUnfinishedCluster(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newOldCluster(t, 1, release3)
		c.stopAll()
		c.disks[0] = vfs.NewCrashableMem()
		require.NoError(t, c.disks[0].MkdirAll("node", 0o755))
		require.NoError(t, folder.Sync(c.disks[0], "/"))
		crashes := c.recordCrashes()
		require.NoError(t, c.Start(within(t, time.Minute), 1))
		c.onWrite.Store(nil)
		c.stopAll()
		for _, c.disks = range *crashes {
			require.NoError(t, c.startNew(within(t, time.Minute), 1))
			await(t, c.Local, "the latest format", func(s *meta.State) bool { return s.Format == meta.Format })
			c.stopAll()
		}
	})
}

// A node refuses to migrate while an older program runs, even one that supports the new format. It changes nothing, so it can go back.
func TestMigrationRefusesRollingUpgrade(t *testing.T) {
	for _, program := range []meta.Range{release3, release6} {
		for _, upgraded := range [][]int{{3}, {2, 3}} {
			t.Run(fmt.Sprintf("program=%d/upgraded=%d", program.Max, len(upgraded)), func(t *testing.T) {
				virtualtime.Test(t, func(t *testing.T) {
					c := newOldCluster(t, 3, program)
					var before []string
					for _, i := range upgraded {
						c.Crash(i)
						before = append(before, c.disks[i-1].String())
					}
					err := c.startNew(within(t, time.Minute), upgraded...)
					require.ErrorIs(t, err, meta.ErrFormat)
					require.ErrorContains(t, err, "the cluster has storage format 3, this version needs 6 or later, and node 1 at")
					require.ErrorContains(t, err, "stop all nodes")
					require.Len(t, c.Nodes(), 3-len(upgraded))
					for k, i := range upgraded {
						require.Equal(t, before[k], c.disks[i-1].String())
						text, err := readTestFile(c.disks[i-1], "node/identity.json")
						require.NoError(t, err)
						require.Contains(t, text, `"Format": 3`)
						c.formats[i-1] = program
						require.NoError(t, c.Start(within(t, time.Minute), i))
					}
					put(t, c.Local, c.shard, "k", "still old")
					s, err := c.Node(1).Latest(within(t, time.Minute))
					require.NoError(t, err)
					require.EqualValues(t, 3, s.Format)
				})
			})
		}
	}
}

func TestMigrationWaitsForMajority(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newOldCluster(t, 3, release3)
		c.stopAll()
		before := c.writes.Load()
		err := c.startNew(within(t, time.Minute), 2)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "nodes [1 3] do not answer")
		require.ErrorContains(t, err, "the data directory is unchanged")
		require.Equal(t, before, c.writes.Load())
	})
}

// Without its list of nodes, a node cannot find out whether an older program runs.
func TestMigrationNeedsStoredView(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newOldCluster(t, 3, release3)
		c.Crash(3)
		require.NoError(t, c.disks[2].Remove("node/cluster.book"))
		err := c.startNew(within(t, time.Minute), 3)
		require.ErrorIs(t, err, meta.ErrFormat)
		require.ErrorContains(t, err, "start its former version once")

		c.formats[2] = release3
		require.NoError(t, c.Start(within(t, time.Minute), 3))
		require.NoError(t, c.Node(3).Joined(within(t, time.Minute)))
		time.Sleep(5 * time.Second) // of virtual time, in which the node stores its view
		c.stopAll()
		require.NoError(t, c.startNew(within(t, time.Minute), 1, 2, 3))
		c.requireMigrated(t, meta.Format)
	})
}

// A lost node does not block the migration. It is refused with the older program. With this one it catches up, even if the cluster needs
// its vote to record that.
func TestMigrationWithLostNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newOldCluster(t, 3, release3)
		c.stopAll()
		require.NoError(t, c.startNew(within(t, time.Minute), 2, 3))
		c.requireMigrated(t, meta.Format)
		s, err := c.Node(2).Latest(within(t, time.Minute))
		require.NoError(t, err)
		require.Equal(t, []string{"node 1 has not migrated: start it with this version, or remove it"}, cluster.UpgradeOf(s).Missing())

		require.NoError(t, c.Start(within(t, time.Minute), 1))
		err = c.Node(1).Joined(within(t, time.Minute))
		require.ErrorIs(t, err, meta.ErrFormat)
		require.ErrorContains(t, err, "upgrade the node's binary first")
		c.Crash(1)

		c.Crash(3)
		require.NoError(t, c.startNew(within(t, time.Minute), 1))
		c.requireMigrated(t, meta.Format)
	})
}

// A node that has lost its directory before the migration rejoins with an empty one.
func TestRejoinAfterMigration(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newOldCluster(t, 3, release3)
		c.stopAll()
		require.NoError(t, c.startNew(within(t, time.Minute), 1, 2))
		c.disks[2] = vfs.NewCrashableMem()
		require.NoError(t, c.startNew(within(t, time.Minute), 3))
		await(t, c.Local, "all nodes", allLive(3))
		c.requireMigrated(t, meta.Format)
	})
}

// It may start before the others have a majority, and then finds no service for joins.
func TestRejoinDuringMigration(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newOldCluster(t, 3, release3)
		c.join = []string{c.Node(1).Address()}
		c.stopAll()
		c.disks[2] = vfs.NewCrashableMem()
		early := make(chan error)
		go func() { early <- c.startNew(within(t, time.Minute), 1, 3) }()
		time.Sleep(2 * time.Second) // of virtual time, in which node 3 asks node 1
		require.NoError(t, errors.Join(c.startNew(within(t, time.Minute), 2), <-early))
		await(t, c.Local, "all nodes", allLive(3))
		c.requireMigrated(t, meta.Format)
	})
}

// An older program that runs behind a partition during the migration never gets an entry of the new format, and stops.
func TestMigrationIsolatesOlderProgram(t *testing.T) {
	for _, program := range []meta.Range{release3, release6} {
		t.Run(fmt.Sprint("program=", program.Max), func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				c := newOldCluster(t, 3, program)
				old := c.Node(1)
				isolate(c.Local, old)
				c.Crash(2)
				c.Crash(3)
				require.NoError(t, c.startNew(within(t, time.Minute), 2, 3))
				before, err := old.Host().Status(consensus.GroupID(c.shard))
				require.NoError(t, err)
				c.Network().Heal()
				for ctx := within(t, time.Minute); old.Err() == nil; time.Sleep(time.Millisecond) { // checks each state until it stops
					require.NoError(t, ctx.Err(), "the older program still runs")
					if status, err := old.Host().Status(consensus.GroupID(c.shard)); err == nil { // it may just have stopped
						require.Equal(t, before.Applied, status.Applied)
					}
					s, _ := old.View()
					require.EqualValues(t, 3, s.Format)
				}
				require.ErrorContains(t, old.Err(), "restart it")
				c.Crash(1)
				require.NoError(t, c.startNew(within(t, time.Minute), 1))
				c.requireMigrated(t, meta.Format)
			})
		})
	}
}

// A node that was cut off when release 0.6.0 raised the format takes part in a rolling upgrade from that release. The format stays 6.
func TestMigrationAfterMissedRaise(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newOldCluster(t, 3, release6)
		moveLeader(t, c.Local, meta.MetaShard, c.Node(1))
		isolate(c.Local, c.Node(3))
		require.NoError(t, c.Node(1).Raise(within(t, time.Minute), meta.MinFormat)) // before node 3 is suspect
		time.Sleep(time.Second)                                                     // of virtual time, in which node 2 learns of the raise
		c.Crash(3)
		c.Network().Heal()
		require.NoError(t, c.startNew(within(t, time.Minute), 3))
		c.requireMigrated(t, meta.MinFormat)
	})
}
