package txn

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
	"github.com/phantomdb/phantomdb/txn/lock"
)

// coordinatorRegistry has the status of the transactions that clients of this node are committing, for
// requests that meet their intents.
type coordinatorRegistry struct {
	mu        sync.Mutex
	seq       uint64                   // guarded by mu
	status    map[id.Key]*registration // guarded by mu
	waitingAt map[id.Key]waitKeys      // guarded by mu
}

// A registration is the registry's entry for a transaction. Embedding txnStatus would pad it to the next size of allocations.
type registration struct {
	// As in txnStatus.
	ts         hlc.Timestamp
	state      byte
	keepsLocks bool
	// ensured says that only ensure has recorded the transaction, so its coordinator may not drop it.
	ensured bool
	// asked says that another transaction has asked for the status. The first question hurries deferred, which may be nil.
	asked    bool
	deferred hurrier
}

// A hurrier is the coordinator of a committed transaction that has deferred the resolution of its intents.
type hurrier interface {
	// Hurry starts to resolve them. It must not block or use the registry, which is locked.
	Hurry()
}

// A txnStatus is a transaction's status as its coordinator knows it.
type txnStatus struct {
	state byte
	// ts is the commit timestamp. With txnPushable the transaction will commit above it, and with
	// txnDeciding at it, if it commits.
	ts hlc.Timestamp
	// keepsLocks says that an older waiter is no reason to abort the transaction: see Tx.register.
	keepsLocks bool
}

// open reports whether the coordinator knows the transaction, and it is neither committed nor aborted.
func (s *txnStatus) open() bool {
	return s.state == txnOpen || s.state == txnPushable || s.state == txnDeciding
}

// commitsAbove reports whether an open transaction can only commit above ts. s must be the answer to a push above ts.
func (s *txnStatus) commitsAbove(ts hlc.Timestamp) bool {
	return s.state == txnPushable || s.state == txnDeciding && s.ts > ts
}

// States of a transaction.
const (
	txnUnknown   = iota // the coordinator does not know it
	txnOpen             // it may still commit
	txnCommitted        // at ts; the record may not say so yet
	txnAborted
	txnPushable // open, and reads can raise its commit timestamp
	txnDeciding // the commit timestamp is fixed, and the outcome will be known soon
)

func (c *coordinatorRegistry) init() {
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

// A notedWait is a transaction's possible wait at the shard of a key. The zero value is none.
type notedWait struct {
	registry *coordinatorRegistry
	txn      id.Key
	key      string
	work     *ForwardedWork // of the transaction, or nil
}

// noteWait records that a transaction may wait at the shard of a key, until the result's end is called.
func (c *coordinatorRegistry) noteWait(txn id.Key, key string) notedWait {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := c.waitingAt[txn]
	if w.first == "" && key != "" {
		w.first = key
	} else {
		w.more = append(w.more, key)
	}
	c.waitingAt[txn] = w
	return notedWait{registry: c, txn: txn, key: key}
}

// noteWaiting records that a transaction may wait at the shard of a key, for deadlock detection and for its work, which may be nil.
func (p *participant) noteWaiting(txn id.Key, key string, work *workControl) (wait notedWait) {
	if p.o.Policy == lock.Detect {
		wait = p.registry.noteWait(txn, key)
	}
	wait.work = (*ForwardedWork)(work)
	wait.work.NoteWait(true)
	return wait
}

// end records that the wait is over.
func (n notedWait) end() {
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

// waitKeys returns a key in each shard at which a transaction may wait.
func (c *coordinatorRegistry) waitKeys(txn id.Key) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.waitingAt[txn].list()
}

// waitsOutside reports whether any of the transactions may wait for keys outside of a span.
func (c *coordinatorRegistry) waitsOutside(span meta.Span, list []id.Key) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(list, func(txn id.Key) bool {
		w := c.waitingAt[txn]
		return w.first != "" && !span.Contains(w.first) || slices.ContainsFunc(w.more, func(key string) bool { return !span.Contains(key) })
	})
}

// nextSeq returns the sequence number for the ID of the node's next transaction.
func (c *coordinatorRegistry) nextSeq() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seq++
	return c.seq
}

// setOutcome replaces the status of a transaction, and reports whether another one has asked for it.
func (c *coordinatorRegistry) setOutcome(txn id.Key, outcome txnStatus) (asked bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status[txn]
	if s == nil {
		s = new(registration)
		c.status[txn] = s
	}
	if invariant.Enabled {
		invariant.Always(s.state != txnCommitted, "%v gets a second outcome after its commit at %v", txn, s.ts)
	}
	*s = registration{state: outcome.state, ts: outcome.ts, asked: s.asked}
	return s.asked
}

// hurryOnQuestion makes the first question about a transaction hurry its deferred end. It returns false if that has come already.
func (c *coordinatorRegistry) hurryOnQuestion(txn id.Key, deferred hurrier) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status[txn]
	if s == nil || s.asked {
		return false
	}
	s.deferred = deferred
	return true
}

// begin records a transaction as open unless it is known already, and sets txnStatus.keepsLocks.
func (c *coordinatorRegistry) begin(txn id.Key, keepsLocks bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status[txn]
	if s == nil {
		s = &registration{state: txnOpen}
		c.status[txn] = s
	}
	s.keepsLocks, s.ensured = keepsLocks, false
}

// ensure is begin that leaves a known transaction as it is.
func (c *coordinatorRegistry) ensure(txn id.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.status[txn] == nil {
		c.status[txn] = &registration{state: txnOpen, ensured: true}
	}
}

// dropEnsured undoes ensure.
func (c *coordinatorRegistry) dropEnsured(txn id.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.status[txn]; s != nil && s.ensured {
		delete(c.status, txn)
	}
}

// register records the transaction as open, for status requests. Waiters abort a younger transaction with intents after
// some milliseconds, which ends deadlocks between intents and the validation of reads. At ReadCommitted few reads are
// validated, and clients expect no such aborts. There deadlock detection and the usual grace are enough.
func (t *Tx) register() {
	t.c.p.registry.begin(t.id.Key, t.guarding && t.c.p.o.Policy == lock.Detect)
}

// drop forgets the status of a transaction. Status requests then get txnUnknown.
func (c *coordinatorRegistry) drop(txn id.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.status, txn)
}

// push makes a txnPushable transaction commit above the given read timestamp, so that the read need not wait. It leaves a
// transaction in another state unchanged, and returns the status.
func (c *coordinatorRegistry) push(txn id.Key, above hlc.Timestamp) txnStatus {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status[txn]
	if s == nil { // the caller then recovers the transaction, which is safe in any state
		return txnStatus{}
	}
	if s.state == txnPushable { // fixCommitTimestamp takes the same mutex, and so goes above this read
		s.ts = max(s.ts, above)
	}
	if !s.asked && s.deferred != nil {
		s.deferred.Hurry()
	}
	s.asked = true
	return txnStatus{state: s.state, ts: s.ts, keepsLocks: s.keepsLocks}
}

// allowPush lets reads raise the commit timestamp of a transaction until fixCommitTimestamp is called.
func (c *coordinatorRegistry) allowPush(txn id.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.status[txn]; s != nil {
		s.state = txnPushable
	}
}

// fixCommitTimestamp fixes the commit timestamp of a transaction: low, or a higher one above all reads that
// have pushed it.
func (c *coordinatorRegistry) fixCommitTimestamp(txn id.Key, low hlc.Timestamp) hlc.Timestamp {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status[txn]
	if s == nil {
		return low
	}
	s.state, s.ts = txnDeciding, max(low, s.ts.Next())
	return s.ts
}

// serveStatus returns the status of a transaction of this node, and pushes it above the request's timestamp.
func (p *participant) serveStatus(_ context.Context, _ consensus.NodeID, req []byte) ([]byte, error) {
	q, err := parseStatus(req)
	if err != nil {
		return nil, err
	}
	s := p.registry.push(q.txn, q.above)
	if invariant.Enabled {
		invariant.Always(s.state != txnPushable || s.ts >= q.above, "%v promises to commit above %v, but has recorded %v", q.txn, q.above, s.ts)
	}
	if !q.canPush && s.open() {
		s = txnStatus{state: txnOpen} // nodes of 0.1.0 know no other state; this one promises nothing, so they wait
	}
	s.keepsLocks = s.keepsLocks && p.canFence()
	return s.encode(), nil
}

// askStatus asks a transaction's coordinator for its status. above is the timestamp of a read that
// pushes the transaction, or 0: see coordinatorRegistry.push.
func (p *participant) askStatus(ctx context.Context, txn id.Key, above hlc.Timestamp) (txnStatus, error) {
	request := statusRequest{txn: txn, above: above, canPush: p.node.Load().Format() >= meta.FormatPush}.encode()
	b, err := p.clockMonitor.callTimed(ctx, txn.Node, serviceStatus, request)
	if err != nil {
		return txnStatus{}, err
	}
	return parseTxnStatus(b)
}

// holderPatience is how long a lock holder's coordinator may not answer while its node sends heartbeats.
const holderPatience = 2 * time.Second

// askHolder is askStatus for a transaction that loses its locks, and so aborts, without an answer. One late answer is no
// reason for that: it asks again unless the node's heartbeats are late too.
func (p *participant) askHolder(ctx context.Context, txn id.Key) (txnStatus, error) {
	for began := time.Now(); ; {
		st, err := p.askStatus(ctx, txn, 0)
		_, late, _ := p.node.Load().Silence(consensus.NodeID(txn.Node))
		slow := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, consensus.ErrUnknown)
		if !slow || late || ctx.Err() != nil || time.Since(began) > holderPatience {
			return st, err
		}
		sleep(ctx, time.Millisecond)
	}
}
