package latch

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/tidwall/btree"

	"github.com/phantomdb/phantomdb/consensus/account"
)

// Options configures a Manager. A zero field selects its default.
type Options struct {
	// MaxWaiting is how many calls may wait at a time. Further calls that would have to wait
	// fail. Default: 16384.
	MaxWaiting int
	_          struct{} // keyed literals only, so that fields can be added
}

// A Manager manages the latches of one shard. Use New.
type Manager struct {
	maxWaiting int
	writers    atomic.Int32 // the sets with another mode than Read; changes under mu

	mu          sync.Mutex
	closed      error               // guarded by mu; the argument of Close, nil before
	seq         uint64              // guarded by mu; number of the latest set
	points      any                 // guarded by mu; see pointsOf
	spans       waitList            // guarded by mu
	strongSpans int                 // guarded by mu; how many of them have another mode than Read
	parked      set                 // guarded by mu; root of the ring of waiting sets
	drains      map[*drain]struct{} // guarded by mu
	count       int                 // guarded by mu; waiting sets and drains. Invariant: count <= maxWaiting.
	sets        []*set              // guarded by mu; unused, for later requests
	queues      []*queue            // guarded by mu; unused, for later requests
}

// pointsOf returns the queues of single keys. The field hides their type from importers: see docs/contributing.md#build-time.
func pointsOf(m *Manager) *btree.Map[string, *queue] { return m.points.(*btree.Map[string, *queue]) }

// maxSpares bounds how many unused sets and queues are kept.
const maxSpares = 1024

// New returns a manager without latches.
func New(o Options) (*Manager, error) {
	if o.MaxWaiting == 0 {
		o.MaxWaiting = 1 << 14
	}
	if o.MaxWaiting < 1 {
		return nil, fmt.Errorf("latch: MaxWaiting is %d, expected at least 1", o.MaxWaiting)
	}
	m := &Manager{maxWaiting: o.MaxWaiting, points: new(btree.Map[string, *queue]), drains: map[*drain]struct{}{}}
	m.parked.prev, m.parked.next = &m.parked, &m.parked
	// An empty tree frees its only node, and would allocate it again for the next latch. This
	// queue stays, and blocks no request.
	pointsOf(m).Set("", &queue{})
	return m, nil
}

// A Guard is a set of latches that a request holds. The zero Guard is empty.
type Guard struct {
	set *set
	seq uint64
}

// Acquire waits until the request has all latches in want. A key that occurs in several modes
// gets the weakest one that is as strong as all of them: Read and Add become Write. Without a
// conflict Acquire returns at once, even if ctx has ended. It does not keep want.
//
// It returns the cause of ctx if that ends first, an *OverloadError if too many calls wait
// already, the error given to Close, or an error if want is malformed. The request then has no
// latches, and does not delay later ones.
func (m *Manager) Acquire(ctx context.Context, want []Want) (Guard, error) {
	if err := validateWants(want); err != nil {
		return Guard{}, err
	}
	m.mu.Lock()
	if m.closed != nil {
		defer m.mu.Unlock()
		return Guard{}, m.closed
	}
	s := m.enqueueSet(want)
	if s.count == 0 {
		g := Guard{set: s, seq: s.seq}
		m.mu.Unlock()
		return g, nil
	}
	if m.count >= m.maxWaiting {
		defer m.mu.Unlock()
		m.remove(s)
		m.recycle(s)
		return Guard{}, &OverloadError{Waiting: m.count}
	}
	m.park(s)
	m.mu.Unlock()
	return m.await(ctx, s)
}

// IsFreeToRead reports whether a request to read [start, end) would not wait now. An empty end means only the key start. It costs nothing
// while the shard has no writer.
func (m *Manager) IsFreeToRead(start, end string) bool {
	if m.writers.Load() == 0 {
		return true
	}
	w, isFree := Point(start, Read), true
	if end != "" {
		w = Span(start, end, Read)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for o := m.spans.head; o != nil && m.strongSpans > 0; o = o.next {
		isFree = isFree && !o.conflicts(w)
	}
	m.eachConflictingPoint(w, func(*latch) { isFree = false })
	return isFree
}

// await waits until a parked set has its latches.
func (m *Manager) await(ctx context.Context, s *set) (Guard, error) {
	defer account.Begin(ctx).End(account.Locks)
	select {
	case <-s.ready:
		return m.resultAfterWait(s)
	case <-ctx.Done():
		return m.abandon(ctx, s)
	}
}

// resultAfterWait returns the guard of a set that was woken, or the error of Close.
func (m *Manager) resultAfterWait(s *set) (Guard, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := s.err; err != nil { // Close has removed the set
		m.recycle(s)
		return Guard{}, err
	}
	return Guard{set: s, seq: s.seq}, nil
}

// abandon withdraws the request s after ctx has ended, even if it was granted meanwhile. It returns the cause of ctx,
// or the error of Close.
func (m *Manager) abandon(ctx context.Context, s *set) (Guard, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	err := s.err
	if s.waits() {
		m.unpark(s)
	} else {
		<-s.ready // empties the channel, as the set is used again
	}
	if err == nil {
		err = context.Cause(ctx)
		m.remove(s)
	}
	m.recycle(s)
	return Guard{}, err
}

// Release releases the latches, and wakes the requests that waited only for them. It panics if
// they were released before. Release of the zero Guard does nothing.
func (g Guard) Release() {
	if g.set == nil {
		return
	}
	m := g.set.manager
	m.mu.Lock()
	defer m.mu.Unlock()
	if g.set.seq != g.seq {
		panic(fmt.Sprintf("latch: set %d is released again", g.seq))
	}
	m.remove(g.set)
	m.recycle(g.set)
}

// AdmitNext lets the next request that waits in mode Chain at one of the keys proceed. The guard
// must have Write or Chain latches there; other keys are ignored.
func (g Guard) AdmitNext(keys []string) {
	m := g.set.manager
	m.mu.Lock()
	defer m.mu.Unlock()
	m.admitNext(g.set, keys)
}

// Wait waits until all requests have finished that hold or wait for a conflicting latch at the
// time of the call. Later requests do not wait for it. The caller must not hold any of these
// latches. Wait returns the errors of Acquire.
func (m *Manager) Wait(ctx context.Context, want []Want) error {
	if err := validateWants(want); err != nil {
		return err
	}
	m.mu.Lock()
	if m.closed != nil {
		defer m.mu.Unlock()
		return m.closed
	}
	d := &drain{}
	m.watch(d, want)
	if d.count == 0 {
		m.mu.Unlock()
		return nil
	}
	if m.count >= m.maxWaiting {
		defer m.mu.Unlock()
		return &OverloadError{Waiting: m.count}
	}
	d.ready = make(chan struct{})
	m.count++
	m.drains[d] = struct{}{}
	m.mu.Unlock()
	wait := account.Begin(ctx)
	select {
	case <-d.ready:
	case <-ctx.Done():
	}
	wait.End(account.Locks)
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, waits := m.drains[d]; waits {
		m.endDrain(d, context.Cause(ctx))
	}
	return d.err
}

// Close makes all waiting and later calls return err, which must not be nil. It does not wait
// for requests that hold latches; they release them as usual. Only the first call has an
// effect.
func (m *Manager) Close(err error) {
	if err == nil {
		panic("latch: Close without an error")
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed != nil {
		return
	}
	m.closed = err
	for d := range m.drains {
		m.endDrain(d, err)
	}
	var ended []*set
	for s := m.parked.next; s != &m.parked; s = m.parked.next {
		m.unpark(s)
		s.err = err
		ended = append(ended, s)
	}
	// All sets are unparked first, so that removing one does not grant another.
	for _, s := range ended {
		m.remove(s)
		s.ready <- struct{}{}
	}
}

// Waiting returns how many calls wait.
func (m *Manager) Waiting() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.count
}

// An OverloadError reports that too many calls wait. The call can be repeated.
type OverloadError struct {
	Waiting int // waiting calls
}

func (e *OverloadError) Error() string {
	return fmt.Sprintf("latch: %d requests wait already", e.Waiting)
}

// validateWants returns an error if a latch is malformed, or if there are too many.
func validateWants(want []Want) error {
	for _, w := range want {
		switch {
		case w.Mode < Read || w.Mode > Chain || w.span && w.Mode == Chain:
			return fmt.Errorf("latch: %v: mode is %d, expected %d to %d, and no span to %v", w, w.Mode, Read, Chain, Chain)
		case w.span && w.end != "" && w.end <= w.start:
			return fmt.Errorf("latch: %v: the span is empty", w)
		}
	}
	if len(want) > maxWanted {
		return fmt.Errorf("latch: %d latches wanted at once, expected at most %d", len(want), maxWanted)
	}
	return nil
}

// maxWanted bounds the latches of one request, and so how long it holds the mutex.
const maxWanted = 1 << 16
