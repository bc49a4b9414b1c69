package txn_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

const busyClients, commitsEach = 8, 30

// commitBusily lets some clients commit in two shards, each at keys of its own. Then nothing may remain of their transactions.
func (w *world) commitBusily(c *txn.Client, meanwhile func()) {
	var work sync.WaitGroup
	errs := make([]error, busyClients)
	for i := range errs {
		work.Go(func() {
			time.Sleep(time.Duration(i) * 700 * time.Microsecond)
			for j := range commitsEach {
				errs[i] = errors.Join(errs[i], lockAndWrite(w.t.Context(), c, 2, fmt.Sprint("00/", i, "/", j), fmt.Sprint("90/", i, "/", j)))
			}
		})
	}
	time.Sleep(50 * time.Millisecond)
	meanwhile()
	work.Wait()
	require.NoError(w.t, errors.Join(errs...))
	time.Sleep(500 * time.Millisecond) // of virtual time, and too short for the recovery of abandoned transactions
	require.Zero(w.t, w.intents())
	for i := range w.Nodes() {
		require.Zero(w.t, w.parts[i].Committing())
		require.Zero(w.t, w.parts[i].Locks())
	}
	tx := w.beginAtLevel(c, txn.Serializable)
	defer tx.Rollback(w.t.Context())
	for _, shard := range []string{"00", "90"} {
		rows, err := tx.Scan(w.t.Context(), shard+"/0", shard+"/9", 0)
		require.NoError(w.t, err)
		require.Len(w.t, rows, busyClients*commitsEach)
	}
}

func TestEndOfCommitRidesInOtherCommands(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, client, _ := bootCounting(t, "")
		before := w.Node(1).Host().Stats().Applied
		w.commitBusily(client, func() {})
		require.InDelta(t, 2, float64(w.Node(1).Host().Stats().Applied-before)/(busyClients*commitsEach), 0.2)
	})
}

// Riders end whatever becomes of their command, and never make it fail.
func TestRidersOutliveTheirCommands(t *testing.T) {
	t.Parallel()
	const maxCommandBytes = 4 << 10
	repeat := func(w *world, within time.Duration, write func(tx *txn.Tx, i int) error) (last error) {
		leader, _ := w.leader("00")
		c := w.client(int(leader.ID()), txn.ClientOptions{})
		for i := range 40 {
			time.Sleep(time.Duration(i) * 37 * time.Microsecond) // out of step with the other writers
			last = c.Run(contextWithin(w.t, within), txn.TxOptions{}, func(tx *txn.Tx) error { return write(tx, i) })
			require.NotErrorIs(w.t, last, txn.ErrTooLarge)
		}
		return last
	}
	for name, meanwhile := range map[string]func(w *world){
		"transfer": func(w *world) { w.transferTo(w.follower("00")) },
		"split": func(w *world) {
			_, err := w.Node(1).Split(w.t.Context(), "00/4")
			require.NoError(w.t, err)
		},
		"refused": func(w *world) {
			require.Error(w.t, repeat(w, time.Second, func(tx *txn.Tx, _ int) error { return tx.AddBounded("01", -1, 0, 9) }))
		},
		"canceled": func(w *world) {
			_ = repeat(w, time.Millisecond, func(tx *txn.Tx, i int) error { return tx.Put(fmt.Sprint("01/", i), nil) })
		},
		"full": func(w *world) {
			require.NoError(w.t, repeat(w, time.Second, func(tx *txn.Tx, _ int) error { return tx.Put("01", make([]byte, maxCommandBytes-64)) }))
		},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			o := worldOptions{nodes: 3, shards: 2}
			o.local.Node = func(_ int, o *cluster.Options) {
				o.Consensus = func(o *consensus.Options) { o.MaxCommandBytes = maxCommandBytes }
			}
			w := boot(t, o)
			w.slow(2 * time.Millisecond)
			w.commitBusily(w.client(w.follower("00"), txn.ClientOptions{}), func() { meanwhile(w) })
			w.agree()
		})
	}
}
