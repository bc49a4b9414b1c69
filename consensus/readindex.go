package consensus

import (
	"context"
	"encoding/binary"

	"go.etcd.io/raft/v3"

	"github.com/phantomdb/phantomdb/consensus/account"
)

// A readRound is a group of reads that share one confirmation of leadership.
type readRound struct {
	done         chan struct{}
	err          error // set before done is closed
	index        uint64
	firstContext uint64 // the first request context of the round; later ones are higher
}

// finish wakes the reads that wait for the round, with err as their result.
func (rr *readRound) finish(err error) {
	rr.err = err
	close(rr.done)
}

// readState is the worker's part of linearizable reads.
type readState struct {
	round           *readRound   // the round that Raft is confirming, or nil
	ticks           int          // since the last request context was sent
	lastContext     uint64       // the last request context; none is reused
	waitingForApply []*readRound // confirmed rounds whose index is not yet applied
	earlyForwarded  int          // reads of other replicas that Raft keeps until this leader is ready
}

// maxEarlyForwarded bounds the reads of other replicas that Raft keeps until the leader has
// committed an entry of its term, which may never happen. A rejected replica asks again.
const maxEarlyForwarded = 64

// ReadIndex waits until this node's machine has applied everything that was committed in group g
// before the call. A read of the machine is then linearizable (Raft thesis, section 6.4). It works
// on the leader, and on any other replica by asking the leader. Reads that arrive during a round
// share the next one. The error wraps ErrRejected.
func (h *Host) ReadIndex(ctx context.Context, g GroupID) error {
	r, err := h.replica(g)
	if err != nil {
		return err
	}
	r.mu.Lock()
	if r.stopErr != nil {
		r.mu.Unlock()
		return rejected(g, r.stopErr)
	}
	round := r.nextRead
	if round == nil {
		round = &readRound{done: make(chan struct{})}
		r.nextRead = round
	}
	wake := !r.readQueued
	r.readQueued = true
	r.mu.Unlock()
	if wake {
		r.worker.post(input{kind: inputPropose, h: h, r: r})
	}
	defer account.Begin(ctx).End(account.OtherNodes)
	select {
	case <-round.done:
		return round.err
	case <-ctx.Done():
		return rejected(g, context.Cause(ctx))
	}
}

// startRead starts the next round unless one is in progress. It reports whether it has.
func (r *replica) startRead() bool {
	if r.reads.round != nil {
		return false
	}
	r.mu.Lock()
	round := r.nextRead
	r.nextRead = nil
	r.readQueued = round != nil
	r.mu.Unlock()
	if round == nil {
		return false
	}
	r.wake()
	r.idleTicks = 0
	r.reads.round, round.firstContext = round, r.reads.lastContext+1
	r.sendReadIndex()
	return true
}

// sendReadIndex gives the round to Raft with a new request context. A reused context could be
// confirmed by responses to its first use, which may be older than reads that joined later.
func (r *replica) sendReadIndex() {
	r.reads.lastContext++
	r.reads.ticks = 0
	ctx := binary.LittleEndian.AppendUint64(make([]byte, 0, 16), r.host.opts.Epoch)
	r.rn.ReadIndex(binary.LittleEndian.AppendUint64(ctx, r.reads.lastContext))
}

// askNewLeaderForRead repeats the request when the leader changes. The old leader may have lost it,
// and tickRead would repeat it much later.
func (r *replica) askNewLeaderForRead() {
	if r.reads.round != nil && r.lead != 0 {
		r.sendReadIndex()
	}
}

// acceptsForwardedRead reports whether Raft should handle the read of another replica. Only a
// leader should: Raft would forward it in the name of the asking replica, and the next receiver
// would learn a wrong address for that. The asking replica learns of the leader in time. A leader
// that is not yet ready counts the read against maxEarlyForwarded.
func (r *replica) acceptsForwardedRead() bool {
	r.handleReady() // an earlier message of this pass may have deposed it
	if r.role != raft.StateLeader {
		return false
	}
	if r.leaderReady {
		return true
	}
	r.reads.earlyForwarded++
	return r.reads.earlyForwarded <= maxEarlyForwarded
}

// readConfirmed completes the round that a ReadState of Raft confirms, or queues it until its index is applied. It then
// starts the next round. It ignores a ReadState for an earlier round, which may be older than the reads of this round.
// Any request context of this round confirms it, since all its reads came before the first one. If only the last one
// counted, a network slower than the retries of tickRead would never confirm a round.
func (r *replica) readConfirmed(rs raft.ReadState) {
	round := r.reads.round
	if round == nil || len(rs.RequestCtx) != 16 ||
		binary.LittleEndian.Uint64(rs.RequestCtx) != r.host.opts.Epoch ||
		binary.LittleEndian.Uint64(rs.RequestCtx[8:]) < round.firstContext {
		return
	}
	r.reads.round = nil
	round.index = rs.Index
	if rs.Index <= r.applied.Load() {
		round.finish(nil)
	} else {
		r.reads.waitingForApply = append(r.reads.waitingForApply, round)
	}
	r.startRead()
}

// releaseReads completes the rounds whose index is applied.
func (r *replica) releaseReads() {
	if len(r.reads.waitingForApply) == 0 {
		return
	}
	applied := r.applied.Load()
	kept := r.reads.waitingForApply[:0]
	for _, round := range r.reads.waitingForApply {
		if round.index <= applied {
			round.finish(nil)
		} else {
			kept = append(kept, round)
		}
	}
	clear(r.reads.waitingForApply[len(kept):])
	r.reads.waitingForApply = kept
}

// tickRead repeats the request if a round has no response. Raft drops reads while there is no
// leader, and the network may lose them.
func (r *replica) tickRead() {
	if r.reads.round == nil {
		return
	}
	r.reads.ticks++
	if r.reads.ticks > max(2, r.host.opts.ElectionTicks/2) {
		r.sendReadIndex()
	}
}
