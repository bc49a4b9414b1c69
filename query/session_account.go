package query

import (
	"context"
	"reflect"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/query/internal/monitor"
)

// The account of a statement begins when the request with it has arrived, or else when it begins to run. It ends with the statement. The
// commit of an implicit transaction block and the transfer of many rows come later, and are added to the statement before them.

// A sessionMeter measures the cost and the time of a session's statements. A connection passes the same context for all of them, and so
// needs one.
type sessionMeter struct {
	cluster.Meter
	time        *account.Meter
	outer       *account.Meter  // of parent; may be nil
	parent, ctx context.Context //nolint:containedctx // ctx is parent with the meters
}

// A sessionAccount is the state of the interval that a session's account.Meter measures.
type sessionAccount struct {
	// since is its start, zero if none is open. Before that, the request has waited in the socket for backlog.
	since   time.Time
	backlog time.Duration
	lead    time.Duration // from since to the start of the statement
	isTail  bool          // it belongs to the last statement

	isServed  bool      // the caller reports its requests
	lastEnd   time.Time // of the last interval
	last      *monitor.StatementCount
	hasRest   bool // the last statement has left rows to transfer
	partsRoom account.Parts
}

// metered returns the context in which the next statement is measured, and the meter of its cost.
func (o *observedSession) metered(ctx context.Context) (context.Context, *cluster.Meter) {
	if o.depth > 0 || o.session.guest != nil { // that of the outer statement, or of the request
		return ctx, cluster.MeterOf(ctx)
	}
	m := o.meter
	if m != nil && ctx == m.ctx {
		return ctx, &m.Meter
	}
	if m == nil || !reflect.TypeOf(ctx).Comparable() || m.parent != ctx {
		m = &sessionMeter{parent: ctx, outer: account.Of(ctx), time: account.NewMeter(ctx, uint64(o.session.engine.runner.Node.ID()))}
		m.ctx, o.meter = m.Attach(m.time.Context()), m
	}
	return m.ctx, &m.Meter
}

// Metered returns ctx with the session's account.Meter. A server passes the result to all methods, so that their waits are in the account.
func (s *Session) Metered(ctx context.Context) context.Context {
	ctx, _ = s.observed.metered(ctx)
	return ctx
}

// BeginRequest tells the session that a server has read messages of the client, which had arrived at some time. The server calls EndRequest
// when it has answered them.
func (s *Session) BeginRequest(arrived, read time.Time) {
	a := &s.observed.account
	if arrived.Before(a.lastEnd) { // the client has sent ahead, and the session was busy
		arrived = a.lastEnd
	}
	a.since, a.backlog, a.isServed, a.isTail = read, read.Sub(arrived), true, a.hasRest
	if m := s.observed.meter; m != nil {
		m.time.Start()
	}
}

// EndRequest ends what BeginRequest has begun.
func (s *Session) EndRequest() {
	if o := &s.observed; o.account.isTail {
		o.endTail(time.Now())
	}
}

// startAccount precedes work for the client that begins now. metered must have been called.
func (o *observedSession) startAccount(now time.Time) {
	a := &o.account
	if o.depth > 0 || o.session.guest != nil {
		return
	}
	if a.isTail && a.since != a.lastEnd { // the request has a new statement, and not more of the last one
		a.isTail = false
	} else if a.isTail {
		o.endTail(now)
	}
	if m := o.meter.time; !m.FollowsCalls() && o.session.engine.runner.SupportsFormat(meta.FormatAccounts) {
		m.FollowCalls()
	}
	if a.since.IsZero() {
		a.since, a.lead = now, 0
		o.meter.time.Start()
	} else {
		a.lead = now.Sub(a.since)
	}
}

// stopAccount returns the parts of work that has ended now, and took some time since startAccount. They are valid until the next call.
// hasRest says that rows are yet to be transferred.
func (o *observedSession) stopAccount(took time.Duration, now time.Time, hasRest bool) account.Parts {
	a, m := &o.account, o.meter
	if o.depth > 0 || o.session.guest != nil {
		return nil
	}
	parts := m.time.Stop(a.lead+took, a.partsRoom[:0])
	if a.backlog > 0 {
		parts = parts.Add(account.CPUWait, m.time.Node(), a.backlog)
	}
	if m.outer != nil {
		m.outer.AddParts(parts)
	}
	a.partsRoom, a.since, a.backlog, a.lastEnd = parts, time.Time{}, 0, now
	a.hasRest = hasRest && a.isServed // other callers may do anything before they ask for the rows
	if a.isTail = a.hasRest; a.isTail {
		a.since = now
		m.time.Start()
	}
	return parts
}

// takesTimeToTransfer reports whether a result, which may be nil, has so many rows that their transfer belongs in the account.
func (r *Result) takesTimeToTransfer() bool {
	const manyRows = 16
	return r != nil && (r.More != nil || r.Copy != nil || len(r.Rows) > manyRows)
}

// omitFromAccount takes the time since an instant out of the running statement's account.
func (o *observedSession) omitFromAccount(since time.Time) { o.account.lead -= time.Since(since) }

// endTail adds the open interval to the last statement.
func (o *observedSession) endTail(now time.Time) {
	a := &o.account
	hasRest := a.hasRest
	a.lead = 0
	o.session.engine.statements.AddTime(a.last, o.stopAccount(now.Sub(a.since), now, false))
	a.hasRest = hasRest // a portal may have more
}

// accountForLast runs a step that completes the last statement, and adds its time to that.
func (o *observedSession) accountForLast(ctx context.Context, step func(context.Context)) {
	ctx, _ = o.metered(ctx)
	began, hasRest := time.Now(), o.account.hasRest
	o.startAccount(began)
	step(ctx)
	now := time.Now()
	o.session.engine.statements.AddTime(o.account.last, o.stopAccount(now.Sub(began), now, hasRest))
}

// A StatementTime is where the calls of a statement on one node have spent their time.
type StatementTime = monitor.StatementTime

// Account returns where the statements of this node's clients have spent their time since the node started.
func (e *Engine) Account() account.Parts { return e.statements.Account() }

// StatementTimes returns the account of each statement in this node's part of pg_stat_statements.
func (e *Engine) StatementTimes() []StatementTime { return e.statements.Times() }

// NodeResources is what a node's process has and uses: a row of phantom_stat_nodes.
type NodeResources = monitor.NodeResources

// ReportResources makes read answer for this node in phantom_stat_nodes. Without it the row has only the CPUs and the CPU time.
func (e *Engine) ReportResources(read func(context.Context) NodeResources) { e.nodes.Report(read) }
