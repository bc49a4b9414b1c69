package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// The hooks in this file serve the tests of package txn, which cannot see the test files of this package. No other code calls them.

// Dump describes the state of a participant, for tests that hang.
func (p *Participant) Dump() string {
	var b strings.Builder
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, s := range p.leaseholders {
		l, holds := s.r.Holds()
		ready := false
		select {
		case <-s.ready:
			ready = true
		default:
		}
		fmt.Fprintf(&b, "shard %d leaseholder term=%d generation=%d ready=%t left=%v; holds=%t term=%d leads=%t %v; %d wait for latches\n",
			id, s.term, s.generation, ready, s.CheckActive(), holds, l.Term, s.r.Leads(), s.r.Header(), s.latches.Waiting())
		for _, w := range s.locks.Waits() {
			fmt.Fprintf(&b, "   %v waits at %q: %v\n", w.Owner, w.Key, s.locks.Holders(w.Key))
		}
		if !holds {
			continue
		}
		s.store.IntentsIn("", "", func(i *mvcc.Intent) bool {
			fmt.Fprintf(&b, "   intent of %v at %q, %v\n", i.Txn, i.Write.Key, i.TS)
			return true
		})
		s.store.Records(func(r *mvcc.Record) bool {
			fmt.Fprintf(&b, "   record of %v, %v\n", r.Txn, r.Status)
			return true
		})
		s.mu.Lock()
		for txn := range s.pushing {
			fmt.Fprintf(&b, "   pushes %v\n", txn)
		}
		s.mu.Unlock()
	}
	return b.String()
}

// WriteOrphanIntent writes an intent of a transaction without a coordinator in a shard that this node leads.
// Unless locked is set, it releases the intent's lock.
func (p *Participant) WriteOrphanIntent(ctx context.Context, r *cluster.Replica, txn id.Txn, key string, at hlc.Timestamp, locked bool) error {
	s, err := p.leaseholder(ctx, r, r.Header().Generation)
	if err != nil {
		return err
	}
	w := &protocol.WriteRequest{Txn: txn, Mode: protocol.ModePrepare, At: at, Writes: []mvcc.Write{{Key: key, Kind: mvcc.Put, Value: []byte("left")}}}
	if _, err := s.prepare(ctx, w); err != nil {
		return err
	}
	if !locked {
		s.locks.Release(txn.Key, key)
	}
	return nil
}

// DecideFenced commits a transaction in two phases, and fences its node between the evaluation and
// the command. It reports whether the commit succeeded.
func (p *Participant) DecideFenced(ctx context.Context, r *cluster.Replica, txn id.Txn) (committed bool, err error) {
	s, err := p.leaseholder(ctx, r, r.Header().Generation)
	if err != nil {
		return false, err
	}
	keys, fence := []string{txn.Anchor}, error(nil)
	err = s.evaluateAndPropose(ctx, txn, keys, func(l commit.Local) commit.Effect {
		if !l.Fenced {
			fence = s.fenceNodes(map[nodeEpoch]bool{{txn.Node, txn.Epoch}: true})
		}
		e, reply := l.Decide(commit.Decide{Txn: txn, Keys: keys, Commit: true, TS: hlc.Max, Promises: keys})
		committed = reply.Outcome.Status == commit.Committed
		return e
	})
	return committed, errors.Join(fence, err)
}

// SupersedeLease begins another lease of a shard without this leaseholder's knowledge. ended reports whether
// the leaseholder has ended.
func (p *Participant) SupersedeLease(ctx context.Context, r *cluster.Replica) (ended func() bool, err error) {
	s, err := p.leaseholder(ctx, r, r.Header().Generation)
	if err != nil {
		return nil, err
	}
	_, err = s.propose(ctx, mvcc.AppendLease(mvcc.AppendHeader(nil, &mvcc.Header{}), s.lease+1))
	return func() bool { return s.CheckActive() != nil }, err
}

// InjectMalformedResult makes a leaseholder receive a malformed result of a command. ended reports whether the
// leaseholder has ended.
func (p *Participant) InjectMalformedResult(ctx context.Context, r *cluster.Replica) (ended bool, err error) {
	s, err := p.leaseholder(ctx, r, r.Header().Generation)
	if err != nil {
		return false, err
	}
	_, err = s.decodeProposalResult([]byte{0xff}, nil)
	return s.CheckActive() != nil, err
}

// AssumeCommitted makes a leaseholder treat a transaction with unresolved intents as committed, as if its
// coordinator had said so, until forget is called.
func (p *Participant) AssumeCommitted(ctx context.Context, r *cluster.Replica, txn id.Txn, ts hlc.Timestamp) (forget func(), err error) {
	s, err := p.leaseholder(ctx, r, r.Header().Generation)
	if err != nil {
		return nil, err
	}
	q := &push{txn: txn, known: make(chan struct{}), ts: ts, resolved: make(chan struct{})}
	close(q.known)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pushing[txn.Key] != nil {
		return nil, errors.New("it is pushed already")
	}
	s.pushing[txn.Key] = q
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.pushing, txn.Key)
		close(q.resolved)
	}, nil
}

// HoldLatch holds a write latch on a key until release is called. waiting returns the number of requests
// that wait for latches.
func (p *Participant) HoldLatch(ctx context.Context, r *cluster.Replica, key string) (release func(), waiting func() int, err error) {
	s, err := p.leaseholder(ctx, r, r.Header().Generation)
	if err != nil {
		return nil, nil, err
	}
	guard, err := s.latches.Acquire(ctx, []latch.Want{latch.Point(key, latch.Write)})
	return guard.Release, s.latches.Waiting, err
}

// InjectPendingVersion makes a shard's leaseholder expect an uncommitted value at a key, which is never written,
// until release is called.
func (p *Participant) InjectPendingVersion(ctx context.Context, r *cluster.Replica, key, value string) (release func(), err error) {
	s, err := p.leaseholder(ctx, r, r.Header().Generation)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pendingVersions[key] = &mvcc.Version{TS: hlc.At(p.clock.Wall()), Writer: id.Key{Node: 1, Seq: 1, Start: 1}, Value: []byte(value)}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.pendingVersions, key)
	}, nil
}

// Latched reports whether a request holds a latch on a key at a leaseholder, which may have ended.
func (p *Participant) Latched(r *cluster.Replica, key string) bool {
	p.mu.Lock()
	s := p.leaseholders[r.Shard()]
	p.mu.Unlock()
	ctx, cancel := context.WithTimeout(p.ctx, 5*time.Millisecond)
	defer cancel()
	guard, err := s.latches.Acquire(ctx, []latch.Want{latch.Point(key, latch.Write)})
	if err == nil {
		guard.Release()
	}
	return errors.Is(err, context.DeadlineExceeded)
}

// Records returns the number of records in the shards that the participant leads.
func (p *Participant) Records() (count int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.leaseholders {
		if l, _ := s.r.Holds(); l.Term != 0 {
			s.store.Records(func(*mvcc.Record) bool { count++; return true })
		}
	}
	return count
}

// Intents returns the number of intents in the shards that the participant leads, and the number of
// these shards. A shard without a leader is missing in both.
func (p *Participant) Intents() (count, led int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.leaseholders {
		if l, _ := s.r.Holds(); l.Term == 0 {
			continue
		}
		led++
		s.store.IntentsIn("", "", func(*mvcc.Intent) bool { count++; return true })
	}
	return count, led
}

// Versions calls visit for each version in the shards that the participant leads, sorted by key and
// descending timestamp.
func (p *Participant) Versions(ctx context.Context, visit func(key string, v *mvcc.Version)) error {
	p.mu.Lock()
	leaseholders := slices.Collect(maps.Values(p.leaseholders))
	p.mu.Unlock()
	for _, s := range leaseholders {
		if l, _ := s.r.Holds(); l.Term == 0 || s.r.ReadIndex(ctx) != nil {
			continue
		}
		r, err := s.store.Reader()
		if err != nil {
			return err
		}
		err = r.Versions("", "", 0, hlc.Max, func(key string, v *mvcc.Version) bool { visit(key, v); return true })
		if err = errors.Join(err, r.Close()); err != nil {
			return err
		}
	}
	return nil
}

// Waiting returns the number of requests that wait for locks in the shards that the participant
// leads.
func (p *Participant) Waiting() (count int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.leaseholders {
		count += len(s.locks.Waits())
	}
	return count
}

// InheritReads initializes the timestamp cache of a new leaseholder.
func (p *Participant) InheritReads(r *cluster.Replica) error {
	p.mu.Lock()
	s := p.newLeaseholder(r, 1, r.Header(), nil)
	p.mu.Unlock()
	defer s.shutDown(errLeaseEnded)
	return s.inheritReads(nil, 0)
}

// EndLeaseholders ends all leaseholders.
func (p *Participant) EndLeaseholders() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.leaseholders {
		s.shutDown(errLeaseEnded)
	}
}

// Oracle returns the timestamp oracle of a shard's leaseholder.
func (p *Participant) Oracle(ctx context.Context, r *cluster.Replica) (*hlc.Oracle, error) {
	s, err := p.leaseholder(ctx, r, r.Header().Generation)
	if err != nil {
		return nil, err
	}
	return s.oracle()
}

// AwaitIntent waits for a transaction like a read that has met its intent.
func (p *Participant) AwaitIntent(ctx context.Context, r *cluster.Replica, txn id.Txn, at hlc.Timestamp) error {
	s, err := p.leaseholder(ctx, r, r.Header().Generation)
	if err != nil {
		return err
	}
	if !s.hasWrites(txn.Key) {
		return nil
	}
	return s.awaitTxn(ctx, txn, false, &protocol.ReadView{At: at})
}

// StreamToStore writes provisional versions of a transaction to the store of a shard, also outside of
// the shard's span.
func (p *Participant) StreamToStore(ctx context.Context, r *cluster.Replica, txn id.Txn, keys ...string) error {
	s, err := p.leaseholder(ctx, r, r.Header().Generation)
	if err != nil {
		return err
	}
	var block mvcc.Packer
	for _, key := range keys {
		block.Add(key, nil)
	}
	h := s.header()
	h.Writer, h.TS = txn.Key, txn.Start
	a, err := s.propose(ctx, mvcc.AppendProvisional(mvcc.AppendHeader(nil, &h), txn.Anchor, block.Pack()))
	return errors.Join(err, verdictError(a, nil))
}

// LoseLocks takes the pending locks of a transaction in the shard of a key away, as if it were dead. The reason is
// forgotten at once, so that the transaction can acquire them again.
func (p *Participant) LoseLocks(txn id.Key, key string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.leaseholders {
		if s.span.Contains(key) {
			s.locks.Abort(txn, &lock.WoundedError{Owner: txn})
			s.locks.Forget(txn)
		}
	}
}

// RecordRead makes writes of a key commit above a timestamp, as a read there does.
func (p *Participant) RecordRead(key string, at hlc.Timestamp) {
	for _, s := range p.allLeaseholders() {
		s.reads.Read(key, at, id.Key{})
	}
}

// Locks returns the number of locks in the node's lock tables.
func (p *Participant) Locks() (count int) {
	for _, s := range p.allLeaseholders() {
		count += s.locks.Stats().Locks
	}
	return count
}

// ProposeAfter proposes an empty command for a request that has passed the check of the clock before meanwhile runs.
func (p *Participant) ProposeAfter(ctx context.Context, r *cluster.Replica, meanwhile func()) error {
	s, err := p.leaseholder(ctx, r, r.Header().Generation)
	if err != nil {
		return err
	}
	meanwhile()
	h := s.header()
	_, err = s.propose(ctx, mvcc.AppendHeader(nil, &h))
	return err
}

// FailNextLeases ends the leaseholders, and makes their shards refuse the next n leases, whose numbers are too low.
func (p *Participant) FailNextLeases(n uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.leaseholders {
		s.lease -= n + 1
		s.shutDown(errLeaseEnded)
	}
}

// LookForStaleLeaseholders is a step of the maintenance loop. It reports whether a recovery is running.
func (p *Participant) LookForStaleLeaseholders() (recovers bool) {
	p.shutDownStaleLeaseholders(p.allLeaseholders())
	p.recoveries.mu.Lock()
	defer p.recoveries.mu.Unlock()
	return len(p.recoveries.running) > 0
}

// NameLockTable gives the lock table of a key's shard a second ID, from which its grants count on. Both are otherwise random.
func (p *Participant) NameLockTable(key string, name uint64) error {
	s := p.LeaseholderOf(key)
	if err := s.recordTable(s.ctx); err != nil {
		return err
	}
	s.lastGrant.Store(name)
	p.tables.mu.Lock()
	defer p.tables.mu.Unlock()
	p.tables.byID[name] = p.tables.byID[s.tableID]
	return nil
}
