package txn_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// A callCounter counts the calls of one service between the nodes of a world.
type callCounter struct {
	atomic.Int64
	service string
	far     int           // the node of the client
	lagging atomic.Uint64 // a node that gets no entries, allNodes, or 0
}

const allNodes = 1 << 63

type countedWire struct {
	cluster.Wire
	counter *callCounter
}

func (w countedWire) Open(id uint64, node consensus.NodeID, resolve func(consensus.NodeID) (string, error)) (transport.Transport, string, error) {
	end, address, err := w.Wire.Open(id, node, resolve)
	return countedEnd{end, w.counter}, address, err
}

type countedEnd struct {
	transport.Transport
	counter *callCounter
}

func (e countedEnd) Call(ctx context.Context, to transport.NodeID, service string, request []byte) ([]byte, error) {
	if strings.HasSuffix(strings.TrimSuffix(service, ".ride"), e.counter.service) {
		e.counter.Add(1)
	}
	return e.Transport.Call(ctx, to, service, request)
}

func (e countedEnd) Send(to transport.NodeID, class transport.Class, messages []transport.Message) {
	if lagging := e.counter.lagging.Load(); class != transport.Data || lagging != uint64(to) && lagging != allNodes {
		e.Transport.Send(to, class, messages)
	}
}

// bootCounting boots three nodes with two shards, and returns a client at a node that leads neither.
func bootCounting(t *testing.T, service string) (*world, *txn.Client, *callCounter) {
	t.Helper()
	calls := &callCounter{service: service, far: 1}
	o := worldOptions{nodes: 3, shards: 2}
	o.local.Node = func(_ int, o *cluster.Options) { o.Wire = countedWire{o.Wire, calls} }
	o.participant = func(_ int, o *txn.Options) { o.Programs = map[string]txn.Program{"count": countRows} }
	w := boot(t, o)
	low, _ := w.leader("00")
	high, _ := w.leader("90")
	for w.Node(calls.far) == low || w.Node(calls.far) == high {
		calls.far++
	}
	w.slow(2 * time.Millisecond)
	return w, w.client(calls.far, txn.ClientOptions{}), calls
}

// lockAndWrite commits a transaction that locks the keys, and writes the first few.
func lockAndWrite(ctx context.Context, c *txn.Client, written int, keys ...string) error {
	return c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) (err error) {
		for i, key := range keys {
			_, _, failure := tx.GetForUpdate(ctx, key)
			if err = errors.Join(err, failure); i < written {
				err = errors.Join(err, tx.Put(key, nil))
			}
		}
		return err
	})
}

// A commit releases the locks of its writes. Only other locks need a request.
func TestCommitSparesUnlockRequests(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		keys           []string
		written, calls int
	}{
		{[]string{"00/a"}, 1, 0},
		{[]string{"00/a", "90/a"}, 2, 0},
		{[]string{"00/a", "00/b"}, 1, 1},
		{[]string{"00/a", "90/a", "90/b"}, 2, 1},
	} {
		virtualtime.Run(t, fmt.Sprint(c), func(t *testing.T) {
			w, client, calls := bootCounting(t, "txn.unlock")
			require.NoError(t, lockAndWrite(t.Context(), client, c.written, c.keys...))
			time.Sleep(50 * time.Millisecond) // of virtual time, and too short for the search for orphans
			require.EqualValues(t, c.calls, calls.Load())
			require.Empty(t, w.lockedKeys(1, c.keys...))
		})
	}
}

// The requests after the outcome of a commit travel with others if the node is busy, unless transactions wait for them.
func TestEndOfCommitIsPiggybacked(t *testing.T) {
	t.Parallel()
	const commits = 40
	for name, c := range map[string]struct {
		clients     int
		sameKeys    bool
		least, most float64 // requests of their own for each commit
	}{
		"busy":       {8, false, 0, 0.2},
		"one client": {1, true, 2, 2.1},
		"contended":  {8, true, 1.9, 2.1},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			w, client, calls := bootCounting(t, "txn.end")
			var work sync.WaitGroup
			errs := make([]error, c.clients)
			for i := range c.clients {
				work.Go(func() {
					for j := range commits {
						suffix := fmt.Sprint("/", i, "/", j)
						if c.sameKeys {
							suffix = "/hot"
						}
						errs[i] = errors.Join(errs[i], lockAndWrite(t.Context(), client, 2, "00"+suffix, "90"+suffix))
					}
				})
			}
			work.Wait()
			require.NoError(t, errors.Join(errs...))
			time.Sleep(300 * time.Millisecond) // of virtual time, in which the last requests give up on a carrier
			require.Zero(t, w.intents())
			each := float64(calls.Load()) / float64(c.clients*commits)
			require.GreaterOrEqual(t, each, c.least)
			require.LessOrEqual(t, each, c.most)
		})
	}
}

// Sessions that take turns defer their ends although no commits overlap. One client would only wait for itself, also if it reconnects.
func TestSessionsThatTakeTurnsPiggyback(t *testing.T) {
	t.Parallel()
	const commits = 40
	for name, c := range map[string]struct {
		sessions    uint64
		least, most float64 // requests of their own for each commit
	}{
		"three sessions":  {3, 0, 0.5},
		"one session":     {1, 2, 2.1},
		"new connections": {commits, 2, 2.1},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			w, client, calls := bootCounting(t, "txn.end")
			for i := range uint64(commits) {
				require.NoError(t, client.Run(t.Context(), txn.TxOptions{Session: 1 + i%c.sessions}, func(tx *txn.Tx) error {
					return errors.Join(tx.Put(fmt.Sprint("00/", i), nil), tx.Put(fmt.Sprint("90/", i), nil))
				}))
				time.Sleep(30 * time.Millisecond) // of virtual time, so that no commits overlap
			}
			time.Sleep(300 * time.Millisecond) // of virtual time, in which the last requests give up on a carrier
			require.Zero(t, w.intents())
			each := float64(calls.Load()) / commits
			require.GreaterOrEqual(t, each, c.least)
			require.LessOrEqual(t, each, c.most)
		})
	}
}

// A transaction that meets the intents of a committed one does not wait until their resolution finds a carrier.
func TestWaiterEndsPiggybacking(t *testing.T) {
	t.Parallel()
	virtualtime.Run(t, "lock", func(t *testing.T) {
		w, client, _ := bootCounting(t, "txn.end")
		var work sync.WaitGroup
		errs := make([]error, 4)
		for i := range errs {
			work.Go(func() { errs[i] = lockAndWrite(t.Context(), client, 2, fmt.Sprint("00/", i), fmt.Sprint("90/", i)) })
		}
		work.Wait()
		require.NoError(t, errors.Join(errs...))
		time.Sleep(20 * time.Millisecond) // of virtual time, enough for requests that are sent at once
		require.NotZero(t, w.intents(), "no request has carried the resolutions")
		high, _ := w.leader("90")
		began := time.Now()
		require.NoError(t, lockAndWrite(t.Context(), w.client(int(high.ID()), txn.ClientOptions{}), 4, "90/0", "90/1", "90/2", "90/3"))
		require.Less(t, time.Since(began), 60*time.Millisecond, "in virtual time")
	})
}
