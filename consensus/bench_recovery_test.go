package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
)

const (
	recoveryGroups = 16
	recoveryValue  = 1 << 10
	recoveryBatch  = 4
)

// BenchmarkRecovery measures how fast a node opens a store with 16 groups and size bytes of live
// log in entries of 4 KiB. The node reads and verifies the log and opens all machines. With
// replay=none the machines hold everything; with replay=all they are empty, and the time includes
// applying all committed entries. The files are in the page cache.
//
//	go test -run='^$' -bench=Recovery -count=10 ./consensus
func BenchmarkRecovery(b *testing.B) {
	sizes := []int{64 << 20}
	if harness.Full() {
		sizes = []int{64 << 20, 1 << 30}
	}
	filled := harness.Share(b, newFilledCluster)
	for _, size := range sizes {
		for _, replay := range []string{"all", "none"} { // none flushes the machines for good
			b.Run(harness.Name("replay", replay, "disk", harness.DiskLabel("sync"), "size", size), func(b *testing.B) {
				benchRecovery(b, filled(b, size), replay == "all")
			})
		}
	}
}

// newFilledCluster starts a node with size bytes in its log.
func newFilledCluster(b *testing.B, life testing.TB, size int) *cluster {
	c := newBenchClusterFor(b, life, clusterOptions{
		nodes: 1, replicas: 1, groups: recoveryGroups, disk: "sync", net: "sim",
		options: func(o *consensus.Options) {
			o.MaxBatchCommands = recoveryBatch
			o.LogTailBytes, o.MaxStoreLogBytes = 2*int64(size), 4*int64(size)
		},
	})
	require.NoError(b, c.fillGroups(b.Context(), size))
	return c
}

func benchRecovery(b *testing.B, c *cluster, replay bool) {
	entries, err := c.liveEntries()
	require.NoError(b, err)
	if !replay {
		for g := range consensus.GroupID(recoveryGroups) {
			m := c.machine(0, g+1)
			index, _ := m.Position()
			require.NoError(b, m.Flush(b.Context(), index))
		}
	}
	harness.Events(b, harness.Spec{}, func(int) (harness.Event, error) {
		if err := errors.Join(c.hosts[0].Close(), c.disks[0].Close()); err != nil {
			return harness.Event{}, err
		}
		start := time.Now()
		c.start(0)
		if replay {
			if err := c.replayed(b.Context()); err != nil {
				return harness.Event{}, err
			}
		}
		took := time.Since(start)
		return harness.Event{Took: took, Bytes: c.disks[0].Stats().LiveBytes, Entries: entries}, nil
	})
}

// fillGroups writes size bytes to all groups, to keys that take 1 MiB.
func (c *cluster) fillGroups(ctx context.Context, size int) error {
	const clients = 16 * recoveryGroups
	leaders := c.leaders()
	var wg sync.WaitGroup
	errs := make([]error, clients)
	for i := range clients {
		wg.Go(func() {
			g := i % len(leaders)
			for k := 0; k < size/recoveryValue/clients && errs[i] == nil; k++ {
				data := putOf(fmt.Sprintf("client%d/%d", i, k%4), recoveryValue)
				_, errs[i] = leaders[g].Propose(ctx, consensus.GroupID(g+1), consensus.Command{Data: data})
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// liveEntries returns the number of entries in the log of the only node.
func (c *cluster) liveEntries() (n int64, err error) {
	for g := range consensus.GroupID(recoveryGroups) {
		st, err := c.hosts[0].Status(g + 1)
		if err != nil {
			return 0, err
		}
		n += int64(st.Last - st.First + 1)
	}
	return n, nil
}

// replayed waits until all machines have applied the committed entries.
func (c *cluster) replayed(ctx context.Context) error {
	for g := range consensus.GroupID(recoveryGroups) {
		for {
			st, err := c.hosts[0].Status(g + 1)
			if err == nil {
				err = ctx.Err()
			}
			if err != nil {
				return err
			}
			if st.Applied >= st.Commit {
				break
			}
			time.Sleep(time.Millisecond)
		}
	}
	return nil
}
