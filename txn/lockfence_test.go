package txn_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// holder begins a transaction on a node, which locks keys.
func (w *world) holder(node int, o txn.TxOptions, keys ...string) *txn.Tx {
	w.t.Helper()
	o.Set = true
	tx, err := w.client(node, txn.ClientOptions{}).Begin(w.t.Context(), o)
	require.NoError(w.t, err)
	_, err = tx.Lock(contextWithin(w.t, 20*time.Second), keys, txn.LockOptions{})
	require.NoError(w.t, err)
	return tx
}

var readCommitted = txn.TxOptions{Level: txn.ReadCommitted}

// loseLocksAt takes the locks of a transaction in the shard of a key away.
func (w *world) loseLocksAt(tx *txn.Tx, key string) {
	for i := range w.Nodes() {
		w.parts[i].LoseLocks(tx.ID().Key, key)
	}
}

// lockedKeys returns those of the keys that an open transaction has locked.
func (w *world) lockedKeys(node int, keys ...string) map[string]bool {
	w.t.Helper()
	tx := w.holder(node, readCommitted)
	defer tx.Rollback(w.t.Context())
	busy, err := tx.Lock(contextWithin(w.t, 20*time.Second), keys, txn.LockOptions{NoWait: true})
	require.NoError(w.t, err)
	return busy
}

// awaitWaiters waits until n requests wait for locks.
func (w *world) awaitWaiters(n int) {
	w.t.Helper()
	require.Eventually(w.t, func() bool {
		count := 0
		for i := range w.Nodes() {
			count += w.parts[i].Waiting()
		}
		return count == n
	}, 20*time.Second, time.Millisecond)
}

func requireLockLost(t *testing.T, err error, what ...any) {
	t.Helper()
	var aborted *txn.AbortedError
	require.ErrorAs(t, err, &aborted, what...)
	require.Equal(t, txn.LockLost, aborted.Reason, what...)
	require.True(t, aborted.Retry())
}

// writePlaces are the ways in which a transaction with a lock in the first of three shards can commit. "" stands for the
// locked key.
var writePlaces = map[string][]string{
	"nothing": nil, "the key": {""}, "its shard": {"10"}, "another shard": {"50"}, "two other shards": {"50", "90"},
	"the key and another shard": {"", "50"}, "streamed": {"50", ""},
}

// writeAt writes the keys of one of writePlaces.
func writeAt(t *testing.T, tx *txn.Tx, place, locked string) {
	t.Helper()
	for _, prefix := range writePlaces[place] {
		key := locked
		if prefix != "" {
			key = prefix + "/of/" + locked
		}
		require.NoError(t, tx.Put(key, []byte("mine")))
	}
}

// commitAt commits what writeAt has written.
func commitAt(t *testing.T, tx *txn.Tx, place string) error {
	t.Helper()
	ctx := contextWithin(t, 20*time.Second)
	if place == "streamed" {
		if err := tx.StreamNow(ctx); err != nil {
			return err
		}
	}
	return tx.Commit(ctx)
}

// Unlock frees the keys that a transaction has not written. Its commit no longer needs their locks, and still needs the others.
func TestUnlockFreesUnwrittenKeys(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: waits})
		for _, level := range []txn.Level{txn.ReadCommitted, txn.Snapshot, txn.Serializable} {
			for _, isLost := range []bool{false, true} {
				name := fmt.Sprint(level, isLost)
				freed, alone, written, kept := "10/freed"+name, "90/freed"+name, "10/written"+name, "50/kept"+name
				tx := w.holder(1, txn.TxOptions{Level: level}, freed, alone, written, kept)
				require.NoError(t, tx.Put(written, []byte("mine")))
				require.NoError(t, tx.Unlock(t.Context(), []string{freed, alone, written}))
				require.Equal(t, map[string]bool{written: true, kept: true}, w.lockedKeys(2, freed, alone, written, kept), name)
				if !isLost {
					require.NoError(t, commitAt(t, tx, "nothing"), name)
					continue
				}
				w.loseLocksAt(tx, kept)
				requireLockLost(t, commitAt(t, tx, "nothing"), name)
			}
		}
	})
}

// A transaction commits only if it has held its lock all the time, even if it has got it back, and no other transaction
// has written anything.
func TestLostLockAbortsCommit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: waits})
		n := 0
		for _, level := range []txn.Level{txn.ReadCommitted, txn.Snapshot, txn.Serializable} {
			for place := range writePlaces {
				for _, fate := range []string{"kept", "lost", "regained"} {
					n++
					key, what := fmt.Sprintf("10/%03d", n), fmt.Sprintf("%v, writes %s, %s", level, place, fate)
					tx := w.holder(1, txn.TxOptions{Level: level}, key)
					if fate != "kept" {
						w.loseLocksAt(tx, key)
					}
					if fate == "regained" {
						_, _, err := tx.GetForUpdate(t.Context(), key)
						require.NoError(t, err)
					}
					writeAt(t, tx, place, key)
					if err := commitAt(t, tx, place); fate == "kept" {
						require.NoError(t, err, what)
					} else {
						requireLockLost(t, err, what)
					}
				}
			}
		}
	})
}

// The locks of a node that dies are lost, and their holders abort.
func TestLocksOfDeadLeader(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: waits})
		w.awaitLeader(3, "10/room")
		first := w.holder(1, readCommitted, "10/room")
		w.crash(3)
		second := w.holder(2, readCommitted, "10/room")
		require.NoError(t, second.Put("90/second", nil))
		require.NoError(t, second.Commit(contextWithin(t, 20*time.Second)))
		require.NoError(t, first.Put("90/first", nil))
		requireLockLost(t, first.Commit(contextWithin(t, 20*time.Second)))
	})
}

// The first holder loses its lock after the commit has validated it, and before its writes arrive. The second holder does
// not see them, so they must not commit.
func TestLockLostDuringCommit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: waits})
		for i, o := range []struct {
			protocol txn.Protocol
			writes   []string
		}{{txn.OneRound, []string{"50"}}, {txn.OneRound, []string{"50", "90"}}, {txn.TwoPhase, []string{"90", "50"}}} {
			room, booking := fmt.Sprint("10/room", i), fmt.Sprint("50/booking", i)
			first := w.holder(1, txn.TxOptions{Level: txn.ReadCommitted, Protocol: o.protocol}, room)
			for _, shard := range o.writes {
				require.NoError(t, first.Put(shard+booking[2:], []byte("first")))
			}
			delay := w.holder(3, readCommitted, booking)
			done := make(chan error, 1)
			go func() { done <- first.Commit(t.Context()) }()
			w.awaitWaiters(1)
			w.loseLocksAt(first, room)
			second := w.holder(2, readCommitted, room)
			require.NoError(t, second.NextSnapshot(t.Context()))
			_, booked, err := second.Get(t.Context(), booking)
			require.NoError(t, err)
			require.False(t, booked)
			delay.Rollback(t.Context())
			requireLockLost(t, <-done, "case %d", i)
			require.NoError(t, second.Commit(t.Context()))
		}
	})
}

// A new leaseholder writes ahead of all clocks. The next holder of a lock sees such a commit, although it is on another
// node and the locked key has not changed.
func TestNextHolderSeesTheLastCommit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: waits})
		for i := range 3 {
			booking := fmt.Sprint("90/booking", i)
			first := w.holder(1, readCommitted, "10/room")
			for j := range w.Nodes() {
				w.parts[j].EndLeaseholders()
			}
			w.awaitLeader(1+i, booking)
			require.NoError(t, first.Put(booking, []byte("first")))
			require.NoError(t, first.Commit(t.Context()))
			second := w.holder(2, readCommitted, "10/room")
			require.NoError(t, second.NextSnapshot(t.Context()))
			value, _ := w.get(second, booking)
			require.Equal(t, "first", value)
			second.Rollback(t.Context())
		}
	})
}

// Transfers, splits and merges carry locks along: they still exclude, their holders commit, and they end with them.
func TestPlannedChangesKeepLocks(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: waits})
		ctx := contextWithin(t, 2*time.Minute)
		split := func(key string) {
			_, err := w.Node(1).Split(ctx, key)
			require.NoError(t, err)
		}
		merge := func() { require.NoError(t, w.Node(1).Merge(ctx, w.ids[0])) }
		for i, change := range []func(){
			func() { w.awaitLeader(2, "10"); w.awaitLeader(3, "10"); w.awaitLeader(1, "10") },
			func() { split("25"); split("15") },
			func() { merge(); merge() },
			func() { split("15"); merge() },
		} {
			holders := map[string]*txn.Tx{}
			var keys []string
			for place := range writePlaces {
				low, high := fmt.Sprintf("10/%d/%s", i, place), fmt.Sprintf("30/%d/%s", i, place)
				holders[place], keys = w.holder(1, readCommitted, low, high), append(keys, low, high)
				writeAt(t, holders[place], place, low)
			}
			change()
			require.Len(t, w.lockedKeys(2, keys...), len(keys), "change %d", i)
			for place, tx := range holders {
				require.NoError(t, commitAt(t, tx, place), "change %d, writes %s", i, place)
			}
			require.Empty(t, w.lockedKeys(2, keys...), "change %d", i)
		}
	})
}

// Nor do they abort the writers of a hot row, each of which gets the lock before the last one's commit is durable.
func TestPlannedChangesKeepHotRow(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2, participant: waits})
		w.slow(2 * time.Millisecond)
		ctx := contextWithin(t, 5*time.Minute)
		var work sync.WaitGroup
		var stop atomic.Bool
		var commits atomic.Int64
		for i := range 6 {
			c := w.client(1+i%3, txn.ClientOptions{})
			work.Go(func() {
				for !stop.Load() && assert.NoError(t, incrementOnce(ctx, c, "70/hot", i < 4)) {
					commits.Add(1)
				}
			})
		}
		work.Go(func() { // reads raise the timestamps of commits
			for !stop.Load() {
				w.read(1, "70/hot")
				time.Sleep(time.Millisecond)
			}
		})
		for i := range 6 {
			w.awaitLeader(1+i%3, "70/hot")
			time.Sleep(100 * time.Millisecond) // virtual; the writers queue up again
		}
		for i := range 6 {
			_, err := w.Node(1).Split(ctx, []string{"60", "80"}[i%2])
			require.NoError(t, err)
			require.NoError(t, w.Node(1).Merge(ctx, w.ids[1]))
		}
		stop.Store(true)
		work.Wait()
		require.Len(t, w.read(1, "70/hot"), int(commits.Load()))
	})
}

// incrementOnce makes the value at a key one byte longer, at ReadCommitted and without a retry. With holds it depends
// on a key of the first shard. That fixes its commit timestamp, so the shard may ask it to try a later one.
func incrementOnce(ctx context.Context, c *txn.Client, key string, holds bool) error {
	tx, err := c.Begin(ctx, txn.TxOptions{Set: true, Level: txn.ReadCommitted})
	if err != nil {
		return err
	}
	defer tx.Rollback(ctx)
	value, _, err := tx.SpeculativeGetForUpdate(ctx, key)
	if err == nil {
		err = tx.Put(key, append(value, '+'))
	}
	if err == nil && holds {
		err = tx.Hold("10/schema")
	}
	if err != nil {
		return err
	}
	return tx.Commit(ctx)
}

// A commit that depends on an uncommitted version is pushed. Its next try still finds that version.
func TestPushedCommitKeepsItsDependency(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2, participant: waits})
		w.awaitLeader(1, "70/hot")
		time.Sleep(time.Second) // virtual; the first timestamps of a lease are ahead of the clocks
		ctx := t.Context()
		first := w.holder(1, readCommitted, "70/hot")
		second := w.holder(1, txn.TxOptions{Level: txn.ReadCommitted, Lease: &fixedLease{first.At().Add(time.Hour)}}) // fixes its timestamp
		require.NoError(t, first.Put("70/hot", []byte("first")))
		w.slow(20 * time.Millisecond)
		var work sync.WaitGroup
		work.Go(func() {
			w.awaitWaiters(1)
			assert.NoError(t, first.Commit(ctx))
		})
		value, _, err := second.SpeculativeGetForUpdate(ctx, "70/hot")
		require.NoError(t, err)
		w.parts[0].RecordRead("70/hot", second.At().Add(5*time.Millisecond))
		require.NoError(t, second.Put("70/hot", append(value, " second"...)))
		assert.NoError(t, second.Commit(ctx))
		work.Wait()
		require.Equal(t, "first second", w.read(1, "70/hot"))
	})
}

// Locks of ended transactions go away although no request waits for them. Those of an idle one remain.
func TestOrphanedLocksAreReleased(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: waits})
		w.awaitLeader(1, "10")
		idle := w.holder(2, readCommitted, "10/idle")
		w.holder(3, readCommitted, "10/of a dead node")
		require.NoError(t, txn.LockVia(t.Context(), w.Node(2), w.orphan(2, "10/lost unlock"), "10/lost unlock"))
		w.crash(3)
		require.NoError(t, w.start(t.Context(), 3))
		require.Equal(t, 3, w.parts[0].Locks())
		time.Sleep(30 * time.Second) // virtual; two searches
		require.Equal(t, 1, w.parts[0].Locks())
		require.NoError(t, idle.Commit(t.Context()))
	})
}

// A node that stops in order hands its locks over first, more than fit in one reply, although no request needs them.
func TestStoppingNodeHandsLocksOver(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: waits})
		w.awaitLeader(3, "10")
		keys := make([]string, 3000)
		for i := range keys {
			keys[i] = fmt.Sprintf("10/%0500d", i)
		}
		tx := w.holder(1, readCommitted, keys...)
		route, _ := w.Node(3).Locate("10")
		for _, m := range route.Members {
			if m.Node == w.Node(2).ID() {
				require.NoError(t, w.Node(3).Host().Transfer(contextWithin(t, 20*time.Second), consensus.GroupID(route.Shard), m.Replica))
			}
		}
		require.NoError(t, w.parts[2].HandOverLocks(contextWithin(t, 20*time.Second)))
		w.crash(3)
		require.NoError(t, tx.Put("90/booking", nil))
		require.NoError(t, tx.Commit(contextWithin(t, 20*time.Second)))
	})
}

// When all nodes stop at once, the last one has no successor to wait for.
func TestLocksAreNotHandedToAShardWithoutMajority(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: waits})
		w.holder(3, readCommitted, "90/a")
		require.Len(t, w.lockedKeys(3, "90/a"), 1)
		w.crash(1)
		w.crash(2)
		time.Sleep(2 * time.Second) // of virtual time, until the lease has ended
		require.NoError(t, w.parts[2].HandOverLocks(contextWithin(t, 20*time.Second)))
	})
}

// While a transaction waits for a key it holds none of the later ones, in whichever shard they are.
func TestLocksAreTakenInOrder(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: waits})
		keys := []string{"90/a", "50/b", "10/c", "50/a", "90/z", "90/a"}
		first, second := w.holder(1, readCommitted, keys[1]), w.holder(2, readCommitted, keys[4])
		done := make(chan error, 1)
		go func() {
			_, err := second.Lock(t.Context(), keys, txn.LockOptions{})
			done <- err
		}()
		w.awaitWaiters(1)
		require.Equal(t, map[string]bool{"90/a": true, "50/b": true, "90/z": true}, w.lockedKeys(3, keys...))
		_, err := first.Lock(t.Context(), keys[2:4], txn.LockOptions{})
		require.NoError(t, err)
		require.NoError(t, first.Commit(t.Context()))
		require.NoError(t, <-done)
		require.Len(t, w.lockedKeys(3, keys...), 5)
		require.NoError(t, second.Commit(t.Context()))
	})
}

// While a transaction waits, it keeps the later locks that it had before.
func TestEarlierLocksOutlastAWait(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: waits})
		first, second := w.holder(1, readCommitted, "10/a"), w.holder(2, txn.TxOptions{Level: txn.Serializable})
		_, _, err := second.GetForUpdate(t.Context(), "90/z")
		require.NoError(t, err)
		done := make(chan error, 1)
		go func() {
			_, err := second.Lock(t.Context(), []string{"10/a", "90/z"}, txn.LockOptions{})
			done <- err
		}()
		w.awaitWaiters(1)
		require.Len(t, w.lockedKeys(3, "90/z"), 1)
		first.Rollback(t.Context())
		require.NoError(t, <-done)
		require.NoError(t, second.Commit(t.Context()))
	})
}

// A statement finds a key unused, although a nested one has locked a later version. It must not overwrite that version.
func TestNestedLockHidesNoConflict(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: waits})
		tx, ctx := w.holder(1, readCommitted), t.Context()
		w.put(w.client(1, txn.ClientOptions{}), "10/k", "theirs")
		require.NoError(t, tx.Nest(func() error {
			require.NoError(t, tx.NextSnapshot(ctx))
			_, err := tx.Lock(ctx, []string{"10/k"}, txn.LockOptions{})
			return err
		}))
		_, there, err := tx.Get(ctx, "10/k")
		require.NoError(t, err)
		require.False(t, there)
		require.NoError(t, tx.Put("10/k", []byte("mine")))
		var aborted *txn.AbortedError
		require.ErrorAs(t, tx.Commit(ctx), &aborted)
		require.Equal(t, "theirs", w.read(1, "10/k"))
	})
}

// A commit at ReadCommitted may take longer than an older transaction would wait at other levels.
func TestOlderWaiterLetsReadCommittedFinish(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: waits})
		for i, streams := range []bool{false, true} {
			first, second := fmt.Sprint("10/", i), fmt.Sprint("90/", i)
			locker, delay := w.holder(2, readCommitted), w.holder(3, readCommitted)
			time.Sleep(time.Millisecond) // virtual; the holder is the youngest
			holder := w.holder(1, readCommitted, first)
			_, err := delay.Lock(t.Context(), []string{second}, txn.LockOptions{})
			require.NoError(t, errors.Join(err, holder.Put(first, []byte("v"))))
			if streams {
				require.NoError(t, holder.StreamNow(t.Context()))
			}
			require.NoError(t, holder.Put(second, []byte("v")))
			var work sync.WaitGroup
			work.Go(func() { assert.NoError(t, holder.Commit(t.Context())) })
			w.awaitWaiters(1)
			work.Go(func() {
				value, _, err := locker.GetForUpdate(t.Context(), first)
				assert.NoError(t, err)
				assert.Equal(t, "v", string(value))
			})
			time.Sleep(300 * time.Millisecond) // virtual
			delay.Rollback(t.Context())
			work.Wait()
			locker.Rollback(t.Context())
		}
	})
}

// A fixedLease expires at a timestamp.
type fixedLease struct{ expiry hlc.Timestamp }

func (l *fixedLease) Expiry() hlc.Timestamp { return l.expiry }

// A transaction with a lease commits before its expiry or not at all, also if it begins to commit in time.
func TestLeaseLimitsTheCommitTimestamp(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: waits})
		c, ctx := w.client(1, txn.ClientOptions{}), t.Context()
		for i, shards := range [][]string{nil, {"50"}, {"50", "90"}} {
			for _, expired := range []bool{false, true} {
				lease := new(fixedLease)
				tx, err := c.Begin(ctx, txn.TxOptions{Lease: lease})
				require.NoError(t, err)
				key := fmt.Sprintf("/%d/%v", i, expired)
				for _, shard := range shards {
					require.NoError(t, tx.Put(shard+key, nil))
				}
				switch lease.expiry = tx.At().Add(time.Hour); {
				case !expired:
					require.NoError(t, tx.Commit(ctx))
					continue
				case shards == nil:
					lease.expiry = tx.At()
				default: // the next holder of the lock reads just above the expiry, which is still ahead of all clocks
					now, err := w.parts[0].Clock().Timestamp(ctx)
					require.NoError(t, err)
					lease.expiry = now.Add(w.parts[0].Clock().Bound() - time.Millisecond)
					next := w.beginAt(w.client(1, txn.ClientOptions{}), lease.expiry.Next(), false)
					w.get(next, shards[0]+key)
					next.Rollback(ctx)
				}
				requireLockLost(t, tx.Commit(ctx), "%v", shards)
			}
		}
	})
}

// A holder keeps its lock although its node is slow to say that it is open.
func TestSlowHolderKeepsItsLock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var asked atomic.Int64
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: waits, joined: func(_ int, o *cluster.Options) {
			answer := o.NodeServices["txn.status"]
			o.NodeServices["txn.status"] = func(ctx context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
				if asked.Add(1) == 1 {
					select {
					case <-ctx.Done():
					case <-t.Context().Done():
					}
					return nil, context.Canceled
				}
				return answer(ctx, from, req)
			}
		}})
		w.awaitLeader(3, "10")
		asked.Store(0)
		tx := w.holder(1, readCommitted, "10/room")
		require.Len(t, w.lockedKeys(2, "10/room"), 1)
		require.Greater(t, asked.Load(), int64(1))
		require.NoError(t, tx.Commit(t.Context()))
	})
}

// A transaction that is wounded between the grant of a lock and the reply learns of the wound. Its callers retry that, but take a
// lost lock for the failure of a node.
func TestWoundAfterGrantIsNoLostLock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 1, shards: 1})
		c := w.client(1, txn.ClientOptions{})
		const key = "00/a"
		w.put(c, key, "old")
		r, err := w.Node(1).Replica(w.ids[0])
		require.NoError(t, err)
		release, waiting, err := w.parts[0].HoldLatch(t.Context(), r, key) // the read after the grant waits for it
		require.NoError(t, err)
		var older, younger *txn.Tx
		for _, tx := range []**txn.Tx{&older, &younger} {
			*tx, err = c.Begin(t.Context(), txn.TxOptions{Level: txn.ReadCommitted, Set: true})
			require.NoError(t, err)
			defer (*tx).Rollback(t.Context())
		}
		lockBehindLatch := func(tx *txn.Tx) <-chan error {
			before, locked := waiting(), make(chan error, 1)
			go func() {
				_, err := tx.Lock(t.Context(), []string{key}, txn.LockOptions{Mode: lock.Exclusive})
				locked <- err
			}()
			require.Eventually(t, func() bool { return waiting() > before }, 10*time.Second, time.Millisecond)
			return locked
		}
		wounded := lockBehindLatch(younger)
		granted := lockBehindLatch(older)
		release()
		require.NoError(t, <-granted)
		var aborted *txn.AbortedError
		require.ErrorAs(t, <-wounded, &aborted)
		require.Equal(t, txn.Wounded, aborted.Reason)
	})
}
