package commit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
)

// A Hint is what the caller knows about a transaction that needs recovery.
type Hint struct {
	// Keys lists some keys at which the transaction has intents.
	Keys []string
	// Abort is the reason for which a pending transaction is aborted. With NoReason a pending transaction is left as it
	// is.
	Abort Reason
}

// A stage is what a Recovery waits for.
type stage uint8

const (
	querying         stage = iota // the anchor to return the record
	preventing                    // the shards to return the state of the promised keys
	deciding                      // the anchor to record the decision
	resolvingIntents              // the shards to resolve the intents
	removingRecord                // the anchor to remove the record
	recovered
)

func (s stage) String() string {
	return [...]string{"querying", "preventing", "deciding", "resolving", "removing", "recovered"}[s]
}

// A Recovery finds out the outcome of a transaction, decides it if necessary, and resolves the intents. It
// runs when the coordinator is presumed dead, but is correct even if it is not. It is a state machine: see
// Step.
type Recovery struct {
	txn   id.Txn
	abort Reason

	stage stage
	// keys lists the known keys of the transaction, sorted. answered says, by key, whether its shard has answered in
	// the present stage.
	keys     []string
	answered []bool
	record   Record        // the Staging record
	latest   hlc.Timestamp // highest timestamp of the intents found
	// outcome is the proposed outcome while deciding, and the certain one afterwards.
	outcome Outcome
	// keysComplete says that keys has all keys that the transaction writes.
	keysComplete bool

	out []Output
}

// NewRecovery returns a recovery of a transaction. It begins with the input Begin.
func NewRecovery(t id.Txn, h Hint) *Recovery {
	r := &Recovery{txn: t, abort: h.Abort}
	r.addKeys(h.Keys)
	return r
}

// addKeys merges keys into the sorted keys of the transaction, and marks all of them as unanswered.
func (r *Recovery) addKeys(keys []string) {
	r.keys = append(slices.Clip(r.keys), keys...)
	slices.Sort(r.keys)
	r.keys = slices.Compact(r.keys)
	r.answered = make([]bool, len(r.keys))
}

// Outcome returns the outcome of the transaction, which is Pending until it is certain.
func (r *Recovery) Outcome() Outcome {
	if r.stage < resolvingIntents {
		return Outcome{}
	}
	return r.outcome
}

// Step advances the recovery by one input, and returns the outputs that the driver must execute: a request to send, the
// acknowledgement or the end. They are valid until the next call. It ignores Refreshed and GiveUp.
func (r *Recovery) Step(in Input) []Output {
	r.out = r.out[:0]
	switch in.Kind {
	case Begin, Unknown, Retry:
		r.send()
	case Got:
		r.handleReply(in.Reply)
	}
	return r.out
}

// send sends the request of the present stage for the keys that are not answered.
func (r *Recovery) send() {
	var m Request
	switch r.stage {
	case querying:
		m = Query{Txn: r.txn, Abort: r.abort}
	case preventing:
		m = Prevent{Txn: r.txn, Keys: r.unanswered()}
	case deciding:
		d := Decide{Txn: r.txn, Commit: r.outcome.Status == Committed, TS: r.outcome.TS, Reason: r.outcome.Reason}
		if d.Commit {
			d.Promises = r.keys
		}
		m = d
	case resolvingIntents:
		m = Resolve{Txn: r.txn, Keys: r.unanswered(), Commit: r.outcome.Status == Committed, TS: r.outcome.TS}
	case removingRecord:
		m = Forget{Txn: r.txn}
	default:
		return
	}
	r.out = append(r.out, Output{Kind: Send, Request: m})
}

// unanswered returns the keys whose shards have not answered in the present stage.
func (r *Recovery) unanswered() []string {
	list := make([]string, 0, len(r.keys))
	for i, k := range r.keys {
		if !r.answered[i] {
			list = append(list, k)
		}
	}
	return list
}

// markAnswered records that the shard of a key has answered.
func (r *Recovery) markAnswered(key string) {
	if i, ok := slices.BinarySearch(r.keys, key); ok {
		r.answered[i] = true
	}
}

func (r *Recovery) allAnswered() bool { return !slices.Contains(r.answered, false) }

// enterStage begins a stage and sends its request.
func (r *Recovery) enterStage(s stage) {
	r.stage = s
	clear(r.answered)
	r.send()
}

// handleReply processes a reply. Those of an earlier stage are ignored.
func (r *Recovery) handleReply(reply Reply) {
	switch m := reply.(type) {
	case QueryReply:
		if r.stage == querying {
			r.handleRecord(m.Record)
		}
	case DecideReply:
		if r.stage == deciding {
			r.resolveIntents(m.Outcome)
		}
	case PreventReply:
		if r.stage == preventing {
			r.handleFound(m.Keys)
		}
	case ResolveReply:
		if r.stage == resolvingIntents {
			for _, k := range m.Keys {
				r.markAnswered(k)
			}
			r.finishResolving()
		}
	case ForgetReply:
		if r.stage == removingRecord {
			r.finish()
		}
	default:
		panic(fmt.Sprintf("commit: a recovery got %v", reply))
	}
}

// handleRecord chooses the next stage by the transaction's record. Pending ends the recovery, Staging starts the check
// of the promised keys, and any other status starts to resolve the intents.
func (r *Recovery) handleRecord(rec Record) {
	r.addKeys(rec.Keys)
	switch rec.Status {
	case Pending:
		r.finish() // the hint does not ask to abort it
	case Staging:
		r.record, r.keysComplete = rec, true
		r.enterStage(preventing)
	default:
		r.keysComplete = rec.Status == Committed && len(rec.Keys) > 0
		r.resolveIntents(rec.outcome())
	}
}

// handleFound processes the state of promised keys, and finds out whether a Staging transaction is implicitly committed.
// The coordinator may be alive, and may have acknowledged the commit. So both must derive the same outcome and timestamp
// from the same intents: see Coordinator.handlePrepareReply.
func (r *Recovery) handleFound(keys []Found) {
	if invariant.Enabled {
		invariant.Always(r.record.Status == Staging, "the recovery of %v checks the promises of a record that is %v", r.txn.Key, r.record.Status)
	}

	// 1. One key without an intent settles the question, so the other shards need not answer.
	for _, k := range keys {
		switch k.What {
		case Applied:
			// An intent becomes a version only after the anchor has recorded the commit, and at its timestamp. So the outcome
			// is certain without a decision.
			if invariant.Enabled {
				lowest := max(r.record.TS, r.latest)
				invariant.Always(k.TS >= lowest, "%v has a version of %q at %v, below its record or an intent at %v", r.txn.Key, k.Key, k.TS, lowest)
			}
			r.resolveIntents(Outcome{Status: Committed, TS: k.TS})
			return
		case Missing:
			// The shard refuses this intent from now on, so a late Prepare cannot complete the commit. The abort is only a
			// proposal: the intent may have become a version that was garbage-collected. The anchor then has decided already,
			// and refuses.
			r.decide(Outcome{Status: Aborted, Reason: Prevented})
			return
		case Present:
			r.latest = max(r.latest, k.TS)
			r.markAnswered(k.Key)
		}
	}
	if !r.allAnswered() {
		// Another key may lack its intent, and a commit would apply only a part of the transaction.
		return
	}

	// 2. All intents exist. The anchor records the outcome before any of them is resolved, so that the first decision holds for
	// the coordinator and all recoveries.
	switch {
	case r.latest <= r.record.TS:
		// No intent was pushed, so the reads are valid. The client may have its acknowledgement, and an abort would lose the writes.
		r.decide(Outcome{Status: Committed, TS: r.record.TS})
	case r.record.Floating:
		// An intent was pushed, but the intents keep other writers from all that the transaction has read. The coordinator
		// acknowledges this case too, at the same timestamp.
		r.decide(Outcome{Status: Committed, TS: r.latest})
	default:
		// An intent was pushed above the validated reads, which only the coordinator knows and can refresh. A commit could be a
		// write skew. The abort loses nothing: here the coordinator acknowledges only what the anchor has recorded.
		r.decide(Outcome{Status: Aborted, Reason: Prevented})
	}
}

// decide proposes an outcome to the anchor.
func (r *Recovery) decide(o Outcome) {
	r.outcome = o
	r.enterStage(deciding)
}

// resolveIntents acknowledges a certain outcome and resolves the intents accordingly. Those of an expired
// transaction are removed: if it had committed, its record would exist until all its intents were resolved.
func (r *Recovery) resolveIntents(o Outcome) {
	if o.Status == Pending || o.Status == Staging {
		panic(fmt.Sprintf("commit: %v: a decision made it %v", r.txn, o))
	}
	r.outcome = o
	r.out = append(r.out, Output{Kind: Ack, Outcome: o})
	if r.stage = resolvingIntents; len(r.keys) > 0 {
		r.enterStage(resolvingIntents)
		return
	}
	r.finishResolving()
}

// finishResolving does nothing until all keys are resolved. Then it asks the anchor to remove the record if the
// transaction has committed and all of its keys are known; otherwise it finishes.
func (r *Recovery) finishResolving() {
	switch {
	case !r.allAnswered():
	case r.keysComplete && r.outcome.Status == Committed:
		r.enterStage(removingRecord)
	default:
		r.finish()
	}
}

// finish ends the recovery and outputs Finished.
func (r *Recovery) finish() {
	r.stage = recovered
	r.out = append(r.out, Output{Kind: Finished})
}

func (r *Recovery) String() string {
	var b strings.Builder
	b.WriteString(r.stage.String())
	if r.stage >= deciding {
		fmt.Fprintf(&b, " %v", r.outcome)
	}
	for i, k := range r.keys {
		b.WriteString(" " + k)
		if r.answered[i] {
			b.WriteString(":answered")
		}
	}
	return b.String()
}
