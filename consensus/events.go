package consensus

// An EventKind is the kind of an Event.
type EventKind uint8

// The kinds of Event.
const (
	// EventCampaign: the replica requests votes or pre-votes.
	EventCampaign EventKind = iota + 1
	// EventLeader: the replica became leader.
	EventLeader
	// EventReady: the leader applied an entry of its own term.
	EventReady
	// EventStepDown: the replica is no longer leader.
	EventStepDown
	// EventSuspect: the node stopped supporting the group's leader.
	EventSuspect
	// EventStall: the node's log disk or a worker stalled, see Options.StallTimeout. EventResume:
	// it runs again. Both have no group and come from the ticker, not from a worker.
	EventStall
	EventResume
	// EventSleep: the replica quiesced with its group, see Options.QuiesceTicks. If Leading is set,
	// the leader proposed nothing above Index in Term and has applied all of it, and it proposes
	// nothing until the EventWake of the same replica. Each EventSleep is followed by one EventWake
	// with the same Term, Index and Leading, before anything that it excluded. Destroying a replica
	// wakes it; a host that closes or fails sends no further events.
	EventSleep
	EventWake
)

// An Event is passed to Options.Events.
type Event struct {
	Kind    EventKind
	Group   GroupID
	Replica ReplicaID
	Node    NodeID
	Term    uint64
	// Index and Leading are set for EventSleep and EventWake. Index is the last index of the log: a
	// leader has applied it, a follower knows that it is committed. Leading tells whether the
	// replica is the leader.
	Index   uint64
	Leading bool
}

// emitEvent passes e to Options.Events, if that is set.
func (h *Host) emitEvent(e Event) {
	if f := h.opts.Events; f != nil {
		e.Node = h.opts.Node
		f(e)
	}
}

// emitEvent emits an event with the replica's current term.
func (r *replica) emitEvent(k EventKind) {
	r.host.emitEvent(Event{Kind: k, Group: r.group, Replica: r.id, Term: r.term})
}

// A quiescePoint is where a replica quiesced.
type quiescePoint struct {
	term, index uint64
	leading     bool
}

// emitQuiesceEvent emits an EventSleep or EventWake with the position at which the replica last
// quiesced.
func (r *replica) emitQuiesceEvent(k EventKind) {
	s := &r.quiescedAt
	r.host.emitEvent(Event{Kind: k, Group: r.group, Replica: r.id, Term: s.term, Index: s.index, Leading: s.leading})
}
