package latch

import "slices"

// A set is the latches of one request. It is used again after its release.
type set struct {
	manager *Manager
	ready   chan struct{} // receives one token when a waiting set is granted or closed

	// Guarded by the mutex of the manager.
	seq        uint64   // 0: released
	latches    []latch  // linked into lines, so it must not be reallocated
	writes     bool     // it counts in Manager.writers
	count      int      // latches that block it: see invariant 2
	err        error    // from Close, which has removed the set
	watchers   []*drain // drains that wait for its latches, once for each latch
	prev, next *set     // ring of waiting sets; nil if it does not wait
}

func (s *set) waits() bool { return s.next != nil }

// A latch is an entry in the queue of a key, or in the list of spans.
type latch struct {
	Want
	set        *set
	queue      *queue // nil for a span
	prev, next *latch
}

// A waitList is a list of latches in the order of their requests.
type waitList struct{ head, tail *latch }

// push appends a latch to the queue.
func (l *waitList) push(x *latch) {
	x.prev, x.next = l.tail, nil
	if l.tail == nil {
		l.head = x
	} else {
		l.tail.next = x
	}
	l.tail = x
}

func (l *waitList) remove(x *latch) {
	if x.prev == nil {
		l.head = x.next
	} else {
		x.prev.next = x.next
	}
	if x.next == nil {
		l.tail = x.prev
	} else {
		x.next.prev = x.prev
	}
}

// A queue has the latches on one key.
type queue struct {
	waitList
	blocked *latch // the first latch that an earlier one in the queue blocks; may be nil
}

// A drain is a call of Wait.
type drain struct {
	ready chan struct{} // closed when it has ended
	count int           // conflicting latches that remain
	err   error
}

// enqueueSet appends a set to the queues of its keys. It is granted if its count is 0. The caller
// holds mu.
func (m *Manager) enqueueSet(want []Want) *set {
	s := m.allocateSet()
	m.seq++
	s.seq = m.seq
	if cap(s.latches) < len(want) {
		s.latches = make([]latch, 0, len(want))
	}
	if s.writes = slices.ContainsFunc(want, func(w Want) bool { return w.Mode != Read }); s.writes {
		m.writers.Add(1)
	}
	for _, w := range want {
		if w.span {
			s.latches = append(s.latches, latch{Want: w, set: s})
			m.spans.push(&s.latches[len(s.latches)-1])
			if w.Mode != Read {
				m.strongSpans++
			}
			continue
		}
		q := m.queueOf(w.start)
		if q.tail != nil && q.tail.set == s {
			q.tail.Mode = q.tail.Mode.join(w.Mode)
			continue
		}
		s.latches = append(s.latches, latch{Want: w, set: s, queue: q})
		q.push(&s.latches[len(s.latches)-1])
		if q.blocked == nil {
			q.blocked = q.tail
		}
	}
	// Only now is the mode of each latch final.
	for i := range s.latches {
		x := &s.latches[i]
		if !x.span {
			s.count++
			m.advance(x.queue)
		}
		s.count += m.countSpanConflicts(x)
	}
	return s
}

// mayConflictWithSpans is false for a read while all spans are read too. That is usual, and saves each reader a pass over all of them.
func (m *Manager) mayConflictWithSpans(x *latch) bool { return x.Mode != Read || m.strongSpans > 0 }

// countSpanConflicts counts the earlier latches that conflict with x, if one of the two is a span.
func (m *Manager) countSpanConflicts(x *latch) (n int) {
	for o := m.spans.head; o != nil && o.set.seq < x.set.seq && m.mayConflictWithSpans(x); o = o.next {
		if o.conflicts(x.Want) {
			n++
		}
	}
	if x.span {
		m.eachConflictingPoint(x.Want, func(o *latch) {
			if o.set != x.set {
				n++
			}
		})
	}
	return n
}

// eachConflictingPoint visits the point latches that conflict with w.
func (m *Manager) eachConflictingPoint(w Want, visit func(*latch)) {
	pointsOf(m).Ascend(w.start, func(key string, q *queue) bool {
		if !w.reaches(key) {
			return false
		}
		if w.only != nil && !w.overlaps(Point(key, w.Mode)) {
			return true
		}
		for o := q.head; o != nil; o = o.next {
			if o.Mode.conflicts(w.Mode) {
				visit(o)
			}
		}
		return true
	})
}

// remove removes a set, granted or not, and grants the sets that only it has blocked. It also ends the calls of Wait that
// waited only for it. The caller holds mu.
func (m *Manager) remove(s *set) {
	if s.writes {
		m.writers.Add(-1)
	}
	for i := range s.latches {
		x := &s.latches[i]
		if x.span {
			if m.spans.remove(x); x.Mode != Read {
				m.strongSpans--
			}
			m.eachConflictingPoint(x.Want, func(o *latch) {
				if o.set.seq > s.seq {
					m.unblock(o.set)
				}
			})
		} else {
			m.leaveQueue(x)
		}
		for o := m.spans.tail; o != nil && o.set.seq > s.seq && m.mayConflictWithSpans(x); o = o.prev {
			if o.conflicts(x.Want) {
				m.unblock(o.set)
			}
		}
	}
	for _, d := range s.watchers {
		d.count--
		if _, waits := m.drains[d]; waits && d.count == 0 {
			m.endDrain(d, nil)
		}
	}
}

// admitNext implements Guard.AdmitNext: it changes the write latches of s on keys to the mode passedOn, and unblocks
// the waiters that this mode admits. The caller holds mu.
func (m *Manager) admitNext(s *set, keys []string) {
	for i := range s.latches {
		if x := &s.latches[i]; x.Mode >= Write && !x.span && slices.Contains(keys, x.start) {
			x.Mode = passedOn
			m.advance(x.queue)
		}
	}
}

// leaveQueue removes a latch from its queue, and admits the requests that it has blocked.
func (m *Manager) leaveQueue(x *latch) {
	q := x.queue
	if q.blocked == x {
		q.blocked = x.next
	}
	q.remove(x)
	if q.head != nil {
		m.advance(q)
		return
	}
	if x.start == "" {
		return
	}
	pointsOf(m).Delete(x.start)
	if len(m.queues) < maxSpares {
		m.queues = append(m.queues, q)
	}
}

// advance unblocks the latches at the front of a queue that are compatible. See invariant 1.
func (m *Manager) advance(q *queue) {
	for x := q.blocked; x != nil && (x == q.head || !x.Mode.conflicts(x.prev.Mode)); x = x.next {
		q.blocked = x.next
		m.unblock(x.set)
	}
}

// unblock decrements the number of latches that block s. At zero it wakes s if that waits.
func (m *Manager) unblock(s *set) {
	s.count--
	if s.count == 0 && s.waits() {
		m.unpark(s)
		s.ready <- struct{}{}
	}
}

// watch makes a drain wait for the latches that conflict with want.
func (m *Manager) watch(d *drain, want []Want) {
	visit := func(o *latch) {
		o.set.watchers = append(o.set.watchers, d)
		d.count++
	}
	for _, w := range want {
		m.eachConflictingPoint(w, visit)
		for o := m.spans.head; o != nil; o = o.next {
			if o.conflicts(w) {
				visit(o)
			}
		}
	}
}

// endDrain removes d from the waiting calls, and wakes its call of Wait, which returns err.
func (m *Manager) endDrain(d *drain, err error) {
	delete(m.drains, d)
	m.count--
	d.err = err
	close(d.ready)
}

// park adds a set to the waiting ones.
func (m *Manager) park(s *set) {
	if s.ready == nil {
		s.ready = make(chan struct{}, 1)
	}
	s.prev, s.next = m.parked.prev, &m.parked
	s.prev.next, s.next.prev = s, s
	m.count++
}

// unpark removes a set from the waiting ones, without waking it.
func (m *Manager) unpark(s *set) {
	s.prev.next, s.next.prev = s.next, s.prev
	s.prev, s.next = nil, nil
	m.count--
}

// queueOf returns the queue of a key. It creates one if necessary.
func (m *Manager) queueOf(key string) *queue {
	if q, ok := pointsOf(m).Get(key); ok {
		return q
	}
	var q *queue
	if n := len(m.queues); n > 0 {
		q, m.queues = m.queues[n-1], m.queues[:n-1]
	} else {
		q = &queue{}
	}
	pointsOf(m).Set(key, q)
	return q
}

// allocateSet returns an unused set.
func (m *Manager) allocateSet() *set {
	n := len(m.sets)
	if n == 0 {
		return &set{manager: m}
	}
	s := m.sets[n-1]
	m.sets = m.sets[:n-1]
	return s
}

// largeSet is the largest capacity, in latches, that a spare set keeps.
const largeSet = 64

// recycle resets a removed set, which invalidates its Guard. It keeps the set for a later request, unless there are
// enough spares.
func (m *Manager) recycle(s *set) {
	clear(s.latches) // releases the memory of the keys
	clear(s.watchers)
	*s = set{manager: m, ready: s.ready, latches: s.latches[:0], watchers: s.watchers[:0]}
	if cap(s.latches) > largeSet {
		s.latches = nil
	}
	if len(m.sets) < maxSpares {
		m.sets = append(m.sets, s)
	}
}
