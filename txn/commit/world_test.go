package commit

import (
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A scene defines what is explored: transactions, shards, and the maximum number of faults.
type scene struct {
	name   string
	txns   []Plan
	shards [][]string // their keys
	// recoveries is the maximum number of concurrent recoveries of one transaction. They begin
	// where there is an intent or a record that needs one: at any time, or with patient only after
	// the coordinator has crashed.
	recoveries int
	together   int // for all transactions
	patient    bool
	// Maximum number of reads that push an intent, refused locks, duplicated and lost messages,
	// crashes of coordinators, coordinators that give up, fenced shards, raised GC thresholds, and
	// splits.
	limits budget
	broken mutation
}

// A budget is the number of faults that may still happen.
type budget struct{ push, wound, double, lose, crash, giveUp, fence, move, split uint8 }

// A mutation inserts a fault into the protocol. A nil function changes nothing.
type mutation struct {
	name string
	// before changes the state that a shard evaluates, and after its effect.
	before func(req Request, l *Local)
	after  func(req Request, l Local, e *Effect, r Reply) Reply
	// stepped changes the outputs of a machine.
	stepped func(m machine, in Input, out []Output) []Output
}

// A machine is a Coordinator or a Recovery.
type machine interface {
	Step(Input) []Output
	check() error
	fmt.Stringer
}

// fork copies a machine, without its outputs.
func fork(m machine) machine {
	switch m := m.(type) {
	case *Coordinator:
		c := *m
		c.parts, c.out = slices.Clone(m.parts), nil
		c.space.out, c.space.parts = [4]Output{}, [2]part{}
		return &c
	case *Recovery:
		r := *m
		r.answered, r.out = slices.Clone(m.answered), nil
		return &r
	}
	panic(fmt.Sprintf("machine %v", m))
}

// An envelope is a message in transit. If its actor is orphaned, that actor is gone and receives no
// reply.
type envelope struct {
	actor   int8 // sender of the request, or receiver of the reply
	shard   int8
	part    int8
	refresh bool // from the actor's own driver
	bounced bool // the shard was split before it evaluated the request
	req     Request
	reply   Reply
}

const orphaned = -1

func (e envelope) String() string {
	switch {
	case e.refresh:
		return fmt.Sprintf("refresh for %d", e.actor)
	case e.bounced:
		return fmt.Sprintf("shard %d to %d: not all of this is mine: %v", e.shard, e.actor, e.req)
	case e.req != nil:
		return fmt.Sprintf("%d to shard %d: %v", e.actor, e.shard, e.req)
	}
	return fmt.Sprintf("shard %d to %d: %v", e.shard, e.actor, e.reply)
}

// history has the facts of a transaction, which are final.
type history struct {
	fate     Status // Committed, Aborted or Pending
	ts       hlc.Timestamp
	explicit bool   // whether the record of a commit was explicit
	acked    Status // outcome that the client received
	applied  uint8  // bit set of the scene's keys with a version
	moved    bool   // whether the GC threshold has risen at the anchor
}

// note adds a fact to a history.
func (h *history) note(sc *scene, t int, f fact) error {
	switch f.kind {
	case committedFact:
		h.explicit = true
		return h.checkOutcome(Outcome{Status: Committed, TS: f.ts})
	case abortedFact, droppedFact:
		return h.checkOutcome(Outcome{Status: Aborted})
	case appliedFact:
		bit := sc.bit(f.key)
		switch {
		case !h.explicit:
			return fmt.Errorf("a version at %s before the record said so", f.key)
		case h.applied&bit != 0:
			return fmt.Errorf("a second version at %s", f.key)
		}
		h.applied |= bit
		return h.checkOutcome(Outcome{Status: Committed, TS: f.ts})
	case forgottenFact:
		if h.applied != sc.all(t) {
			return fmt.Errorf("the record is forgotten, and not all intents are resolved")
		}
	}
	return nil
}

// checkOutcome checks a reported outcome.
func (h *history) checkOutcome(o Outcome) error {
	if h.fate != Pending && (h.fate != o.Status || h.ts != o.TS) {
		return fmt.Errorf("it was %v ts=%v, and now is %v ts=%v", h.fate, h.ts, o.Status, o.TS)
	}
	h.fate, h.ts = o.Status, o.TS
	return nil
}

// checkAck checks an Ack.
func (h *history) checkAck(o Outcome, client bool) error {
	if client {
		if h.acked != Pending {
			return fmt.Errorf("the client hears %v after %v", o, h.acked)
		}
		h.acked = o.Status
	}
	switch {
	case o.Status != Expired:
		o.Reason = NoReason
		return h.checkOutcome(o)
	case !h.moved:
		return fmt.Errorf("expired inside the window")
	}
	return nil
}

// bit returns the bit of a key in history.applied.
func (sc *scene) bit(key string) uint8 {
	n := 0
	for _, keys := range sc.shards {
		if i := slices.Index(keys, key); i >= 0 {
			return 1 << (n + i)
		}
		n += len(keys)
	}
	panic("no such key: " + key)
}

func (sc *scene) all(t int) (mask uint8) {
	for _, keys := range sc.txns[t].Parts {
		for _, key := range keys {
			mask |= sc.bit(key)
		}
	}
	return mask
}

// shardOf returns the shard of a key.
func (sc *scene) shardOf(key string) int8 {
	return int8(slices.IndexFunc(sc.shards, func(keys []string) bool { return slices.Contains(keys, key) }))
}

// routeRequests sends the requests of a machine to the shards, like a driver. If shards may be split, a
// recovery asks for each key separately; a coordinator's requests are not divided, because it
// learns of splits.
func (sc *scene) routeRequests(actor int8, o Output) (list []envelope) {
	seq, keys := txnAndKeysOf(o.Request)
	e := envelope{actor: actor, part: int8(o.Part), req: o.Request}
	switch o.Request.(type) {
	case Query, Forget, Decide:
		e.shard = sc.shardOf(sc.txns[seq-1].Txn.Anchor)
		return append(list, e)
	}
	for s, here := range sc.shards {
		here = slices.DeleteFunc(slices.Clone(here), func(k string) bool { return !slices.Contains(keys, k) })
		e.shard = int8(s)
		switch {
		case len(here) == 0:
		case sc.limits.split > 0 && int(actor) >= len(sc.txns):
			for i := range here {
				e.req = narrow(o.Request, here[i:i+1])
				list = append(list, e)
			}
		default:
			e.req = narrow(o.Request, here)
			list = append(list, e)
		}
	}
	return list
}

// narrow returns a request with other keys.
func narrow(req Request, keys []string) Request {
	switch m := req.(type) {
	case Prepare:
		m.Keys = keys
		return m
	case Prevent:
		m.Keys = keys
		return m
	case Resolve:
		m.Keys = keys
		return m
	}
	panic(fmt.Sprintf("request %v", req))
}

// splitIntoSingleKeys divides keys into single ones.
func splitIntoSingleKeys(keys []string) (list [][]string) {
	for i := range keys {
		list = append(list, keys[i:i+1])
	}
	return list
}
