package saga_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/saga"
)

// An externalService is an external service that counts its calls and remembers their keys.
type externalService struct {
	mu     sync.Mutex
	asked  map[string]int // number of calls by key
	done   map[string]int // number of executions by key
	mood   error          // error of the calls; nil for success
	silent bool           // executes calls although it returns an error
	known  bool           // can report whether a call was executed
}

func newExternalService() *externalService {
	return &externalService{asked: map[string]int{}, done: map[string]int{}}
}

func (o *externalService) set(mood error, silent, known bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mood, o.silent, o.known = mood, silent, known
}

func (o *externalService) call(_ context.Context, c *saga.Context) ([]byte, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.asked[c.Key]++
	if o.mood == nil || o.silent {
		o.done[c.Key]++
	}
	return []byte("receipt"), o.mood
}

func (o *externalService) check(_ context.Context, c *saga.Context) (saga.Verdict, []byte, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case !o.known:
		return saga.Unknown, nil, nil
	case o.done[c.Key] > 0:
		return saga.Happened, []byte("receipt"), nil
	}
	return saga.NotHappened, nil, nil
}

func (o *externalService) counts(key string) (asked, done int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.asked[key], o.done[key]
}

// step returns a step that calls the service, and is compensated by another call.
func (o *externalService) step(name string, check saga.CheckFunc, after ...string) saga.Step {
	call := saga.Call(o.call, check)
	return saga.Step{Name: name, After: after, Do: call, Undo: call, Retry: soon, UndoRetry: soon}
}

// The result of a call is never guessed: if it is unknown, the step is parked until an operator
// resolves it.
func TestCalls(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		out := newExternalService()
		o := w.open(1, saga.Options{Name: "o", Scan: 10 * time.Millisecond, Definitions: []*saga.Definition{
			define("asks", adds("a", "10/a"), out.step("call", nil, "a"), adds("b", "40/b", "call")),
			define("checks", adds("a", "10/a"), out.step("call", out.check, "a"), adds("b", "40/b", "call")),
			define("fails", out.step("call", nil), failing("b", "call")),
			define("only", out.step("call", nil)),
		}})
		ctx := within(t, time.Minute)
		lost := errors.New("the line went dead")
		key := func(name string) string { return saga.CallKey(id(name), "call") }
		counts := func(name string, asked, done int) {
			t.Helper()
			a, d := out.counts(key(name))
			require.Equal(t, []int{asked, done}, []int{a, d})
		}

		// The call succeeds.
		res := finish(t, start(t, o, "answered", "asks", ""))
		require.Equal(t, saga.Done, res.State)
		require.Equal(t, "receipt", string(res.Outputs["call"]))
		counts("answered", 1, 1)
		require.Equal(t, saga.Done, finish(t, start(t, o, "only", "only", "")).State)
		require.Equal(t, saga.Compensated, finish(t, start(t, o, "undone", "fails", "")).State)
		counts("undone", 1, 1)
		counts("undone/call/undo"[:len("undone")], 1, 1)
		asked, done := out.counts(key("undone") + "/undo")
		require.Equal(t, []int{1, 1}, []int{asked, done})

		// The call fails, temporarily or permanently.
		out.set(saga.Permanent(errors.New("no")), false, false)
		res = finish(t, start(t, o, "refused", "asks", ""))
		require.Equal(t, saga.Compensated, res.State)
		require.EqualValues(t, 101, w.counter("10/a/refused"))
		out.set(saga.Transient(errors.New("busy")), false, false)
		s := start(t, o, "busy", "asks", "")
		require.Eventually(t, func() bool { n, _ := out.counts(key("busy")); return n > 2 }, 10*time.Second, time.Millisecond)
		out.set(nil, false, false)
		require.Equal(t, saga.Done, finish(t, s).State)

		// The result is unknown.
		out.set(lost, true, false)
		s = start(t, o, "lost", "asks", "")
		step := stepOf(t, o, "lost", "call", saga.Parked)
		require.Equal(t, lost.Error(), step.Error)
		require.WithinDuration(t, time.Now(), step.Since, time.Minute)
		time.Sleep(30 * time.Millisecond)
		counts("lost", 1, 1)
		var state *saga.StateError
		require.ErrorAs(t, o.Resolve(ctx, id("lost"), "a", saga.Happened, nil), &state)
		var input *saga.InputError
		require.ErrorAs(t, o.Resolve(ctx, id("lost"), "call", saga.Unknown, nil), &input)
		require.ErrorAs(t, o.Resolve(ctx, id("lost"), "x", saga.Happened, nil), &input)
		require.NoError(t, o.Resolve(ctx, id("lost"), "call", saga.Happened, []byte("found")))
		res = finish(t, s)
		require.Equal(t, saga.Done, res.State)
		require.Equal(t, "found", string(res.Outputs["call"]))
		counts("lost", 1, 1)

		// An operator reports at another orchestrator that the call was not executed, and it is
		// repeated.
		out.set(lost, false, false)
		s = start(t, o, "dropped", "asks", "")
		stepOf(t, o, "dropped", "call", saga.Parked)
		out.set(nil, false, false)
		other := w.open(2, saga.Options{Name: "other", Definitions: []*saga.Definition{define("asks", adds("a", "10/a"), out.step("call", nil, "a"), adds("b", "40/b", "call"))}})
		require.NoError(t, other.Resolve(ctx, id("dropped"), "call", saga.NotHappened, nil))
		require.Equal(t, saga.Done, finish(t, s).State)
		counts("dropped", 2, 1)

		// A parked saga that is aborted compensates the call once its result is known.
		out.set(lost, true, false)
		s = start(t, o, "aborted", "asks", "")
		stepOf(t, o, "aborted", "call", saga.Parked)
		require.NoError(t, o.Abort(ctx, id("aborted"), "changed my mind"))
		out.set(nil, false, false)
		time.Sleep(20 * time.Millisecond)
		require.EqualValues(t, 1, w.counter("10/a/aborted"))
		require.NoError(t, o.Resolve(ctx, id("aborted"), "call", saga.Happened, nil))
		res = finish(t, s)
		require.Equal(t, saga.Compensated, res.State)
		require.Equal(t, "changed my mind", res.Cause)
		require.EqualValues(t, 101, w.counter("10/a/aborted"))
		_, done = out.counts(key("aborted") + "/undo")
		require.Equal(t, 1, done)

		// The step checks the result itself.
		for _, silent := range []bool{true, false} {
			name := map[bool]string{true: "happened", false: "not"}[silent]
			out.set(lost, silent, false)
			s = start(t, o, name, "checks", "")
			stepOf(t, o, name, "call", saga.Parked)
			out.set(nil, false, true)
			require.Equal(t, saga.Done, finish(t, s).State)
			_, done = out.counts(key(name))
			require.Equal(t, 1, done)
		}
	})
}

// If an orchestrator crashes just before a call, the step is parked, because the call may have been
// made.
func TestCrashBeforeCallParksStep(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		out := newExternalService()
		entered, leave := make(chan struct{}), make(chan struct{})
		hangs := out.step("call", nil, "a")
		hangs.Do = saga.Call(func(ctx context.Context, c *saga.Context) ([]byte, error) {
			b, err := out.call(ctx, c)
			close(entered)
			<-leave
			return b, err
		}, nil)
		list := []*saga.Definition{define("d", adds("a", "10/a"), hangs, adds("b", "40/b", "call"))}
		o := w.open(1, saga.Options{Name: "o", Definitions: list, Scan: -1})
		other := w.open(2, saga.Options{Name: "other", Definitions: list, Scan: -1})
		s := start(t, o, "one", "d", "")
		<-entered
		require.NoError(t, other.TakeOver(within(t, time.Minute), id("one")))
		stepOf(t, other, "one", "call", saga.Parked)
		close(leave)
		time.Sleep(20 * time.Millisecond)
		stepOf(t, other, "one", "call", saga.Parked) // later results of the first orchestrator do not count
		require.NoError(t, other.Resolve(within(t, time.Minute), id("one"), "call", saga.Happened, []byte("seen")))
		require.Equal(t, "seen", string(finish(t, s).Outputs["call"]))
		asked, done := out.counts(saga.CallKey(id("one"), "call"))
		require.Equal(t, []int{1, 1}, []int{asked, done})
	})
}

// A call that failed temporarily is not repeated if the saga was aborted meanwhile, by whatever
// orchestrator, or has moved to another one.
func TestCallIsNotRepeated(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		out := newExternalService()
		list := []*saga.Definition{define("d", adds("a", "10/a"), out.step("call", out.check, "a"), adds("b", "40/b", "call"))}
		o := w.open(1, saga.Options{Name: "o", Definitions: list, Scan: -1})
		other := w.open(2, saga.Options{Name: "other", Definitions: list, Scan: -1})
		for _, name := range []string{"aborted", "taken"} {
			out.set(saga.Transient(errors.New("busy")), false, true)
			s := start(t, o, name, "d", "")
			require.Eventually(t, func() bool { n, _ := out.counts(saga.CallKey(id(name), "call")); return n > 2 }, 10*time.Second, time.Millisecond)
			require.NoError(t, other.Abort(within(t, time.Minute), id(name), "no more"))
			if name == "taken" {
				require.NoError(t, other.TakeOver(within(t, time.Minute), id(name)))
			}
			require.Equal(t, saga.Compensated, finish(t, s).State)
			out.set(nil, false, true)
			time.Sleep(50 * time.Millisecond)
			_, done := out.counts(saga.CallKey(id(name), "call"))
			require.Zero(t, done)
			require.EqualValues(t, 101, w.counter("10/a/"+name))
		}
	})
}

// A call that succeeds after its saga was aborted is compensated too, even if nothing else is left
// to do.
func TestCallIsAnsweredLate(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		out := newExternalService()
		failed := make(chan struct{})
		slow := func(ctx context.Context, c *saga.Context) ([]byte, error) {
			<-failed
			time.Sleep(20 * time.Millisecond) // until the saga is compensating
			return out.call(ctx, c)
		}
		late := out.step("late", nil)
		late.Do = saga.Call(slow, nil)
		fails := failing("fails")
		fails.Do = saga.Data(func(context.Context, *saga.Context) ([]byte, error) {
			defer close(failed)
			return nil, saga.Permanent(errors.New("no"))
		})
		o := w.open(1, saga.Options{Name: "o", Definitions: []*saga.Definition{define("d", late, fails)}})
		require.Equal(t, saga.Compensated, finish(t, start(t, o, "one", "d", "")).State)
		for _, key := range []string{"", "/undo"} {
			_, done := out.counts(saga.CallKey(id("one"), "late") + key)
			require.Equal(t, 1, done, key)
		}
	})
}

// If a saga is aborted during a call, and the orchestrator crashes then, the call is not forgotten.
func TestCallInFlightSurvivesAbortAndCrash(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		out := newExternalService()
		out.set(nil, false, true)
		called, leave := make(chan struct{}), make(chan struct{})
		tell := sync.OnceFunc(func() { close(called) }) // it may be called again
		first := out.step("first", out.check)
		first.Do = saga.Call(func(ctx context.Context, c *saga.Context) ([]byte, error) {
			b, err := out.call(ctx, c)
			tell()
			<-leave
			return b, err
		}, out.check)
		fails := failing("fails", "a")
		fails.Do = saga.Data(func(context.Context, *saga.Context) ([]byte, error) {
			<-called
			return nil, saga.Permanent(errors.New("no"))
		})
		list := []*saga.Definition{define("d", first, adds("a", "10/a"), fails)}
		o := w.open(1, saga.Options{Name: "o", Definitions: list, Scan: -1})
		other := w.open(2, saga.Options{Name: "other", Definitions: list, Scan: -1})
		s := start(t, o, "one", "d", "")
		require.Eventually(t, func() bool {
			in, err := o.Inspect(within(t, time.Minute), id("one"))
			require.NoError(t, err)
			return in.Steps[1].Undo && in.Steps[1].State == saga.Finished
		}, 10*time.Second, time.Millisecond)
		o.Crash()
		close(leave)
		_, err := s.Wait(within(t, time.Minute))
		require.Error(t, err)
		require.NoError(t, other.TakeOver(within(t, time.Minute), id("one")))
		require.Equal(t, saga.Compensated, finish(t, start(t, other, "one", "d", "")).State)
		for _, key := range []string{"", "/undo"} {
			_, done := out.counts(saga.CallKey(id("one"), "first") + key)
			require.Equal(t, 1, done, key)
		}
	})
}

// The keys of calls are unique for all names of sagas and steps.
func TestKeysOfCalls(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		out := newExternalService()
		o := w.open(1, saga.Options{Name: "o", Definitions: []*saga.Definition{
			define("undo", out.step("b", nil), out.step("b/undo", nil, "b"), failing("c", "b/undo")), define("long", out.step("x/b", nil)),
		}})
		require.Equal(t, saga.Compensated, finish(t, start(t, o, "a/x", "undo", "")).State)
		require.Equal(t, saga.Done, finish(t, start(t, o, "a", "long", "")).State)
		require.Len(t, out.asked, 5)
	})
}

// An operator's resolution of a parked call is final, even if the check returns the opposite at the
// same time on its last attempt.
func TestResolveMeetsCheck(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		for i := range 4 {
			attempts, here := i%2, i/2 == 0
			out, checking, answer := newExternalService(), make(chan struct{}), make(chan saga.Verdict)
			out.set(errors.New("the line went dead"), true, false)
			var once sync.Once
			call := out.step("call", func(context.Context, *saga.Context) (v saga.Verdict, _ []byte, _ error) {
				once.Do(func() {
					checking <- struct{}{}
					v = <-answer
				})
				return v, nil, nil
			}, "a")
			call.Retry.Attempts = attempts
			release := make(chan struct{})
			steps := []saga.Step{adds("a", "10/a"), call, adds("b", "40/b", "call")}
			if here { // another step is running, so that the saga receives events
				steps = append(steps, saga.Step{Name: "slow", After: []string{"a"}, NoUndo: true, Do: saga.Call(func(context.Context, *saga.Context) ([]byte, error) {
					<-release
					return nil, nil
				}, nil)})
			}
			list := []*saga.Definition{define("d", steps...)}
			name := fmt.Sprint(i)
			o, other := w.open(1, saga.Options{Name: "o" + name, Definitions: list}), w.open(2, saga.Options{Name: "other" + name, Definitions: list})
			s := start(t, o, name, "d", "")
			<-checking
			by := other
			if here { // the saga receives the resolution before the result of the check
				by = o
			}
			require.NoError(t, by.Resolve(within(t, time.Minute), id(name), "call", saga.Happened, []byte("found")))
			if here {
				stepOf(t, o, name, "call", saga.Finished)
			}
			answer <- saga.NotHappened
			close(release)
			res := finish(t, s)
			require.Equal(t, saga.Done, res.State)
			require.Equal(t, "found", string(res.Outputs["call"]))
			asked, _ := out.counts(saga.CallKey(id(name), "call"))
			require.Equal(t, 1, asked)
		}
	})
}

// Close waits for the record of a call that was answered, also through the pauses between attempts to store it. If it spun
// meanwhile, virtual time would stand still.
func TestCloseWaitsForRecordOfCall(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		var broken atomic.Bool
		call := saga.Call(func(context.Context, *saga.Context) ([]byte, error) {
			broken.Store(true)
			return nil, nil
		}, nil)
		options := saga.Options{Name: "o", Homes: []string{home}, Definitions: []*saga.Definition{define("only", saga.Step{Name: "call", Do: call, NoUndo: true})}}
		ctx := within(t, time.Minute)
		o, err := saga.OpenIdle(ctx, func(ctx context.Context, o txn.TxOptions, fn func(*txn.Tx) error) error {
			if broken.Load() {
				return &txn.AbortedError{Refusal: txn.Refusal{Reason: txn.Wounded}}
			}
			return w.clients[0].Run(ctx, o, fn)
		}, options)
		require.NoError(t, err)
		s := start(t, o, "s", "only", "")
		require.Eventually(t, broken.Load, time.Second, time.Millisecond)
		time.AfterFunc(time.Second, func() { broken.Store(false) })
		require.NoError(t, o.Close(ctx))
		require.Equal(t, saga.Done, finish(t, s).State)
	})
}
