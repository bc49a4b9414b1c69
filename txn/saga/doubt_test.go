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
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/saga"
)

// A unknownOutcome hides the outcome of one writing transaction. It has committed, has not, or commits
// later.
type unknownOutcome struct {
	client *txn.Client
	kind   string
	at     int // number of the transaction, from 1

	mu   sync.Mutex
	seen int

	release chan struct{} // closed when late transactions may commit
	late    sync.WaitGroup
}

// on starts the doubt with a later transaction.
func (d *unknownOutcome) on(at int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.at, d.seen = at, 0
}

func (d *unknownOutcome) run(ctx context.Context, o txn.TxOptions, fn func(*txn.Tx) error) error {
	d.mu.Lock()
	d.seen++
	doubtful := d.seen == d.at && !o.ReadOnly
	d.mu.Unlock()
	unknown := fmt.Errorf("it is in doubt: %w", consensus.ErrUnknown)
	switch {
	case !doubtful:
		return d.client.Run(ctx, o, fn)
	case d.kind == "committed":
		if err := d.client.Run(ctx, o, fn); err != nil {
			return err
		}
		return unknown
	case d.kind == "lost":
		return unknown
	}
	entered := make(chan error, 1)
	d.late.Go(func() {
		tx, err := d.client.Begin(context.Background(), o)
		if err == nil {
			err = fn(tx)
		}
		if entered <- err; err != nil {
			return
		}
		<-d.release
		_ = tx.Commit(context.Background())
	})
	if err := <-entered; err != nil {
		return err
	}
	return unknown
}

// A step whose transaction has an unknown outcome is done exactly once in the end, whether the
// transaction has committed, has not, or commits later.
func TestUnknownOutcomeOfStep(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		away := adds("b", "40/b", "a")
		away.At = func([]byte) string { return "40/" }
		out := newExternalService()
		call := out.step("b", nil, "a") // the call's result cannot be checked
		list := []*saga.Definition{
			define("calls", adds("a", "10/a"), call, adds("c", "80/c", "b")),
			define("calls back", adds("a", "10/a"), call, failing("c", "b")),
			define("good", adds("a", "10/a"), away, adds("c", "80/c", "b")),
			define("bad", adds("a", "10/a"), away, locks("80/c", adds("c", "80/c", "b")), failing("d", "c")),
		}
		for _, kind := range []string{"committed", "lost", "late"} {
			d := &unknownOutcome{client: w.clients[0], kind: kind, release: make(chan struct{})}
			o, err := saga.OpenIdle(within(t, time.Minute), d.run, saga.Options{Name: kind, Homes: []string{home}, Definitions: list})
			require.NoError(t, err)
			names := map[string]*saga.Definition{}
			results := map[string]*saga.Result{}
			for _, def := range list {
				for at := 1; at < 10; at++ {
					name := fmt.Sprintf("%s %s %d", def.Name, kind, at)
					d.on(at)
					names[name], results[name] = def, finish(t, start(t, o, name, def.Name, ""))
				}
			}
			d.on(0)
			close(d.release)
			d.late.Wait()
			for name, def := range names {
				checkOutcome(t, w, out, def, results[name])
			}
			require.NoError(t, o.Close(t.Context()))
		}
	})
}

// Starting a different saga under an existing name is rejected, even if the outcome of the first
// start was unknown.
func TestUnknownOutcomeOfStart(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		d := &unknownOutcome{client: w.clients[0], kind: "lost"}
		o, err := saga.OpenIdle(within(t, time.Minute), d.run, saga.Options{Name: "o", Homes: []string{home}, Definitions: []*saga.Definition{
			define("long", adds("a", "10/a"), adds("b", "40/b", "a"), adds("c", "80/c", "b")), define("short", adds("a", "10/a")),
		}})
		require.NoError(t, err)
		finish(t, start(t, o, "one", "long", ""))
		d.on(1)
		_, err = o.Start(within(t, 30*time.Second), id("one"), "short", 1, nil)
		var different *saga.DifferentError
		require.ErrorAs(t, err, &different)
		d.on(1)
		require.Equal(t, saga.Done, finish(t, start(t, o, "one", "long", "")).State)
		require.EqualValues(t, 1, w.counter("10/a/one"))
		require.NoError(t, o.Close(t.Context()))
	})
}

// An orchestrator retries at increasing intervals while the database rejects its requests.
func TestBackoffWhileDatabaseRejectsRequests(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		var asked atomic.Int64
		var back atomic.Bool
		o, err := saga.OpenIdle(within(t, time.Minute), func(ctx context.Context, o txn.TxOptions, fn func(*txn.Tx) error) error {
			if n := asked.Add(1); n == 1 || back.Load() {
				return w.clients[0].Run(ctx, o, fn)
			}
			tx, err := w.clients[0].Begin(ctx, o)
			require.NoError(t, err)
			tx.Rollback(ctx)
			return fn(tx)
		}, saga.Options{Name: "o", Homes: []string{home}, Definitions: []*saga.Definition{define("d", adds("a", "10/a"))}})
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		_, err = o.Start(ctx, id("one"), "d", 1, nil)
		cancel()
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Less(t, asked.Load(), int64(20))
		back.Store(true)
		require.Equal(t, saga.Done, finish(t, start(t, o, "one", "d", "")).State)
		require.NoError(t, o.Close(t.Context()))
	})
}

// A saga that is about to retry its first step, and learns late that its header was written, does
// not mistake it for that of another saga.
func TestLateHeaderIsRecognized(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, cluster.LocalOptions{})
		slow := func(ctx context.Context, o txn.TxOptions, fn func(*txn.Tx) error) error {
			err := w.clients[0].Run(ctx, o, fn)
			if !o.ReadOnly {
				time.Sleep(20 * time.Millisecond)
			}
			return err
		}
		second := adds("a", "10/a")
		add := second.Do
		second.Do = saga.Data(func(ctx context.Context, c *saga.Context) ([]byte, error) {
			if c.Attempt == 1 {
				return nil, errors.New("not yet")
			}
			return saga.RunAction(ctx, add, c)
		})
		second.Retry = saga.Retry{Initial: 5 * time.Millisecond, Max: 5 * time.Millisecond}
		o, err := saga.OpenIdle(within(t, time.Minute), slow, saga.Options{
			Name: "o", Homes: []string{home}, Definitions: []*saga.Definition{define("late", second)}, Scan: time.Millisecond,
		})
		require.NoError(t, err)
		for i := range 10 {
			require.Equal(t, saga.Done, finish(t, start(t, o, fmt.Sprint(i), "late", "")).State)
		}
		require.NoError(t, o.Close(t.Context()))
	})
}
