package hlc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
)

// OracleOptions configures an Oracle. A zero field selects its default.
type OracleOptions struct {
	// Floor is the end of the highest window that any oracle reserved. This one hands out only
	// timestamps above it.
	Floor Timestamp
	// Reserve makes durable that this oracle may hand out timestamps up to upTo, and returns when
	// no other oracle will ever hand out any of them. After an error the reservation may exist or
	// not. It is called by one goroutine at a time. Required.
	Reserve func(ctx context.Context, upTo Timestamp) error
	// Lease returns nil if at some moment during the call no other node could hand out timestamps,
	// nor had done so since Floor was read. Allocate calls it after it has chosen timestamps: those of
	// a deposed oracle may be below timestamps of its successor. It may be called concurrently.
	// Required.
	Lease func(context.Context) error
	// Window is the length of a reservation. Reserve is called at most twice per window. Default:
	// 50 ms.
	Window time.Duration
	// Wall is the wall clock, which timestamps follow within the reserved window. Default:
	// time.Now.
	Wall func() time.Time
}

// An Oracle hands out timestamps from reserved windows while its owner has a lease. It is safe for
// concurrent use.
type Oracle struct {
	o OracleOptions

	mu        sync.Mutex
	last      Timestamp     // guarded by mu; the highest timestamp handed out
	reserved  Timestamp     // guarded by mu
	reserving chan struct{} // guarded by mu; closed when the current reservation has ended, nil if there is none
	failed    error         // guarded by mu; error of the last reservation
}

// NewOracle returns an oracle without a reservation.
func NewOracle(o OracleOptions) (*Oracle, error) {
	if o.Window == 0 {
		o.Window = 50 * time.Millisecond
	}
	if o.Wall == nil {
		o.Wall = time.Now
	}
	switch {
	case o.Reserve == nil:
		return nil, errors.New("hlc: oracle: Reserve is required")
	case o.Lease == nil:
		return nil, errors.New("hlc: oracle: Lease is required")
	case o.Window < time.Millisecond || o.Window > time.Minute:
		return nil, fmt.Errorf("hlc: oracle: Window is %v, expected 1ms to 1m", o.Window)
	}
	return &Oracle{o: o, last: o.Floor, reserved: o.Floor}, nil
}

// MaxBatch is the maximum number of timestamps per Allocate.
const MaxBatch = 1 << 16

// Allocate hands out count consecutive timestamps and returns the first. If the reserved window does
// not contain them, it waits for a new reservation. It returns the error of the reservation or of
// the lease; the next call tries again.
func (o *Oracle) Allocate(ctx context.Context, count int) (Timestamp, error) {
	if count < 1 || count > MaxBatch {
		return 0, fmt.Errorf("hlc: oracle: %d timestamps, expected 1 to %d", count, MaxBatch)
	}
	for tried := false; ; tried = true {
		o.mu.Lock()
		first := max(o.last.Next(), At(o.o.Wall()))
		last := first + Timestamp(count-1)
		if last <= o.reserved {
			o.last = last
			if o.reserved.Sub(last) < o.o.Window/2 {
				o.reserve(ctx, last) // in advance, so that callers need not wait
			}
			o.mu.Unlock()
			if err := o.o.Lease(ctx); err != nil {
				return 0, fmt.Errorf("hlc: oracle: lease: %w", err)
			}
			return first, nil
		}
		if err := o.failed; tried && err != nil && o.reserving == nil {
			o.mu.Unlock()
			return 0, err
		}
		ended := o.reserve(ctx, last)
		o.mu.Unlock()
		select {
		case <-ended:
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		}
	}
}

// reserve starts a reservation of a window after from, unless one is in progress, and returns a
// channel that is closed when it ends. mu is held.
func (o *Oracle) reserve(ctx context.Context, from Timestamp) <-chan struct{} {
	if o.reserving != nil {
		return o.reserving
	}
	ended := make(chan struct{})
	o.reserving, o.failed = ended, nil
	upTo := max(from, o.reserved).Add(o.o.Window)
	// Other callers wait for the reservation too, so the context of the first one must not cancel
	// it.
	ctx = context.WithoutCancel(account.Without(ctx))
	go func() {
		err := o.o.Reserve(ctx, upTo)
		o.mu.Lock()
		defer o.mu.Unlock()
		if err == nil {
			o.reserved = upTo
		} else {
			o.failed = fmt.Errorf("hlc: oracle: reserve up to %v: %w", upTo, err)
		}
		o.reserving = nil
		close(ended)
	}()
	return ended
}

// An OracleClient requests timestamps from an oracle for all transactions of a node. Calls that
// arrive during a request share the next one: a timestamp requested before a call could be below
// one that the caller has already seen. Use NewOracleClient.
type OracleClient struct {
	request func(ctx context.Context, count int) (Timestamp, error)

	mu       sync.Mutex
	inFlight bool               // guarded by mu
	waiting  []*timestampWaiter // guarded by mu
}

// A timestampWaiter is a waiting call.
type timestampWaiter struct {
	at   Timestamp
	err  error
	done chan struct{}
}

// requestTimeout bounds one request.
const requestTimeout = time.Second

// NewOracleClient returns a client of the oracle behind ask, which is Oracle.Allocate or calls it on
// another node. A request that takes longer than a second fails for all its callers.
func NewOracleClient(ask func(ctx context.Context, count int) (Timestamp, error)) *OracleClient {
	return &OracleClient{request: ask}
}

// Timestamp waits for a timestamp from the client's next request to the oracle. It implements Source. A call whose context
// ends may leave a timestamp unused.
func (c *OracleClient) Timestamp(ctx context.Context) (Timestamp, error) {
	t := &timestampWaiter{done: make(chan struct{})}
	c.mu.Lock()
	c.waiting = append(c.waiting, t)
	if !c.inFlight {
		c.inFlight = true
		go c.run()
	}
	c.mu.Unlock()
	defer account.Begin(ctx).End(account.Clock)
	select {
	case <-t.done:
		return t.at, t.err
	case <-ctx.Done():
		c.mu.Lock()
		defer c.mu.Unlock()
		if i := slices.Index(c.waiting, t); i >= 0 {
			c.waiting = slices.Delete(c.waiting, i, i+1)
		}
		return 0, context.Cause(ctx)
	}
}

// run requests one batch of timestamps for the waiting calls, and wakes each with its timestamp or the error. It repeats
// that until no call waits. A caller's context does not cancel a request that others share.
func (c *OracleClient) run() {
	for {
		c.mu.Lock()
		batch := slices.Clone(c.waiting[:min(len(c.waiting), MaxBatch)])
		c.waiting = slices.Delete(c.waiting, 0, len(batch))
		if len(batch) == 0 {
			c.inFlight, c.waiting = false, nil
			c.mu.Unlock()
			return
		}
		c.mu.Unlock()
		try, cancel := context.WithTimeout(context.Background(), requestTimeout)
		first, err := c.request(try, len(batch))
		cancel()
		for i, t := range batch {
			t.at, t.err = first+Timestamp(i), err
			close(t.done)
		}
	}
}
