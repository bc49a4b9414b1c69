package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// clusterOptions configures a cluster in one process.
type clusterOptions struct {
	nodes    int // default 3
	groups   int // default 1
	replicas int // default 3
	// disk is "none" for a file system in memory, "sync" for a real log per node below dir, or
	// "shared" for one real log.
	disk string
	dir  string
	// net is "sim" or "tcp"; link configures the simulated network.
	net     string
	link    transport.Link
	marshal bool
	seed    uint64
	workers int
	// applyWorkers is set if a blocked machine must not block the others.
	applyWorkers int
	charge       func(consensus.Work) time.Duration
	// ownPools gives each node its own pool. fs and wire wrap a node's file system and transport.
	ownPools bool
	fs       func(i int, fs vfs.FS) vfs.FS
	totals   *diskTotals // set if the disks are counted
	wire     func(i int, t transport.Transport) transport.Transport
	options  func(*consensus.Options)
	raftlog  func(*raftlog.Options)
	network  func(*transport.NetworkOptions)
	tcp      func(*transport.TCPOptions)
}

// A cluster is a set of hosts, on one pool by default.
type cluster struct {
	tb    testing.TB
	opts  clusterOptions
	pools []*consensus.Pool // by node
	wire  *transport.Network
	disks []*raftlog.Disk // by node, or one
	fs    []vfs.FS        // by node
	hosts []*consensus.Host
	nets  []transport.Transport // by node
	addrs sync.Map              // NodeID -> address, of TCP
}

func newCluster(tb testing.TB, s clusterOptions) *cluster {
	tb.Helper()
	for _, d := range []struct {
		field *int
		value int
	}{{&s.nodes, 3}, {&s.groups, 1}, {&s.replicas, 3}} {
		if *d.field == 0 {
			*d.field = d.value
		}
	}
	c := &cluster{tb: tb, opts: s, nets: make([]transport.Transport, s.nodes)}
	for i := range s.nodes {
		if i > 0 && !s.ownPools {
			c.pools = append(c.pools, c.pools[0])
			continue
		}
		p, err := consensus.NewPool(consensus.PoolOptions{Workers: s.workers, ApplyWorkers: s.applyWorkers, Charge: s.charge})
		require.NoError(tb, err)
		c.pools = append(c.pools, p)
	}
	if s.net != "tcp" {
		o := transport.NetworkOptions{Seed: s.seed, Default: s.link, Marshal: s.marshal}
		if s.network != nil {
			s.network(&o)
		}
		c.wire = transport.NewNetwork(o)
	}
	c.hosts = make([]*consensus.Host, s.nodes)
	c.disks = make([]*raftlog.Disk, s.nodes)
	for i := range s.nodes {
		if s.durable() {
			c.fs = append(c.fs, vfs.Default)
		} else {
			c.fs = append(c.fs, vfs.NewMem())
		}
		if s.fs != nil {
			c.fs[i] = s.fs(i, c.fs[i])
		}
		c.start(i)
	}
	tb.Cleanup(c.close)
	// Each replica waits for its log, so thousands of groups are created concurrently.
	var work sync.WaitGroup
	creators := 1 + s.groups/100
	errs := make([]error, creators)
	for i := range creators {
		work.Go(func() {
			for g := i; g < s.groups && errs[i] == nil; g += creators {
				errs[i] = c.create(consensus.GroupID(g + 1))
			}
		})
	}
	work.Wait()
	require.NoError(tb, errors.Join(errs...))
	return c
}

// path returns the directory of node i.
func (c *cluster) path(i int) string {
	if c.opts.durable() {
		dir := filepath.Join(c.opts.dir, fmt.Sprintf("node%d", i+1))
		require.NoError(c.tb, os.MkdirAll(dir, 0o755))
		return dir
	}
	return ""
}

// start starts node i, also after a crash.
func (c *cluster) start(i int) {
	c.tb.Helper()
	fs, dir := c.fs[i], c.path(i)
	var log *raftlog.Log
	var err error
	switch c.opts.disk {
	case "shared":
		if c.disks[0] == nil {
			c.disks[0] = c.openDisk(fs, filepath.Join(c.opts.dir, "log"), false)
		}
		log, err = c.disks[0].Log(uint64(i + 1))
	default:
		c.disks[i] = c.openDisk(fs, fs.PathJoin(dir, "log"), c.opts.disk != "sync")
		log, err = c.disks[i].Log(1)
	}
	require.NoError(c.tb, err)
	c.nets[i] = c.transport(i)
	if c.opts.wire != nil {
		c.nets[i] = c.opts.wire(i, c.nets[i])
	}
	o := consensus.Options{
		Node: consensus.NodeID(i + 1), Log: log, Pool: c.pools[i], Net: c.nets[i],
		Machine: func(g consensus.GroupID) (consensus.StateMachine, error) {
			return kv.New(kv.Options{FS: fs, Dir: fs.PathJoin(dir, "kv", fmt.Sprint(g))})
		},
	}
	if c.opts.options != nil {
		c.opts.options(&o)
	}
	c.hosts[i], err = consensus.New(o)
	require.NoError(c.tb, err)
}

func (c *cluster) openDisk(fs vfs.FS, dir string, inline bool) *raftlog.Disk {
	o := raftlog.Options{Inline: inline}
	if inline {
		o.MaxSegmentBytes = 4 << 20
	}
	if c.opts.raftlog != nil {
		c.opts.raftlog(&o)
	}
	d, err := raftlog.OpenDisk(fs, dir, o)
	require.NoError(c.tb, err)
	return d
}

func (c *cluster) transport(i int) transport.Transport {
	id := consensus.NodeID(i + 1)
	if c.opts.net != "tcp" {
		return c.wire.Node(id)
	}
	o := transport.TCPOptions{
		Node: id, Cluster: 1,
		Resolve: func(n transport.NodeID) (string, error) {
			if a, ok := c.addrs.Load(n); ok {
				return a.(string), nil
			}
			return "", fmt.Errorf("node %d is unknown", n)
		},
	}
	if c.opts.tcp != nil {
		c.opts.tcp(&o)
	}
	t, err := transport.ListenTCP(o)
	require.NoError(c.tb, err)
	c.addrs.Store(id, t.Addr().String())
	return t
}

// create creates group g with replicas on consecutive nodes.
func (c *cluster) create(g consensus.GroupID) error {
	members := c.members(g)
	for _, m := range members {
		if err := c.hosts[m.Node-1].Create(g, m.Replica, consensus.Initial{Voters: members}); err != nil {
			return err
		}
	}
	return c.hosts[members[0].Node-1].Campaign(g)
}

func (c *cluster) members(g consensus.GroupID) []consensus.Member {
	var list []consensus.Member
	for r := range c.opts.replicas {
		n := (int(g) - 1 + r) % c.opts.nodes
		list = append(list, consensus.Member{Replica: consensus.ReplicaID(r + 1), Node: consensus.NodeID(n + 1)})
	}
	return list
}

// leader waits until g has a leader with a lease, and returns its host.
func (c *cluster) leader(g consensus.GroupID) *consensus.Host {
	c.tb.Helper()
	deadline := time.Now().Add(30 * time.Second)
	for time.Now().Before(deadline) {
		for _, h := range c.hosts {
			if h == nil {
				continue
			}
			if _, ok := h.Lease(g); ok {
				return h
			}
		}
		time.Sleep(time.Millisecond)
	}
	c.tb.Fatalf("group %d has no leader with a lease", g)
	return nil
}

// put proposes to the leader until the command is applied.
func (c *cluster) put(ctx context.Context, g consensus.GroupID, key, value string) {
	c.tb.Helper()
	data := kv.EncodePut(nil, []byte(key), []byte(value))
	for {
		_, err := c.leader(g).Propose(ctx, g, consensus.Command{Data: data})
		if err == nil {
			return
		}
		require.True(c.tb, errors.Is(err, consensus.ErrRejected), "put %s: %v", key, err)
	}
}

func (c *cluster) machine(i int, g consensus.GroupID) *kv.Machine {
	m, err := c.hosts[i].Machine(g)
	require.NoError(c.tb, err)
	return m.(*kv.Machine)
}

func (c *cluster) close() {
	for _, h := range c.hosts {
		if h != nil {
			require.NoError(c.tb, h.Close())
		}
	}
	for _, d := range c.disks {
		if d != nil {
			require.NoError(c.tb, d.Close())
		}
	}
	if c.wire != nil {
		require.NoError(c.tb, c.wire.Close())
	}
	for _, p := range c.pools {
		p.Close()
	}
}

// crash stops node i as a killed process would.
func (c *cluster) crash(i int) {
	c.hosts[i].Crash()
	c.hosts[i] = nil
	if c.opts.disk != "shared" {
		require.NoError(c.tb, c.disks[i].Close())
	}
}

// otherNodes returns all nodes except that of h.
func (c *cluster) otherNodes(h *consensus.Host) []consensus.NodeID {
	var list []consensus.NodeID
	for i := range c.hosts {
		if n := consensus.NodeID(i + 1); n != h.Node() {
			list = append(list, n)
		}
	}
	return list
}
