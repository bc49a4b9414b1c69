package commit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
)

// Local is what the leader of a shard knows about a transaction and the keys of a request while it holds the
// latches of these keys. Each method evaluates a request: it returns the effect and the reply. The driver
// replicates the effect before it sends the reply. If replication fails, it sends none.
type Local struct {
	// Record is the transaction's record. It is Pending if there is none or the anchor is in another shard.
	Record Record
	// Anchored is the timestamp of the transaction's version at the anchor, 0 if there is none or the anchor is in
	// another shard.
	Anchored hlc.Timestamp
	// Keys has the state of each key of the request, in the same order.
	Keys []Key
	// Fenced says that a fence covers the coordinator's node in the epoch of the transaction.
	Fenced bool
	// Edge is the lower edge of the window. See "Late and repeated requests" in the package comment.
	Edge hlc.Timestamp
	// Refuse is why the lock table refuses a Prepare: Busy or Wounded.
	Refuse Reason
}

// Key is the state of a key with respect to a transaction.
type Key struct {
	// Intent is the timestamp of the transaction's intent, 0 if it has none.
	Intent hlc.Timestamp
	// Applied is the timestamp of the transaction's version, 0 if there is none.
	Applied hlc.Timestamp
	// Buried means that a tombstone prevents the transaction from writing an intent here.
	Buried bool
	// Holder is another transaction with an intent at the key, or zero.
	Holder id.Txn
	// Conflict says that another transaction has written a version since this one's read timestamp.
	Conflict bool
}

// An Effect is the change that a request makes to a shard. The driver knows the values of the intents.
type Effect struct {
	// Lay lists the keys that get an intent with the timestamp LayTS.
	Lay   []string
	LayTS hlc.Timestamp
	// Commit lists the keys whose intent becomes a version with the timestamp CommitTS.
	Commit   []string
	CommitTS hlc.Timestamp
	// Drop lists the keys whose intent is removed.
	Drop []string
	// Bury lists the keys that get a tombstone: the transaction can no longer write an intent there.
	Bury []string
	// Put is the new record, Pending for no change.
	Put Record
	// Forget removes the record.
	Forget bool
}

// Empty reports whether nothing changes, so that nothing needs to be replicated.
func (e Effect) Empty() bool {
	return len(e.Lay)+len(e.Commit)+len(e.Drop)+len(e.Bury) == 0 && e.Put.Status == Pending && !e.Forget
}

func (e Effect) String() string {
	var list []string
	add := func(what string, keys []string, at string) {
		if len(keys) > 0 {
			list = append(list, what+" "+strings.Join(keys, ",")+at)
		}
	}
	add("lay", e.Lay, fmt.Sprintf(" ts=%v", e.LayTS))
	add("commit", e.Commit, fmt.Sprintf(" ts=%v", e.CommitTS))
	add("drop", e.Drop, "")
	add("bury", e.Bury, "")
	if e.Put.Status != Pending {
		list = append(list, "record "+e.Put.String())
	}
	if e.Forget {
		list = append(list, "forget")
	}
	if e.Empty() {
		list = append(list, "nothing")
	}
	return strings.Join(list, "; ")
}

// cannotBegin reports whether the transaction can write no further intents and get no record in this shard,
// because it is fenced or too old.
func (l Local) cannotBegin(t id.Txn) bool { return l.Fenced || t.Start < l.Edge }

// Prepare writes the missing intents with the timestamp ts, or with a higher one that m requires, and a Staging record if
// m has promises. It writes nothing if the transaction has committed (Done), cannot write here (Refused), or must wait
// for another one (Blocked).
func (l Local) Prepare(m Prepare, ts hlc.Timestamp) (Effect, PrepareReply) {
	if invariant.Enabled && len(l.Keys) != len(m.Keys) {
		invariant.Always(false, "%v prepares %d keys with the state of %d", m.Txn.Key, len(m.Keys), len(l.Keys))
	}

	// 1. The request may be late or repeated, so look for an outcome first.
	switch l.Record.Status {
	case Committed:
		// The intents may be versions by now. New ones would apply the writes a second time.
		return Effect{}, PrepareReply{Answer: Done, TS: l.Record.TS}
	case Aborted:
		// The anchor gets no tombstone, so only this record keeps an aborted transaction from staging again.
		return l.refuse(l.Record.Reason, true)
	}
	var (
		latest  hlc.Timestamp // of the transaction's intents
		missing int           // keys without an intent
		buried  bool
	)
	for _, k := range l.Keys {
		if invariant.Enabled && k.hasIntent() {
			invariant.Always(!k.Buried && k.Applied == 0, "a transaction has an intent beside its own tombstone or version")
		}
		if k.Applied != 0 {
			// The record is in another shard, or was removed. But an intent becomes a version only after the commit.
			return Effect{}, PrepareReply{Answer: Done, TS: k.Applied}
		}
		buried = buried || k.Buried
		latest = max(latest, k.Intent)
		if k.Intent == 0 {
			missing++
		}
	}
	stage := len(m.Promises) > 0 && l.Record.Status == Pending
	if missing == 0 && !stage {
		// An earlier request has done the work, and the transaction may be implicitly committed. So none of the refusals below
		// applies. The intents keep their timestamps, from which a recovery may have derived the commit timestamp.
		return Effect{}, PrepareReply{TS: latest}
	}

	// 2. Refuse a transaction that may write nothing new here. After a final refusal the coordinator reports an abort without
	// asking the anchor. So a refusal is final only if its reason is permanent, and the transaction cannot have committed.
	switch {
	case buried:
		// A recovery or an abort relies on this intent never existing. It could complete an implicit commit.
		return l.refuse(Prevented, true)
	case m.Txn.Start < l.Edge:
		// Its tombstones may have been removed. So may the versions that would prove a commit, so this is not final.
		return l.refuse(TooOld, false)
	case l.Fenced:
		// A fence stands for a tombstone at every key. Inside the window, step 1 would have found the version of a commit.
		return l.refuse(Fenced, true)
	}
	if r, stop := l.checkConflicts(); stop {
		// An intent over another transaction's newer version or intent could lose that update.
		return Effect{}, r
	}

	// 3. Write all missing intents and the record in one effect. A key that is refused for good then rules out all others, which
	// a Final and Clean reply promises.
	ts = max(ts, m.TS)
	e := Effect{Lay: l.keysWhere(m.Keys, Key.hasNoIntent), LayTS: ts}
	if stage {
		// The record has m.TS, not ts: the transaction's reads are valid only up to there. A recovery compares the intents with it.
		e.Put = Record{Status: Staging, TS: m.TS, Floating: m.Floating, Keys: m.Promises}
	}
	if missing > 0 {
		// Only the timestamps of intents count, or the coordinator and a recovery would commit at different ones.
		latest = max(latest, ts)
	}
	return e, PrepareReply{TS: latest}
}

// checkConflicts returns the reply to a Prepare that must stop: Refused after a write conflict or a refusal of the
// lock table, Blocked if another transaction has an intent at a key.
func (l Local) checkConflicts() (r PrepareReply, stop bool) {
	for _, k := range l.Keys {
		if k.Conflict && k.Intent == 0 {
			_, r := l.refuse(Conflict, true)
			return r, true
		}
	}
	if l.Refuse != NoReason {
		_, r := l.refuse(l.Refuse, false)
		return r, true
	}
	for _, k := range l.Keys {
		if !k.Holder.Zero() {
			return PrepareReply{Answer: Blocked, By: k.Holder}, true
		}
	}
	return PrepareReply{}, false
}

// refuse returns no effect and a Refused reply, which is Clean if the transaction has no intent at the keys. final
// says that a repeated request would be refused too.
func (l Local) refuse(why Reason, final bool) (Effect, PrepareReply) {
	clean := !slices.ContainsFunc(l.Keys, Key.hasIntent)
	return Effect{}, PrepareReply{Answer: Refused, Reason: why, Final: final, Clean: clean}
}

func (k Key) hasIntent() bool   { return k.Intent != 0 }
func (k Key) hasNoIntent() bool { return k.Intent == 0 }

// keysWhere returns the keys whose state satisfies a condition.
func (l Local) keysWhere(keys []string, is func(Key) bool) []string {
	n := 0
	for _, k := range l.Keys {
		if is(k) {
			n++
		}
	}
	if n == len(keys) {
		return keys
	}
	list := make([]string, 0, n)
	for i, k := range l.Keys {
		if is(k) {
			list = append(list, keys[i])
		}
	}
	return list
}

// knownRecord returns what the shard of the anchor knows about the outcome without deciding it.
func (l Local) knownRecord(t id.Txn) Record {
	switch {
	case l.Record.Status != Pending:
		return l.Record
	case l.Anchored != 0:
		// The record was removed, but the version proves the commit.
		return Record{Status: Committed, TS: l.Anchored}
	case t.Start < l.Edge:
		return Record{Status: Expired}
	case l.Fenced:
		// The transaction has no record and can no longer get one.
		return Record{Status: Aborted, Reason: Fenced}
	}
	return Record{}
}

// Decide records the decision, unless there is one already, and resolves the keys according to the decision
// that holds.
func (l Local) Decide(m Decide) (Effect, DecideReply) {
	r, put := l.knownRecord(m.Txn), Record{}
	if r.Status == Pending || r.Status == Staging {
		put = Record{Status: Aborted, Reason: m.Reason, Keys: r.Keys}
		if m.Commit {
			put = Record{Status: Committed, TS: m.TS, Keys: r.Keys}
			if r.Status == Pending {
				put.Keys = m.Promises
			}
		}
		r = put
	}
	e := l.resolveIntents(m.Txn, m.Keys, r.Status == Committed, r.TS)
	e.Put = put
	return e, DecideReply{Outcome: r.outcome()}
}

// resolveIntents turns intents into versions, or removes them. After an abort, a late or repeated Prepare could still
// write an intent, so the keys get tombstones.
func (l Local) resolveIntents(t id.Txn, keys []string, commit bool, ts hlc.Timestamp) Effect {
	if commit {
		return Effect{Commit: l.keysWhere(keys, Key.hasIntent), CommitTS: ts}
	}
	return Effect{Drop: l.keysWhere(keys, Key.hasIntent), Bury: l.keysNeedingTombstone(t, keys, false)}
}

// keysNeedingTombstone returns the keys that need a tombstone to prevent a later intent of the transaction. The anchor
// needs none, because its record has the same effect. If withoutIntent is true, keys with an intent are left out, because
// the intent stays. It returns none if the transaction is fenced or too old.
func (l Local) keysNeedingTombstone(t id.Txn, keys []string, withoutIntent bool) []string {
	if l.cannotBegin(t) {
		return nil
	}
	var list []string
	for i, k := range l.Keys {
		if k.Applied == 0 && !k.Buried && keys[i] != t.Anchor && !(withoutIntent && k.hasIntent()) {
			list = append(list, keys[i])
		}
	}
	return list
}

// Resolve turns the intents of a decided transaction into versions, or removes them. After an abort it also leaves
// tombstones: see keysNeedingTombstone.
func (l Local) Resolve(m Resolve) (Effect, ResolveReply) {
	return l.resolveIntents(m.Txn, m.Keys, m.Commit, m.TS), ResolveReply{Keys: m.Keys}
}

// Prevent returns the state of the keys, and puts a tombstone at those without an intent that need one: see
// keysNeedingTombstone.
func (l Local) Prevent(m Prevent) (Effect, PreventReply) {
	r := PreventReply{Keys: make([]Found, len(m.Keys))}
	for i, k := range l.Keys {
		r.Keys[i] = Found{Key: m.Keys[i]}
		switch {
		case k.Applied != 0:
			r.Keys[i].What, r.Keys[i].TS = Applied, k.Applied
		case k.Intent != 0:
			r.Keys[i].What, r.Keys[i].TS = Present, k.Intent
		}
	}
	return Effect{Bury: l.keysNeedingTombstone(m.Txn, m.Keys, true)}, r
}

// Query returns the transaction's record. If the transaction is pending and m has a reason, it aborts it
// first.
func (l Local) Query(m Query) (Effect, QueryReply) {
	r := l.knownRecord(m.Txn)
	if r.Status != Pending || m.Abort == NoReason {
		return Effect{}, QueryReply{Record: r}
	}
	r = Record{Status: Aborted, Reason: m.Abort}
	return Effect{Put: r}, QueryReply{Record: r}
}

// Forget removes the record of a committed transaction.
func (l Local) Forget(Forget) (Effect, ForgetReply) {
	return Effect{Forget: l.Record.Status == Committed}, ForgetReply{}
}
