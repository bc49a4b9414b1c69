package forward

import (
	"errors"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

// ErrStopped ends a statement that a Probe has stopped, or that cannot go on away from its origin. No client sees it.
var ErrStopped = errors.New("forward: the statement is stopped to run elsewhere")

// maxProbeTime bounds the work that a probe throws away.
const maxProbeTime = time.Second

// A Probe finds the leaseholder of a statement's rows by watching the statement run. That needs no analysis of plans, works for
// functions too, and costs a statement whose rows are here only one look at its first request.
//
// It stops a statement whose first round of requests goes to one other node. That round is then local, and pays for forwarding. A
// statement that only reads needs more to gain, so its Hints must say that it makes several rounds to that node.
type Probe struct {
	// Self is the node. MayLeave reports whether the state of the session lets work run elsewhere. Scope returns a hash of what decides
	// the meaning of names, since equal texts can name other tables. All must be set, like Hints.
	Self     txn.NodeID
	MayLeave func(changes bool) bool
	Scope    func() uint64
	Hints    *Hints

	run probeRun
}

// A probeRun is the state of a Probe for one statement.
type probeRun struct {
	state probeState
	dry   bool
	began time.Time
	text  []byte // identifies the statement in the Hints
	// changes is true once the statement has begun to change or lock rows. compound is true if it can run others.
	changes, compound bool

	verdict Verdict
	key     string
	// node is that of all rounds so far of a statement that only reads, and rounds their number.
	node   txn.NodeID
	rounds int
}

type probeState byte

const (
	probeOff      probeState = iota
	probeWatching            // it may still stop the statement
	probeCounting            // the rounds of a statement that reads
	probeStopped
)

// A Verdict is what a Probe has found.
type Verdict byte

// The verdicts.
const (
	Undecided Verdict = iota // the statement has not shown where its rows are
	Stay
	Leave
)

// A Target is the result of a Probe.
type Target struct {
	Verdict Verdict
	// With Leave, Key chooses the leaseholder, and Statement identifies the statement in the Hints.
	Key       string
	Statement uint64
	// Writes is false if the statement certainly writes and locks nothing.
	Writes bool
	// OnlyLocks, which the caller may set, says that it writes nothing. It may then run again, and its outcome is never unknown.
	OnlyLocks bool
}

// Start begins to watch a statement. A dry run is stopped at its verdict, whichever that is. Its caller checks Hints.IsPaused, for the whole batch.
func (p *Probe) Start(now time.Time, dry bool) {
	p.run = probeRun{state: probeWatching, dry: dry, began: now}
}

// IsWatching reports whether the statement may still be stopped, so that its effects on the client must wait.
func (p *Probe) IsWatching() bool { return p.run.state == probeWatching }

// IsCounting reports whether the statement only reads, and stays here while the probe counts its rounds for the Hints.
func (p *Probe) IsCounting() bool { return p.run.state == probeCounting }

// Err returns ErrStopped if the statement was stopped, and otherwise nil.
func (p *Probe) Err() error {
	if p.run.state == probeStopped {
		return ErrStopped
	}
	return nil
}

// Enter is called before the statement runs, and before each one inside it. text is without constants, and must stay unchanged.
func (p *Probe) Enter(text []byte, changes, compound bool) {
	if p.run.text == nil {
		p.run.text = text
	}
	p.run.changes, p.run.compound = p.run.changes || changes, p.run.compound || compound
}

// Writes reports whether the statement may write or lock rows, as far as Enter has told.
func (p *Probe) Writes() bool { return p.run.changes || p.run.compound }

// IsDry reports whether a dry run is being watched.
func (p *Probe) IsDry() bool { return p.run.dry && p.IsWatching() }

// Pin keeps the statement here. It returns ErrStopped if the statement must not go on.
func (p *Probe) Pin() error { return p.decide(Stay, "") }

// Skip stops a dry run without a verdict.
func (p *Probe) Skip() error { return p.decide(Undecided, "") }

func (p *Probe) decide(v Verdict, key string) error {
	if r := &p.run; r.state == probeWatching && (v == Leave || r.dry) {
		r.state, r.verdict, r.key = probeStopped, v, key
	} else if r.state != probeStopped {
		r.state = probeOff
	}
	return p.Err()
}

// ObserveRequests implements txn.RequestObserver. Only rows of tables count.
func (p *Probe) ObserveRequests(key string, node txn.NodeID) (more bool, err error) {
	r := &p.run
	switch {
	case r.state == probeOff || r.state == probeStopped:
		err = p.Err()
	case !strings.HasPrefix(key, catalog.Prefix):
	case r.state == probeCounting:
		if key != r.key { // otherwise it is most likely a fragment again, for a node that did not know it yet
			r.rounds++
		}
		if r.key = key; node != r.node {
			r.state = probeOff
		}
	case node != 0 && node != p.Self && !p.Writes() && !r.dry && !p.Hints.forwardsRead(p.statement()):
		r.state, r.node, r.key, r.rounds = probeCounting, node, key, 1
	case (node == 0 || node == p.Self) && r.compound && !r.changes: // it may yet change rows elsewhere
	default:
		err = p.Reach(key, node)
	}
	return r.state == probeWatching || r.state == probeCounting, err
}

// Reach decides by a key that the statement is about to use, and its leaseholder, 0 if it needs several.
func (p *Probe) Reach(key string, node txn.NodeID) error {
	switch r := &p.run; {
	case r.state != probeWatching:
		return p.Err()
	case node == 0:
		return p.Skip()
	case node == p.Self || time.Since(r.began) > maxProbeTime || !p.MayLeave(r.changes) || !r.dry && p.Hints.IsPaused(p.statement()):
		return p.Pin()
	}
	return p.decide(Leave, key)
}

func (p *Probe) statement() uint64 { return ExtendStatement(p.Scope(), p.run.text) }

// ExtendStatement returns the identifier in the Hints of a batch with one more statement. text is without constants.
func ExtendStatement(statement uint64, text []byte) uint64 {
	const prime = 1099511628211 // of FNV; it makes the order count
	return statement*prime ^ xxhash.Sum64(text)
}

// Finish ends the watch. small says that the statement has run to its end, with a result that a Reply could carry.
func (p *Probe) Finish(small bool) (t Target) {
	r := &p.run
	if p.IsCounting() && r.rounds > 1 && small {
		p.Hints.noteRounds(p.statement())
	}
	if t.Verdict, t.Writes = r.verdict, p.Writes(); t.Verdict == Leave {
		t.Key, t.Statement = r.key, p.statement()
	}
	*r = probeRun{}
	return t
}

// Rounds counts the rounds of requests for rows that forwarded work makes at the node Self. It implements txn.RequestObserver.
type Rounds struct {
	Self         txn.NodeID
	local, other int
}

// ObserveRequests implements txn.RequestObserver.
func (r *Rounds) ObserveRequests(key string, node txn.NodeID) (more bool, err error) {
	switch {
	case !strings.HasPrefix(key, catalog.Prefix):
	case node == r.Self:
		r.local++
	default:
		r.other++
	}
	return true, nil
}

// HaveSaved reports whether work that only reads has taken fewer round trips than it would at its origin.
func (r *Rounds) HaveSaved() bool { return r.local > 1 && r.other == 0 }
