package server

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// Registry has the status of the transactions that clients of this node are committing, for
// requests that meet their intents.
type Registry struct {
	mu        sync.Mutex
	seq       uint64                   // guarded by mu
	status    map[id.Key]*registration // guarded by mu
	waitingAt map[id.Key]waitKeys      // guarded by mu
}

// A registration is the registry's entry for a transaction. Embedding protocol.TxnStatus would pad it to the next size of allocations.
type registration struct {
	// As in protocol.TxnStatus.
	ts         hlc.Timestamp
	state      byte
	keepsLocks bool
	// ensured says that only ensure has recorded the transaction, so its coordinator may not drop it.
	ensured bool
	// asked says that another transaction has asked for the status. The first question hurries deferred, which may be nil.
	asked    bool
	deferred Hurrier
}

// A Hurrier is the coordinator of a committed transaction that has deferred the resolution of its intents.
type Hurrier interface {
	// Hurry starts to resolve them. It must not block or use the registry, which is locked.
	Hurry()
}

func (c *Registry) init() {
	c.status, c.waitingAt = map[id.Key]*registration{}, map[id.Key]waitKeys{}
}

// waitKeys are the keys at whose shards a transaction may wait. Most have one, which needs no allocation.
type waitKeys struct {
	first string // empty if there is none
	more  []string
}

func (w waitKeys) list() []string {
	if w.first == "" {
		return slices.Clone(w.more)
	}
	return append([]string{w.first}, w.more...)
}

// A NotedWait is a transaction's possible wait at the shard of a key. The zero value is none.
type NotedWait struct {
	registry *Registry
	txn      id.Key
	key      string
	work     *ForwardedWork // of the transaction, or nil
}

// noteWait records that a transaction may wait at the shard of a key, until the result's end is called.
func (c *Registry) noteWait(txn id.Key, key string) NotedWait {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := c.waitingAt[txn]
	if w.first == "" && key != "" {
		w.first = key
	} else {
		w.more = append(w.more, key)
	}
	c.waitingAt[txn] = w
	return NotedWait{registry: c, txn: txn, key: key}
}

// NoteWaiting records that a transaction may wait at the shard of a key, for deadlock detection and for its work, which may be nil.
func (p *Participant) NoteWaiting(txn id.Key, key string, work *WorkControl) (wait NotedWait) {
	if p.o.Policy == lock.Detect {
		wait = p.registry.noteWait(txn, key)
	}
	wait.work = (*ForwardedWork)(work)
	wait.work.NoteWait(true)
	return wait
}

// End records that the wait is over.
func (n NotedWait) End() {
	n.work.NoteWait(false)
	c := n.registry
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	w := c.waitingAt[n.txn]
	if i := slices.Index(w.more, n.key); i >= 0 {
		w.more = slices.Delete(w.more, i, i+1)
	} else {
		w.first = ""
	}
	if w.first == "" && len(w.more) == 0 {
		delete(c.waitingAt, n.txn)
	} else {
		c.waitingAt[n.txn] = w
	}
}

// WaitKeys returns a key in each shard at which a transaction may wait.
func (c *Registry) WaitKeys(txn id.Key) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.waitingAt[txn].list()
}

// waitsOutside reports whether any of the transactions may wait for keys outside of a span.
func (c *Registry) waitsOutside(span meta.Span, list []id.Key) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(list, func(txn id.Key) bool {
		w := c.waitingAt[txn]
		return w.first != "" && !span.Contains(w.first) || slices.ContainsFunc(w.more, func(key string) bool { return !span.Contains(key) })
	})
}

// NextSeq returns the sequence number for the ID of the node's next transaction.
func (c *Registry) NextSeq() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seq++
	return c.seq
}

// SetOutcome replaces the status of a transaction, and reports whether another one has asked for it.
func (c *Registry) SetOutcome(txn id.Key, outcome protocol.TxnStatus) (asked bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status[txn]
	if s == nil {
		s = new(registration)
		c.status[txn] = s
	}
	if invariant.Enabled {
		invariant.Always(s.state != protocol.TxnCommitted, "%v gets a second outcome after its commit at %v", txn, s.ts)
	}
	*s = registration{state: outcome.State, ts: outcome.TS, asked: s.asked}
	return s.asked
}

// HurryOnQuestion makes the first question about a transaction hurry its deferred end. It returns false if that has come already.
func (c *Registry) HurryOnQuestion(txn id.Key, deferred Hurrier) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status[txn]
	if s == nil || s.asked {
		return false
	}
	s.deferred = deferred
	return true
}

// Begin records a transaction as open unless it is known already, and sets protocol.TxnStatus.KeepsLocks.
func (c *Registry) Begin(txn id.Key, keepsLocks bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status[txn]
	if s == nil {
		s = &registration{state: protocol.TxnOpen}
		c.status[txn] = s
	}
	s.keepsLocks, s.ensured = keepsLocks, false
}

// Ensure is begin that leaves a known transaction as it is.
func (c *Registry) Ensure(txn id.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.status[txn] == nil {
		c.status[txn] = &registration{state: protocol.TxnOpen, ensured: true}
	}
}

// DropEnsured undoes ensure.
func (c *Registry) DropEnsured(txn id.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.status[txn]; s != nil && s.ensured {
		delete(c.status, txn)
	}
}

// Drop forgets the status of a transaction. Status requests then get protocol.TxnUnknown.
func (c *Registry) Drop(txn id.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.status, txn)
}

// push makes a protocol.TxnPushable transaction commit above the given read timestamp, so that the read need not wait. It leaves a
// transaction in another state unchanged, and returns the status.
func (c *Registry) push(txn id.Key, above hlc.Timestamp) protocol.TxnStatus {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status[txn]
	if s == nil { // the caller then recovers the transaction, which is safe in any state
		return protocol.TxnStatus{}
	}
	if s.state == protocol.TxnPushable { // FixCommitTimestamp takes the same mutex, and so goes above this read
		s.ts = max(s.ts, above)
	}
	if !s.asked && s.deferred != nil {
		s.deferred.Hurry()
	}
	s.asked = true
	return protocol.TxnStatus{State: s.state, TS: s.ts, KeepsLocks: s.keepsLocks}
}

// AllowPush lets reads raise the commit timestamp of a transaction until FixCommitTimestamp is called.
func (c *Registry) AllowPush(txn id.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.status[txn]; s != nil {
		s.state = protocol.TxnPushable
	}
}

// FixCommitTimestamp fixes the commit timestamp of a transaction: low, or a higher one above all reads that
// have pushed it.
func (c *Registry) FixCommitTimestamp(txn id.Key, low hlc.Timestamp) hlc.Timestamp {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status[txn]
	if s == nil {
		return low
	}
	s.state, s.ts = protocol.TxnDeciding, max(low, s.ts.Next())
	return s.ts
}

// serveStatus returns the status of a transaction of this node, and pushes it above the request's timestamp.
func (p *Participant) serveStatus(_ context.Context, _ consensus.NodeID, req []byte) ([]byte, error) {
	q, err := protocol.ParseStatus(req)
	if err != nil {
		return nil, err
	}
	s := p.registry.push(q.Txn, q.Above)
	if invariant.Enabled {
		invariant.Always(s.State != protocol.TxnPushable || s.TS >= q.Above, "%v promises to commit above %v, but has recorded %v", q.Txn, q.Above, s.TS)
	}
	if !q.CanPush && s.Open() {
		s = protocol.TxnStatus{State: protocol.TxnOpen} // this state promises nothing, so the reader waits
	}
	return s.Encode(), nil
}

// askStatus asks a transaction's coordinator for its status. above is the timestamp of a read that
// pushes the transaction, or 0: see Registry.push.
func (p *Participant) askStatus(ctx context.Context, txn id.Key, above hlc.Timestamp) (protocol.TxnStatus, error) {
	request := protocol.StatusRequest{Txn: txn, Above: above, CanPush: true}.Encode()
	b, err := p.monitor.CallTimed(ctx, txn.Node, protocol.ServiceStatus, request)
	if err != nil {
		return protocol.TxnStatus{}, err
	}
	return protocol.ParseTxnStatus(b)
}

// holderPatience is how long a lock holder's coordinator may not answer while its node sends heartbeats.
const holderPatience = 2 * time.Second

// askHolder is askStatus for a transaction that loses its locks, and so aborts, without an answer. One late answer is no
// reason for that: it asks again unless the node's heartbeats are late too.
func (p *Participant) askHolder(ctx context.Context, txn id.Key) (protocol.TxnStatus, error) {
	for began := time.Now(); ; {
		st, err := p.askStatus(ctx, txn, 0)
		_, late, _ := p.node.Load().Silence(consensus.NodeID(txn.Node))
		slow := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, consensus.ErrUnknown)
		if !slow || late || ctx.Err() != nil || time.Since(began) > holderPatience {
			return st, err
		}
		tasks.Sleep(ctx, time.Millisecond)
	}
}
