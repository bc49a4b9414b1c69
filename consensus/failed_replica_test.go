package consensus_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A failed replica is destroyed once, even by concurrent callers. Otherwise the references of its
// configuration to peers would be counted down twice.
func TestFailedReplicaIsDestroyedOnce(t *testing.T) {
	o, b := withFailingMachine(3, false)
	b.only = 1
	runManual(t, manualOptions{host: o}, func(t *testing.T, m *manualCluster) {
		for _, v := range m.voters() {
			require.NoError(t, m.host(v.Node).Create(2, v.Replica, consensus.Initial{Voters: m.voters()}))
		}
		m.elect(1)
		b.broken.Store(true)
		m.mustPut(1, "k", "v")
		m.tickUntil("stopped", func() bool { return m.status(3).Err != nil })
		first, second := m.host(3).DestroyTwice(1)
		require.NoError(t, first)
		require.ErrorIs(t, second, consensus.ErrNoReplica)
		m.runUntilIdle()
		require.Equal(t, []consensus.GroupID{2}, m.host(3).Groups())
		m.isolate(3)
		m.tick(20)
		require.Equal(t, []consensus.NodeID{1, 2}, m.host(3).Peers(), "group 2 references the other nodes")
	})
}

// A replica that fails between snapshot and MsgSnap releases its view and slot, which other groups
// need.
func TestFailedReplicaReleasesItsView(t *testing.T) {
	o, b := withFailingMachine(1, false)
	runManual(t, manualOptions{host: o}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		b.broken.Store(true)
		require.NotEmpty(t, m.host(1).SnapshotVoters(1, 1, 2, 3))
		require.Equal(t, 1, m.host(1).OutgoingSnapshots())
		m.propose(1, "k", "v")
		m.runUntilIdle()
		require.ErrorIs(t, m.status(1).Err, errMachine)
		require.Zero(t, m.host(1).OutgoingSnapshots())
	})
}

// The log of a failed replica cannot be truncated. The other groups keep the store's log within its
// limit.
func TestStoreLogLimitWithFailedReplica(t *testing.T) {
	const bound = 240 << 10
	breaks, b := withFailingMachine(1, false)
	b.only = 1
	o := func(o *consensus.Options) { breaks(o); o.MaxStoreLogBytes = bound }
	runManual(t, manualOptions{nodes: 1, host: o}, func(t *testing.T, m *manualCluster) {
		h := m.host(1)
		require.NoError(t, h.Create(2, 1, consensus.Initial{Voters: m.voters()}))
		for g := consensus.GroupID(1); g <= 2; g++ {
			require.NoError(t, h.Campaign(g))
			m.runUntilIdle()
			for i := range 40 - 2*int(g) { // the log of group 1 is the longer one
				c := m.call(fmt.Sprint("k", i), func(ctx context.Context) error {
					_, err := h.Propose(ctx, g, put(fmt.Sprint("k", i), strings.Repeat("v", 4<<10)))
					return err
				})
				m.runUntilIdle()
				require.True(t, c.ended)
				require.NoError(t, c.err)
			}
		}
		b.broken.Store(true)
		m.propose(1, "k", "v")
		m.runUntilIdle()
		require.ErrorIs(t, m.status(1).Err, errMachine)
		cost := func() int64 {
			st := m.node(1).disk.Stats()
			return st.LiveBytes + st.LiveEntries*raftlog.IndexBytes
		}
		require.Greater(t, cost(), int64(bound))
		m.tick(25)
		require.LessOrEqual(t, cost(), int64(bound))
	})
}

// An installation that ends because its host closes is not a failure of the machine.
func TestCloseDuringInstallIsNotAFailure(t *testing.T) {
	var create chan struct{}
	o := func(o *consensus.Options) {
		shortLog(o)
		machine := o.Machine
		o.Machine = func(g consensus.GroupID) (consensus.StateMachine, error) {
			if g == 2 { // delays the stop, so that the worker handles the end of the installation
				<-create
				return nil, errMachine
			}
			sm, err := machine(g)
			return &cancellableMachine{sm}, err
		}
	}
	runManual(t, manualOptions{host: o}, func(t *testing.T, m *manualCluster) {
		create = make(chan struct{})
		createLaggingFollower(m)
		open := closeGate(&m.node(3).installGate)
		defer open()
		m.tickUntil("an install", func() bool { return m.node(3).installs.Load() > 0 })
		h := m.host(3)
		created := make(chan error, 1)
		go func() { created <- h.Create(2, 1, consensus.Initial{}) }()
		synctest.Wait()
		closed := make(chan error, 1)
		go func() { closed <- h.Close() }()
		synctest.Wait()
		m.pool.Run()
		close(create)
		require.ErrorIs(t, <-created, errMachine)
		require.NoError(t, <-closed)
		require.Zero(t, h.Stats().Failures)
	})
}

// A cancellableMachine ends an installation with its context.
type cancellableMachine struct{ consensus.StateMachine }

func (o *cancellableMachine) Stage(r io.Reader) (consensus.Staged, error) {
	s, err := o.StateMachine.Stage(r)
	return &cancellableStaged{s}, err
}

type cancellableStaged struct{ consensus.Staged }

func (s *cancellableStaged) Install(ctx context.Context) error {
	if err := s.Staged.Install(ctx); err != nil {
		return err
	}
	return ctx.Err()
}

// Destroy returns when the host crashes, although the crashed log completes no write.
func TestDestroyReturnsWhenHostCrashes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const groups = 200
		c := newCluster(t, clusterOptions{nodes: 1, replicas: 1, groups: groups})
		h := c.hosts[0]
		begun, done := make(chan struct{}), make(chan struct{})
		go func() {
			defer close(done)
			for g := range consensus.GroupID(groups) {
				if _ = h.Destroy(g + 1); g == groups/10 {
					close(begun)
				}
			}
		}()
		<-begun
		h.Crash()
		select {
		case <-done:
		case <-time.After(20 * time.Second):
			t.Fatal("Install is still running")
		}
	})
}
