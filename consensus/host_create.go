package consensus

import (
	"errors"
	"fmt"

	"github.com/phantomdb/phantomdb/consensus/raftlog"
)

// Initial is the initial state of a new replica. The zero value joins an existing group: the
// replica waits until Reconfigure adds it and the leader contacts it.
type Initial struct {
	// Voters are the first members of a new group. They must be the same on each of their nodes.
	Voters []Member
	// Fork is the state of another group that a new group starts from. It excludes Voters.
	Fork *Fork
}

// A Member is a replica and its node.
type Member struct {
	Replica ReplicaID
	Node    NodeID
}

// The log of a group created with Initial.Voters starts after this position. The first
// configuration is in no entry, so a replica added later needs a snapshot and must not be served
// from the log alone.
const initialIndex, initialTerm = 1, 1

// Create adds a replica of group g to the node, durably. It fails if the node has a replica of the
// group, or destroyed one with the same or a higher id.
func (h *Host) Create(g GroupID, id ReplicaID, init Initial) error {
	if g == 0 || id == 0 {
		return fmt.Errorf("consensus: create replica %d of group %d: expected ids above 0", id, g)
	}
	conf, err := initialConfig(g, h.opts.Node, id, init)
	if err != nil {
		return err
	}
	if !h.tryAddWork() {
		return rejected(g, ErrClosed)
	}
	defer h.wg.Done()
	if _, busy := h.creating.LoadOrStore(g, struct{}{}); busy {
		return rejected(g, errors.New("another Create of the group is in progress"))
	}
	defer h.creating.Delete(g)
	var index, term uint64
	switch {
	case init.Fork != nil:
		index, term = init.Fork.Index, init.Fork.Term
	case len(init.Voters) > 0:
		index, term = initialIndex, initialTerm
	}
	if _, ok := h.replicas.Load(g); ok {
		return rejected(g, errors.New("the node already has a replica of the group"))
	}
	if _, busy := h.destroying.Load(g); busy {
		return rejected(g, ErrLeaving)
	}
	sm, state, err := h.openEmptyMachine(g)
	if err != nil {
		return err
	}
	if init.Fork != nil {
		// The machine is written before the log. If the node crashes in between, the next
		// openEmptyMachine destroys the machine.
		state, err = init.Fork.seed(h.ctx, sm)
	}
	var lg *raftlog.Group
	if err == nil {
		done := make(writeResult, 1)
		if lg, err = h.log.Create(g, id, index, term, conf.encode(), done); err == nil {
			err = h.awaitWrite(done)
		}
	}
	if err != nil {
		release := sm.Close
		if errors.As(err, new(*raftlog.ExistsError)) {
			release = sm.Destroy // no replica will ever own the rows of the fork
		}
		return errors.Join(fmt.Errorf("consensus: create replica %d of group %d: %w", id, g, err), release())
	}
	return h.startReplica(g, lg, sm, state)
}

// openEmptyMachine opens the machine of a group that has no replica on this node. It first destroys
// what an earlier replica left when the node crashed between the tombstone and the removal of the
// machine.
func (h *Host) openEmptyMachine(g GroupID) (StateMachine, State, error) {
	for {
		sm, state, err := h.openMachine(g)
		if err != nil || state.Index == 0 {
			return sm, state, err
		}
		if err := sm.Destroy(); err != nil {
			return nil, state, fmt.Errorf("consensus: group %d: delete the machine of an earlier replica: %w", g, err)
		}
	}
}

// openMachine creates the state machine of g with Options.Machine, opens it and returns its
// recovered state.
func (h *Host) openMachine(g GroupID) (StateMachine, State, error) {
	sm, err := h.opts.Machine(g)
	if err != nil {
		return nil, State{}, fmt.Errorf("consensus: create machine of group %d: %w", g, err)
	}
	state, err := sm.Open()
	if err != nil {
		return nil, State{}, errors.Join(fmt.Errorf("consensus: open machine of group %d: %w", g, err), sm.Close())
	}
	return sm, state, nil
}

// awaitWrite waits until a write to the log is durable. It flushes the log itself if the log has no
// flusher goroutine.
func (h *Host) awaitWrite(done writeResult) error {
	if d := h.log.Disk(); d.Inline() {
		if err := d.Flush(); err != nil {
			return err
		}
	}
	select {
	case err := <-done:
		return err
	case <-h.stopped:
	}
	select {
	case err := <-done:
		return err
	default: // a crashed log completes no writes
		return ErrClosed
	}
}

// writeResult is a raftlog.Completion that awaitWrite waits for.
type writeResult chan error

func (c writeResult) Written(err error) { c <- err }

// recoverReplicas opens and starts the replicas found in the log. It opens all of them before it starts any,
// because a machine may read the machine of another group.
func (h *Host) recoverReplicas(recovered []raftlog.Info) error {
	var err error
	var all []*replica
	for _, info := range recovered {
		if info.Destroyed {
			continue
		}
		var r *replica
		if r, err = h.recoverReplica(info.Group); err != nil {
			break
		}
		all = append(all, r)
	}
	for i, r := range all { // after an error too, so that stop closes them
		r.campaignAfterRestart(i)
		h.attachReplica(r)
	}
	return err
}

// recoverReplica opens a replica that the log has.
func (h *Host) recoverReplica(g GroupID) (*replica, error) {
	lg, err := h.log.Group(g)
	if err != nil {
		return nil, fmt.Errorf("consensus: open group %d: %w", g, err)
	}
	sm, state, err := h.openMachine(g)
	if err != nil {
		return nil, err
	}
	return h.openReplica(g, lg, sm, state)
}

// openReplica creates a replica from its log and machine, and registers it. After an error it closes the machine.
func (h *Host) openReplica(g GroupID, lg *raftlog.Group, sm StateMachine, state State) (*replica, error) {
	r, err := newReplica(h, g, lg, sm, state)
	if err != nil {
		return nil, errors.Join(err, sm.Close())
	}
	h.replicas.Store(g, r)
	return r, nil
}

// startReplica opens a replica and gives it to its worker.
func (h *Host) startReplica(g GroupID, lg *raftlog.Group, sm StateMachine, state State) error {
	r, err := h.openReplica(g, lg, sm, state)
	if err != nil {
		return err
	}
	h.attachReplica(r)
	return nil
}

// attachReplica gives a replica to its worker. If the host has stopped, it fails the replica's pending requests with ErrClosed.
func (h *Host) attachReplica(r *replica) {
	ran := h.runOn(r.worker, func() { r.hostWorker.addReplica(r) })
	if !ran || h.dead.Load() { // fail may have missed this replica
		r.failPending(ErrClosed, false)
	}
}

// replica returns the node's replica of g.
func (h *Host) replica(g GroupID) (*replica, error) {
	if v, ok := h.replicas.Load(g); ok {
		return v.(*replica), nil
	}
	if h.dead.Load() {
		return nil, rejected(g, ErrClosed)
	}
	return nil, rejected(g, ErrNoReplica)
}

// Machine returns the state machine of the node's replica of g, for reads.
func (h *Host) Machine(g GroupID) (StateMachine, error) {
	r, err := h.replica(g)
	if err != nil {
		return nil, err
	}
	return r.sm, nil
}

// Destroy removes the node's replica of g and writes a tombstone: the node never creates a replica
// with the same or a lower id again. Proposals in flight end in ErrUnknown. It waits until the tombstone is durable. The
// machine is deleted afterwards, in the background.
func (h *Host) Destroy(g GroupID) error {
	r, err := h.replica(g)
	if err != nil {
		return err
	}
	done := make(writeResult, 1)
	if !h.runOn(r.worker, func() { r.destroy(done) }) {
		return rejected(g, ErrClosed)
	}
	return h.awaitWrite(done)
}
