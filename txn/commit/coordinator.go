package commit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
)

// A phase is what a Coordinator waits for.
type phase uint8

const (
	preparing  phase = iota // all parts to write their intents
	refreshing              // the driver to refresh the reads
	committing              // the anchor to record the commit
	aborting                // the anchor to record the abort; it may answer that a recovery has committed
	resolving               // all parts to resolve their intents; the outcome is certain
	forgetting              // the anchor to remove the record
	finished
)

func (p phase) String() string {
	return [...]string{"preparing", "refreshing", "committing", "aborting", "resolving", "forgetting", "finished"}[p]
}

// A part is what a Coordinator knows of the keys that the transaction writes in one shard.
type part struct {
	keys    []string
	retired bool // replaced by other parts after a split
	anchor  bool
	// prepared says that all its keys have had intents.
	prepared bool
	// resolved says that none of its keys has an intent, or will ever have one again.
	resolved bool
}

// A Coordinator commits a transaction. It is a state machine: see Step.
type Coordinator struct {
	plan Plan
	keys []string // of all parts

	phase phase
	parts []part
	// latest is the highest timestamp of the known intents.
	latest hlc.Timestamp
	// outcome is the outcome that the coordinator tries to reach. It is certain once acked is set.
	outcome Outcome
	acked   bool

	out   []Output
	space struct { // initial memory of the slices above, so that two parts need no further allocation
		parts [2]part
		out   [4]Output
		keys  [4]string
	}
}

// NewCoordinator returns a coordinator for a plan. It begins with the input Begin.
func NewCoordinator(p Plan) (*Coordinator, error) {
	c := &Coordinator{plan: p}
	c.parts, c.out, c.keys = c.space.parts[:0], c.space.out[:0], c.space.keys[:0]
	if p.Choose != nil && p.Protocol != TwoPhase {
		return nil, fmt.Errorf("commit: %v: a commit timestamp that is chosen needs %v, not %v", p.Txn, TwoPhase, p.Protocol)
	}
	anchors := 0
	for i, keys := range p.Parts {
		if len(keys) == 0 {
			return nil, fmt.Errorf("commit: %v: part %d has no keys", p.Txn, i)
		}
		c.addPart(part{keys: keys})
		c.keys = append(c.keys, keys...)
		if c.parts[i].anchor {
			anchors++
		}
	}
	if anchors != 1 {
		return nil, fmt.Errorf("commit: %v: the anchor is in %d of %d parts", p.Txn, anchors, len(p.Parts))
	}
	return c, nil
}

// addPart appends a part, and marks it as the anchor if it has the transaction's anchor key.
func (c *Coordinator) addPart(p part) {
	p.anchor = slices.Contains(p.keys, c.plan.Txn.Anchor)
	c.parts = append(c.parts, p)
}

// Outcome returns the outcome of the transaction, which is Pending until it is acknowledged.
func (c *Coordinator) Outcome() Outcome {
	if !c.acked {
		return Outcome{}
	}
	return c.outcome
}

// Step advances the commit protocol by one input, and returns the outputs that the driver must execute: requests to send, a
// refresh of the reads, the acknowledgement or the end. They are valid until the next call.
func (c *Coordinator) Step(in Input) []Output {
	c.out = c.out[:0]
	switch in.Kind {
	case Begin, Retry:
		c.sendPending()
	case Got:
		c.handleReply(in.Part, in.Reply)
	case Unknown:
		if c.awaits(in.Part) {
			c.send(in.Part)
		}
	case Refreshed:
		if c.phase == refreshing {
			c.handleRefreshed(in.OK)
		}
	case GiveUp:
		c.giveUp(in.Reason)
	}
	return c.out
}

// Resplit replaces a part whose keys no longer live in a single shard by new parts, which get the next free numbers.
// Replies for the old part are ignored from then on. It returns the requests of the present phase for the new parts. It
// does nothing for a part that was replaced before.
func (c *Coordinator) Resplit(i int, into [][]string) []Output {
	c.out = c.out[:0]
	old := c.parts[i]
	if old.retired {
		return c.out
	}
	c.parts[i].retired = true
	for _, keys := range into {
		c.addPart(part{keys: keys, prepared: old.prepared, resolved: old.resolved})
		if last := len(c.parts) - 1; c.awaits(last) {
			c.send(last)
		}
	}
	return c.out
}

// awaits reports whether the present phase needs a reply of a part.
func (c *Coordinator) awaits(i int) bool {
	p := c.parts[i]
	switch {
	case p.retired:
		return false
	case c.phase == preparing:
		return !p.prepared
	case c.phase == resolving:
		return !p.resolved
	default:
		return p.anchor && (c.phase == committing || c.phase == aborting || c.phase == forgetting)
	}
}

// sendPending sends requests to all parts whose replies are missing.
func (c *Coordinator) sendPending() {
	for i := range c.parts {
		if c.awaits(i) {
			c.send(i)
		}
	}
}

// send emits a Send output with the request of the present phase for part i.
func (c *Coordinator) send(i int) {
	c.out = append(c.out, Output{Kind: Send, Part: i, Request: c.request(c.parts[i])})
}

// request returns the request for a part in the current phase.
func (c *Coordinator) request(p part) Request {
	commit := c.outcome.Status == Committed
	switch {
	case c.phase == preparing:
		m := Prepare{Txn: c.plan.Txn, Keys: p.keys, TS: c.plan.TS}
		if p.anchor && c.plan.Protocol == OneRound {
			m.Promises, m.Floating = c.keys, c.plan.Floating
		}
		return m
	case c.phase == forgetting:
		return Forget{Txn: c.plan.Txn}
	case p.anchor:
		m := Decide{Txn: c.plan.Txn, Keys: p.keys, Commit: commit, TS: c.outcome.TS, Reason: c.outcome.Reason}
		if commit {
			m.Promises = c.keys
		}
		return m
	default:
		return Resolve{Txn: c.plan.Txn, Keys: p.keys, Commit: commit, TS: c.outcome.TS}
	}
}

// handleReply records the reply of part i, and enters the next phase if the present one is complete. It ignores replies of an
// earlier phase or of a retired part.
func (c *Coordinator) handleReply(i int, reply Reply) {
	p := &c.parts[i]
	if p.retired {
		return
	}
	switch r := reply.(type) {
	case PrepareReply:
		if c.phase == preparing {
			c.handlePrepareReply(p, r)
		}
	case DecideReply:
		switch c.phase {
		case committing, aborting:
			c.handleDecision(p, r.Outcome)
		case resolving:
			c.checkOutcome(r.Outcome)
			p.resolved = true
			c.finishResolving()
		}
	case ResolveReply:
		if c.phase == resolving {
			p.resolved = true
			c.finishResolving()
		}
	case ForgetReply:
		if c.phase == forgetting {
			c.finish()
		}
	default:
		panic(fmt.Sprintf("commit: a coordinator got %v", reply))
	}
}

// handlePrepareReply processes the answer of a part to its Prepare. After the last part is prepared it chooses the commit
// timestamp, and asks the anchor to commit or the driver to refresh the reads.
func (c *Coordinator) handlePrepareReply(p *part, r PrepareReply) {
	if invariant.Enabled && c.acked {
		invariant.Always(false, "%v still prepares, but was acknowledged as %v", c.plan.Txn.Key, c.outcome)
	}

	// 1. Only Prepared brings the commit nearer.
	switch r.Answer {
	case Prepared:
		p.prepared = true
		c.latest = max(c.latest, r.TS)
	case Done:
		// A recovery has found all intents and committed. Its timestamp holds, because versions may have it already.
		c.resolveParts(Outcome{Status: Committed, TS: r.TS})
		return
	case Refused:
		if r.Final && r.Clean {
			// The part has no intents and will never have any, so it needs no tombstones either.
			p.resolved = true
		}
		// Unless the refusal is final, another copy of the request may write the intents, or may have done so. A recovery could
		// then commit a transaction that the client was told had aborted.
		c.abort(r.Reason, r.Final)
		return
	default:
		// Blocked. The part stays unprepared, and the next Retry sends the request again.
		return
	}

	// 2. Wait for all parts: one that is missing may still refuse. A retired part gets no more answers, and the parts that
	// replace it have its keys.
	if slices.ContainsFunc(c.parts, func(p part) bool { return !p.retired && !p.prepared }) {
		return
	}

	// 3. Choose the timestamp. Each intent is above the earlier reads of its key, so a commit below one would change what these
	// have seen. In one round a recovery derives the same timestamp: see Recovery.handleFound.
	ts := max(c.latest, c.plan.TS)
	if c.plan.Choose != nil {
		// Readers have passed the intents, on the promise that the commit is above them.
		chosen := c.plan.Choose(ts)
		if invariant.Enabled && chosen < ts {
			invariant.Always(false, "%v chooses to commit at %v, below %v", c.plan.Txn.Key, chosen, ts)
		}
		ts = chosen
		c.latest = ts // for handleRefreshed
	}
	if ts > c.plan.TS && !c.plan.Floating {
		// The reads are valid only up to Plan.TS, so a commit at ts could be a write skew. The transaction is not implicitly
		// committed: a recovery would abort it. It commits only by an explicit decision, after the refresh.
		c.phase = refreshing
		c.out = append(c.out, Output{Kind: Refresh, TS: ts})
		return
	}

	// 4. Commit. In one round the Staging record and all intents are replicated, so every recovery commits too, and the client
	// need not wait. In two phases there is no record yet, and a recovery may still abort the transaction first.
	implicitlyCommitted := c.plan.Protocol == OneRound
	c.decideCommit(ts, implicitlyCommitted)
}

// decideCommit asks the anchor to record the commit. If the transaction is implicitly committed, the outcome
// is certain and is acknowledged at once.
func (c *Coordinator) decideCommit(ts hlc.Timestamp, certain bool) {
	c.phase, c.outcome = committing, Outcome{Status: Committed, TS: ts}
	if certain {
		c.acknowledge(c.outcome)
	}
	c.sendPending()
}

// handleRefreshed commits at the pushed timestamp if the refresh of the reads succeeded, and aborts otherwise.
func (c *Coordinator) handleRefreshed(ok bool) {
	if !ok {
		c.abort(RefreshFailed, true)
		return
	}
	c.decideCommit(c.latest, false)
}

// giveUp aborts the transaction unless its decision may have been sent.
func (c *Coordinator) giveUp(why Reason) {
	switch c.phase {
	case preparing:
		c.abort(why, false)
	case refreshing:
		c.abort(why, true)
	}
	// In later phases a decision is on its way, and only the anchor knows the outcome.
}

// abort acknowledges an abort and resolves the intents. If certain is false and the protocol is OneRound, a recovery may
// have committed the transaction, so abort only asks the anchor to decide.
func (c *Coordinator) abort(why Reason, certain bool) {
	o := Outcome{Status: Aborted, Reason: why}
	if certain || c.plan.Protocol == TwoPhase {
		// In two phases only this coordinator can commit.
		c.resolveParts(o)
		return
	}
	c.phase, c.outcome = aborting, o
	c.sendPending()
}

// handleDecision adopts the outcome that the anchor has recorded, and resolves the other parts. The anchor has
// resolved its own part p in the same step.
func (c *Coordinator) handleDecision(p *part, o Outcome) {
	c.checkOutcome(o)
	if o.Status == Expired && c.acked {
		// The record was removed after the acknowledged outcome was carried out.
		o = c.outcome
	}
	p.resolved = true
	if o.Status == Aborted && c.outcome.Status == Aborted {
		o.Reason = c.outcome.Reason // the coordinator's reason, even if a recovery aborted first with another one
	}
	c.resolveParts(o)
}

// checkOutcome panics if the anchor contradicts an acknowledged outcome.
func (c *Coordinator) checkOutcome(o Outcome) {
	was := c.outcome
	switch {
	case o.Status == Pending || o.Status == Staging: // impossible after a decision
	case o.Status == Expired || was.Status == Expired:
		return
	case o.Status == was.Status:
		if o.TS == was.TS {
			return
		}
	case !c.acked:
		return // the coordinator has only tried to reach that outcome
	}
	panic(fmt.Sprintf("commit: %v: the anchor says %v, and the coordinator, %v, %v", c.plan.Txn, o, c.phase, was))
}

// resolveParts acknowledges a certain outcome and resolves the intents of all parts.
func (c *Coordinator) resolveParts(o Outcome) {
	c.phase, c.outcome = resolving, o
	if !c.acked {
		c.acknowledge(o)
	}
	c.sendPending()
	c.finishResolving()
}

// acknowledge emits the Ack output, which lets the driver report the outcome to the client.
func (c *Coordinator) acknowledge(o Outcome) {
	c.acked = true
	c.out = append(c.out, Output{Kind: Ack, Outcome: o})
}

// finishResolving does nothing until all parts are resolved. Then it asks the anchor to remove the record of a
// committed transaction, or finishes an aborted one.
func (c *Coordinator) finishResolving() {
	switch {
	case slices.ContainsFunc(c.parts, func(p part) bool { return !p.retired && !p.resolved }):
	case c.outcome.Status == Committed:
		c.phase = forgetting
		c.sendPending()
	default:
		c.finish()
	}
}

// finish enters the last phase and emits the Finished output.
func (c *Coordinator) finish() {
	c.phase = finished
	c.out = append(c.out, Output{Kind: Finished})
}

func (c *Coordinator) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v %v", c.plan.Protocol, c.phase)
	if c.phase >= committing {
		fmt.Fprintf(&b, " %v", c.outcome)
	}
	for i, p := range c.parts {
		if p.retired {
			continue
		}
		fmt.Fprintf(&b, " %d:%s", i, strings.Join(p.keys, ","))
		switch {
		case p.resolved:
			b.WriteString(":resolved")
		case p.prepared:
			b.WriteString(":prepared")
		}
	}
	return b.String()
}
