package query_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// The timeout of a lease renewal is not that of the statement, which has none.
func TestSlowLeaseRenewalAsksForARetry(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 1)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{{"select pg_try_advisory_xact_lock(1)", []string{"t"}}})
		resume := w.Engines[0].Advisory().StallRenewals()
		time.Sleep(5 * time.Second) // the lease expires
		play(t, s, []step{{"begin", nil}, {"select 1", []string{"1"}}, {"select pg_advisory_xact_lock(1)", []string{"!40001"}}, {"rollback", nil}})
		play(t, s, []step{{"select pg_advisory_lock(1)", []string{"!40001"}}})
		resume()
		play(t, s, []step{{"select pg_try_advisory_xact_lock(1)", []string{"t"}}})
	})
}

// One session at a time has an advisory lock, on whichever node it is, while the shard of the locks changes its leader.
func TestAdvisoryLockExcludes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 1)
		var work sync.WaitGroup
		var inside, entered atomic.Int64
		for i := range 6 {
			work.Go(func() {
				s := w.Engines[i%3].Session()
				defer s.Close(t.Context())
				for range 5 {
					_, err := s.Run(t.Context(), "select pg_advisory_lock(1)")
					if !assert.NoError(t, err) {
						return
					}
					assert.EqualValues(t, 1, inside.Add(1))
					entered.Add(1)
					inside.Add(-1)
					_, err = s.Run(t.Context(), "select pg_advisory_unlock(1)")
					assert.NoError(t, err)
				}
			})
		}
		done := make(chan struct{})
		go func() {
			work.Wait()
			close(done)
		}()
		for i := 0; ; i++ {
			select {
			case <-done:
				require.EqualValues(t, 30, entered.Load())
				return
			case <-time.After(50 * time.Millisecond):
			}
			view, _ := w.Node(1).View()
			for _, shard := range view.Shards() {
				to := shard.Members[i%len(shard.Members)]
				for _, n := range w.Nodes() {
					if g := consensus.GroupID(shard.ID); n.Host().Leader(g).Node == n.ID() && to.Node != n.ID() {
						_ = n.Host().Transfer(t.Context(), g, to.Replica) // fails if the leader has changed meanwhile
					}
				}
			}
		}
	})
}

// Of two sessions that wait for each other's advisory locks one gets an error, and the other one its lock.
func TestAdvisoryLockDeadlock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 1)
		s, other := w.Engines[0].Session(), w.Engines[1].Session()
		defer s.Close(t.Context())
		defer other.Close(t.Context())
		play(t, s, []step{{"select pg_advisory_lock(1)", nil}})
		play(t, other, []step{{"select pg_advisory_lock(2)", nil}})
		first, second := sqltest.Later(t, s, "select pg_advisory_lock(2)"), sqltest.Later(t, other, "select pg_advisory_lock(1)")
		select {
		case a := <-first:
			require.Equal(t, []string{"!40P01"}, a)
			play(t, s, []step{{"select pg_advisory_unlock_all()", nil}})
			require.Equal(t, []string{""}, <-second)
		case a := <-second:
			require.Equal(t, []string{"!40P01"}, a)
			play(t, other, []step{{"select pg_advisory_unlock_all()", nil}})
			require.Equal(t, []string{""}, <-first)
		}
	})
}

// The advisory locks of a node that dies become free. A node that cannot keep its locks ends the sessions that have them.
func TestAdvisoryLocksOfDeadNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 1)
		for _, e := range w.Engines {
			e.KeepAdvisoryLocks(2 * time.Second)
		}
		s, dies := w.Engines[0].Session(), w.Engines[2].Session()
		defer s.Close(t.Context())
		defer dies.Close(t.Context())
		play(t, dies, []step{{"select pg_advisory_lock(1)", nil}})
		play(t, s, []step{{"select pg_try_advisory_lock(1)", []string{"f"}}})
		w.Crash(3)
		_, err := s.Run(t.Context(), "select pg_advisory_lock(1)")
		require.NoError(t, err)

		w.Crash(2) // the majority is lost
		ended := func(s *query.Session) bool {
			_, err := s.Run(t.Context(), "select 1")
			return err != nil
		}
		require.Eventually(t, func() bool { return ended(s) }, 30*time.Second, 50*time.Millisecond)
		play(t, s, []step{{"select 1", []string{"!57P01"}}})
	})
}
