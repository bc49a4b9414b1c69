package commit

import (
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A Request is sent by a coordinator or a recovery to a shard. Every request may be repeated or arrive late.
type Request interface {
	fmt.Stringer
	request()
}

// A Reply is the answer to a Request.
type Reply interface {
	fmt.Stringer
	reply()
}

// Prepare asks for intents at all of the keys or at none.
type Prepare struct {
	Txn  id.Txn
	Keys []string
	// TS is the lowest permitted timestamp of the intents.
	TS hlc.Timestamp
	// Promises lists all keys that the transaction writes. It is set only in the Prepare of the anchor's part in one
	// round, which also writes a Staging record with this list.
	Promises []string
	// Floating is the field of the same name in that record.
	Floating bool
}

// Decide asks the shard of the anchor to record a decision, unless there is one already, and to resolve the
// transaction's intents at the keys in the same step.
type Decide struct {
	Txn id.Txn
	// Keys are keys of the anchor's shard.
	Keys   []string
	Commit bool
	// TS is the commit timestamp.
	TS hlc.Timestamp
	// Promises lists all keys that the transaction writes, for a transaction without a Staging record.
	Promises []string
	// Reason is why the transaction aborts.
	Reason Reason
}

// Resolve asks to turn the intents at the keys into versions, or to remove them. The anchor must have decided
// so, or it must be certain that the transaction never commits.
type Resolve struct {
	Txn    id.Txn
	Keys   []string
	Commit bool
	TS     hlc.Timestamp
}

// Prevent asks for the state of the keys, and for a tombstone where the transaction has no intent.
type Prevent struct {
	Txn  id.Txn
	Keys []string
}

// Query asks the shard of the anchor for the transaction's record. If Abort is not NoReason, a pending
// transaction is aborted for that reason.
type Query struct {
	Txn   id.Txn
	Abort Reason
}

// Forget asks to remove the record of a committed transaction whose intents are all resolved.
type Forget struct {
	Txn id.Txn
}

func (Prepare) request() {}
func (Decide) request()  {}
func (Resolve) request() {}
func (Prevent) request() {}
func (Query) request()   {}
func (Forget) request()  {}

func (m Prepare) String() string {
	s := fmt.Sprintf("prepare %s ts=%v", strings.Join(m.Keys, ","), m.TS)
	if len(m.Promises) > 0 {
		s += " promises=" + strings.Join(m.Promises, ",")
	}
	if m.Floating {
		s += " floating"
	}
	return s
}

func (m Decide) String() string {
	s := "decide " + decisionText(m.Commit, m.TS)
	if !m.Commit {
		s += fmt.Sprintf(" (%v)", m.Reason)
	}
	if len(m.Keys) > 0 {
		s += " resolving " + strings.Join(m.Keys, ",")
	}
	return s
}

func (m Resolve) String() string {
	return fmt.Sprintf("resolve %s %s", strings.Join(m.Keys, ","), decisionText(m.Commit, m.TS))
}

func (m Prevent) String() string { return "prevent " + strings.Join(m.Keys, ",") }

func (m Query) String() string {
	if m.Abort == NoReason {
		return "query"
	}
	return fmt.Sprintf("query, abort if pending (%v)", m.Abort)
}

func (m Forget) String() string { return "forget" }

// decisionText formats a decision.
func decisionText(commit bool, ts hlc.Timestamp) string {
	if commit {
		return fmt.Sprintf("commit ts=%v", ts)
	}
	return "abort"
}

// An Answer is the result of a Prepare.
type Answer uint8

// The answers.
const (
	Prepared Answer = iota // all keys have an intent
	Blocked                // another transaction has an intent at a key
	Refused
	Done // a recovery has committed the transaction
)

// PrepareReply answers a Prepare.
type PrepareReply struct {
	Answer Answer
	// TS is the highest timestamp of the intents, or with Done the commit timestamp.
	TS hlc.Timestamp
	// By is the transaction that blocks this one.
	By id.Txn
	// Reason is why it was refused.
	Reason Reason
	// Final says that at least one of the keys has no intent and will never have one, so that the transaction cannot
	// commit.
	Final bool
	// Clean says that none of the keys has an intent.
	Clean bool
}

// DecideReply answers a Decide with the outcome that holds. There may be no record of it any more.
type DecideReply struct {
	Outcome Outcome
}

// QueryReply answers a Query. Record may be derived from other state: its status can be Committed, Aborted or
// Expired although no record is stored.
type QueryReply struct {
	Record Record
}

// PreventReply answers a Prevent, key by key.
type PreventReply struct {
	Keys []Found
}

// Found is the state that a Prevent found at a key.
type Found struct {
	Key  string
	What Finding
	// TS is the timestamp of the intent or of the version.
	TS hlc.Timestamp
}

// A Finding says what a transaction has at a key.
type Finding uint8

// The findings.
const (
	Missing Finding = iota // no intent, and it can never write one
	Present                // an intent
	Applied                // a version
)

// ResolveReply answers a Resolve: the transaction has no intents at these keys any more.
type ResolveReply struct {
	Keys []string
}

// ForgetReply answers a Forget.
type ForgetReply struct{}

func (PrepareReply) reply() {}
func (DecideReply) reply()  {}
func (QueryReply) reply()   {}
func (PreventReply) reply() {}
func (ResolveReply) reply() {}
func (ForgetReply) reply()  {}

func (r PrepareReply) String() string {
	switch r.Answer {
	case Prepared:
		return fmt.Sprintf("prepared ts=%v", r.TS)
	case Blocked:
		return fmt.Sprintf("blocked by %v", r.By.Key)
	case Done:
		return fmt.Sprintf("done, committed ts=%v", r.TS)
	}
	s := fmt.Sprintf("refused (%v)", r.Reason)
	if r.Final {
		s += " final"
	}
	if r.Clean {
		s += " clean"
	}
	return s
}

func (r DecideReply) String() string { return "decided " + r.Outcome.String() }

func (r QueryReply) String() string { return "record " + r.Record.String() }

func (r PreventReply) String() string {
	s := "found"
	for _, k := range r.Keys {
		s += " " + k.String()
	}
	return s
}

func (f Found) String() string {
	switch f.What {
	case Present:
		return fmt.Sprintf("%s:present@%v", f.Key, f.TS)
	case Applied:
		return fmt.Sprintf("%s:applied@%v", f.Key, f.TS)
	}
	return f.Key + ":missing"
}

func (r ResolveReply) String() string { return "resolved " + strings.Join(r.Keys, ",") }

func (ForgetReply) String() string { return "forgotten" }
