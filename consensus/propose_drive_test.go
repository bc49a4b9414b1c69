package consensus_test

import (
	"bytes"
	"context"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A stackWatcher counts the batches that are applied on the goroutine of a proposer.
type stackWatcher struct {
	consensus.StateMachine
	driven *atomic.Int64
}

func (s stackWatcher) Apply(b *consensus.Batch, results []consensus.Result) error {
	if bytes.Contains(debug.Stack(), []byte("(*Host).Propose(")) {
		s.driven.Add(1)
	}
	return s.StateMachine.Apply(b, results)
}

func withFlusher(o *raftlog.Options) { o.Inline = false }

func withProposersFlush(o *consensus.Options) { o.ProposersFlush = true }

func TestProposerOfIdleGroupAppliesItsCommand(t *testing.T) {
	const commands = 20
	for _, c := range []struct {
		replicas int
		isSet    bool
		want     int64
	}{{1, true, commands}, {1, false, 0}, {3, true, 0}} {
		virtualtime.Run(t, fmt.Sprintf("replicas=%d/option=%v", c.replicas, c.isSet), func(t *testing.T) {
			var driven atomic.Int64
			h := newCluster(t, clusterOptions{nodes: c.replicas, replicas: c.replicas, raftlog: withFlusher, options: func(o *consensus.Options) {
				open := o.Machine
				o.ProposersFlush = c.isSet
				o.Machine = func(g consensus.GroupID) (consensus.StateMachine, error) {
					m, err := open(g)
					return stackWatcher{m, &driven}, err
				}
			}}).leader(1)
			driven.Store(0)
			for range commands {
				synctest.Wait()
				_, err := h.Propose(t.Context(), 1, put("k", "v"))
				require.NoError(t, err)
			}
			require.Equal(t, c.want, driven.Load())
		})
	}
}

// Proposers and workers take turns with the same groups and one log, in real time. A lost wake-up would leave a proposer waiting.
func TestProposersShareWorkers(t *testing.T) {
	const groups, clients, each = 3, 5, 400
	c := newCluster(t, clusterOptions{nodes: 1, replicas: 1, groups: groups, workers: 2, raftlog: withFlusher, options: withProposersFlush})
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var wg sync.WaitGroup
	for client := range clients {
		g := consensus.GroupID(1 + client%groups)
		h := c.leader(g)
		wg.Go(func() {
			for i := range each {
				if _, err := h.Propose(ctx, g, put(fmt.Sprint(client), fmt.Sprint(i))); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
}

// While one proposer waits in a sync, the worker stays free, and other proposers can give up.
func TestStalledSyncHoldsOneProposer(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		disk := new(blockingFS)
		h := newCluster(t, clusterOptions{nodes: 1, replicas: 1, raftlog: withFlusher, options: withProposersFlush, fs: func(_ int, fs vfs.FS) vfs.FS {
			disk.FS = fs
			return disk
		}}).leader(1)
		synctest.Wait()
		open, first := make(chan struct{}), make(chan error)
		disk.sync.shut.Store(&open)
		go func() {
			_, err := h.Propose(t.Context(), 1, put("a", "v"))
			first <- err
		}()
		disk.sync.await(t)
		_, err := h.Status(1)
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		_, err = h.Propose(ctx, 1, put("b", "v"))
		require.ErrorIs(t, err, consensus.ErrUnknown)
		disk.sync.shut.Store(nil)
		close(open)
		require.NoError(t, <-first)
	})
}
