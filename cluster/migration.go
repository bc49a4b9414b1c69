package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// A directory of a format below meta.MinFormat migrates to the latest format before Start returns. No stored data is rewritten, because
// this program reads the objects and replays the commands of all formats. The migration only ensures that no older program sees what this
// one writes.
//
//  1. The node asks the others what they run, and waits for a majority. It has not opened its log or its stores, so it leaves the
//     directory unchanged if it finds an older program.
//  2. It writes the new format to its identity. From then on programs without that format refuse the directory.
//  3. It starts its replicas, and the leader of the meta group proposes meta.Migrate. That needs only a majority: a lost node
//     must not block the migration. An outdatedFilter isolates the absent nodes until they have done step 2.
//  4. Once its view has the new format, the node records its start and begins to serve.
//
// After a crash a node repeats the steps that its identity and its stored view do not show as done.

// serviceFormats exchanges the nodeFormats of two nodes. Releases up to 0.6.0 do not have it.
const serviceFormats = "cluster.formats"

// migrationRetryDelay is the time between two rounds of questions to the other nodes.
const migrationRetryDelay = 50 * time.Millisecond

// A migration is what a node knows about the formats of data directories. It is safe for concurrent use.
type migration struct {
	format      atomic.Uint64 // of this node's directory at its start, or after step 2
	directories sync.Map      // the format that each consensus.NodeID has reported
}

// A nodeFormats is what a node tells the others during a migration.
type nodeFormats struct {
	program   uint64 // the lowest format at which its program runs
	directory uint64 // in its identity
	cluster   uint64 // in its view
}

func (f nodeFormats) encode() []byte {
	return binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(nil, f.program), f.directory), f.cluster)
}

func decodeNodeFormats(b []byte) (nodeFormats, error) {
	r := codec.Read(b)
	f := nodeFormats{program: r.Uvarint(), directory: r.Uvarint(), cluster: r.Uvarint()}
	if r.Bad {
		return f, fmt.Errorf("cluster: %s: malformed message of %d bytes", serviceFormats, len(b))
	}
	return f, nil
}

// minFormat returns the lowest format at which this node runs.
func (n *Node) minFormat() uint64 { return n.o.Profile.Formats.Min }

// isOldFormat reports whether a cluster of a format must migrate. 0 is the format of a view that is still empty.
func (n *Node) isOldFormat(format uint64) bool { return format != 0 && format < n.minFormat() }

// hasLostView reports whether a member of a cluster has started without its stored view.
func (n *Node) hasLostView() bool { return n.id.Joined && n.view.state.Load().Format == 0 }

func (n *Node) ownFormats() nodeFormats {
	cluster := n.view.state.Load().Format // the identity has it too, see advanceView
	return nodeFormats{program: n.minFormat(), directory: max(n.migration.format.Load(), cluster), cluster: cluster}
}

// serveFormats records the formats of another node, and returns those of this one.
func (n *Node) serveFormats(_ context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
	f, err := decodeNodeFormats(req)
	if err != nil {
		return nil, err
	}
	n.recordFormats(from, f)
	return n.ownFormats().encode(), nil
}

// recordFormats records the format of another node's directory, which only grows.
func (n *Node) recordFormats(id consensus.NodeID, f nodeFormats) {
	for {
		known, loaded := n.migration.directories.LoadOrStore(id, f.directory)
		if !loaded || known.(uint64) >= f.directory || n.migration.directories.CompareAndSwap(id, known, f.directory) {
			return
		}
	}
}

// askFormats returns the formats of those nodes that answer.
func (n *Node) askFormats(ctx context.Context, nodes []*meta.Node) map[consensus.NodeID]nodeFormats {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	var mu sync.Mutex
	var work sync.WaitGroup
	answers := map[consensus.NodeID]nodeFormats{}
	for _, node := range nodes {
		if node.ID == n.id.Node {
			continue
		}
		work.Go(func() {
			f, err := n.formatsOf(ctx, node.ID)
			if err != nil {
				n.logger.Debug("cluster: a node did not report its formats", "peer", uint64(node.ID), "err", err)
				return
			}
			n.recordFormats(node.ID, f)
			mu.Lock()
			defer mu.Unlock()
			answers[node.ID] = f
		})
	}
	work.Wait()
	return answers
}

// formatsOf asks a node for its formats. For a release without serviceFormats it returns only the format in the node's view.
func (n *Node) formatsOf(ctx context.Context, id consensus.NodeID) (nodeFormats, error) {
	req := n.ownFormats().encode()
	b, err := n.net.Call(ctx, id, serviceFormats, req)
	if errors.Is(err, transport.ErrNoService) {
		var s *meta.State
		if s, err = n.viewOf(ctx, id); err != nil {
			return nodeFormats{}, err
		}
		// A node of this release registers serviceFormats before serviceWatch, and may have been starting at the first call.
		if b, err = n.net.Call(ctx, id, serviceFormats, req); errors.Is(err, transport.ErrNoService) {
			return nodeFormats{program: meta.FirstFormat, cluster: s.Format}, nil
		}
	}
	if err != nil {
		return nodeFormats{}, err
	}
	return decodeNodeFormats(b)
}

// viewOf returns the view of another node. All releases answer this request.
func (n *Node) viewOf(ctx context.Context, id consensus.NodeID) (*meta.State, error) {
	b, err := n.net.Call(ctx, id, serviceWatch, binary.AppendUvarint(nil, 0))
	if err != nil {
		return nil, err
	}
	d, err := meta.ParseDelta(b)
	if err != nil {
		return nil, err
	}
	return new(meta.State).Follow(d)
}

// migrateDirectory does steps 1 and 2.
func (n *Node) migrateDirectory(ctx context.Context) error {
	if n.hasLostView() && len(n.o.Join) > 0 { // it knows no peer, so it would count itself as a majority
		return fmt.Errorf("cluster: %w: node %d cannot migrate without its stored list of nodes: start its former version once, which fetches the list, "+
			"or let it rejoin with an empty directory if the others have migrated; the data directory is unchanged", meta.ErrFormat, n.id.Node)
	}
	var format uint64
	err := n.awaitMigration(ctx, func(answers map[consensus.NodeID]nodeFormats) bool {
		for _, f := range answers {
			format = max(format, f.cluster)
		}
		for _, reported := range n.migration.directories.Range { // also by nodes that the stored view lacks
			format = max(format, reported.(uint64))
		}
		// Another node has seen a majority, or this one has missed a Raise. After a Raise the way back to release 0.6.0 must stay open.
		if format >= n.minFormat() {
			format = min(format, n.o.Profile.Formats.Max) // the cluster refuses the start if its format is later
			return true
		}
		if !n.hasMajority(answers) {
			return false
		}
		format = n.o.Profile.Formats.Max
		return true
	})
	if err != nil {
		return fmt.Errorf("%w; the data directory is unchanged", err)
	}
	if err := n.updateIdentity(func(id *identity) { id.Format = format }); err != nil {
		return err
	}
	n.migration.format.Store(format)
	n.logger.Info("cluster: migrated the data directory", "dir", n.o.Dir, "from", n.id.Format, "to", format)
	return nil
}

// hasMajority reports whether this node and those that have answered are a majority of the meta group's voters. A majority of all nodes
// counts too, because the stored view may name former voters. A wrong guess only costs the way back to the older program.
func (n *Node) hasMajority(answers map[consensus.NodeID]nodeFormats) bool {
	s := n.view.state.Load()
	group, ok := s.Shard(meta.MetaShard)
	if !ok || 2*(len(answers)+1) > len(s.Nodes()) {
		return true
	}
	voters, present := 0, 0
	for _, m := range group.Members {
		if m.Learner {
			continue
		}
		voters++
		if _, answered := answers[m.Node]; answered || m.Node == n.id.Node {
			present++
		}
	}
	return 2*present > voters
}

// migrateCluster does step 3, and returns when the node's view has the new format.
func (n *Node) migrateCluster(ctx context.Context) error {
	if n.isFounder() { // the older program may have stopped before the cluster was created
		if _, err := n.Propose(ctx, n.initCommand()); err != nil {
			return err
		}
	}
	return n.awaitMigration(ctx, func(map[consensus.NodeID]nodeFormats) bool {
		if err := n.proposeMigration(ctx); err != nil {
			n.logger.Debug("cluster: the migration was not proposed; retrying", "err", err)
		}
		return n.view.state.Load().Format >= n.minFormat()
	})
}

// proposeMigration proposes meta.Migrate if this node leads the meta group, and the cluster still has an old format.
func (n *Node) proposeMigration(ctx context.Context) error {
	machine, ok := n.metaMachine()
	if !ok || !n.leadsMetaGroup() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	// The log may end with a Raise to format 6. Release 0.6.0 must then be able to replay all of it.
	if err := n.host.ReadIndex(ctx, metaGroup); err != nil {
		return err
	}
	c := &meta.Migrate{From: machine.State().Format, To: n.o.Profile.Formats.Max}
	if !n.isOldFormat(c.From) {
		return nil
	}
	_, err := n.host.Propose(ctx, metaGroup, consensus.Command{Data: meta.Encode(nil, c), Format: meta.RequiredFormat(c)})
	n.host.Expedite(metaGroup, 0) // the followers' replicas are their nodes' views
	return err
}

// awaitMigration asks the other nodes for their formats until isDone accepts their answers. It fails if an older program still runs
// the cluster at its old format.
func (n *Node) awaitMigration(ctx context.Context, isDone func(answers map[consensus.NodeID]nodeFormats) bool) error {
	var absent []consensus.NodeID // in the last complete round
	for warned := time.Now(); ; sleep(ctx, migrationRetryDelay) {
		nodes := n.view.state.Load().Nodes()
		answers := n.askFormats(ctx, nodes)
		if err := errors.Join(n.Err(), n.checkNoOlderProgram(answers)); err != nil {
			return err
		}
		if ctx.Err() != nil { // the round may have missed an older program
			return fmt.Errorf("cluster: node %d cannot migrate the storage format without a majority; nodes %v do not answer: start them with this version: %w",
				n.id.Node, absent, context.Cause(ctx))
		}
		if isDone(answers) {
			return nil
		}
		absent = nil
		for _, node := range nodes {
			if _, answered := answers[node.ID]; !answered && node.ID != n.id.Node {
				absent = append(absent, node.ID)
			}
		}
		if time.Since(warned) >= joinWarnInterval {
			warned = time.Now()
			n.logger.Warn("cluster: the migration of the storage format waits for a majority; start the other nodes with this version", "absent", absent)
		}
	}
}

// checkNoOlderProgram returns an error that wraps meta.ErrFormat if a node answers with an older program, and no node knows that the
// cluster has the new format. Once it has, such a node is either compatible or isolated.
func (n *Node) checkNoOlderProgram(answers map[consensus.NodeID]nodeFormats) error {
	s := n.view.state.Load()
	format := s.Format
	for _, f := range answers {
		format = max(format, f.cluster)
	}
	if format >= n.minFormat() {
		return nil
	}
	remedy := "stop all nodes and start this version on each, or first upgrade the cluster to release 0.6.0 and raise its format"
	if n.migration.format.Load() >= n.minFormat() { // the older program has started since step 1
		remedy = "this data directory has migrated already, so stop that node and start this version on all nodes"
	}
	for _, id := range slices.Sorted(maps.Keys(answers)) {
		if answers[id].program < n.minFormat() {
			address, _ := n.resolveAddress(id) // it has just answered
			return fmt.Errorf("cluster: %w: the cluster has storage format %d, this version needs %d or later, and node %d at %s still runs an older version: %s",
				meta.ErrFormat, format, n.minFormat(), id, address, remedy)
		}
	}
	return nil
}
