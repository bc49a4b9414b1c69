package consensus_test

import (
	"context"
	"errors"
	"io"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
)

// A gatedMachine can be blocked at the points where a crash is most interesting.
type gatedMachine struct {
	*kv.Machine
	n *manualNode
}

type gatedStaged struct {
	consensus.Staged
	n *manualNode
}

type gatedView struct {
	consensus.View
	n *manualNode
}

func (s *gatedMachine) Stage(r io.Reader) (consensus.Staged, error) {
	if c := s.n.stageGate.Load(); c != nil {
		<-*c
	}
	st, err := s.Machine.Stage(r)
	if err != nil {
		return nil, err
	}
	return &gatedStaged{Staged: st, n: s.n}, nil
}

func (s *gatedMachine) Apply(b *consensus.Batch, results []consensus.Result) error {
	s.n.applying.Store(true)
	defer s.n.applying.Store(false)
	if s.n.installing.Load() {
		s.n.installApplyOverlaps.Add(1)
	}
	if c := s.n.applyGate.Load(); c != nil {
		<-*c
	}
	return s.Machine.Apply(b, results)
}

func (s *gatedMachine) View() (consensus.View, error) {
	if s.n.applying.Load() {
		s.n.viewsDuringApply.Add(1)
		return nil, errors.New("a view while a batch is applied")
	}
	v, err := s.Machine.View()
	return &gatedView{View: v, n: s.n}, err
}

func (s *gatedStaged) State() consensus.State {
	s.n.stagedStates.Add(1)
	return s.Staged.State()
}

func (s *gatedStaged) Install(ctx context.Context) error {
	s.n.installs.Add(1)
	s.n.installing.Store(true)
	defer s.n.installing.Store(false)
	if s.n.applying.Load() {
		s.n.installApplyOverlaps.Add(1)
	}
	err := s.Staged.Install(ctx)
	if c := s.n.installGate.Load(); c != nil {
		select {
		case <-*c:
		case <-ctx.Done():
		}
	}
	return err
}

func (s *gatedStaged) Discard() error {
	s.n.discards.Add(1)
	if c := s.n.discardGate.Load(); c != nil {
		<-*c
	}
	return s.Staged.Discard()
}

func (v *gatedView) State() consensus.State {
	v.n.viewStates.Add(1)
	return v.View.State()
}

func (v *gatedView) WriteTo(w io.Writer) (int64, error) {
	if c := v.n.viewGate.Load(); c != nil {
		<-*c
	}
	return v.View.WriteTo(w)
}

// closeGate closes a gate, and returns the function that opens it.
func closeGate(gate *atomic.Pointer[chan struct{}]) (open func()) {
	c := make(chan struct{})
	gate.Store(&c)
	return func() {
		gate.Store(nil)
		close(c)
	}
}
