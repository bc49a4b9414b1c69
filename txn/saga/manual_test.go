package saga_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
	"github.com/phantomdb/phantomdb/txn/saga"
)

// A gate is a step that does not succeed before it is opened.
type gate struct{ open atomic.Bool }

func (g *gate) step(name, key string, after ...string) saga.Step {
	s := adds(name, key, after...)
	s.Do = saga.Data(func(_ context.Context, c *saga.Context) ([]byte, error) {
		if !g.open.Load() {
			return nil, errors.New("closed")
		}
		return nil, c.Tx.Add(key+"/"+c.Saga.Name, 1)
	})
	return s
}

// Starting the same saga again has no effect. Starting a different one under its name is rejected.
func TestDuplicateStart(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		var g gate
		list := []*saga.Definition{define("d", adds("a", "10/a"), g.step("b", "40/b", "a")), define("e", adds("a", "10/a"))}
		o := w.open(1, saga.Options{Name: "o", Definitions: list})
		other := w.open(2, saga.Options{Name: "other", Definitions: list})
		s := start(t, o, "one", "d", "in")
		again := []*saga.Saga{start(t, o, "one", "d", "in"), start(t, other, "one", "d", "in")}
		var different *saga.DifferentError
		for _, orc := range []*saga.Orchestrator{o, other} {
			_, err := orc.Start(within(t, time.Minute), id("one"), "d", 1, []byte("out"))
			require.ErrorAs(t, err, &different)
			_, err = orc.Start(within(t, time.Minute), id("one"), "e", 1, []byte("in"))
			require.ErrorAs(t, err, &different)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		_, err := s.Wait(ctx)
		cancel()
		require.ErrorIs(t, err, context.DeadlineExceeded)
		g.open.Store(true)
		for _, s := range append(again, s, start(t, other, "one", "d", "in")) {
			require.Equal(t, saga.Done, finish(t, s).State)
		}
		require.EqualValues(t, 1, w.counter("10/a/one"))
		require.EqualValues(t, 1, w.counter("40/b/one"))
	})
}

// Invalid calls are rejected, and have no effect.
func TestBadInput(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		ctx := within(t, time.Minute)
		far := adds("a", "10/a")
		far.At = func([]byte) string { return strings.Repeat("x", 257) }
		big := adds("a", "10/a")
		big.Do = saga.Data(func(context.Context, *saga.Context) ([]byte, error) { return make([]byte, 16<<10+1), nil })
		list := []*saga.Definition{define("d", adds("a", "10/a")), define("far", far), define("big", big)}
		for _, o := range []saga.Options{
			{}, {Name: "o"}, {Homes: []string{home}}, {Name: "o", Homes: []string{strings.Repeat("x", 257)}},
			{Name: "o\x00", Homes: []string{home}}, {Name: "o", Homes: []string{home}, Limit: -1}, {Name: "o", Homes: []string{home}, Lease: 1},
			{Name: "o", Homes: []string{home}, Definitions: []*saga.Definition{list[0], list[0]}},
			{Name: "o", Homes: []string{home}, Definitions: []*saga.Definition{{Name: "x"}}},
		} {
			_, err := saga.Open(ctx, w.clients[0], o)
			require.Error(t, err)
		}
		o := w.open(1, saga.Options{Name: "o", Definitions: list})
		var input *saga.InputError
		for _, c := range []struct {
			id   saga.ID
			def  string
			size int
		}{
			{saga.ID{Home: "20/", Name: "x"}, "d", 0}, {id(""), "d", 0}, {id("a\x00b"), "d", 0},
			{id(strings.Repeat("x", 257)), "d", 0}, {id("x"), "d", 1<<20 + 1}, {id("x"), "far", 0},
		} {
			_, err := o.Start(ctx, c.id, c.def, 1, make([]byte, c.size))
			require.ErrorAs(t, err, &input)
		}
		var unknown *saga.UnknownDefinitionError
		_, err := o.Start(ctx, id("x"), "d", 2, nil)
		require.ErrorAs(t, err, &unknown)
		require.Equal(t, saga.Compensated, finish(t, start(t, o, "big", "big", "")).State)
		for _, err := range []error{
			o.Abort(ctx, id("none"), ""), o.Retry(ctx, id("none")), o.TakeOver(ctx, id("none")),
			o.Resolve(ctx, id("none"), "a", saga.Happened, nil),
		} {
			require.ErrorIs(t, err, saga.ErrNotFound)
		}
		_, err = o.Inspect(ctx, id("none"))
		require.ErrorIs(t, err, saga.ErrNotFound)
		var state *saga.StateError
		require.ErrorAs(t, o.Abort(ctx, id("big"), ""), &state)
	})
}

// A step with an impossible request is not retried.
func TestImpossibleSteps(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		var tries atomic.Int64
		asks := func(f func(ctx context.Context, c *saga.Context) error) saga.Step {
			s := failing("b", "a")
			s.Retry = soon
			s.Do = saga.Data(func(ctx context.Context, c *saga.Context) ([]byte, error) {
				tries.Add(1)
				return nil, f(ctx, c)
			})
			return s
		}
		o := w.open(1, saga.Options{Name: "o", Definitions: []*saga.Definition{
			define("value", adds("a", "10/a"), asks(func(_ context.Context, c *saga.Context) error {
				return c.Tx.Put("40/b", make([]byte, mvcc.MaxValueBytes+1))
			})),
			define("lock", adds("a", "10/a"), asks(func(ctx context.Context, c *saga.Context) error {
				return c.Lock(ctx, strings.Repeat("x", mvcc.MaxKeyBytes))
			})),
		}})
		for _, name := range []string{"value", "lock"} {
			tries.Store(0)
			require.Equal(t, saga.Compensated, finish(t, start(t, o, name, name, "")).State)
			require.EqualValues(t, 1, tries.Load())
		}
	})
}

// Aborting a saga before its pivot compensates its steps, whichever orchestrator runs it and
// whichever receives the abort.
func TestAbort(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		var g gate
		list := []*saga.Definition{define("d", adds("a", "10/a"), g.step("b", "40/b", "a"))}
		o := w.open(1, saga.Options{Name: "o", Definitions: list})
		other := w.open(2, saga.Options{Name: "other", Definitions: list})
		for name, who := range map[string]*saga.Orchestrator{"here": o, "there": other} {
			s := start(t, o, name, "d", "")
			require.NoError(t, who.Abort(within(t, time.Minute), id(name), "no more"))
			res := finish(t, s)
			require.Equal(t, saga.Compensated, res.State)
			require.Equal(t, "no more", res.Cause)
			require.Empty(t, res.Failed)
			require.EqualValues(t, 101, w.counter("10/a/"+name))
			require.Zero(t, w.counter("40/b/"+name))
		}
	})
}

// Of a concurrent abort and pivot, one wins: either the saga is compensated and the pivot was never
// done, or the abort is rejected and the saga continues to its end.
func TestAbortMeetsPivot(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		out := newExternalService()
		pivot, away := adds("b", "40/b", "a"), adds("b", "40/b", "a")
		pivot.Do = saga.Data(func(_ context.Context, c *saga.Context) ([]byte, error) {
			time.Sleep(rand.N(4 * time.Millisecond))
			return nil, c.Tx.Add("40/b/"+c.Saga.Name, 1)
		})
		away.At, away.Do = func([]byte) string { return "40/" }, pivot.Do
		call := out.step("b", nil, "a")
		forward := adds("c", "80/c", "b")
		forward.Undo = saga.Action{}
		var list []*saga.Definition
		for name, s := range map[string]saga.Step{"pivot": pivot, "away": away, "call": call} {
			s.Undo, s.Pivot = saga.Action{}, true
			list = append(list, define(name, adds("a", "10/a"), s, forward))
		}
		o := w.open(1, saga.Options{Name: "o", Definitions: list})
		other := w.open(2, saga.Options{Name: "other", Definitions: list})
		wins := map[bool]int{}
		for i := range 150 {
			d := list[i%len(list)].Name
			name := fmt.Sprint(d, i)
			s := start(t, o, name, d, "")
			err := other.Abort(within(t, time.Minute), id(name), "no more")
			aborted := err == nil
			if wins[aborted]++; !aborted {
				var state *saga.StateError
				require.ErrorAs(t, err, &state)
			}
			want, times := saga.Done, int64(1)
			if aborted {
				want, times = saga.Compensated, 0
			}
			require.Equal(t, want, finish(t, s).State, name)
			if d == "call" {
				_, done := out.counts(saga.CallKey(id(name), "b"))
				require.EqualValues(t, times, done, name)
				continue
			}
			require.Equal(t, times, w.counter("40/b/"+name), name)
		}
		t.Logf("aborted %d, refused %d", wins[true], wins[false])
	})
}

// A saga in a long pause learns that another orchestrator has aborted it.
func TestAbortMeetsPause(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		var g gate
		slow := g.step("b", "40/b", "a")
		slow.Retry = saga.Retry{Initial: time.Hour}
		list := []*saga.Definition{define("d", adds("a", "10/a"), slow)}
		o := w.open(1, saga.Options{Name: "o", Definitions: list, Scan: 100 * time.Millisecond})
		other := w.open(2, saga.Options{Name: "other", Definitions: list})
		s := start(t, o, "one", "d", "")
		require.Eventually(t, func() bool {
			in, err := o.Inspect(within(t, time.Minute), id("one"))
			return err == nil && in.Steps[1].Attempts == 1
		}, 10*time.Second, time.Millisecond)
		require.NoError(t, other.Abort(within(t, time.Minute), id("one"), "no more"))
		require.Equal(t, saga.Compensated, finish(t, s).State)
	})
}

// A step that is running when its saga is aborted does not commit.
func TestAbortMeetsStep(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		entered, leave := make(chan struct{}), make(chan struct{})
		var once sync.Once
		b := adds("b", "40/b", "a")
		b.Do = saga.Data(func(_ context.Context, c *saga.Context) ([]byte, error) {
			once.Do(func() {
				close(entered)
				<-leave
			})
			return nil, c.Tx.Add("40/b/"+c.Saga.Name, 1)
		})
		list := []*saga.Definition{define("d", adds("a", "10/a"), b, adds("c", "80/c", "b"))}
		o := w.open(1, saga.Options{Name: "o", Definitions: list})
		other := w.open(2, saga.Options{Name: "other", Definitions: list})
		s := start(t, o, "one", "d", "")
		<-entered
		require.NoError(t, other.Abort(within(t, time.Minute), id("one"), "no more"))
		close(leave)
		require.Equal(t, saga.Compensated, finish(t, s).State)
		require.EqualValues(t, 101, w.counter("10/a/one"))
		require.Zero(t, w.counter("40/b/one"))
		require.Zero(t, w.counter("80/c/one"))
	})
}

// Retry ends the pause between attempts.
func TestRetryEndsPauses(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		var g gate
		slow := g.step("b", "40/b", "a")
		slow.Retry = saga.Retry{Initial: time.Hour}
		o := w.open(1, saga.Options{Name: "o", Definitions: []*saga.Definition{define("d", adds("a", "10/a"), slow)}})
		s := start(t, o, "one", "d", "")
		require.Eventually(t, func() bool {
			in, err := o.Inspect(within(t, time.Minute), id("one"))
			return err == nil && in.Steps[1].Attempts == 1 && in.Steps[1].Error == "closed"
		}, 10*time.Second, time.Millisecond)
		g.open.Store(true)
		require.NoError(t, o.Retry(within(t, time.Minute), id("one")))
		require.Equal(t, saga.Done, finish(t, s).State)
	})
}

// Finished sagas are removed after a while, and unfinished ones are not.
func TestRetention(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		var g gate
		away := adds("a", "40/a")
		away.At = func([]byte) string { return "40/" }
		list := []*saga.Definition{define("d", away, adds("b", "10/b", "a")), define("open", adds("a", "10/a"), g.step("b", "10/b", "a"))}
		o := w.open(1, saga.Options{Name: "o", Definitions: list, Retention: time.Millisecond, Scan: -1})
		ctx := within(t, time.Minute)
		finish(t, start(t, o, "one", "d", ""))
		s := start(t, o, "open", "open", "")
		require.Eventually(t, func() bool {
			_, err := o.Sweep(ctx)
			require.NoError(t, err)
			_, err = o.Inspect(ctx, id("one"))
			return errors.Is(err, saga.ErrNotFound)
		}, 10*time.Second, time.Millisecond)
		require.Empty(t, w.rows("", func(key string) bool { return strings.Contains(key, "one") && saga.Reserved(key) }))
		g.open.Store(true)
		require.Equal(t, saga.Done, finish(t, s).State)
	})
}

// After one orchestrator has looked for finished sagas, others do not for a while.
func TestOneOrchestratorSweepsAtATime(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		turn := func(o *saga.Orchestrator, pause time.Duration) bool {
			mine, err := o.MaySweep(within(t, time.Minute), home, pause)
			require.NoError(t, err)
			return mine
		}
		o, other := w.open(1, saga.Options{Name: "o"}), w.open(2, saga.Options{Name: "other"})
		require.True(t, turn(o, time.Hour))
		require.False(t, turn(other, time.Hour))
		require.Eventually(t, func() bool { return turn(other, time.Millisecond) }, 10*time.Second, time.Millisecond)
		require.False(t, turn(o, time.Hour))
	})
}

// The number of running sagas is bounded: the next one waits, or is rejected.
func TestLimit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		var g gate
		list := []*saga.Definition{define("d", adds("a", "10/a"), g.step("b", "10/b", "a"))}
		refuses := w.open(1, saga.Options{Name: "o", Definitions: list, Limit: 1, Refuse: true})
		waits := w.open(2, saga.Options{Name: "w", Definitions: list, Limit: 1})
		s := start(t, refuses, "one", "d", "")
		_, err := refuses.Start(t.Context(), id("two"), "d", 1, nil)
		require.ErrorIs(t, err, saga.ErrBusy)
		s2 := start(t, waits, "three", "d", "")
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		_, err = waits.Start(ctx, id("four"), "d", 1, nil)
		cancel()
		require.ErrorIs(t, err, saga.ErrBusy)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		g.open.Store(true)
		require.Equal(t, saga.Done, finish(t, start(t, waits, "four", "d", "")).State)
		require.Equal(t, saga.Done, finish(t, s).State)
		require.Equal(t, saga.Done, finish(t, s2).State)
		require.NoError(t, waits.Close(t.Context()))
		_, err = waits.Start(t.Context(), id("five"), "d", 1, nil)
		require.ErrorIs(t, err, saga.ErrClosed)
	})
}

// Waiting sagas do not count towards the limit, up to a certain number.
func TestWaiting(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		out := newExternalService()
		out.set(errors.New("the line went dead"), true, false)
		later := failing("b", "a")
		later.Do = saga.Data(func(context.Context, *saga.Context) ([]byte, error) { return nil, errors.New("not yet") })
		later.Retry.Initial = time.Hour
		list := []*saga.Definition{define("parks", adds("a", "10/a"), out.step("call", nil, "a")), define("d", adds("a", "10/a")), define("later", adds("a", "10/a"), later)}
		o := w.open(1, saga.Options{Name: "o", Definitions: list, Limit: 1, Waiting: 2})
		parked := []*saga.Saga{start(t, o, "one", "parks", ""), start(t, o, "two", "later", "")}
		stepOf(t, o, "one", "call", saga.Parked)
		require.Equal(t, saga.Done, finish(t, start(t, o, "between", "d", "")).State)
		parked = append(parked, start(t, o, "three", "parks", ""))
		stepOf(t, o, "three", "call", saga.Parked)
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		_, err := o.Start(ctx, id("four"), "d", 1, nil)
		require.ErrorIs(t, err, saga.ErrBusy)
		// Resolved ones return, one at a time.
		for _, name := range []string{"three", "one"} {
			require.NoError(t, o.Resolve(within(t, time.Minute), id(name), "call", saga.Happened, nil))
		}
		require.Equal(t, saga.Done, finish(t, parked[0]).State)
		require.Equal(t, saga.Done, finish(t, parked[2]).State)
		require.Equal(t, saga.Done, finish(t, start(t, o, "four", "d", "")).State)
		require.NoError(t, o.Abort(within(t, time.Minute), id("two"), "enough"))
		require.Equal(t, saga.Compensated, finish(t, parked[1]).State)
		require.Eventually(t, func() bool { return o.Running() == 0 }, 10*time.Second, time.Millisecond)
	})
}

// A saga that has waited continues even if all others wait for a key that it has locked, and no
// more may wait.
func TestResumedSagaIsNotBlockedByLimit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		var tries atomic.Int64
		later := adds("b", "10/b", "a")
		later.Retry = saga.Retry{Initial: 400 * time.Millisecond}
		later.Do = saga.Data(func(context.Context, *saga.Context) ([]byte, error) {
			if tries.Add(1) == 1 {
				return nil, errors.New("not yet")
			}
			return nil, nil
		})
		o := w.open(1, saga.Options{Name: "o", Limit: 1, Waiting: 1, Definitions: []*saga.Definition{
			define("holds", locks("40/x", adds("a", "40/x")), later), define("wants", locks("40/x", adds("a", "40/x"))),
		}})
		holder := start(t, o, "holder", "holds", "")
		waiter := start(t, o, "waiter", "wants", "") // when the other one has begun to wait
		require.Equal(t, saga.Done, finish(t, holder).State)
		require.Equal(t, saga.Done, finish(t, waiter).State)
	})
}

// Many finished sagas are removed, whatever their size.
func TestSweepOfMany(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		o := w.open(1, saga.Options{Name: "o", Definitions: []*saga.Definition{define("d", adds("a", "10/a"))}, Retention: time.Millisecond, Scan: -1})
		var last saga.ID
		for i := range 24 {
			last = start(t, o, fmt.Sprintf("%02d", i), "d", strings.Repeat("x", i%2*(200<<10))).ID()
			require.Eventually(t, func() bool {
				in, err := o.Inspect(within(t, time.Minute), last)
				return errors.Is(err, saga.ErrNotFound) || err == nil && in.State == saga.Done
			}, 10*time.Second, time.Millisecond)
		}
		in, err := o.Inspect(within(t, time.Minute), last)
		require.NoError(t, err)
		require.Eventually(t, func() bool {
			tx, err := w.clients[0].Begin(t.Context(), txn.TxOptions{})
			return err == nil && tx.At().Time().Sub(in.Ended) > 2*time.Millisecond
		}, 10*time.Second, time.Millisecond)
		_, err = o.Sweep(within(t, time.Minute))
		require.NoError(t, err)
		all, err := o.List(within(t, time.Minute), home, true, "", 0)
		require.NoError(t, err)
		require.Empty(t, all)
	})
}

// Sweep counts neither a saga whose deletion failed, nor one that another orchestrator deleted first.
func TestSweepCountsOnlyDeletedSagas(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		ctx := within(t, time.Minute)
		open := func(name string, run saga.Runner) *saga.Orchestrator {
			o, err := saga.OpenIdle(ctx, run, saga.Options{
				Name: name, Homes: []string{home}, Definitions: []*saga.Definition{define("d", adds("a", "10/a"))}, Retention: time.Millisecond,
			})
			require.NoError(t, err)
			t.Cleanup(func() { _ = o.Close(context.Background()) })
			return o
		}
		var beforeWrite func() error
		defer func() { beforeWrite = nil }()
		other := open("other", w.clients[0].Run)
		o := open("o", func(ctx context.Context, opts txn.TxOptions, fn func(*txn.Tx) error) error {
			if !opts.ReadOnly && beforeWrite != nil {
				if err := beforeWrite(); err != nil {
					return err
				}
			}
			return w.clients[0].Run(ctx, opts, fn)
		})
		finish(t, start(t, other, "one", "d", ""))

		failed := errors.New("write failed")
		beforeWrite = func() error { return failed }
		var n int
		var err error
		for ; err == nil; time.Sleep(time.Millisecond) { // until the saga has expired
			n, err = o.Sweep(ctx)
		}
		require.ErrorIs(t, err, failed)
		require.Zero(t, n)

		var byOther int
		beforeWrite = func() (err error) {
			byOther, err = other.Sweep(ctx)
			return err
		}
		n, err = o.Sweep(ctx)
		require.NoError(t, err)
		require.Equal(t, 1, byOther)
		require.Zero(t, n)
	})
}
