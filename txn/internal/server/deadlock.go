package server

import (
	"context"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/clock"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// detectAfter is the time before a waiting request sends its first probe. The interval then doubles
// up to maxDetectInterval. A cycle that closes after a probe is found by the request that has closed it.
// Long queues probe less often: see deadlock_pacing.go.
const (
	detectAfter       = time.Millisecond
	maxDetectInterval = 100 * time.Millisecond
)

const (
	// readProbeAfter is detectAfter for a read that waits for an intent. Most commits end sooner.
	readProbeAfter = 25 * time.Millisecond
	// confinedProbeInterval is the time between the probes of a confined request: see probeDelay. A probe may ask every node,
	// so frequent ones would lengthen the queue of a hot row further.
	confinedProbeInterval = time.Second
	probeTimeout          = time.Second
)

// probeDelay returns the time before a waiting request sends its first probe. confined says that its transaction has no locks in
// other shards. Every cycle that the lock table cannot see has a transaction that does, and whose probes find it. So the waiters for
// a hot row need not probe, except in case their shard is split.
func probeDelay(confined bool) time.Duration {
	if confined {
		return confinedProbeInterval
	}
	return detectAfter
}

// detectDeadlocks sends probes for a waiting transaction from a delay on until stop is called, if the policy is lock.Detect.
// stop adds the wait to the cluster.Meter of ctx.
func (s *Leaseholder) detectDeadlocks(ctx context.Context, txn id.Key, delay time.Duration) (stop func()) {
	noteLocked(ctx, hlc.Max) // each wait for a lock begins here
	meter, began := cluster.MeterOf(ctx), time.Now()
	if s.p.o.Policy != lock.Detect {
		return func() { countLockWait(meter, began) }
	}
	ctx, cancel := context.WithCancel(s.ctx) // probes are no round trips of the request
	first := time.AfterFunc(delay, func() {
		var progress queueProgress
		longest := max(delay, maxDetectInterval)
		for wait := min(2*delay, longest); ctx.Err() == nil && s.ctx.Err() == nil; wait = min(2*wait, longest) {
			ahead := s.locks.WaitsForTransitively(txn)
			if progress.isProbeDue(len(ahead), &s.p.probeDebt) && s.mayWaitElsewhere(ctx, ahead) {
				s.p.probeDeadlock(ctx, txn)
			}
			tasks.Sleep(ctx, wait)
		}
	})
	return func() {
		first.Stop()
		cancel()
		countLockWait(meter, began)
	}
}

// minLockWait is the time from which a request counts as having waited. Some come here for a lock that is free.
const minLockWait = 20 * time.Microsecond

func countLockWait(meter *cluster.Meter, began time.Time) {
	if waited := time.Since(began); waited >= minLockWait {
		meter.Add(cluster.Cost{}, cluster.Cost{LockWaits: 1, LockWait: waited})
	}
}

// mayWaitElsewhere reports whether any of the transactions that one waits for here, directly or indirectly,
// may wait at another shard. If there is none, only the lock table can contain a cycle, and it
// detects that itself. So a long queue for one row needs few probes.
func (s *Leaseholder) mayWaitElsewhere(ctx context.Context, ahead []id.Key) bool {
	byNode := map[uint64][]id.Key{}
	for _, who := range ahead {
		byNode[who.Node] = append(byNode[who.Node], who)
	}
	for node, list := range byNode {
		if s.p.askWaitsElsewhere(ctx, consensus.NodeID(node), s.span, list) {
			return true
		}
	}
	return false
}

// askWaitsElsewhere asks a coordinator whether any of its transactions may wait for keys outside of
// span. Without an answer it assumes so.
func (p *Participant) askWaitsElsewhere(ctx context.Context, node consensus.NodeID, span meta.Span, list []id.Key) bool {
	n := p.node.Load()
	if node == n.ID() {
		return p.registry.waitsOutside(span, list)
	}
	p.probeDebt.addQuestion()
	ctx, cancel := context.WithTimeout(ctx, clock.StatusTimeout)
	defer cancel()
	b, err := n.CallNode(ctx, node, protocol.ServiceWaitsElsewhere, protocol.WaitsElsewhereRequest{Span: span, Txns: list}.Encode())
	mayWait, ok := protocol.ParseFlagReply(b)
	return err != nil || !ok || mayWait
}

// serveWaitsElsewhere replies whether any of the requested transactions may wait for a lock outside of a span.
func (p *Participant) serveWaitsElsewhere(_ context.Context, _ consensus.NodeID, req []byte) ([]byte, error) {
	q, err := protocol.ParseWaitsElsewhere(req)
	if err != nil {
		return nil, err
	}
	return protocol.FlagReply(p.registry.waitsOutside(q.Span, q.Txns)).Encode(), nil
}

// probeDeadlock searches the waits-for graph for a cycle through txn, and aborts the victim.
func (p *Participant) probeDeadlock(ctx context.Context, txn id.Key) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if cycle := p.findCycle(ctx, lock.NewProbe(txn)); cycle != nil {
		sometimes("deadlock over several shards")
		if !p.relieve(ctx, cycle) {
			_, _ = p.AskWaitsFor(ctx, lock.Victim(cycle), cycle) // if this fails, the next probe repeats it
		}
	}
}

// relieve tries to end a deadlock without a victim: see lock.Table.Relieve. It reports whether the cycle is gone, or may be.
func (p *Participant) relieve(ctx context.Context, cycle []id.Key) bool {
	first := slices.Index(cycle, slices.MinFunc(cycle, id.Key.Compare)) // so that concurrent probes relieve the same transaction
	for n := range cycle {
		i := (first + n) % len(cycle)
		blockers, err := p.sendEdges(ctx, protocol.EdgesRequest{Txn: cycle[i], Cycle: cycle, Relieve: true})
		if err != nil || !slices.Contains(blockers, cycle[(i+1)%len(cycle)]) {
			return true
		}
	}
	return false
}

// findCycle follows the waits for locks from a probe, and returns a cycle through its initiator, or nil.
func (p *Participant) findCycle(ctx context.Context, from lock.Probe) []id.Key {
	been := map[id.Key]bool{}
	for todo := []lock.Probe{from}; len(todo) > 0 && ctx.Err() == nil; {
		at := todo[0]
		todo = todo[1:]
		if been[at.At()] {
			continue
		}
		been[at.At()] = true
		p.probeDebt.addQuestion()
		whom, err := p.AskWaitsFor(ctx, at.At(), nil)
		if err != nil {
			continue // without an answer, assume that it does not wait
		}
		next, cycle := at.Step(whom)
		if cycle != nil {
			p.probeDebt.forgive()
			return cycle
		}
		todo = append(todo, next...)
	}
	return nil
}

// watchWaitingRead ends the deadlocks of a read that waits for the outcome of a writer, until stop is called. No lock table
// knows of that wait. An older reader shortens the writer's grace. Under lock.Detect the writer is also aborted if it
// waits for the reader through locks. A cycle with two such reads lasts until the grace of a writer ends.
func (s *Leaseholder) watchWaitingRead(ctx context.Context, reader id.Key, writer id.Txn) (stop func()) {
	older, detects, after := reader.Compare(writer.Key) < 0, s.p.o.Policy == lock.Detect, readProbeAfter
	if older {
		after = graceOlderWaiter
	} else if !detects {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	first := time.AfterFunc(after, func() {
		// A reader without locks and intents, which its coordinator does not know, is in no deadlock.
		st, err := s.p.askHolder(ctx, reader)
		if err == nil && !st.Open() || ctx.Err() != nil {
			return
		}
		if err == nil && older {
			s.pushTxn(writer, reader)
		}
		for tasks.Sleep(ctx, readProbeAfter-after); detects && ctx.Err() == nil; tasks.Sleep(ctx, maxDetectInterval) {
			s.probeRead(ctx, reader, writer)
		}
	})
	return func() {
		first.Stop()
		cancel()
	}
}

// probeRead aborts a writer that waits for a reader of its intents.
func (s *Leaseholder) probeRead(ctx context.Context, reader id.Key, writer id.Txn) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if s.p.findCycle(ctx, lock.Probe{Path: []id.Key{reader, writer.Key}}) != nil && ctx.Err() == nil {
		sometimes("deadlock of a read and a commit")
		s.p.background.Go(func() { s.recoverTxn(writer) })
	}
}

// AskWaitsFor asks a transaction's coordinator for which transactions it waits. If cycle is not
// empty, it also aborts txn as the victim of that deadlock.
func (p *Participant) AskWaitsFor(ctx context.Context, txn id.Key, cycle []id.Key) ([]id.Key, error) {
	return p.sendEdges(ctx, protocol.EdgesRequest{Txn: txn, Cycle: cycle})
}

// sendEdges sends a request to the coordinator of its transaction.
func (p *Participant) sendEdges(ctx context.Context, q protocol.EdgesRequest) ([]id.Key, error) {
	b, err := p.node.Load().CallNode(ctx, consensus.NodeID(q.Txn.Node), protocol.ServiceWaits, q.Encode())
	if err != nil {
		return nil, err
	}
	return protocol.ParseWaitsReply(b)
}

// serveWaits replies with the transactions for which a transaction of this node waits. It forwards the request to
// serveEdges in every shard at which it may wait. It ignores shards that do not answer.
func (p *Participant) serveWaits(ctx context.Context, _ consensus.NodeID, req []byte) ([]byte, error) {
	q, err := protocol.ParseEdges(req, protocol.ServiceWaits)
	if err != nil {
		return nil, err
	}
	keys := p.registry.WaitKeys(q.Txn)
	lists := make([]protocol.EdgesReply, len(keys))
	p.parallel.ForEach(len(keys), func(i int) {
		// A missing edge can only hide a cycle until the next probe. It never makes a victim.
		if b, err := p.node.Load().Call(ctx, protocol.ServiceEdges, keys[i], req); err == nil {
			lists[i], _ = protocol.ParseEdgesReply(b)
		}
	})
	return protocol.WaitsReply(slices.Concat(lists...)).Encode(), nil
}

// serveEdges replies with the transactions for which the requested one waits in this shard's lock table. If it waits
// and the request has a cycle, serveEdges relieves it or makes it the victim.
func (p *Participant) serveEdges(_ context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	e, err := protocol.ParseEdges(q.Body, protocol.ServiceEdges)
	if err != nil {
		return nil, err
	}
	if e.Relieve {
		s.locks.Relieve(e.Txn, e.Cycle)
	}
	list := s.locks.WaitsFor(e.Txn)
	if len(e.Cycle) > 0 && len(list) > 0 && !e.Relieve { // a transaction that no longer waits here has left the cycle, or is failed elsewhere
		s.locks.FailVictim(e.Txn, e.Cycle)
	}
	return protocol.EdgesReply(list).Encode(), nil
}
