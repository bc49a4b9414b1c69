package cluster

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
)

// A node that starts from an old copy of its folder has forgotten votes and acknowledged entries,
// so that Raft could elect a leader without committed entries. Before it votes, a node therefore
// checks that its folder is current:
//
//   - It contacts its last known address, where the original may still run.
//   - It asks the other nodes for its last epoch, and for the durable end of its log when they
//     last heard of it. That end never moves back, not even in a crash.
//
// The node starts if no other node answers, as after an outage of the whole cluster. So a stale
// copy is not detected if every node that heard from the original has restarted since and the
// original has not. Copies of all folders that were made while all nodes were stopped start.

// logMarks attaches the durable end of the node's log to every node heartbeat, and records those of
// other nodes. It implements consensus.HeartbeatHooks.
type logMarks struct {
	disk *raftlog.Disk

	mu       sync.Mutex
	reported map[consensus.NodeID]raftlog.Mark // guarded by mu
}

const logMarkVersion = 1

// appendLogMark encodes the end of a log in 17 bytes, little-endian:
//
//	version | id of the log | segment | offset
func appendLogMark(b []byte, m raftlog.Mark) []byte {
	b = binary.LittleEndian.AppendUint64(append(b, logMarkVersion), m.Log)
	return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(b, m.Segment), m.Offset)
}

func decodeLogMark(b []byte) (raftlog.Mark, error) {
	if len(b) != 17 || b[0] != logMarkVersion {
		return raftlog.Mark{}, fmt.Errorf("cluster: log mark %x is malformed", b)
	}
	le := binary.LittleEndian
	return raftlog.Mark{Log: le.Uint64(b[1:]), Segment: le.Uint32(b[9:]), Offset: le.Uint32(b[13:])}, nil
}

// Attach implements consensus.HeartbeatHooks.
func (m *logMarks) Attach(_ consensus.NodeID, buf []byte) []byte {
	return appendLogMark(buf, m.disk.Durable())
}

// Arrived implements consensus.HeartbeatHooks.
func (m *logMarks) Arrived(from consensus.NodeID, _ uint64, payload []byte) {
	at, err := decodeLogMark(payload)
	if err != nil {
		return // the format of a later version
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reported[from] = at
}

const serviceLastStart = "cluster.past"

// staleCheckTimeout is how long a node waits for the others at its start. Nodes that are down
// refuse the connection at once. The timeout only matters for silent hosts, and a shorter one could
// skip a busy node whose answer would reveal a stale folder.
const staleCheckTimeout = 3 * time.Second

// lastStartRemoved is the answer of serviceLastStart to a removed node.
const lastStartRemoved = "removed"

// serveLastStart tells a node its last epoch known here and the last known end of its log, or that
// it was removed.
func (n *Node) serveLastStart(_ context.Context, from consensus.NodeID, _ []byte) ([]byte, error) {
	if n.view.state.Load().Removed(from) {
		return []byte(lastStartRemoved), nil
	}
	var epoch uint64
	if node, ok := n.view.state.Load().Node(from); ok {
		epoch = node.Epoch
	}
	n.logMarks.mu.Lock()
	defer n.logMarks.mu.Unlock()
	return appendLogMark(binary.AppendUvarint(nil, epoch), n.logMarks.reported[from]), nil
}

// checkNotRunning returns an error if the node already runs from another folder.
func (n *Node) checkNotRunning(ctx context.Context) error {
	self, ok := n.view.state.Load().Node(n.id.Node)
	if !ok || self.Address == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout/2)
	defer cancel()
	cluster, node, err := n.o.Wire.Who(ctx, self.Address)
	if err != nil || cluster != n.id.Cluster || node != n.id.Node {
		return nil
	}
	return n.staleFolder("node %d is already running at %s", node, self.Address)
}

// checkFolderIsCurrent returns an error if another node knows a later epoch of this node, a later
// end of its log, or its removal.
func (n *Node) checkFolderIsCurrent(epoch uint64) error {
	ctx, cancel := context.WithTimeout(n.ctx, staleCheckTimeout)
	defer cancel()
	end := n.logMarks.disk.Durable()
	nodes := n.view.state.Load().Nodes()
	refused := make(chan error, len(nodes))
	var work sync.WaitGroup
	for _, other := range nodes {
		if other.ID == n.id.Node || other.Address == "" {
			continue
		}
		work.Go(func() {
			b, err := n.net.Call(ctx, other.ID, serviceLastStart, nil)
			if err != nil {
				return
			}
			last, k := binary.Uvarint(b)
			reported, err := decodeLogMark(b[max(k, 0):])
			switch {
			case string(b) == lastStartRemoved:
				refused <- n.removedError()
			case err != nil:
				n.logger.Debug("cluster: malformed answer about the last start", "from", uint64(other.ID), "err", err)
			case last >= epoch:
				refused <- n.staleFolder("it would start epoch %d, but node %d has already seen epoch %d", epoch, other.ID, last)
			case end.Before(reported):
				refused <- n.staleFolder("its Raft log ends at %v, but node %d has seen it reach %v", end, other.ID, reported)
			}
		})
	}
	work.Wait()
	select {
	case err := <-refused:
		return err
	default:
		return nil
	}
}

// staleFolder returns a *staleFolderError for this node's data folder. format and args give the evidence that it is outdated.
func (n *Node) staleFolder(format string, args ...any) error {
	return &staleFolderError{dir: n.o.Dir, node: n.id.Node, evidence: fmt.Sprintf(format, args...)}
}

// A staleFolderError reports a data folder that is an outdated copy. It wraps meta.ErrEpoch.
type staleFolderError struct {
	dir      string
	node     consensus.NodeID
	evidence string
}

func (e *staleFolderError) Error() string {
	return fmt.Sprintf("cluster: data directory %s is a stale copy for node %d: %s; start the node with its current directory, or with an empty one to rejoin the cluster",
		e.dir, e.node, e.evidence)
}

func (e *staleFolderError) Unwrap() error { return meta.ErrEpoch }
