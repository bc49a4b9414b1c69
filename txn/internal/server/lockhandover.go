package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// Locks outlive a lease whose node is alive, as after a leadership transfer, a split or a merge. Before its first lock a
// leaseholder records its lock table in the log: see mvcc.LockTable. The next one fetches the locks from there before its
// lease begins. Replicating each lock instead would add a round of consensus to every UPDATE at ReadCommitted.

const (
	// handOverTimeout bounds the wait for a page of locks. The shard serves nothing meanwhile.
	handOverTimeout = time.Second
	// maxRetirement is how long a node keeps the locks of a shard that gets no new leaseholder.
	maxRetirement = time.Minute
)

// A recordedTable is a lock table that the log may name.
type recordedTable struct {
	s        *Leaseholder
	closed   chan struct{} // closed when locks is set
	locks    []lock.Lock   // at the end of the lease, sorted by key
	taken    chan struct{} // closed when later leaseholders have the locks, or never will
	stranded chan struct{} // closed when a shard of the locks has had no majority
}

// recordedTables has the recorded tables of a node, by ID.
type recordedTables struct {
	mu   sync.Mutex
	byID map[uint64]*recordedTable // guarded by mu
}

// newGrant returns a name for the locks of a request. It first waits until the lease may write, and records the lock table in the log, once
// per lease.
func (s *Leaseholder) newGrant(ctx context.Context) (lock.Grant, error) {
	if err := s.awaitWritable(ctx); err != nil {
		return 0, err
	}
	if !s.isTableRecorded.Load() {
		if err := s.recordTable(ctx); err != nil {
			return 0, err
		}
	}
	return lock.Grant(s.lastGrant.Add(1)), nil
}

// recordTable records the lock table in the log, unless another request has.
func (s *Leaseholder) recordTable(ctx context.Context) error {
	ctx, end, err := s.beginRecording(ctx)
	if err != nil {
		return err
	}
	defer end()
	if s.isTableRecorded.Load() {
		return nil
	}
	h := s.header()
	c := consensus.Command{Data: s.appendLockTable(mvcc.AppendHeader(nil, &h))}
	a, err := s.decodeProposalResult(s.r.Propose(account.With(s.leadership, ctx), s.generation, c))
	if errors.Is(err, consensus.ErrUnknown) {
		return errLeaseEnded // the request has no lock yet
	}
	if err == nil {
		err = verdictError(a, nil)
	}
	s.isTableRecorded.Store(err == nil)
	return err
}

// appendLockTable appends the operation that records the lock table. From then on the node keeps the table for the next
// leaseholder.
func (s *Leaseholder) appendLockTable(command []byte) []byte {
	if s.tableID == 0 {
		// Random, so that neither IDs nor grants repeat after a restart. The highest bit keeps grants from wrapping to 0.
		s.tableID = rand.Uint64()>>1 | 1
		s.lastGrant.Store(s.tableID)
		t := &recordedTable{s: s, closed: make(chan struct{}), taken: make(chan struct{}), stranded: make(chan struct{})}
		s.p.tables.set(s.tableID, t)
		s.p.background.Go(t.retire)
	}
	return mvcc.AppendLockTable(command, uint64(s.r.Node().ID()), s.tableID)
}

// set adds a table, or removes it if t is nil.
func (r *recordedTables) set(id uint64, t *recordedTable) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byID == nil {
		r.byID = map[uint64]*recordedTable{}
	}
	if r.byID[id] = t; t == nil {
		delete(r.byID, id)
	}
}

// retire waits for the end of the lease, and keeps its locks until each has a new leaseholder. A lease begins with the
// shard's next request, which may be long after this node has stopped, so retire sends one.
func (t *recordedTable) retire() {
	s, p := t.s, t.s.p
	defer close(t.taken)
	defer p.tables.set(s.tableID, nil)
	<-s.ctx.Done()
	s.shutDown(errLeaseEnded)
	t.locks = s.locks.Bequeath()
	slices.SortFunc(t.locks, func(a, b lock.Lock) int { return cmp.Compare(a.Key, b.Key) })
	close(t.closed)
	if <-s.ready; s.neverBegan {
		// The earlier table still has these locks. If this one asked for a lease too, each failed attempt would double the attempts.
		return
	}
	ctx, cancel := context.WithTimeout(p.ctx, maxRetirement)
	defer cancel()
	n, strand := p.node.Load(), sync.OnceFunc(func() { close(t.stranded) })
	for rest := t.locks; len(rest) > 0 && ctx.Err() == nil; {
		route, _ := n.Locate(rest[0].Key)
		some := locksIn(rest, route.Span)
		if len(some) > 0 {
			span := meta.Span{Start: some[0].Key, End: some[len(some)-1].Key + "\x00"}
			_, err := n.CallSpan(ctx, protocol.ServiceLease, span, nil)
			if err == nil {
				rest = rest[len(some):]
				continue
			}
			if errors.As(err, new(*cluster.UnavailableError)) {
				strand()
			}
		}
		tasks.Sleep(ctx, 10*time.Millisecond)
	}
}

// locksIn returns those of the sorted locks whose keys are in a span.
func locksIn(locks []lock.Lock, span meta.Span) []lock.Lock {
	from := func(key string) int {
		i, _ := slices.BinarySearchFunc(locks, key, func(l lock.Lock, key string) int { return strings.Compare(l.Key, key) })
		return i
	}
	if span.End != "" {
		locks = locks[:from(span.End)]
	}
	return locks[from(span.Start):]
}

// serveLease replies when the shard has a leaseholder.
func (p *Participant) serveLease(context.Context, *Leaseholder, *cluster.Request) ([]byte, error) {
	return protocol.Ack{}.Encode(), nil
}

// HandOverLocks waits until other leaseholders have taken over the locks of all leases that have ended, unless their shards have no
// majority.
func (p *Participant) HandOverLocks(ctx context.Context) error {
	p.shutDownStaleLeaseholders(p.allLeaseholders())
	p.tables.mu.Lock()
	tables := slices.Collect(maps.Values(p.tables.byID))
	p.tables.mu.Unlock()
	for _, t := range tables {
		if t.s.CheckActive() == nil {
			continue
		}
		select {
		case <-t.taken:
		case <-t.stranded: // as when all nodes stop at once; the fence aborts the holders
		case <-ctx.Done():
			return fmt.Errorf("txn: the locks of shard %d were not handed over: %w", t.s.r.Shard(), context.Cause(ctx))
		}
	}
	return nil
}

// serveHandOver ends the lease of a lock table, and replies with a page of its locks in a span, and whether more follow. An
// unknown table has none.
func (p *Participant) serveHandOver(ctx context.Context, _ consensus.NodeID, req []byte) ([]byte, error) {
	q, err := protocol.ParseHandOver(req)
	if err != nil {
		return nil, err
	}
	p.tables.mu.Lock()
	t := p.tables.byID[q.Table]
	p.tables.mu.Unlock()
	if t == nil { // its locks are lost, so the fence refuses the commits of their holders
		return protocol.HandOverReply{}.Encode(), nil
	}
	t.s.shutDown(errLeaseEnded)
	select {
	case <-t.closed:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if invariant.Enabled {
		invariant.Always(t.s.CheckActive() != nil, "shard %d hands over the locks of a lease that can still grant them", t.s.r.Shard())
	}
	locks := locksIn(t.locks, q.Span)
	return protocol.HandOverReply(locks[min(q.Skip, uint64(len(locks))):]).Encode(), nil
}

// inheritLocks takes over the locks of the tables that a state names, and reports whether there were any. Those of a node
// that does not answer are lost, and the fence aborts their holders.
func (s *Leaseholder) inheritLocks(st *mvcc.State) (inherited bool) {
	for _, t := range st.LockTables(s.span) {
		for skip, more := 0, true; more; {
			var page []lock.Lock
			var err error
			if page, more, err = s.fetchLocks(t, skip); err != nil {
				s.p.o.Logger.Debug("txn: cannot take over the locks of a shard", "shard", uint64(s.r.Shard()), "from", t.Node, "err", err)
				break
			}
			if len(page) > 0 {
				sometimes("leaseholder takes over locks")
			}
			if invariant.Enabled {
				s.assertInheritable(page)
			}
			s.locks.Inherit(page)
			skip, inherited = skip+len(page), inherited || len(page) > 0
		}
	}
	return inherited
}

// fetchLocks returns a page of a table's locks after the first skip, and whether more follow.
func (s *Leaseholder) fetchLocks(t mvcc.LockTable, skip int) (page []lock.Lock, more bool, err error) {
	n, from := s.r.Node(), consensus.NodeID(t.Node)
	if silence, late, _ := n.Silence(from); late { // a failover must not wait for the failed node
		return nil, false, fmt.Errorf("no heartbeat for %v", silence)
	}
	ctx, cancel := context.WithTimeout(s.ctx, handOverTimeout)
	defer cancel()
	b, err := n.CallNode(ctx, from, protocol.ServiceHandOver, protocol.HandOverRequest{Table: t.ID, Span: t.Span, Skip: uint64(skip)}.Encode())
	if err != nil {
		return nil, false, err
	}
	return protocol.ParseHandOverReply(b)
}
