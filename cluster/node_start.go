package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/phantomdb/phantomdb/cluster/internal/piggyback"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
)

// checkIdentity returns an error if the directory belongs to another node than the options
// describe, or if it belongs to none and the options have neither Init nor Join.
func (o *Options) checkIdentity(id identity) error {
	switch {
	case id.Node == 0 && o.Init == 0 && len(o.Join) == 0:
		return fmt.Errorf("cluster: %s belongs to no node yet: expected Init, to create a cluster, or Join, to join one", o.Dir)
	case id.Node == 0:
		return nil
	case o.Init != 0 && o.Init != id.Cluster:
		return fmt.Errorf("cluster: %s belongs to node %d of cluster %#x, but Init is %#x: use another directory, or omit Init", o.Dir, id.Node, id.Cluster, o.Init)
	case o.Node != 0 && o.Node != id.Node:
		return fmt.Errorf("cluster: %s belongs to node %d of cluster %#x, but Node is %d: use the directory or the certificate of that node", o.Dir, id.Node, id.Cluster, o.Node)
	}
	return nil
}

// checkCluster returns an error if a node at Options.Join belongs to another cluster than the
// directory. It ignores nodes that do not answer, since a node that is a member already does not
// need them.
func (o *Options) checkCluster(ctx context.Context, id identity) error {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout/2)
	defer cancel()
	if id.Node == 0 {
		return nil
	}
	for _, addr := range o.Join {
		cluster, node, err := o.Wire.Who(ctx, addr)
		if err == nil && cluster != id.Cluster {
			return fmt.Errorf("cluster: %s belongs to node %d of cluster %#x, but the join address %s is node %d of cluster %#x: correct the address, or use an empty directory to join that cluster",
				o.Dir, id.Node, id.Cluster, addr, node, cluster)
		}
	}
	return nil
}

// startUp acquires an identity if the node has none, starts the Host, creates the meta group of a
// new cluster, migrates an old one, and starts the services and background tasks. It fails if the node was removed or its folder is a stale copy.
func (n *Node) startUp(ctx context.Context) error {
	if n.id.Request == 0 {
		n.id.Request = rand.Uint64() | 1 // identifies the node until it has an id
		if err := n.id.write(n.o.FS, n.o.Dir); err != nil {
			return err
		}
	}
	var err error
	if n.lost, err = readLostFolder(n.o.FS, n.o.Dir); err != nil {
		return err
	}
	n.view.init(n.o.FS, n.o.Dir)
	if n.id.Node == 0 {
		if err := n.acquireIdentity(ctx); err != nil {
			return err
		}
	}
	n.storedIdentity = n.id
	n.logger = n.logger.With("node", uint64(n.id.Node))
	if err := n.view.load(); err != nil {
		n.logger.Warn("cluster: cannot read the stored cluster state; fetching it from other nodes", "err", err)
	}
	if n.view.state.Load().Removed(n.id.Node) {
		return n.removedError()
	}
	if err := n.checkAlone(); err != nil {
		return err
	}
	if err := n.checkNotRunning(ctx); err != nil {
		return err
	}
	if n.id.Joined && len(n.o.Join) > 0 {
		n.background.Go(n.findMovedNodes)
	}
	n.migration.format.Store(n.id.Format)
	hasOldDirectory := n.isOldFormat(max(n.id.Format, meta.FirstFormat))
	migrates := hasOldDirectory || n.isOldFormat(n.view.state.Load().Format)
	if migrates || len(n.outdatedNodes()) > 0 || n.hasLostView() {
		if err := n.openTransport(true); err != nil {
			return err
		}
	}
	if hasOldDirectory {
		if err := n.migrateDirectory(ctx); err != nil {
			return err
		}
	}
	if err := n.startHost(); err != nil {
		return err
	}
	if n.isFounder() {
		if err := n.createMetaGroup(); err != nil {
			return err
		}
	}
	n.monitor = &livenessMonitor{n: n, started: time.Now()}
	n.loadMeter.n, n.loadMeter.measuredAt = n, time.Now()
	n.carrier = piggyback.New(n.host.Epoch(), n.servePiggybacked)
	n.registerServices()
	n.background.Go(n.announceAddress)
	n.background.Go(n.followMetaGroup)
	if migrates {
		if err := n.migrateCluster(ctx); err != nil {
			return err
		}
		n.logger.Info("cluster: migrated the cluster", "format", n.Format())
	}
	n.background.Go(n.watchOutdatedNodes)
	n.background.Go(n.registerStart)
	n.background.Go(n.reconcileReplicas)
	n.background.Go(n.sendReports)
	n.background.Go(n.abandonExpiredMerges)
	n.background.Go(n.rebalance)
	n.background.Go(n.splitAndMergeByLoad)
	n.background.Go(n.sendHeartbeats)
	n.background.Go(n.monitor.run)
	return nil
}

// isFounder reports whether this start must create the meta group. Node 1 must not do so again after it has rejoined with an empty
// directory, even if it stopped before the cluster had recorded that start: there would be two clusters with one identity.
func (n *Node) isFounder() bool { return n.o.Init != 0 && !n.id.Joined && len(n.lost.Replicas) == 0 }

// acquireIdentity joins a cluster or creates one, and stores the node's identity.
func (n *Node) acquireIdentity(ctx context.Context) error {
	identity := n.id
	if n.o.Init != 0 {
		identity.Cluster, identity.Node, identity.Format = n.o.Init, 1, n.o.Format
	} else {
		var err error
		if identity, err = n.join(ctx); err != nil {
			return err
		}
	}
	// The view comes first, because a node with an id no longer reads Options.Join.
	if err := n.view.save(); err != nil {
		return fmt.Errorf("cluster: store the view of the cluster: %w", err)
	}
	if err := identity.write(n.o.FS, n.o.Dir); err != nil {
		return err
	}
	n.id = identity
	return nil
}

// openTransport opens the node's transport, with an outdatedFilter if isFiltered.
func (n *Node) openTransport(isFiltered bool) error {
	net, address, err := n.o.Wire.Open(n.id.Cluster, n.id.Node, n.resolveAddress)
	if err != nil {
		return fmt.Errorf("cluster: node %d: %w", n.id.Node, err)
	}
	n.net, n.address = net, address
	if isFiltered {
		n.net = outdatedFilter{net, n}
	}
	n.handle(serviceFormats, n.serveFormats)
	return nil
}

// startHost opens the log, the stores and, unless it is open, the transport. It starts the Host, and closes n.opened.
func (n *Node) startHost() (err error) {
	disk := n.o.Disk
	if disk == nil {
		if disk, err = raftlog.OpenDisk(n.o.FS, n.o.FS.PathJoin(n.o.Dir, logFolderName), n.o.Log); err != nil {
			return fmt.Errorf("cluster: node %d: open the Raft log in %s: %w", n.id.Node, n.o.FS.PathJoin(n.o.Dir, logFolderName), err)
		}
		n.disk = disk
	}
	stores, err := n.o.Stores(n.o.FS, n.o.FS.PathJoin(n.o.Dir, "stores"))
	if err != nil {
		return fmt.Errorf("cluster: node %d: stores: %w", n.id.Node, err)
	}
	n.stores = stores // only now, since an error may come with a nil pointer in the interface
	log, err := disk.Log(uint64(n.id.Node))
	if err != nil {
		return fmt.Errorf("cluster: node %d: %w", n.id.Node, err)
	}
	if n.net == nil {
		if err := n.openTransport(false); err != nil {
			return errors.Join(err, log.Close())
		}
	}
	n.logMarks.disk, n.logMarks.reported = disk, map[consensus.NodeID]raftlog.Mark{}
	o := consensus.Options{Logger: n.o.Logger}
	if n.o.Consensus != nil {
		n.o.Consensus(&o)
	}
	n.catchUpTimeout = cmp.Or(3*o.SnapshotTimeout, defaultCatchUpTimeout)
	o.Node, o.Log, o.Net, o.Pool = n.id.Node, log, n.net, n.o.Pool
	o.MinEpoch = n.lost.Epoch + 1
	o.Machine, o.Events, o.Format = n.newStateMachine, n.handleHostEvent, meta.Format
	o.Frames, o.Admit = &n.logMarks, n.checkFolderIsCurrent
	o.HealthChecks = true
	n.host, err = consensus.New(o)
	if errors.Is(err, meta.ErrEpoch) || errors.Is(err, meta.ErrRemoved) {
		return err // of checkFolderIsCurrent, which names the node
	} else if err != nil {
		return fmt.Errorf("cluster: node %d: %w", n.id.Node, err)
	}
	close(n.opened)
	return nil
}

// newStateMachine creates the state machine of a group, for the Host. For a shard it gets the shard's store, and registers the
// machine in n.machines.
func (n *Node) newStateMachine(g consensus.GroupID) (consensus.StateMachine, error) {
	if g == metaGroup {
		return meta.New(kv.Options{FS: n.o.FS, Dir: n.o.FS.PathJoin(n.o.Dir, "meta"), Logger: n.o.Logger})
	}
	id := meta.ShardID(g)
	store, err := n.stores.Store(id)
	if err != nil {
		return nil, err
	}
	m := shard.New(shard.Options{
		Shard: id, Store: store, Neighbour: n.localMachine,
		Fork: func(child meta.ShardID, f *consensus.Fork, release func()) { n.forkReplica(id, child, f, release) },
	})
	n.machines.Store(id, m)
	return m, nil
}

// registerServices registers the handlers for requests of other nodes.
func (n *Node) registerServices() {
	for format := uint64(meta.FirstFormat); format <= meta.Format; format++ {
		n.handle(proposeService(format), n.servePropose)
	}
	n.handle(serviceWatch, n.serveWatch)
	n.handle(serviceJoin, n.serveJoin)
	n.handle(serviceShard, n.serveShard)
	n.handle(serviceAddress, n.serveAddress)
	n.handle(serviceLastStart, n.serveLastStart)
	n.handle(serviceHeartbeat, n.serveHeartbeat)
	n.handle(servicePing, n.servePing)
	n.handle(serviceProbe, n.serveProbe)
	n.handle(serviceLatest, n.serveLatest)
	n.handle(serviceLatestState, n.serveLatestState)
	n.handle(serviceLoads, n.serveLoads)
	n.handle(serviceSample, n.serveSample)
	n.net.Handle(serviceRelay, n.serveRelay)
	n.net.Handle(serviceRelayed, n.serveRelayed)
	for name, h := range n.o.NodeServices {
		n.handleNodeService(name, h)
	}
	for name, h := range n.o.Services {
		n.handleShardService(name, h)
	}
}

// initCommand returns the command by which the founder creates the cluster.
func (n *Node) initCommand() *meta.Init {
	return &meta.Init{Cluster: n.id.Cluster, Format: n.o.Format, Request: n.id.Request, Profile: n.o.Profile}
}

// registerStart records this start in the meta group, after creating the cluster if necessary, and
// closes n.joined. If the group refuses the start, it stops the node.
func (n *Node) registerStart() {
	if err := n.checkAddressIsFree(); err != nil {
		n.fail(err)
		close(n.joined)
		return
	}
	commands := []meta.Command{&meta.Start{
		Cluster: n.id.Cluster, Node: n.id.Node, Epoch: n.host.Epoch(), Nonce: rand.Uint64(), Address: n.address, Profile: n.o.Profile,
	}}
	if n.isFounder() {
		commands = append([]meta.Command{n.initCommand()}, commands...)
	}
	for _, c := range commands {
		if _, err := n.Propose(n.ctx, c); err != nil {
			if n.ctx.Err() == nil {
				n.fail(err)
				close(n.joined)
			}
			return
		}
	}
	if err := n.updateIdentity(func(id *identity) { id.Joined = true }); err != nil {
		n.fail(err)
	}
	close(n.joined)
}
