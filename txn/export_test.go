package txn

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/clock"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/server"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// MaxProtections is the maximum number of protections per shard.
const MaxProtections = protocol.MaxProtections

// The pace of garbage collection.
const (
	MaintenanceInterval = server.MaintenanceInterval
)

// RequestForget is the first byte of a request to remove a record.
const RequestForget = protocol.RequestForget

// IsInStanding reports whether a node's transactions need no uncertainty interval.
func IsInStanding(p *Participant) bool {
	m := p.server.Monitor()
	return m.IsInStanding(m.PeekClock())
}

// InParallel calls a function concurrently.
func InParallel(n int, fn func(int)) {
	var q tasks.Queue
	defer q.Close()
	q.ForEach(n, fn)
}

// DriftMeter returns a function that measures how far a wall clock was set.
var DriftMeter = clock.DriftMeter

// MergeSpans covers spans with a limited number of spans.
var MergeSpans = protocol.MergeSpans

// WriteOrphanIntentVia is WriteOrphanIntent for any shard, through any node.
func WriteOrphanIntentVia(ctx context.Context, n *cluster.Node, txn id.Txn, key string) error {
	return Prepare(ctx, n, txn, nil, mvcc.Write{Key: key, Kind: mvcc.Put, Value: []byte("left")})
}

// Prepare prepares writes of a transaction in one shard, at its start timestamp if possible, and
// writes the staging record if promised is not empty.
func Prepare(ctx context.Context, n *cluster.Node, txn id.Txn, promised []string, writes ...mvcc.Write) error {
	w := &protocol.WriteRequest{Txn: txn, Mode: protocol.ModePrepare, At: txn.Start, Writes: writes}
	if len(promised) > 0 {
		w.Mode, w.Promised, w.FixedTimestamp = protocol.ModeStage, promised, true
	}
	b, err := n.CallSpan(ctx, protocol.ServiceWrite, writeSpan(writes), w.Encode())
	if err == nil {
		_, err = protocol.ParsePrepared(b)
	}
	return err
}

// PrepareEarliest is Prepare for one write. It returns the timestamp that the leaseholder has chosen.
func PrepareEarliest(ctx context.Context, n *cluster.Node, txn id.Txn, write mvcc.Write) (hlc.Timestamp, error) {
	w := &protocol.WriteRequest{Txn: txn, Mode: protocol.ModePrepare, At: txn.Start, Writes: []mvcc.Write{write}}
	b, err := n.Call(ctx, protocol.ServiceWrite, write.Key, w.Encode())
	if err != nil {
		return 0, err
	}
	reply, err := protocol.ParsePrepared(b)
	return reply.TS, err
}

// LockVia acquires an exclusive lock for a transaction.
func LockVia(ctx context.Context, n *cluster.Node, txn id.Txn, key string) error {
	b, err := n.Call(ctx, protocol.ServiceLock, key, (&protocol.LockRequest{
		ReadView: protocol.ReadView{Txn: txn.Key, At: txn.Start}, Key: key, Mode: lock.Exclusive,
	}).Encode())
	if err != nil {
		return err
	}
	return protocol.ParseAck(b, protocol.ServiceLock)
}

// CommitOnce sends a request to commit a transaction in one shard.
func CommitOnce(ctx context.Context, n *cluster.Node, txn id.Txn, writes ...mvcc.Write) (hlc.Timestamp, error) {
	w := &protocol.WriteRequest{Txn: txn, At: txn.Start, Read: txn.Start, Writes: writes}
	b, err := n.CallSpan(ctx, protocol.ServiceWrite, writeSpan(writes), w.Encode())
	if err != nil {
		return 0, err
	}
	reply, err := protocol.ParseCommitted(b)
	return reply.TS, err
}

// QueryOutcome requests the outcome of a transaction like the cleanup after a dead node. It reports
// whether the transaction is committed or open.
func QueryOutcome(ctx context.Context, n *cluster.Node, txn id.Txn) (open bool, err error) {
	b, err := n.CallSpan(ctx, protocol.ServiceOutcomes, protocol.Point(txn.Anchor), protocol.AppendTxns(nil, []id.Txn{txn}))
	if err != nil {
		return false, err
	}
	list, err := protocol.ParseOutcomes(b, 1)
	return err != nil || list[0].Status != commit.Aborted, err
}

// SetOpen makes the coordinator report that a transaction is open, or that it does not know it.
func (p *Participant) SetOpen(txn id.Txn, open bool) {
	if open {
		p.server.Registry().Begin(txn.Key, false)
	} else {
		p.server.Registry().Drop(txn.Key)
	}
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

// FollowerReads returns the number of reads of a transaction that replicas on its node have answered.
func (t *Tx) FollowerReads() int { return int(t.followerReads) }

// ReadLocal starts an empty read of the node's own replica, and calls meanwhile during the read. It
// reports whether the read was valid.
func (t *Tx) ReadLocal(span meta.Span, meanwhile func()) (bool, error) {
	f, err := t.readLocal(span, func(*cluster.Replica, *mvcc.Store) error {
		meanwhile()
		return nil
	})
	return f == server.ReadLocally, err
}

// EncodeNodeCompute returns an encoded request to a node's replicas, and a function that decodes and encodes
// it again.
func EncodeNodeCompute(program string, calls []Call) (b []byte, again func([]byte) ([]byte, error)) {
	q := protocol.NodeComputeRequest{
		ReadView: protocol.ReadView{Txn: id.Key{Node: 1, Epoch: 2, Seq: 3, Start: 4}, At: 5, Horizon: 6}, Program: program, Calls: calls,
	}
	return q.Encode(), func(b []byte) ([]byte, error) {
		q, err := protocol.ParseNodeCompute(b)
		return q.Encode(), err
	}
}

// EncodeNodeResults returns encoded results, and the function that decodes them.
func EncodeNodeResults(answers [][]byte) (b []byte, read func(b []byte, n int) ([][]byte, error)) {
	return protocol.NodeResults(answers).Encode(), protocol.ParseNodeResults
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

func (p *Participant) AnnounceTargets() []consensus.NodeID {
	return p.server.Monitor().AnnounceTargets()
}

// ReceiveAnnouncement makes the participant receive an announcement from a node.
func (p *Participant) ReceiveAnnouncement(from consensus.NodeID) error {
	_, err := p.server.Monitor().ServeAnnounce(p.server.Context(), from, protocol.AnnounceRequest{At: p.server.Clock().Last()}.Encode())
	return err
}

// ReadAsOlder reads a key as a transaction that is older than another one, at a timestamp.
func (p *Participant) ReadAsOlder(ctx context.Context, n *cluster.Node, than id.Txn, key string, at hlc.Timestamp) error {
	by := than.Key
	by.Start, by.Seq = by.Start-1, by.Seq+1<<40
	_, err := n.CallSpan(ctx, protocol.ServiceGet, protocol.Point(key), (&protocol.ReadView{Txn: by, At: at}).Append(nil))
	return err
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
	q := protocol.PrewriteRequest{Txn: txn, At: txn.Start, Read: txn.Start, Block: packWrites([]mvcc.Write{{Key: key, Kind: mvcc.Put, Value: []byte(value)}})}
	b, err := n.CallSpan(ctx, protocol.ServicePrewrite, protocol.Point(key), q.Encode())
	if err != nil {
		return err
	}
	return protocol.ParseAck(b, protocol.ServicePrewrite)
}

// ResolveProvisionalVia sends the commit timestamp of a streamed transaction to a shard.
func ResolveProvisionalVia(ctx context.Context, n *cluster.Node, txn id.Txn, key string, ts hlc.Timestamp) error {
	b, err := n.CallSpan(ctx, protocol.ServiceResolveProvisional, protocol.Point(key), protocol.ResolveProvisionalRequest{Txn: txn.Key, TS: ts}.Encode())
	if err != nil {
		return err
	}
	return protocol.ParseAck(b, protocol.ServiceResolveProvisional)
}

// RefusalOf converts an error of the lock table.
var RefusalOf = server.RefusalOf

// Stopped reports whether the client's node has stopped.
func (c *Client) Stopped() bool {
	select {
	case <-c.n.Done():
		return true
	default:
		return false
	}
}

// AwaitStrict does what follows a strict commit.
func (p *Participant) AwaitStrict(ctx context.Context, ts hlc.Timestamp) error {
	return p.server.Monitor().AwaitStrict(ctx, ts)
}

// AwaitVisible does what follows a commit below the strict level.
func (p *Participant) AwaitVisible(ctx context.Context, ts hlc.Timestamp) error {
	return p.server.Monitor().AwaitVisible(ctx, ts)
}

// ClockNeighboursOf is clock.NeighboursOf.
var ClockNeighboursOf = clock.NeighboursOf

func (p *Participant) PeerLag() time.Duration { return p.server.Monitor().PeerLag() }

func (p *Participant) WakeAfter(d time.Duration) { p.server.Monitor().WakeAfter(d) }

// IsSampled reports whether the transaction is in the sample of its node's load.
func (t *Tx) IsSampled() bool { return t.footprint != nil }

// See internal/server/testhooks.go for the rest.

func (p *Participant) Dump() string { return p.server.Dump() }

func (p *Participant) WriteOrphanIntent(ctx context.Context, r *cluster.Replica, txn id.Txn, key string, at hlc.Timestamp, locked bool) error {
	return p.server.WriteOrphanIntent(ctx, r, txn, key, at, locked)
}

func (p *Participant) DecideFenced(ctx context.Context, r *cluster.Replica, txn id.Txn) (committed bool, err error) {
	return p.server.DecideFenced(ctx, r, txn)
}

func (p *Participant) SupersedeLease(ctx context.Context, r *cluster.Replica) (ended func() bool, err error) {
	return p.server.SupersedeLease(ctx, r)
}

func (p *Participant) InjectMalformedResult(ctx context.Context, r *cluster.Replica) (ended bool, err error) {
	return p.server.InjectMalformedResult(ctx, r)
}

func (p *Participant) AssumeCommitted(ctx context.Context, r *cluster.Replica, txn id.Txn, ts hlc.Timestamp) (forget func(), err error) {
	return p.server.AssumeCommitted(ctx, r, txn, ts)
}

func (p *Participant) HoldLatch(ctx context.Context, r *cluster.Replica, key string) (release func(), waiting func() int, err error) {
	return p.server.HoldLatch(ctx, r, key)
}

func (p *Participant) InjectPendingVersion(ctx context.Context, r *cluster.Replica, key, value string) (release func(), err error) {
	return p.server.InjectPendingVersion(ctx, r, key, value)
}

func (p *Participant) Latched(r *cluster.Replica, key string) bool { return p.server.Latched(r, key) }

func (p *Participant) Records() (count int) { return p.server.Records() }

func (p *Participant) Intents() (count, led int) { return p.server.Intents() }

func (p *Participant) Versions(ctx context.Context, visit func(key string, v *mvcc.Version)) error {
	return p.server.Versions(ctx, visit)
}

func (p *Participant) Waiting() (count int) { return p.server.Waiting() }

func (p *Participant) InheritReads(r *cluster.Replica) error { return p.server.InheritReads(r) }

func (p *Participant) EndLeaseholders() { p.server.EndLeaseholders() }

func (p *Participant) Oracle(ctx context.Context, r *cluster.Replica) (*hlc.Oracle, error) {
	return p.server.Oracle(ctx, r)
}

func (p *Participant) AwaitIntent(ctx context.Context, r *cluster.Replica, txn id.Txn, at hlc.Timestamp) error {
	return p.server.AwaitIntent(ctx, r, txn, at)
}

func (p *Participant) StreamToStore(ctx context.Context, r *cluster.Replica, txn id.Txn, keys ...string) error {
	return p.server.StreamToStore(ctx, r, txn, keys...)
}

func (p *Participant) LoseLocks(txn id.Key, key string) { p.server.LoseLocks(txn, key) }

func (p *Participant) RecordRead(key string, at hlc.Timestamp) { p.server.RecordRead(key, at) }

func (p *Participant) Locks() (count int) { return p.server.Locks() }

func (p *Participant) ProposeAfter(ctx context.Context, r *cluster.Replica, meanwhile func()) error {
	return p.server.ProposeAfter(ctx, r, meanwhile)
}

func (p *Participant) FailNextLeases(n uint64) { p.server.FailNextLeases(n) }

func (p *Participant) LookForStaleLeaseholders() (recovers bool) {
	return p.server.LookForStaleLeaseholders()
}

func (p *Participant) NameLockTable(key string, name uint64) error {
	return p.server.NameLockTable(key, name)
}

// ClosedTimestamp returns the timestamp up to which a replica has every write.
func (p *Participant) ClosedTimestamp(r *cluster.Replica) hlc.Timestamp {
	return p.server.ClosedTimestamp(r, r.Store().(*mvcc.Store))
}

// GroupByShard groups spans by their shards.
func (c *Client) GroupByShard(spans []meta.Span) any { return (&Tx{c: c}).groupByShard(spans) }

// RouteEachSpan is GroupByShard without its shortcut.
func (c *Client) RouteEachSpan(spans []meta.Span) any { return (&Tx{c: c}).routeEachSpan(spans) }
