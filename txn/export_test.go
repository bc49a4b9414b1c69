package txn

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// MaxProtections is the maximum number of protections per shard.
const MaxProtections = maxProtections

// The pace of garbage collection.
const (
	MaintenanceInterval = maintenanceInterval
	SweepBatch          = sweepBatch
	SparseGarbage       = sparseGarbage
)

// RequestForget is the first byte of a request to remove a record.
const RequestForget = requestForget

// InParallel calls a function concurrently.
func InParallel(n int, fn func(int)) {
	var q callQueue
	defer q.close()
	q.forEach(n, fn)
}

// MergeSpans covers spans with a limited number of spans.
var MergeSpans = mergeSpans

// DriftMeter returns a function that measures how far a wall clock was set.
func DriftMeter(c *hlc.Clock) func() time.Duration {
	k := &clusterClock{}
	k.init(c, func(time.Duration) {})
	return func() time.Duration { return -k.rebase().shift.size }
}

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
			id, s.term, s.generation, ready, s.checkActive(), holds, l.Term, s.r.Leads(), s.r.Header(), s.latches.Waiting())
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
	w := &writeRequest{txn: txn, mode: modePrepare, at: at, writes: []mvcc.Write{{Key: key, Kind: mvcc.Put, Value: []byte("left")}}}
	if _, err := s.prepare(ctx, w); err != nil {
		return err
	}
	if !locked {
		s.locks.Release(txn.Key, key)
	}
	return nil
}

// WriteOrphanIntentVia is WriteOrphanIntent for any shard, through any node.
func WriteOrphanIntentVia(ctx context.Context, n *cluster.Node, txn id.Txn, key string) error {
	return Prepare(ctx, n, txn, nil, mvcc.Write{Key: key, Kind: mvcc.Put, Value: []byte("left")})
}

// Prepare prepares writes of a transaction in one shard, at its start timestamp if possible, and
// writes the staging record if promised is not empty.
func Prepare(ctx context.Context, n *cluster.Node, txn id.Txn, promised []string, writes ...mvcc.Write) error {
	w := &writeRequest{txn: txn, mode: modePrepare, at: txn.Start, writes: writes}
	if len(promised) > 0 {
		w.mode, w.promised, w.fixedTimestamp = modeStage, promised, true
	}
	b, err := n.CallSpan(ctx, serviceWrite, writeSpan(writes), w.encode())
	if err == nil {
		_, err = parsePrepared(b)
	}
	return err
}

// LockVia acquires an exclusive lock for a transaction.
func LockVia(ctx context.Context, n *cluster.Node, txn id.Txn, key string) error {
	b, err := n.Call(ctx, serviceLock, key, (&lockRequest{readView: readView{txn: txn.Key, at: txn.Start}, key: key, mode: lock.Exclusive}).encode())
	if err != nil {
		return err
	}
	return parseAck(b, serviceLock)
}

// CommitOnce sends a request to commit a transaction in one shard.
func CommitOnce(ctx context.Context, n *cluster.Node, txn id.Txn, writes ...mvcc.Write) (hlc.Timestamp, error) {
	w := &writeRequest{txn: txn, at: txn.Start, read: txn.Start, writes: writes}
	b, err := n.CallSpan(ctx, serviceWrite, writeSpan(writes), w.encode())
	if err != nil {
		return 0, err
	}
	reply, err := parseCommitted(b)
	return reply.ts, err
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
	_, err = s.propose(mvcc.AppendLease(mvcc.AppendHeader(nil, &mvcc.Header{}), s.lease+1))
	return func() bool { return s.checkActive() != nil }, err
}

// QueryOutcome requests the outcome of a transaction like the cleanup after a dead node. It reports
// whether the transaction is committed or open.
func QueryOutcome(ctx context.Context, n *cluster.Node, txn id.Txn) (open bool, err error) {
	b, err := n.CallSpan(ctx, serviceOutcomes, point(txn.Anchor), appendTxns(nil, []id.Txn{txn}))
	if err != nil {
		return false, err
	}
	list, err := parseOutcomes(b, 1)
	return err != nil || list[0].Status != commit.Aborted, err
}

// InjectMalformedResult makes a leaseholder receive a malformed result of a command. ended reports whether the
// leaseholder has ended.
func (p *Participant) InjectMalformedResult(ctx context.Context, r *cluster.Replica) (ended bool, err error) {
	s, err := p.leaseholder(ctx, r, r.Header().Generation)
	if err != nil {
		return false, err
	}
	_, err = s.decodeProposalResult([]byte{0xff}, nil)
	return s.checkActive() != nil, err
}

// SetOpen makes the coordinator report that a transaction is open, or that it does not know it.
func (p *Participant) SetOpen(txn id.Txn, open bool) {
	if open {
		p.registry.begin(txn.Key, false)
	} else {
		p.registry.drop(txn.Key)
	}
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

// FillCommitSlots takes all slots for commits.
func (p *Participant) FillCommitSlots() (release func()) {
	for range maxUnresolvedCommits {
		p.clients.commits <- struct{}{}
	}
	return func() {
		for range maxUnresolvedCommits {
			<-p.clients.commits
		}
	}
}

// Committing returns the number of transactions that are being committed or resolved.
func (p *Participant) Committing() int { return len(p.clients.commits) }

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

// FollowerReads returns the number of reads of a transaction that replicas on its node have answered.
func (t *Tx) FollowerReads() int { return int(t.followerReads) }

// ReadLocal starts an empty read of the node's own replica, and calls meanwhile during the read. It
// reports whether the read was valid.
func (t *Tx) ReadLocal(span meta.Span, meanwhile func()) (bool, error) {
	f, err := t.readLocal(span, func(*cluster.Replica, *mvcc.Store) error {
		meanwhile()
		return nil
	})
	return f == readLocally, err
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

// EncodeNodeCompute returns an encoded request to a node's replicas, and a function that decodes and encodes
// it again.
func EncodeNodeCompute(program string, calls []Call) (b []byte, again func([]byte) ([]byte, error)) {
	q := nodeComputeRequest{readView{txn: id.Key{Node: 1, Epoch: 2, Seq: 3, Start: 4}, at: 5, horizon: 6}, program, calls}
	return q.encode(), func(b []byte) ([]byte, error) {
		q, err := parseNodeCompute(b)
		return q.encode(), err
	}
}

// EncodeNodeResults returns encoded results, and the function that decodes them.
func EncodeNodeResults(answers [][]byte) (b []byte, read func(b []byte, n int) ([][]byte, error)) {
	return nodeResults(answers).encode(), parseNodeResults
}

// AllowedHedges returns how many of a number of requests may be hedged if all are slow.
func AllowedHedges(requests int) (hedged int) {
	var h hedges
	for range requests {
		h.requests.Add(1)
		if h.allow() {
			hedged++
		}
	}
	return hedged
}

// AnnounceTargets returns the nodes that receive announcements.
func (p *Participant) AnnounceTargets() []consensus.NodeID {
	return p.clockMonitor.announceTargets(true)
}

// ReceiveAnnouncement makes the participant receive an announcement from a node.
func (p *Participant) ReceiveAnnouncement(from consensus.NodeID) error {
	_, err := p.clockMonitor.serveAnnounce(p.ctx, from, announceRequest{at: p.clock.Last()}.encode())
	return err
}

// ReadAsOlder reads a key as a transaction that is older than another one, at a timestamp.
func (p *Participant) ReadAsOlder(ctx context.Context, n *cluster.Node, than id.Txn, key string, at hlc.Timestamp) error {
	by := than.Key
	by.Start, by.Seq = by.Start-1, by.Seq+1<<40
	_, err := n.CallSpan(ctx, serviceGet, point(key), (&readView{txn: by, at: at}).append(nil))
	return err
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
	return s.awaitTxn(ctx, txn, false, &readView{at: at})
}

// StreamNow is Stream without a minimum size.
func (t *Tx) StreamNow(ctx context.Context) error {
	if len(t.buffer.list) == 0 || !t.mayStream() {
		return nil
	}
	return t.stream(ctx)
}

// StreamVia writes a provisional version of a transaction.
func StreamVia(ctx context.Context, n *cluster.Node, txn id.Txn, key, value string) error {
	q := prewriteRequest{txn: txn, at: txn.Start, read: txn.Start, block: packWrites([]mvcc.Write{{Key: key, Kind: mvcc.Put, Value: []byte(value)}})}
	b, err := n.CallSpan(ctx, servicePrewrite, point(key), q.encode())
	if err != nil {
		return err
	}
	return parseAck(b, servicePrewrite)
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
	a, err := s.propose(mvcc.AppendProvisional(mvcc.AppendHeader(nil, &h), txn.Anchor, block.Pack()))
	return errors.Join(err, verdictError(a, nil))
}

// ResolveProvisionalVia sends the commit timestamp of a streamed transaction to a shard.
func ResolveProvisionalVia(ctx context.Context, n *cluster.Node, txn id.Txn, key string, ts hlc.Timestamp) error {
	b, err := n.CallSpan(ctx, serviceResolveProvisional, point(key), resolveProvisionalRequest{txn: txn.Key, ts: ts}.encode())
	if err != nil {
		return err
	}
	return parseAck(b, serviceResolveProvisional)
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

// RefusalOf converts an error of the lock table.
var RefusalOf = refusalOf

// Stopped reports whether the client's node has stopped.
func (c *Client) Stopped() bool {
	select {
	case <-c.n.Done():
		return true
	default:
		return false
	}
}

// AnnounceToLive announces a commit timestamp to the live nodes, within ctx.
func (p *Participant) AnnounceToLive(ctx context.Context, ts hlc.Timestamp) error {
	return p.clockMonitor.announceCommit(ctx, ts, false)
}

// ProposeAfter proposes an empty command for a request that has passed the check of the clock before meanwhile runs.
func (p *Participant) ProposeAfter(ctx context.Context, r *cluster.Replica, meanwhile func()) error {
	s, err := p.leaseholder(ctx, r, r.Header().Generation)
	if err != nil {
		return err
	}
	meanwhile()
	h := s.header()
	_, err = s.propose(mvcc.AppendHeader(nil, &h))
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

// AnnounceCommit does what follows a commit below the strict level.
func (p *Participant) AnnounceCommit(ctx context.Context, ts hlc.Timestamp) {
	p.clockMonitor.announceToLive(ctx, ts)
}

// LookForStaleLeaseholders is a step of the maintenance loop. It reports whether a recovery is running.
func (p *Participant) LookForStaleLeaseholders() (recovers bool) {
	p.shutDownStaleLeaseholders()
	p.recoveries.mu.Lock()
	defer p.recoveries.mu.Unlock()
	return len(p.recoveries.running) > 0
}

// ClockNeighboursOf is neighboursOf.
var ClockNeighboursOf = neighboursOf

// PeerLag returns how far the slowest clock is behind, as far as the node knows.
func (p *Participant) PeerLag() time.Duration { return time.Duration(p.clockMonitor.peerLag.Load()) }

// WakeAfter puts the node's clock in the state after a suspension, in which only the wall clock has advanced.
func (p *Participant) WakeAfter(d time.Duration) {
	k := &p.clockMonitor.clock
	k.mu.Lock()
	defer k.mu.Unlock()
	b := *k.base.Load()
	b.drift -= d
	k.base.Store(&b)
}

// IsSampled reports whether the transaction is in the sample of its node's load.
func (t *Tx) IsSampled() bool { return t.footprint != nil }

// NameLockTable gives the lock table of a key's shard a second ID, from which its grants count on. Both are otherwise random.
func (p *Participant) NameLockTable(key string, name uint64) error {
	s := p.leaseholderOf(key)
	if err := s.recordTable(); err != nil {
		return err
	}
	s.lastGrant.Store(name)
	p.tables.mu.Lock()
	defer p.tables.mu.Unlock()
	p.tables.byID[name] = p.tables.byID[s.tableID]
	return nil
}
