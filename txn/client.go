package txn

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/clock"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/server"
)

// A Level is an isolation level.
type Level byte

// The isolation levels. The zero Level is Serializable.
const (
	// Serializable: the outcome is that of some serial order of the committed transactions.
	Serializable Level = iota
	// Snapshot: a transaction reads the snapshot of its read timestamp, and commits only if no
	// other transaction has written its keys since. It permits write skew: two transactions may
	// each write what the other one has read. A transaction that has read nothing skips the check.
	Snapshot
	// Strict: strict serializability. The serial order agrees with real time: a transaction that
	// begins after another one has returned follows it.
	Strict
	// ReadCommitted: each statement reads the snapshot of its beginning, which Tx.NextSnapshot sets.
	// It permits that what a transaction has read changes before its commit, except for rows that it
	// has locked or written. It is a level of single transactions, not of a Client.
	ReadCommitted
)

func (l Level) String() string {
	if l > ReadCommitted {
		return fmt.Sprintf("level %d", byte(l))
	}
	return [...]string{"serializable", "snapshot", "strict", "read committed"}[l]
}

// A Protocol is an atomic commit protocol for transactions of several shards.
type Protocol = commit.Protocol

// The commit protocols.
const (
	// OneRound writes all intents and the transaction record in parallel. The transaction is
	// committed when all of them exist: one round of consensus.
	OneRound = commit.OneRound
	// TwoPhase writes the record after all intents: two rounds.
	TwoPhase = commit.TwoPhase
)

// ClientOptions configures a Client. A zero field selects its default.
type ClientOptions struct {
	// Level and Protocol are the defaults of transactions.
	Level    Level
	Protocol Protocol
	// Source provides timestamps: the node's clock, or the oracle that NewOracle returns. All
	// clients must use the same kind of source; otherwise strict transactions are only
	// serializable. Default: the node's clock.
	Source hlc.Source
	// MaxBytes bounds the keys and values that one transaction buffers. Writes that Tx.Stream has
	// sent to the shards do not count. At most a million writes are buffered. Default: 256 MiB.
	MaxBytes int
	// TotalBytes bounds the large write buffers of all transactions together: see Tx.Stream. Default: no limit.
	TotalBytes int64
	// MaxReads bounds the keys and spans in a transaction's read set. A transaction that reads more
	// merges neighbouring spans, and so conflicts with more writes. Default: 65,536.
	MaxReads int
	// MaxTries is how often Run tries a transaction. Default: 64.
	MaxTries int
	// Patience is how long Commit waits for shards that do not answer before it has the transaction
	// recovered. Default: 100 ms.
	Patience time.Duration
	_        struct{}
}

// withDefaults returns o with its defaults set, and an error if an option is invalid.
func (o ClientOptions) withDefaults() (ClientOptions, error) {
	if o.MaxBytes == 0 {
		o.MaxBytes = 256 << 20
	}
	if o.TotalBytes <= 0 {
		o.TotalBytes = math.MaxInt64
	}
	if o.MaxReads == 0 {
		o.MaxReads = protocol.MaxSpans
	}
	if o.MaxTries == 0 {
		o.MaxTries = 64
	}
	if o.Patience == 0 {
		o.Patience = 100 * time.Millisecond
	}
	switch {
	case o.Level > Strict:
		return o, fmt.Errorf("txn: client options: %w: %v, expected %v, %v or %v", ErrLevel, o.Level, Snapshot, Serializable, Strict)
	case o.Protocol > TwoPhase:
		return o, fmt.Errorf("txn: client options: no such protocol: %v", o.Protocol)
	case o.MaxBytes < 0 || o.MaxReads < 0 || o.MaxReads > protocol.MaxSpans || o.MaxTries < 0 || o.Patience < 0:
		return o, fmt.Errorf("txn: client options: MaxBytes %d, MaxReads %d, MaxTries %d, Patience %v, expected positive ones and at most %d reads",
			o.MaxBytes, o.MaxReads, o.MaxTries, o.Patience, protocol.MaxSpans)
	}
	return o, nil
}

// A Client runs transactions and coordinates them on its node. It is safe for concurrent use.
type Client struct {
	p      *server.Participant
	shared *sharedState
	n      *cluster.Node
	o      ClientOptions

	source timestampSource // wraps o.Source

	// observed is the highest timestamp at which a transaction of this client committed, or to
	// which one moved its read timestamp. Later transactions begin above it.
	observed atomic.Uint64

	hedges    hedges
	contended contendedKeys

	bufferedBytes atomic.Int64 // of large write buffers: see countBuffer
}

// NewClient returns a client on a node. The error wraps ErrParticipant unless p serves n.
func NewClient(n *cluster.Node, p *Participant, o ClientOptions) (*Client, error) {
	switch {
	case n == nil || p == nil:
		return nil, fmt.Errorf("txn: client: %w: expected a node and the participant that serves it", ErrParticipant)
	case p.server.Node() == nil:
		return nil, fmt.Errorf("txn: client on node %d: %w: it serves none yet", n.ID(), ErrParticipant)
	case p.server.Node() != n:
		return nil, fmt.Errorf("txn: client on node %d: %w: it serves node %d", n.ID(), ErrParticipant, p.server.Node().ID())
	}
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	if o.Source == nil {
		o.Source = p.server.Clock()
	}
	return &Client{p: p.server, shared: &p.clients, n: n, o: o, source: newTimestampSource(p.server, o.Source)}, nil
}

// TxOptions configures one transaction. The zero value selects the client's defaults.
type TxOptions struct {
	// Level and Protocol override the client's defaults if they are not zero, or if Set is true.
	Level    Level
	Protocol Protocol
	Set      bool
	// ReadOnly refuses writes.
	ReadOnly bool
	// Background marks periodic work of the node itself. Decisions to split shards by load ignore it, since it would pass for a part of
	// the clients' throughput and latency.
	Background bool
	// At is the read timestamp, for example Tx.At of another transaction or the commit timestamp
	// that Client.Outcome returns. It must not be in the future. Default: now. A timestamp made
	// from a wall clock can be below that of a recent commit. At implies ReadOnly.
	At hlc.Timestamp
	// Followers lets this node's own replicas answer reads up to their closed timestamp, and the
	// leaseholders those above it. Tx.Compute also uses replicas of other nodes. Without At, the
	// read timestamp is a little more than ClosedLag in the past, so that replicas have usually
	// closed it. The transaction does not see later commits, not even those of this client.
	// Followers implies ReadOnly.
	Followers bool
	// Staleness is how far in the past a transaction with Followers reads, by this node's clock. If
	// it is less than the default, leaseholders answer; if it exceeds Options.Retention, the read
	// may fail with ErrSnapshotTooOld. It is ignored if At is set.
	Staleness time.Duration
	// Since, if not zero, aborts the transaction as Expired if versions of that timestamp may have
	// been garbage collected before its commit. It is for transactions whose writes depend on an
	// older snapshot.
	Since hlc.Timestamp
	// Lease, if not nil, aborts the transaction as LockLost unless it commits before the lease expires.
	Lease Lease
	// Session identifies the caller in Client.OpenTransactions.
	Session uint64
	// Forwarding, if not nil, is the transaction's part in Client.Forward.
	Forwarding *Forwarding
}

// Level returns the default isolation level.
func (c *Client) Level() Level { return c.o.Level }

// MaxUncertainty returns the greatest possible difference between Tx.Horizon and Tx.At.
func (c *Client) MaxUncertainty() time.Duration { return 2 * c.p.Clock().Bound() }

// Begin begins a transaction, which Commit or Rollback must end. It sends no request. It waits for the node's first
// comparison of clocks, and fails if the clock is wrong.
func (c *Client) Begin(ctx context.Context, o TxOptions) (*Tx, error) { return c.begin(ctx, o, 0) }

// begin begins a transaction. Its age decides lock conflicts; 0 stands for a new transaction.
func (c *Client) begin(ctx context.Context, o TxOptions, age hlc.Timestamp) (*Tx, error) {
	t := &Tx{c: c, level: c.o.Level, protocol: c.o.Protocol, readOnly: o.ReadOnly || o.At != 0 || o.Followers, readsFollowers: o.Followers, lease: o.Lease, session: o.Session}
	if o.Set || o.Level != 0 {
		t.level = o.Level
	}
	if o.Set || o.Protocol != 0 {
		t.protocol = o.Protocol
	}
	if t.level > ReadCommitted {
		return nil, fmt.Errorf("txn: begin: %w: %v, expected %v, %v, %v or %v", ErrLevel, t.level, ReadCommitted, Snapshot, Serializable, Strict)
	}
	t.guarding = t.level == ReadCommitted
	if t.protocol > TwoPhase {
		return nil, fmt.Errorf("txn: begin: no such protocol: %v", t.protocol)
	}
	now, err := c.now(ctx)
	if err != nil {
		return nil, err
	}
	t.at = now
	if o.Followers && o.At == 0 {
		if o.At = c.p.FollowerReadTimestamp(); o.Staleness > 0 {
			o.At = max(1, c.p.Monitor().Wall().Add(-o.Staleness))
		}
	}
	if o.At != 0 {
		if latest := now.Add(c.p.Clock().Bound()); o.At > latest {
			return nil, fmt.Errorf("txn: begin at %v: %w: expected at most %v", o.At, ErrFuture, latest)
		}
		t.at, t.fixedTimestamp = o.At, true
	}
	t.id = id.Txn{Key: id.Key{Node: uint64(c.n.ID()), Epoch: c.n.Epoch(), Seq: c.p.Registry().NextSeq(), Start: now}}
	if o.Since != 0 {
		age = o.Since
	}
	if age != 0 {
		t.id.Start = age
	}
	t.horizon = t.uncertaintyLimit(t.id.Start)
	t.forwarding, t.isObserved = o.Forwarding, o.Forwarding != nil && o.Forwarding.Observer != nil && !o.Followers
	if !o.Background {
		t.footprint = c.n.SampleTransaction()
	}
	if t.footprint != nil && t.forwarding != nil {
		t.footprint.MarkMovable()
	}
	c.shared.snapshots.add(t)
	return t, nil
}

// now returns a timestamp above the commits of this client, and above earlier results. It fails if
// the node's clock is wrong.
func (c *Client) now(ctx context.Context) (hlc.Timestamp, error) {
	if err := c.p.Monitor().AwaitClockCheck(ctx); err != nil {
		return 0, err // before the wrong clock advances
	}
	ts, err := c.source.Timestamp(ctx)
	if err != nil {
		return 0, fmt.Errorf("txn: timestamp: %w", err)
	}
	if err := c.source.validate(ts); err != nil {
		return 0, err
	}
	for {
		seen := c.observed.Load()
		if ts > hlc.Timestamp(seen) {
			return ts, nil
		}
		if next := hlc.Timestamp(seen).Next(); c.observed.CompareAndSwap(seen, uint64(next)) {
			return next, nil // also below later results
		}
	}
}

// observe makes later transactions of this client begin above ts.
func (c *Client) observe(ts hlc.Timestamp) { clock.Raise(&c.observed, ts) }

// Run runs fn in a transaction and commits it. If the transaction is aborted for a transient reason, Run calls fn again in
// a new transaction of the same age, up to MaxTries times in all; fn must not keep results of an earlier call. Any other
// error of fn rolls the transaction back and is returned.
func (c *Client) Run(ctx context.Context, o TxOptions, fn func(*Tx) error) error {
	t, err := c.Begin(ctx, o)
	for try := 1; err == nil; try++ {
		failure := t.runAndCommit(ctx, fn)
		if failure == nil {
			return nil
		}
		t, err = t.Restart(ctx, o, failure, try)
	}
	return err
}

// Restart is the step of Run between two tries, for a caller with a loop of its own. It rolls back the transaction, which has failed
// with cause, backs off, and begins one of the same age. try counts the failures from 1. It returns cause if Run would give up.
func (t *Tx) Restart(ctx context.Context, o TxOptions, cause error, try int) (*Tx, error) {
	t.Rollback(ctx)
	c, age := t.c, t.id.Start
	aborted, isAborted := errors.AsType[*AbortedError](cause)
	switch {
	case !isAborted || !aborted.Retry(), try >= c.o.MaxTries, ctx.Err() != nil, aborted.Reason == Expired && o.Since != 0:
		return nil, cause
	case aborted.Reason == Expired:
		age = 0
	}
	if t.resolved != nil && len(t.buffer.list)+len(t.buffer.streamed) > protocol.MaxPartWrites { // otherwise it would meet its own intents
		select {
		case <-t.resolved:
		case <-ctx.Done():
		}
	}
	if t.level == Strict && try >= strictWaitAfter && aborted.Reason == Conflict {
		_ = c.p.Monitor().AwaitClock(ctx, min(t.horizon, t.at.Add(c.MaxUncertainty())))
	}
	cluster.MeterOf(ctx).Add(cluster.Cost{}, cluster.Cost{Retries: 1})
	backoff(ctx, try)
	return c.begin(ctx, o, age)
}

// strictWaitAfter is the number of tries after which a strict transaction waits until the node's
// clock has passed its uncertainty interval.
const strictWaitAfter = 8

// runAndCommit runs fn in the transaction and commits it with Finish. If fn fails or panics, it rolls the transaction
// back.
func (t *Tx) runAndCommit(ctx context.Context, fn func(*Tx) error) error {
	defer t.Rollback(ctx) // also if fn panics and a caller recovers
	if err := fn(t); err != nil {
		return err
	}
	return t.Finish(ctx)
}

// backoff sleeps for a random time before another try. The mean doubles with each try, up to 12.8 ms.
func backoff(ctx context.Context, try int) {
	defer account.Begin(ctx).End(account.Locks)
	d := time.Duration(1<<min(try, 8)) * 50 * time.Microsecond
	timer := time.NewTimer(d/2 + rand.N(d))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// Format returns the cluster's format as the transaction's node knows it.
func (t *Tx) Format() uint64 {
	return t.c.n.Format()
}

// callRead is cluster.Node.CallSpan for reads and locks. If the leaseholder fails during the
// request, it sends the request to the next one: reading or locking twice does no harm. So the
// error never wraps consensus.ErrUnknown.
func (c *Client) callRead(ctx context.Context, service string, span meta.Span, body []byte) ([]byte, error) {
	for try := 0; ; try++ {
		b, err := c.n.CallSpan(ctx, service, span, body)
		switch {
		case !errors.Is(err, consensus.ErrUnknown):
			return c.p.ReceiveAttachments(b, service), err
		case ctx.Err() != nil:
			return nil, fmt.Errorf("txn: %w: %w: %s", consensus.ErrRejected, context.Cause(ctx), err.Error())
		case try > 0:
			backoff(ctx, try) // a stopping node may answer so at once, until another one leads
		}
	}
}
