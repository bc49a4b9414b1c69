package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// replayPatience is how long Replay waits for replicas that apply nothing. A merge can wait for ever for a neighbour that lacks entries.
const replayPatience = 10 * time.Second

// Replay starts a node that reaches no other, and returns when its replicas have applied all entries of their logs, committed or not. That
// saves what a survivor of a lost majority has. Options.Dir must be a copy: the directory must never join its cluster again. Options.Wire,
// Options.Pool and the formats of Options.Profile are ignored.
func Replay(ctx context.Context, o Options) (*Node, error) {
	id, err := readIdentity(o.FS, o.Dir)
	if err != nil {
		return nil, err
	}
	if !id.Joined {
		return nil, errors.New("cluster: the directory does not belong to a node that has joined a cluster")
	}
	ends, err := commitLogs(&o, id.Node)
	if err != nil {
		return nil, fmt.Errorf("cluster: node %d: read the Raft log: %w", id.Node, err)
	}
	if o.Pool, err = consensus.NewPool(consensus.PoolOptions{}); err != nil {
		return nil, err
	}
	network := transport.NewNetwork(transport.NetworkOptions{})
	o.Wire = &Sim{Network: network}
	o.Profile.Formats = meta.Range{Min: meta.FirstFormat, Max: meta.Format} // a migration would wait for a majority
	release := func() {
		_ = network.Close() // it has carried nothing
		o.Pool.Close()
	}
	n, err := Start(ctx, o)
	if err != nil {
		release()
		return nil, err
	}
	go func() {
		<-n.closed
		release()
	}()
	if err := n.awaitApplied(ctx, ends); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// commitLogs raises the commit index of each group to its last entry, and returns these indexes.
func commitLogs(o *Options, node consensus.NodeID) (ends map[consensus.GroupID]uint64, err error) {
	disk, err := raftlog.OpenDisk(o.FS, o.FS.PathJoin(o.Dir, logFolderName), o.Log)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, disk.Close()) }()
	log, err := disk.Log(uint64(node))
	if err != nil {
		return nil, err
	}
	ends = map[consensus.GroupID]uint64{}
	for _, info := range log.Groups() {
		g, err := log.Group(info.Group)
		if err != nil {
			continue // it was destroyed
		}
		last, _ := g.LastIndex() // which cannot fail
		if state := g.HardState(); state.GetCommit() < last {
			g.Append(&pb.HardState{Term: new(state.GetTerm()), Vote: new(state.GetVote()), Commit: &last}, nil, nil)
		}
		ends[info.Group] = last
	}
	return ends, errors.Join(disk.Flush(), log.Close())
}

// awaitApplied waits until each group has applied its log, has stopped or is gone, and the splits among the entries are complete.
func (n *Node) awaitApplied(ctx context.Context, ends map[consensus.GroupID]uint64) error {
	for before, progress := uint64(0), time.Now(); time.Since(progress) < replayPatience; sleep(ctx, pollInterval) {
		if err := errors.Join(context.Cause(ctx), n.Err()); err != nil {
			return err
		}
		var missing uint64
		for g, end := range ends {
			if st, err := n.host.Status(g); err == nil && st.Err == nil && st.Applied < end {
				missing += end - st.Applied
			}
		}
		if missing += uint64(n.splitReplicas.count()); missing == 0 {
			break
		}
		if missing != before {
			before, progress = missing, time.Now()
		}
	}
	return nil
}
