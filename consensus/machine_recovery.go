package consensus

import (
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"
)

// applyInitialConfig gives an empty machine the configuration with which the group was created. The
// log stores it, so that creating a replica does not have to flush its machine. It returns the machine's state afterwards:
// state itself if the machine is not empty, or if the log does not begin after the initial configuration.
func (r *replica) applyInitialConfig(state State) (State, error) {
	first, err := r.log.FirstIndex()
	if err != nil {
		return state, err
	}
	if state.Index >= initialIndex || first != initialIndex+1 {
		return state, nil
	}
	b := &Batch{Index: initialIndex, Term: initialTerm, Rows: []Row{{Key: rowConfig, Value: r.log.Meta()}}}
	if err := r.sm.Apply(b, nil); err != nil {
		return state, fmt.Errorf("consensus: group %d: store the initial configuration: %w", r.group, err)
	}
	return State{Index: b.Index, Term: b.Term, Rows: b.Rows}, nil
}

// A machineState is the Host's part of a machine's state.
type machineState struct {
	index, term uint64
	config      *config
	sessions    *sessionTable
}

// decodeRows decodes the Host rows of a machine's state, at start or from a snapshot. It is safe to
// call from any goroutine.
func (r *replica) decodeRows(state State) (machineState, error) {
	at := machineState{index: state.Index, term: state.Term, config: &config{state: &pb.ConfState{}}, sessions: &sessionTable{}}
	for _, row := range state.Rows {
		var err error
		if string(row.Key) == string(rowConfig) {
			at.config, err = r.host.configCache.decode(row.Value)
		} else {
			err = at.sessions.loadRow(row)
		}
		if err != nil {
			return machineState{}, fmt.Errorf("consensus: group %d: row %q at index %d: %w", r.group, row.Key, state.Index, err)
		}
	}
	if err := at.sessions.finishLoad(); err != nil {
		return machineState{}, fmt.Errorf("consensus: group %d: rows at index %d: %w", r.group, state.Index, err)
	}
	return at, nil
}

// setMachineState sets the replica's session table, configuration and applied index from state.
func (r *replica) setMachineState(state *machineState) {
	r.sessions = state.sessions
	r.setConfig(state.config)
	r.applied.Store(state.index)
	r.machineApplied.Store(state.index)
}

// setConfig makes c the replica's configuration, publishes it to other goroutines, and updates the host's references
// to peers.
func (r *replica) setConfig(c *config) {
	r.host.peers.updateRefs(c, r.config)
	r.config = c
	r.publishedConfig.Store(c)
}

// reconcileLog checks the log against the machine at start. If the machine is ahead, the node
// crashed while it installed a snapshot, and reconcileLog completes the reset of the log. If the
// log starts after the machine's position, entries are lost.
func (r *replica) reconcileLog(state State) error {
	first, err := r.log.FirstIndex()
	if err != nil {
		return err
	}
	last, err := r.log.LastIndex()
	if err != nil {
		return err
	}
	if state.Index+1 < first {
		return fmt.Errorf("consensus: group %d: machine is at index %d but the log begins at %d: entries between them are lost",
			r.group, state.Index, first)
	}
	if state.Index == 0 {
		return nil
	}
	if state.Index <= last {
		if term, err := r.log.Term(state.Index); err != nil {
			return err
		} else if term == state.Term {
			return nil
		}
	}
	sometimes("crash during snapshot install")
	hs := r.log.HardState()
	term, vote := hs.GetTerm(), hs.GetVote()
	if state.Term > term {
		term, vote = state.Term, 0
	}
	done := make(writeResult, 1)
	r.log.Reset(&pb.HardState{Term: &term, Vote: &vote, Commit: new(state.Index)}, state.Index, state.Term, done)
	return r.host.awaitWrite(done)
}
