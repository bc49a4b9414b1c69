package salvage

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A survivor is the copy of a node's directory that has applied its logs. Its engine must be closed.
type survivor struct {
	cluster  uint64
	node     txn.NodeID
	view     *meta.State
	engine   *mvcc.Engine
	closed   []mvcc.ClosedSpan
	replicas map[meta.ShardID]*replica
}

// A replica is a survivor's member of a shard's group.
type replica struct {
	shard.Header
	voters   []meta.Member
	applied  uint64
	isBehind bool // the store lacks entries that the replica has acknowledged
	lease    uint64
	store    *mvcc.Store
}

// replay applies the logs in the copy of a data directory, and adds the transactions in them to written. It then opens the stores without
// their node: a group of one voter would go on to apply entries while recovery writes to its store.
func replay(ctx context.Context, dir string, written writeSets) (*survivor, error) {
	var stores mvcc.Options
	n, err := cluster.Replay(ctx, cluster.Options{FS: vfs.Default, Dir: dir, Stores: func(fs vfs.FS, dir string) (shard.Stores, error) {
		stores = mvcc.Options{FS: fs, Dir: dir}
		return mvcc.Open(stores)
	}})
	if err != nil {
		return nil, err
	}
	s := &survivor{cluster: n.Cluster(), node: n.ID()}
	s.view, _ = n.View()
	s.replicas, err = flushReplicas(ctx, n, written)
	if err := errors.Join(err, n.Close()); err != nil {
		return nil, err
	}
	if s.engine, err = mvcc.Open(stores); err != nil {
		return nil, err
	}
	s.closed, _ = s.engine.ClosedSpans() // without a damaged file the backup is older, or lists the tables of idle shards as incomplete
	for id, r := range s.replicas {
		r.store = s.engine.Shard(id)
		if _, err := r.store.Open(); err != nil {
			return nil, errors.Join(err, s.engine.Close())
		}
		r.lease = r.store.State().Lease
	}
	return s, nil
}

// flushReplicas makes the stores of a node durable, and returns its replicas without them.
func flushReplicas(ctx context.Context, n *cluster.Node, written writeSets) (map[meta.ShardID]*replica, error) {
	replicas := map[meta.ShardID]*replica{}
	for _, g := range n.Host().Groups() {
		status, err := n.Host().Status(g)
		if err != nil || meta.ShardID(g) == meta.MetaShard {
			continue // a merge has removed it, or it has no rows
		}
		found := &replica{applied: status.Applied, isBehind: status.Err != nil || status.Applied < status.Last}
		for _, voter := range status.Voters {
			found.voters = append(found.voters, meta.Member{Member: voter})
		}
		replicas[meta.ShardID(g)] = found
		r, err := n.Replica(meta.ShardID(g))
		if err != nil || r.Header().Generation == 0 {
			continue // it has failed, or waits for its first snapshot
		}
		found.Header = *r.Header()
		err = n.Host().LoggedCommands(g, func(command []byte) {
			if _, command, ok := shard.ParseCommand(command); ok {
				mvcc.CommandTransactions(command, written.add)
			}
		})
		if err != nil && !slices.Contains(n.Host().Groups(), g) { // a merge has removed it meanwhile
			delete(replicas, r.Shard())
			continue
		}
		if store, ok := r.Store().(*mvcc.Store); ok && err == nil {
			err = store.Flush(ctx, store.Applied())
		}
		if err != nil {
			return nil, fmt.Errorf("shard %d: %w", g, err)
		}
	}
	return replicas, nil
}
