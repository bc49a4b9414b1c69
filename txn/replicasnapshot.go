package txn

import (
	"context"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/server"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A transaction that reads one key after the other pays a round trip for each, although its node may have a replica of their shard. The
// closed timestamp is too old for it. So it asks the leaseholder for a read barrier: a log index after which no command writes at or below
// its read timestamp. A replica that has applied that index answers like one that has closed the timestamp.
//
// The leaseholder treats the request as a read of the whole shard, so it needs no command, and the next leaseholder respects it. The
// transaction hardly waits for the barrier, and keeps asking the leaseholder until its replica has reached it.

// readsBeforeBarrier is how often a transaction reads from the leaseholder of a shard before its next read asks for a barrier,
// which costs about as much as they do.
const readsBeforeBarrier = 2

// maxReplicaSnapshots bounds the shards for which a transaction counts its reads.
const maxReplicaSnapshots = 8

// A replicaSnapshot is a transaction's way to reading a shard from its node's replica.
type replicaSnapshot struct {
	span    meta.Span
	at      hlc.Timestamp
	reads   int             // from the leaseholder
	request *barrierRequest // nil until a barrier is due
}

// A barrierRequest is a request for a barrier that runs in the background.
type barrierRequest struct {
	sent      time.Time
	ended     chan struct{}
	barrier   *protocol.ReadBarrier // is set before ended is closed; nil after an error
	isAwaited bool
}

// noBarrier stands for a request that would be of no use.
var noBarrier = new(barrierRequest)

// maxBarrierWait bounds the wait in answer.
const maxBarrierWait = 2 * time.Millisecond

// answer returns the barrier, or nil if there is none yet. Its first call waits. The barrier was asked for together with a read that has
// returned, so it is due, and likely sooner than another read. It can also be behind a slow write, so the wait is no longer than the time
// since.
func (q *barrierRequest) answer() *protocol.ReadBarrier {
	if q == noBarrier {
		return nil
	}
	select {
	case <-q.ended:
		return q.barrier
	default:
	}
	if q.isAwaited {
		return nil
	}
	q.isAwaited = true
	timer := time.NewTimer(min(time.Since(q.sent), maxBarrierWait))
	defer timer.Stop()
	select {
	case <-q.ended:
		return q.barrier
	case <-timer.C:
		return nil
	}
}

// snapshotOf returns the replicaSnapshot with a key at the present read timestamp, or nil.
func (t *Tx) snapshotOf(key string) *replicaSnapshot {
	for i := 0; t.history != nil && i < len(t.history.snapshots); i++ {
		if s := &t.history.snapshots[i]; s.at == t.at && s.span.Contains(key) {
			return s
		}
	}
	return nil
}

// barrierOf returns the barrier with which this node's replica may answer for a key, or nil. A replica does not have the transaction's
// streamed writes yet.
func (t *Tx) barrierOf(key string) *protocol.ReadBarrier {
	if s := t.snapshotOf(key); s != nil && s.request != nil && len(t.buffer.streamed) == 0 {
		return s.request.answer()
	}
	return nil
}

// noteRemoteRead precedes a request to another node that reads at a key, and asks for a barrier when that is due.
func (t *Tx) noteRemoteRead(key string) {
	if t.horizon != 0 || t.readsFollowers { // a version in the uncertainty interval may follow the barrier
		return
	}
	s := t.snapshotOf(key)
	if s == nil {
		s = t.addSnapshot(key)
	}
	if s == nil || s.request != nil {
		return
	}
	s.reads++
	if (s.reads > readsBeforeBarrier || shortcut.ReadBarrier.IsEager()) && shortcut.ReadBarrier.On() {
		s.request = t.c.requestBarrier(protocol.ReadView{Txn: t.id.Key, At: t.at}, key)
	}
}

// addSnapshot begins to count the reads in the shard of a key. It returns nil for the first read of a transaction, which is often its
// only one, and counts it with the second.
func (t *Tx) addSnapshot(key string) *replicaSnapshot {
	if !t.hasReadRemotely {
		t.hasReadRemotely = true
		return nil
	}
	h := t.keepHistory()
	s := replicaSnapshot{at: t.at}
	if h.snapshots == nil && !t.PerStatement() {
		s.reads = 1
	}
	h.snapshots = slices.DeleteFunc(h.snapshots, func(s replicaSnapshot) bool { return s.at != t.at })
	route, ok := t.c.n.Locate(key)
	if !ok || len(h.snapshots) >= shortcut.ReadBarrier.Limit(maxReplicaSnapshots) {
		return nil
	}
	s.span = route.Span
	h.snapshots = append(h.snapshots, s)
	return &h.snapshots[len(h.snapshots)-1]
}

// requestBarrier asks the leaseholder of a key for a barrier. It returns noBarrier if this node has no replica.
func (c *Client) requestBarrier(v protocol.ReadView, key string) *barrierRequest {
	n := c.n
	route, _ := n.Locate(key)
	r, err := n.Replica(route.Shard)
	if err != nil {
		return noBarrier
	}
	q := &barrierRequest{sent: time.Now(), ended: make(chan struct{})}
	c.p.Go(func() {
		defer close(q.ended)
		ctx, cancel := context.WithTimeout(c.p.Context(), server.RequestTimeout)
		defer cancel()
		reply, err := n.Call(ctx, protocol.ServiceReadBarrier, key, v.Append(nil))
		if err != nil {
			return
		}
		b, err := protocol.ParseReadBarrier(reply)
		if err != nil {
			return
		}
		q.barrier = &b
		if store, ok := r.Store().(*mvcc.Store); ok && r.Shard() == b.Shard && store.Applied() < b.Index {
			n.Host().Expedite(consensus.GroupID(b.Shard), b.Index)
		}
	})
	return q
}

// getAtBarrier reads a key from this node's replica, if that has reached a barrier and no intent is in the way. It leaves errors to the
// leaseholder.
func (t *Tx) getAtBarrier(ctx context.Context, key string) (value []byte, there, ok bool) {
	if t.barrierOf(key) == nil {
		return nil, false, false
	}
	value, there, ask, err := t.getLocal(ctx, key)
	ok = shortcut.ReadBarrier.Count(err == nil && ask == "")
	if ok {
		sometimes("replica answers at a read barrier")
		t.c.n.CountRequest()
	}
	return value, there, ok
}

// maxRowsAtBarrier is how many rows a program may read from a replica in the time of a round trip. One that needs more runs again at the
// leaseholder, which has the caches for large scans.
const maxRowsAtBarrier = 512

// computeAtBarrier is getAtBarrier for the only call of a program. It returns the answer with its protocol.ReadLog, or nil.
func (t *Tx) computeAtBarrier(ctx context.Context, name string, c *Call, own [][]byte) (answer []byte) {
	program, span := t.c.p.Config().Programs[name], meta.Span{Start: c.Start, End: c.End}
	barrier := t.barrierOf(c.Start)
	if program == nil || barrier == nil {
		return nil
	}
	var writes []mvcc.Intent
	if own != nil {
		var err error
		if writes, _, err = protocol.CutOwnWrites(own[0], span); err != nil {
			return nil
		}
	}
	rows := new(Rows)
	server.ResetRows(rows, span, protocol.ReadView{Txn: t.id.Key, At: t.at}, writes, shortcut.ReadBarrier.Limit(maxRowsAtBarrier))
	answer = t.c.p.RunAtBarrier(ctx, program, c.Arg, rows, barrier)
	shortcut.ReadBarrier.Count(answer != nil)
	return answer
}
