package saga

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/txn"
)

// A Definition says what the sagas of a name and version do. Each step starts when the steps in its After are
// done. A definition must not change once a saga of it was started; changed steps need a new version.
type Definition struct {
	Name    string
	Version uint32
	Steps   []Step
	_       struct{}
}

// A Step is an action of a saga, with the action that compensates it.
type Step struct {
	Name  string
	After []string // the steps that must be done before it starts
	Do    Action
	// Undo compensates Do. A step that cannot be compensated must be the pivot or come after it. A step without effects
	// to compensate sets NoUndo.
	Undo   Action
	NoUndo bool
	// Pivot marks the point of no return. When the pivot is done, the saga no longer compensates: later steps are retried
	// until they are done. Every other step must come before or after the pivot.
	Pivot bool
	// Retry is for Do and UndoRetry for Undo.
	Retry, UndoRetry Retry
	// At returns a key prefix for the step's row. With a prefix on the shard that the step writes, the step's
	// transaction has a single participant. At is called once, when the saga starts. Default: the saga's home.
	At func(input []byte) string
	_  struct{}
}

// A Func executes an action. It returns the step's output, which later steps can read. An error means that
// the action had no effect or that its outcome is unknown; see Permanent and Transient. ctx has no deadline:
// set one for calls that may never return.
type Func func(ctx context.Context, c *Context) ([]byte, error)

// A CheckFunc finds out whether a call has happened. It is called again later if it returns an error or
// Unknown.
//
// NotHappened promises that the call will not happen later either. An orchestrator that was presumed dead may
// still be about to make it. So the external system must refuse the call's Context.Key from then on, or the
// check must wait until no call can arrive any more.
type CheckFunc func(ctx context.Context, c *Context) (Verdict, []byte, error)

// An Action executes or compensates a step.
type Action struct {
	data, call Func
	check      CheckFunc
}

// Data returns an action on rows. f reads and writes with Context.Tx and must have no other effects, because
// the transaction may be retried. Its writes commit together with the step's record. f must not commit or
// roll back the transaction.
func Data(f Func) Action { return Action{data: f} }

// Call returns an action that calls an external system. The orchestrator records the intention to call before
// it calls f. An error that is neither Permanent nor Transient means that the outcome is unknown: the step is
// parked until check or Orchestrator.Resolve gives the outcome. check may be nil.
func Call(f Func, check CheckFunc) Action { return Action{call: f, check: check} }

func (a *Action) isZero() bool { return a.data == nil && a.call == nil }

// A Verdict is the outcome of a call.
type Verdict byte

// The verdicts.
const (
	Unknown Verdict = iota
	Happened
	NotHappened
)

func (v Verdict) String() string {
	if v > NotHappened {
		return "no verdict"
	}
	return [...]string{"unknown", "happened", "not happened"}[v]
}

// A Retry says when a failed action is retried. A zero field selects its default.
type Retry struct {
	// Initial is the pause after the first failure. Each further failure doubles it, up to Max. A random factor from
	// 0.5 to 1.5 spreads the retries. Defaults: 10 ms, 10 s.
	Initial, Max time.Duration
	// Attempts is the maximum number of attempts, and Deadline the time since the first attempt after which a failure is
	// final. Both restart when another orchestrator takes over. Default: no bound.
	Attempts int
	Deadline time.Duration
	_        struct{}
}

// withDefaults returns r with defaults for zero fields: 10 ms for Initial, and 10 s or Initial, if that is longer, for Max.
func (r Retry) withDefaults() Retry {
	if r.Initial == 0 {
		r.Initial = 10 * time.Millisecond
	}
	if r.Max == 0 {
		r.Max = max(10*time.Second, r.Initial)
	}
	return r
}

// isBounded reports whether Attempts or Deadline limits the retries.
func (r *Retry) isBounded() bool { return r.Attempts != 0 || r.Deadline != 0 }

// backoff returns the pause after the n-th failure: Initial doubled n-1 times, at most Max, times 0.5 + spread. The
// caller draws spread from [0, 1).
func (r *Retry) backoff(n int, spread float64) time.Duration {
	d := r.Max
	if shift := n - 1; shift < 40 && r.Initial < r.Max>>shift {
		d = r.Initial << shift
	}
	return time.Duration((0.5 + spread) * float64(d))
}

// An ID identifies a saga.
type ID struct {
	// Home is the key prefix of the saga's rows. Choose one on the shard that most steps write, so that their
	// transactions have a single participant.
	Home string
	// Name is unique among the sagas of the home.
	Name string
}

func (id ID) String() string { return id.Home + ":" + id.Name }

// A Context is the argument of a Func.
type Context struct {
	Saga    ID
	Step    string
	Input   []byte // of the saga
	Attempt int    // from 1
	// Tx is the transaction of an action on rows, nil for a call.
	Tx *txn.Tx
	// Key is the idempotency key of a call: all attempts of the call have it, and no other call does. A saga that is
	// started again after its retention has the same keys as before.
	Key string

	graph   *graph
	outputs [][]byte
	locks   []string // keys locked in this attempt
}

// Output returns the output of a step that this one depends on, directly or not. A compensation can also read
// the output of the step that it compensates. For other steps the output is nil.
func (c *Context) Output(step string) []byte {
	if i := c.graph.index(step); i >= 0 {
		return c.outputs[i]
	}
	return nil
}
