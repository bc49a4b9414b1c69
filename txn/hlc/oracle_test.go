package hlc_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A reservationStore stores the reservations of oracles.
type reservationStore struct {
	mu    sync.Mutex
	upTo  hlc.Timestamp // guarded by mu
	times int           // guarded by mu
	fail  error         // guarded by mu
	gate  chan struct{} // if set, reservations wait for it
	owner int           // guarded by mu; number of the oracle with the lease
}

// lease returns the lease check of a new oracle.
func (l *reservationStore) lease() func(context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.owner++
	number := l.owner
	return func(context.Context) error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.owner != number {
			return errDeposed
		}
		return nil
	}
}

var errDeposed = errors.New("deposed")

func (l *reservationStore) reserve(_ context.Context, upTo hlc.Timestamp) error {
	if l.gate != nil {
		<-l.gate
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fail != nil {
		return l.fail
	}
	if upTo <= l.upTo {
		return errors.New("it goes back")
	}
	l.upTo = upTo
	l.times++
	return nil
}

func (l *reservationStore) end() hlc.Timestamp {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.upTo
}

func newOracle(t testing.TB, d *manualClock, l *reservationStore) *hlc.Oracle {
	o, err := hlc.NewOracle(hlc.OracleOptions{Lease: l.lease(), Floor: l.end(), Reserve: l.reserve, Wall: d.wall})
	require.NoError(t, err)
	return o
}

// Successive oracles hand out unique timestamps, and only reserved ones.
func TestSuccessiveOraclesIssueUniqueTimestamps(t *testing.T) {
	d, l := newManualClock(), &reservationStore{}
	last := hlc.Timestamp(0)
	for range 5 {
		o := newOracle(t, d, l)
		for i := range 300 {
			first, err := o.Allocate(t.Context(), 1+i%7)
			require.NoError(t, err)
			require.Greater(t, first, last)
			last = first + hlc.Timestamp(i%7)
			require.LessOrEqual(t, last, l.end())
			if i%10 == 0 {
				d.turn(time.Millisecond)
			}
		}
		d.turn(-20 * time.Millisecond) // another node's clock
	}
	require.Less(t, l.times, 50, "windows are reserved, not timestamps")
	ts, err := newOracle(t, d, &reservationStore{}).Allocate(t.Context(), 1)
	require.NoError(t, err)
	require.Equal(t, hlc.At(d.wall()), ts, "it follows the wall clock")
}

// A deposed oracle hands out nothing, even from its reserved window, because its successor's
// timestamps are higher.
func TestOracleIsDeposed(t *testing.T) {
	d, l := newManualClock(), &reservationStore{}
	first := newOracle(t, d, l)
	_, err := first.Allocate(t.Context(), 1)
	require.NoError(t, err)
	second := newOracle(t, d, l)
	_, err = first.Allocate(t.Context(), 1)
	require.ErrorIs(t, err, errDeposed)
	_, err = second.Allocate(t.Context(), 1)
	require.NoError(t, err)
}

func TestOracleReservationFails(t *testing.T) {
	d, l := newManualClock(), &reservationStore{fail: errors.New("no quorum")}
	o := newOracle(t, d, l)
	_, err := o.Allocate(t.Context(), 1)
	require.ErrorContains(t, err, "no quorum")
	l.mu.Lock()
	l.fail = nil
	l.mu.Unlock()
	_, err = o.Allocate(t.Context(), 1)
	require.NoError(t, err)

	l = &reservationStore{gate: make(chan struct{})}
	o = newOracle(t, d, l)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	_, err = o.Allocate(ctx, 1)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	close(l.gate)
	_, err = o.Allocate(t.Context(), 1)
	require.NoError(t, err)
}

func TestOracleRefusesBadInput(t *testing.T) {
	o := newOracle(t, newManualClock(), &reservationStore{})
	for _, count := range []int{-1, 0, hlc.MaxBatch + 1} {
		_, err := o.Allocate(t.Context(), count)
		require.ErrorContains(t, err, "expected 1 to 65536")
	}
	_, err := hlc.NewOracle(hlc.OracleOptions{})
	require.ErrorContains(t, err, "Reserve is required")
	_, err = hlc.NewOracle(hlc.OracleOptions{Reserve: (&reservationStore{}).reserve})
	require.ErrorContains(t, err, "Lease is required")
	_, err = hlc.NewOracle(hlc.OracleOptions{Reserve: (&reservationStore{}).reserve, Lease: (&reservationStore{}).lease(), Window: time.Hour})
	require.ErrorContains(t, err, "expected 1ms to 1m")
}

// Calls share requests. No call gets a timestamp that was requested before it.
func TestOracleClient(t *testing.T) {
	o := newOracle(t, newManualClock(), &reservationStore{})
	asked := make(chan int)
	c := hlc.NewOracleClient(func(ctx context.Context, count int) (hlc.Timestamp, error) {
		asked <- count
		first, err := o.Allocate(ctx, count)
		asked <- count
		return first, err
	})
	answers := make(chan hlc.Timestamp, 10)
	call := func() {
		ts, err := c.Timestamp(t.Context())
		if err != nil {
			t.Error(err)
		}
		answers <- ts
	}
	go call()
	require.Equal(t, 1, <-asked)
	var work sync.WaitGroup
	for range 5 {
		work.Go(call)
	}
	time.Sleep(20 * time.Millisecond) // the calls queue up
	require.Empty(t, answers)
	require.Equal(t, 1, <-asked)
	require.Equal(t, 5, <-asked)
	require.Equal(t, 5, <-asked)
	work.Wait()
	var all []hlc.Timestamp
	for range 6 {
		all = append(all, <-answers)
	}
	slices.Sort(all)
	require.Len(t, slices.Compact(all), 6)
}

func TestOracleClientFails(t *testing.T) {
	lost := errors.New("lost")
	c := hlc.NewOracleClient(func(context.Context, int) (hlc.Timestamp, error) { return 0, lost })
	_, err := c.Timestamp(t.Context())
	require.ErrorIs(t, err, lost)

	hang := make(chan struct{})
	defer close(hang)
	c = hlc.NewOracleClient(func(context.Context, int) (hlc.Timestamp, error) { <-hang; return 0, lost })
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	_, err = c.Timestamp(ctx)
	require.ErrorIs(t, err, context.DeadlineExceeded)
}

// Cancelled calls are forgotten, however long a request takes.
func TestOracleClientForgetsCancelledCalls(t *testing.T) {
	hang, asked := make(chan struct{}), make(chan int, 10)
	c := hlc.NewOracleClient(func(_ context.Context, count int) (hlc.Timestamp, error) { asked <- count; <-hang; return 1, nil })
	ended := make(chan error, 1)
	go func() { _, err := c.Timestamp(t.Context()); ended <- err }()
	require.Equal(t, 1, <-asked)
	for range 100 {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		_, err := c.Timestamp(ctx)
		require.ErrorIs(t, err, context.Canceled)
	}
	ctx, cancel := context.WithCancel(t.Context())
	go func() { _, err := c.Timestamp(ctx); ended <- err }()
	require.Eventually(t, func() bool { return c.Waiting() == 1 }, 10*time.Second, time.Millisecond)
	close(hang)
	require.NoError(t, <-ended)
	require.Equal(t, 1, <-asked, "of the remaining caller")
	require.NoError(t, <-ended)
	cancel()
}
