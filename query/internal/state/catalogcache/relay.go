package catalogcache

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// If each node renewed its leases from the catalog, that would take it several requests, and the catalog's leaseholder would work in
// proportion to the cluster. But a lease only rests on a fact about a timestamp, which is as true on any node: see observation. So the
// leaseholder reads the catalog, and the other nodes get the fact by one call: from the leaseholder in a small cluster, and from their
// parent in a binary tree in a large one.
//
// The tree has no state. A node that gets no answer, or one that it cannot use, reads the catalog itself.

const (
	// maxNodesWithoutTree is the size of a cluster up to which all nodes ask the leaseholder.
	maxNodesWithoutTree = 4
	// The nodes up to lastFounder tend to have the meta group, so they come last in the tree.
	lastFounder = 5
	// maxRelayPause bounds how long a node asks no other after failures, so that its renewals do not all wait first.
	maxRelayPause = 2 * time.Second
	relayTopic    = "catalog observation"
)

// An observation says that a database's catalog had a version, some gates and no lease barrier at a timestamp. The catalog's shard has
// recorded the read, so a later barrier commits above it.
type observation struct {
	at           hlc.Timestamp
	version      uint64
	gates        []txn.Row
	rolesVersion uint64
	// directoryVersion is that of the database list, 0 if the list is missing or has a lease barrier.
	directoryVersion uint64
	made             time.Time // by this node's monotonic clock
}

func (o *observation) encode() []byte {
	var b []byte
	for _, v := range [...]uint64{uint64(o.at), o.version, o.rolesVersion, o.directoryVersion, uint64(time.Since(o.made)), uint64(len(o.gates))} {
		b = binary.AppendUvarint(b, v)
	}
	for _, g := range o.gates {
		b = binary.AppendUvarint(codec.AppendBytes(codec.AppendText(b, g.Key), g.Value), uint64(g.TS))
	}
	return b
}

func decodeObservation(b []byte) (*observation, error) {
	r := codec.Read(b)
	o := &observation{at: hlc.Timestamp(r.Uvarint()), version: r.Uvarint(), rolesVersion: r.Uvarint(), directoryVersion: r.Uvarint()}
	o.made = time.Now().Add(-time.Duration(r.Uvarint()))
	for range r.Count(len(r.Rest)) {
		o.gates = append(o.gates, txn.Row{Key: r.Text(len(r.Rest)), Value: slices.Clone(r.Bytes(len(r.Rest))), TS: hlc.Timestamp(r.Uvarint())})
	}
	if err := r.End(); err != nil {
		return nil, fmt.Errorf("query: %s of %d bytes: %w", relayTopic, len(b), err)
	}
	return o, nil
}

// A relay has a node's latest observations.
type relay struct {
	started time.Time // an observation within a lease of that may precede an announcement from before the node's start

	mu           sync.Mutex
	databases    map[uint32]*relayedDatabase   // guarded by mu; by ID
	announced    hlc.Timestamp                 // guarded by mu; see NoteAnnouncement
	roles        atomic.Pointer[catalog.Roles] // those of the last readObservation, so that the next reads only their version
	pausedUntil  time.Time                     // guarded by mu
	firstFailure time.Time                     // guarded by mu; of the requests since the last answer
}

// A relayedDatabase lets the node and its children share a request.
type relayedDatabase struct {
	token  chan struct{} // holds a token during the request
	latest *observation  // guarded by token
	gotAt  time.Time     // guarded by token; when latest arrived
	usedAt time.Time     // guarded by relay.mu
}

// use returns the state of a database. It forgets those of dropped or idle ones.
func (r *relay) use(id uint32) *relayedDatabase {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if r.databases[id] == nil {
		for other, state := range r.databases {
			if now.Sub(state.usedAt) > keepFor {
				delete(r.databases, other)
			}
		}
		r.databases[id] = &relayedDatabase{token: make(chan struct{}, 1)}
	}
	r.databases[id].usedAt = now
	return r.databases[id]
}

// noteFailure pauses the requests for as long as they have been failing. A failover of the catalog fails those of all nodes at once, and
// with a fixed pause all would go on reading from its new leaseholder.
func (r *relay) noteFailure() {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if r.firstFailure.IsZero() {
		r.firstFailure = now
	}
	r.pausedUntil = now.Add(min(now.Sub(r.firstFailure), maxRelayPause))
}

func (r *relay) noteAnswer() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.firstFailure = time.Time{}
}

func (r *relay) isPaused() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Now().Before(r.pausedUntil)
}

// NoteAnnouncement makes the node use no observation from before a change was announced. It must precede the calls of GiveUpLease: these
// miss a database that the node opens just afterwards, for which another node may still have an observation without the barrier.
func (c *Cluster) NoteAnnouncement(at hlc.Timestamp) {
	c.relay.mu.Lock()
	defer c.relay.mu.Unlock()
	c.relay.announced = max(c.relay.announced, at)
}

func (r *relay) isOutdated(o *observation, leaseLength time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return o.at <= r.announced || o.made.Sub(r.started) < leaseLength
}

// upstream returns the node to ask for an observation, and whether that is as the catalog's leaseholder. It returns 0 if this node must
// read the catalog.
func (c *Cluster) upstream() (node txn.NodeID, asLeaseholder bool) {
	self := c.runner.Node.ID()
	leader, _ := c.runner.Node.LeaderOf(catalog.Home)
	if leader == self {
		return 0, false
	}
	if view, _ := c.runner.Node.View(); view.NodeCount() > maxNodesWithoutTree {
		if parent := parentOf(self, view.Nodes()); parent != 0 {
			return parent, false
		}
	}
	return leader, true
}

// parentOf returns the nearest live ancestor of a node in the tree, or 0. nodes must be sorted by ID.
//
// The tree is a binary heap in one fixed order, so nodes with different views form no cycle. A node that joins is a leaf, and one that
// fails keeps its place, so neither changes the parents of more than a few others.
func parentOf(self txn.NodeID, nodes []*meta.Node) txn.NodeID {
	founders := slices.IndexFunc(nodes, func(n *meta.Node) bool { return n.ID > lastFounder })
	if founders > 0 {
		nodes = slices.Concat(nodes[founders:], nodes[:founders])
	}
	for i := slices.IndexFunc(nodes, func(n *meta.Node) bool { return n.ID == self }); i > 0; {
		if i = (i - 1) / 2; nodes[i].Condition == meta.Live {
			return nodes[i].ID
		}
	}
	return 0
}

// observe returns a recent observation of a database: this node's last one, another node's, or a new one. It is nil if the catalog has a
// lease barrier.
func (c *Cluster) observe(ctx context.Context, id uint32) (o *observation, err error) {
	state := c.relay.use(id)
	wait := account.Begin(ctx)
	select {
	case state.token <- struct{}{}:
		wait.End(account.OtherNodes)
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	defer func() { <-state.token }()
	// A lease from an older one might not last until the next renewal. The age counts from its arrival: after a slow request, each caller
	// that has waited for it would otherwise repeat it.
	if last := state.latest; last != nil && time.Since(state.gotAt) < c.renewalInterval()/4 {
		return last, nil
	}
	defer func() { state.gotAt = time.Now() }()
	c.switchToLongLeases(ctx)
	if node, asLeaseholder := c.upstream(); node != 0 && !c.relay.isPaused() {
		if state.latest, err = c.requestObservation(ctx, node, id, asLeaseholder); err == nil {
			c.relay.noteAnswer()
			return state.latest, nil
		}
		if ctx.Err() != nil { // the other node is not at fault
			return nil, err
		}
		c.relay.noteFailure()
	}
	state.latest, err = c.readObservation(ctx, id)
	return state.latest, err
}

// requestObservation asks another node. The request is the ID of the database, and whether that node is asked as the leaseholder. The
// answer is empty if the catalog has a lease barrier.
func (c *Cluster) requestObservation(ctx context.Context, node txn.NodeID, id uint32, asLeaseholder bool) (*observation, error) {
	ctx, cancel := context.WithTimeout(ctx, (c.leaseLength()-c.renewalInterval())/2) // the last lease then still covers a read of the catalog
	defer cancel()
	answers, err := c.runner.Client.CallNode(ctx, node, relayTopic, codec.AppendBool(binary.AppendUvarint(nil, uint64(id)), asLeaseholder))
	switch {
	case err != nil:
		return nil, err
	case len(answers) == 0:
		return nil, fmt.Errorf("query: node %d has not started its engine yet", node)
	case len(answers[0]) == 0:
		return nil, nil
	}
	return decodeObservation(answers[0])
}

// serveObservation answers requestObservation.
func (c *Cluster) serveObservation(ctx context.Context, request []byte) ([]byte, error) {
	r := codec.Read(request)
	id, asLeaseholder := r.Uvarint(), r.Bool()
	if r.End() != nil || id > math.MaxUint32 {
		return nil, fmt.Errorf("query: malformed request %x for a %s", request, relayTopic)
	}
	// This node would ask its parent, whose request may be waiting for this one.
	if leader, _ := c.runner.Node.LeaderOf(catalog.Home); asLeaseholder && leader != c.runner.Node.ID() {
		return nil, fmt.Errorf("query: node %d does not lead the catalog", c.runner.Node.ID())
	}
	ctx, cancel := context.WithTimeout(ctx, c.leaseLength())
	defer cancel()
	o, err := c.observe(ctx, uint32(id))
	if o == nil {
		return nil, err
	}
	return o.encode(), nil
}

// readObservation reads one from the catalog. It is nil if that has a lease barrier, or is dropped. The node need not have the database open.
func (c *Cluster) readObservation(ctx context.Context, id uint32) (found *observation, _ error) {
	err := c.runner.Run(ctx, renewalOptions, func(tx *txn.Tx) error {
		found = nil
		o, root := &observation{at: tx.At(), made: time.Now()}, catalog.RootOf(id)
		_, err := root.Load(ctx, tx, func(version uint64) *catalog.Schema {
			o.version = version
			return new(catalog.Schema) // so that it reads no definitions
		})
		if err != nil {
			return err
		}
		if err := c.observeCluster(ctx, tx, o); err != nil {
			return err
		}
		barriers, gates, err := root.BarriersAndGates(ctx, tx)
		if err == nil && len(barriers) == 0 && tx.At() == o.at { // it may have moved past a change, and past the removal of its barrier
			o.gates, found = gates, o
		}
		return err
	})
	if err != nil && !errors.Is(err, catalog.ErrDropped) { // an error would make the nodes do without the tree for all databases
		return nil, err
	}
	return found, nil
}

// observeCluster adds the roles and the database list to an observation.
func (c *Cluster) observeCluster(ctx context.Context, tx *txn.Tx, o *observation) error {
	roles, err := catalog.LoadRoles(ctx, tx, c.relay.roles.Load())
	if err != nil {
		return err
	}
	c.relay.roles.Store(roles)
	o.rolesVersion = roles.Version
	dir, err := c.loadDirectory(ctx, tx)
	if err != nil {
		return err
	}
	barriers, _, err := catalog.Cluster.BarriersAndGates(ctx, tx)
	if len(barriers) == 0 {
		o.directoryVersion = dir.Version
	}
	return err
}

// renewByRelay renews what an observation of a database confirms: the roles, the lease of the database list, and that of the schema. It
// reports which leases it has renewed. For the others the caller must read the catalog.
func (c *Cluster) renewByRelay(ctx context.Context, d *Database) (schema, directory bool) {
	root, began := d.Root(), time.Now()
	if c.runner.IsSingleNode() {
		return false, false
	}
	o, _ := c.observe(ctx, root.ID()) // the caller meets the error again
	if o == nil || c.relay.isOutdated(o, c.leaseLengthAt(o.at)) {
		return false, false
	}
	// The age of an observation lacks the time that the answers took, which this call has waited for. If it has not, the timestamp shows it.
	age := max(time.Since(o.made)+time.Since(began), c.runner.Client.ClusterTime().Sub(o.at.Time()))
	c.confirmRoles(o.rolesVersion, time.Now().Add(-age))
	if dir := c.LastDirectory(); dir != nil && dir.Version == o.directoryVersion { // a cached list has a version above 0
		beginLease(&c.directories, c, dir, o.at)
		directory = true
	}
	if s := d.SchemaOfVersion(o.version); s != nil && d.Locks.Gates.Observe(o.gates, o.at) == nil {
		beginLease(&d.leases, c, s, o.at)
		schema = true
	}
	return schema, directory
}
