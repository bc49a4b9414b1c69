package server

import (
	"context"
	"errors"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

const (
	// recountRest is for how many times its duration a recount keeps the node from beginning the next.
	recountRest = 4
	// sizeCommandTimeout bounds the wait for one shard's log, during which no other shard is recounted.
	sizeCommandTimeout = 5 * time.Second
)

// recountSizes corrects the sizes of this node's replicas, one at a time, whenever maintenance has found one that needs it. A recount reads
// a whole shard, for which the other maintenance must not wait.
func (p *Participant) recountSizes(requested <-chan struct{}) {
	for {
		select {
		case <-requested:
		case <-p.ctx.Done():
			return
		}
		p.ForEachReplica(func(r *cluster.Replica, store *mvcc.Store) {
			if !isRecountDue(r, store) {
				return
			}
			began := time.Now()
			if _, err := Recount(p.ctx, r, store); err != nil && p.ctx.Err() == nil {
				p.o.Logger.Warn("txn: cannot count the bytes of a shard; retrying", "shard", uint64(r.Shard()), "err", err)
			}
			tasks.Sleep(p.ctx, recountRest*time.Since(began))
		})
	}
}

// isRecountDue reports whether this node must correct the size of a replica. Only the leader does.
func isRecountDue(r *cluster.Replica, store *mvcc.Store) bool {
	if store.IsSizeReplicated() && !store.NeedsRecount(r.Header().Span) {
		return false
	}
	_, leads := r.Holds()
	return leads
}

// Recount reads a replica and corrects its size, which it makes replicated state in a store of an earlier release. ok is false if
// the shard or its leader has changed meanwhile.
func Recount(ctx context.Context, r *cluster.Replica, store *mvcc.Store) (ok bool, err error) {
	h := r.Header()
	// These commands need no Leaseholder: the generation guards the span, and the store refuses a count that another has overtaken.
	propose := func(command []byte) bool {
		ctx, cancel := context.WithTimeout(ctx, sizeCommandTimeout)
		defer cancel()
		result, err := r.Propose(ctx, h.Generation, consensus.Command{Data: command})
		if err != nil {
			return false
		}
		answer, err := mvcc.ParseAnswer(result)
		return err == nil && answer.Verdict == mvcc.Done
	}
	if !store.IsSizeReplicated() && !propose(mvcc.AppendReplicateSize(mvcc.AppendHeader(nil, &mvcc.Header{}), h.Span.End)) {
		return false, nil
	}
	ok, err = store.Recount(ctx, h.Span, propose)
	if errors.Is(err, mvcc.ErrClosed) { // the replica was removed
		return false, nil
	}
	return ok, err
}
