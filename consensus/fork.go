package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
)

// A Fork is the initial state of a group that splits off from another one. It is the state of the
// other group's machine just before an entry which ends that group's responsibility for the part
// that moves. The entry must be a standalone command, see Command.Alone, or replicas would not
// agree on the state before it.
//
// Every replica of the parent group that applies the entry creates a replica of the new group with
// the same id. The new group has the parent's members and sessions, so a retry of a command that
// the parent applied is not applied again. Its log starts after the position of the entry. An index
// therefore identifies one state of one of the groups, and sessions opened later get distinct ids.
type Fork struct {
	// View is the parent's machine before the entry. It may be closed when Create returns.
	View View
	// Index and Term are those of the entry.
	Index, Term uint64
	// Write writes a machine with the position and rows of at, and the data that the new group
	// takes over, in the format that StateMachine.Stage reads.
	Write func(w io.Writer, at State) error
}

// config returns the parent's configuration, which the new group inherits. It fails if that is
// joint, if it lacks replica id on node, or if the view is not from before the entry.
func (f *Fork) config(g GroupID, node NodeID, id ReplicaID) (*config, error) {
	c, err := decodeConfig(f.View.Row(rowConfig))
	if err != nil {
		return nil, fmt.Errorf("consensus: create group %d: fork: %w", g, err)
	}
	index, _ := f.View.Position()
	switch {
	case c.joint():
		return nil, fmt.Errorf("consensus: create group %d: fork at index %d, in a joint configuration", g, f.Index)
	case index >= f.Index:
		return nil, fmt.Errorf("consensus: create group %d: fork at index %d, view at index %d, expected an earlier view", g, f.Index, index)
	case c.node(id) != node:
		return nil, fmt.Errorf("consensus: create group %d: replica %d on node %d is not among the members %v", g, id, node, c.members)
	}
	return c, nil
}

// A sharingView is a Fork.View that can give its data to the new machine without a copy.
type sharingView interface {
	// ShareWith has the effect of Fork.Write, Stage and Install. If ok is false it has none.
	ShareWith(ctx context.Context, sm StateMachine, at State) (ok bool, err error)
}

// seed installs the initial state in an empty machine, durably.
func (f *Fork) seed(ctx context.Context, sm StateMachine) (State, error) {
	at := State{Index: f.Index, Term: f.Term, Rows: f.View.State().Rows}
	if v, ok := f.View.(sharingView); ok {
		if ok, err := v.ShareWith(ctx, sm, at); ok || err != nil {
			return at, err
		}
	}
	r, w := io.Pipe()
	written := make(chan error, 1)
	go func() {
		err := f.Write(w, at)
		_ = w.CloseWithError(err) // never fails
		written <- err
	}()
	staged, err := sm.Stage(r)
	_ = r.CloseWithError(errors.New("staging ended before the end of the stream"))
	if err = errors.Join(err, <-written); err != nil {
		if staged != nil {
			err = errors.Join(err, staged.Discard())
		}
		return State{}, err
	}
	if at = staged.State(); at.Index != f.Index || at.Term != f.Term {
		return State{}, errors.Join(fmt.Errorf("index %d of term %d was written, expected index %d of term %d", at.Index, at.Term, f.Index, f.Term), staged.Discard())
	}
	return at, staged.Install(ctx)
}
