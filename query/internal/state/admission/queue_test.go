package admission_test

import (
	"context"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/state/admission"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

func nothing() int64 { return 0 }

// A graph is a WaitGraph that a test edits.
type graph struct {
	mu    sync.Mutex
	waits map[uint64]uint64 // for whom each session waits; 0 for none
}

func newGraph() *graph { return &graph{waits: map[uint64]uint64{}} }

func (g *graph) set(waiter, holder uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waits[waiter] = holder
}

func (g *graph) Blocked(_ context.Context, sessions []uint64) map[uint64]bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	blocked := map[uint64]bool{}
	for _, s := range sessions {
		blocked[s] = g.waits[s] != 0
	}
	return blocked
}

func (g *graph) Awaited(context.Context, []string) map[uint64]bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	awaited := map[uint64]bool{}
	for holder := range maps.Values(g.waits) {
		awaited[holder] = holder != 0
	}
	return awaited
}

func admissionChange(bytes, used int64) admission.Request {
	return admission.Request{Bytes: bytes, UsedBytes: used, Kind: admission.Change}
}

func requireBytes(t *testing.T, q *admission.Queue, reserved, kept int64) {
	t.Helper()
	r, k := q.Bytes()
	require.Equal(t, []int64{reserved, kept}, []int64{r, k})
}

func TestAdmissionLockHoldersGoFirst(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		q := admission.NewQueue(10, nothing, newGraph())
		order := make(chan string, 5)
		var all sync.WaitGroup
		for _, name := range []string{"a", "b", "c", "URGENT 1", "URGENT 2"} {
			all.Go(func() {
				var g admission.Grant
				assert.NoError(t, q.Acquire(t.Context(), &g, admission.Request{Bytes: 10, HoldsLocks: len(name) > 1}, 0))
				order <- name
				time.Sleep(100 * time.Millisecond) // holds the grant until all have queued
				q.Close(&g)
			})
			time.Sleep(time.Millisecond) // virtual time, which fixes the order of arrival
		}
		all.Wait()
		for _, want := range []string{"a", "URGENT 1", "URGENT 2", "b", "c"} {
			require.Equal(t, want, <-order)
		}
	})
}

func TestAdmissionWaitEndsWithHint(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		q := admission.NewQueue(10, func() int64 { return 100 }, newGraph())
		var first, second admission.Grant
		require.NoError(t, q.Acquire(t.Context(), &first, admissionChange(5, 0), time.Second), "idle sessions cannot keep all work out")
		var refusal *sqlstate.Error
		require.ErrorAs(t, q.Acquire(t.Context(), &second, admissionChange(5, 0), time.Minute), &refusal)
		require.Equal(t, sqlstate.OutOfMemory, refusal.Code)
		require.Contains(t, refusal.Hint, "admission_timeout")
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		require.ErrorIs(t, q.Acquire(ctx, &second, admissionChange(5, 0), time.Second), context.DeadlineExceeded)
		require.Equal(t, admission.Stats{Queued: 2, Refused: 1}, q.Stats())
	})
}

func TestAdmissionUncontendedGrantAllocatesNothing(t *testing.T) {
	q, g := admission.NewQueue(10, nothing, newGraph()), new(admission.Grant)
	require.Zero(t, testing.AllocsPerRun(10, func() {
		_ = q.Acquire(t.Context(), g, admissionChange(5, 0), time.Second)
		q.Close(g)
	}))
}

// What sessions keep cannot be refused, but it shuts out the statements that would add to it. Others pass them.
func TestAdmissionKeptMemoryShutsOutOnlyWhatAddsToIt(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		q := admission.NewQueue(100, nothing, newGraph())
		var idle, holder admission.Grant
		q.Keep(&idle, 60)
		var fresh sync.WaitGroup
		fresh.Go(func() {
			assert.NoError(t, q.Acquire(t.Context(), new(admission.Grant), admission.Request{Bytes: 1, Kind: admission.ChangeInBlock}, time.Minute))
		})
		time.Sleep(time.Second) // virtual time, for it to queue
		require.Equal(t, 1, q.Stats().Waiting)
		require.True(t, q.TryAcquire(new(admission.Grant), admissionChange(1, 0)))
		q.Keep(&holder, 20)
		growth := admission.Request{Kind: admission.ChangeInBlock, HoldsLocks: true}
		require.True(t, q.TryAcquire(&holder, growth), "it does not wait for its own locks")
		require.False(t, q.TryAcquire(new(admission.Grant), growth))
		require.True(t, q.TryAcquire(new(admission.Grant), admission.Request{Bytes: 1}))
		q.Close(&idle)
		fresh.Wait()
	})
}

func TestAdmissionWaitingStatementKeepsOnlyWhatItUses(t *testing.T) {
	for _, wait := range []string{"lock", "client", "unknown"} {
		virtualtime.Run(t, wait, func(t *testing.T) {
			waits := newGraph()
			q, g, next := admission.NewQueue(100, nothing, waits), &admission.Grant{Session: 1}, admissionChange(90, 0)
			require.True(t, q.TryAcquire(g, admissionChange(80, 3)))
			switch wait {
			case "lock":
				waits.set(1, 2)
			case "client":
				q.AwaitClient(g)
			default:
				next.HoldsLocks = true
			}
			require.NoError(t, q.Acquire(t.Context(), new(admission.Grant), next, time.Minute))
			requireBytes(t, q, 90, 3)
			require.False(t, q.TryAcquire(g, admissionChange(80, 3)), "it must ask again")
		})
	}
}

func TestAdmissionAwaitedSessionOverdrawsOrIsRefused(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		waits := newGraph()
		q, blocked, holder := admission.NewQueue(100, nothing, waits), &admission.Grant{Session: 1}, &admission.Grant{Session: 2}
		q.Keep(blocked, 1000)
		require.True(t, q.TryAcquire(holder, admissionChange(0, 0)), "one transaction alone does not stop the node")
		q.Keep(new(admission.Grant), 15)
		require.Error(t, q.Acquire(t.Context(), holder, admissionChange(10, 0), time.Minute))
		waits.set(1, 2)
		require.NoError(t, q.Acquire(t.Context(), holder, admissionChange(10, 0), time.Minute))
		q.Keep(new(admission.Grant), 15)
		var refusal *sqlstate.Error
		require.ErrorAs(t, q.Acquire(t.Context(), holder, admissionChange(20, 0), time.Minute), &refusal)
		require.Contains(t, refusal.Detail, "Other sessions wait")
	})
}

// Transactions grow, wait for older ones and give up at random. None waits until its timeout, the budget holds, and all of it comes back.
func TestAdmissionRandomTransactionsNeverStall(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const limit, sessions = 400, 60
		for seed := range uint64(8) {
			waits := newGraph()
			q, ended := admission.NewQueue(limit, nothing, waits), make([]chan struct{}, sessions+1)
			var all sync.WaitGroup
			for id := uint64(1); id <= sessions; id++ {
				ended[id] = make(chan struct{})
				all.Go(func() {
					r, g := rand.New(rand.NewPCG(seed, id)), &admission.Grant{Session: id}
					defer close(ended[id])
					defer q.Close(g)
					for kept := int64(0); kept < 40; {
						request := admission.Request{Bytes: r.Int64N(3) * 80, UsedBytes: r.Int64N(3), Kind: admission.ChangeInBlock, HoldsLocks: kept > 0}
						var refusal *sqlstate.Error
						if err := q.Acquire(t.Context(), g, request, 5*time.Minute); err != nil && assert.ErrorAs(t, err, &refusal) {
							assert.Contains(t, refusal.Detail, "Other sessions wait", "seed %d", seed)
							return
						}
						kept += r.Int64N(6)
						q.Keep(g, kept)
						reserved, total := q.Bytes()
						assert.LessOrEqual(t, reserved+total, int64(2*limit), "seed %d", seed)
						if holder := r.Uint64N(id); holder > 0 && r.Uint64N(40) < seed%4 {
							waits.set(id, holder)
							<-ended[holder]
							waits.set(id, 0)
						}
						time.Sleep(time.Millisecond) // lets the others run between the steps
						q.EndStatement(g)
					}
				})
			}
			all.Wait()
			requireBytes(t, q, 0, 0)
		}
	})
}

// Each of a few large transactions leaves room for the others, but together they exceed the budget. Only the largest may grow, and then all
// finish.
func TestAdmissionFewLargeTransactionsStayWithinBudget(t *testing.T) {
	growth := admission.Request{Kind: admission.ChangeInBlock, HoldsLocks: true}
	virtualtime.Test(t, func(t *testing.T) {
		for _, sizes := range [][]int64{{600, 500}, {5000, 300}, {550, 550}, {360, 350, 350}} {
			q, grants := admission.NewQueue(1024, nothing, newGraph()), make([]admission.Grant, len(sizes))
			for i, bytes := range sizes {
				q.Keep(&grants[i], bytes)
			}
			require.False(t, q.TryAcquire(&grants[1], growth), sizes)
			var all sync.WaitGroup
			for i := range grants {
				all.Go(func() {
					assert.NoError(t, q.Acquire(t.Context(), &grants[i], growth, time.Minute), sizes)
					q.Close(&grants[i])
				})
			}
			all.Wait()
		}
	})
}
