package transport

import (
	"container/heap"
	"runtime"
	"sync"
	"time"
)

// A delivery is a group of messages in transit on a link, or the transmission time of a call.
type delivery struct {
	at       time.Duration // time of arrival since the start of the network
	seq      uint64        // orders deliveries with equal times
	link     *simLink
	dest     *Sim // the receiver, in the incarnation at the time of sending
	class    Class
	stamp    uint64
	bytes    int
	messages []Message
	// arrived, if set, is closed on arrival. The delivery then has no messages and no share of the
	// link's queue.
	arrived chan struct{}
}

// A deliveryQueue holds the deliveries in transit, ordered by arrival. Its goroutine runs only
// while there are any, so that a network that is never closed leaves no goroutine behind.
type deliveryQueue struct {
	wake    chan struct{} // the first delivery has changed
	precise bool
	wg      sync.WaitGroup

	mu      sync.Mutex
	active  bool
	closed  bool
	seq     uint64
	pending deliveries
}

// push schedules d for its time of arrival, or drops it if the queue or its receiver is closed. It starts the delivering
// goroutine if none is running.
func (q *deliveryQueue) push(d delivery) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed || d.dest.closed.Load() {
		d.release()
		return
	}
	q.seq++
	d.seq = q.seq
	heap.Push(&q.pending, d)
	if !q.active {
		q.active = true
		q.wg.Go(q.run)
	} else if q.pending[0].seq == d.seq {
		q.signal()
	}
}

// signal makes run check the queue again.
func (q *deliveryQueue) signal() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// run delivers messages when they are due, and returns when the queue is empty.
func (q *deliveryQueue) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	var due []delivery
	for {
		var now, next time.Duration
		due, now, next = q.takeDue(due[:0])
		for i := range due {
			due[i].deliver()
			due[i] = delivery{}
		}
		if len(due) > 0 {
			continue
		}
		if next < 0 {
			return
		}
		wait := next - now
		if q.precise {
			if wait <= timerSlack && q.spin(now) {
				continue
			}
			if wait > timerSlack {
				wait -= timerSlack
			}
		}
		timer.Reset(wait)
		select {
		case <-timer.C:
		case <-q.wake:
		}
	}
}

// timerSlack is how late a timer may fire in an idle process, because the runtime waits in the
// kernel's poller in whole milliseconds.
const timerSlack = 1500 * time.Microsecond

// spin yields the processor and reports whether time has passed since now. In a synctest bubble it
// has not, because the clock advances only when all goroutines wait.
func (q *deliveryQueue) spin(now time.Duration) bool {
	runtime.Gosched()
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.pending) == 0 || q.pending[0].link.net.elapsed() != now
}

// takeDue moves the due deliveries from the queue to dst. It returns the current time and that of
// the next delivery, negative if there is none. If the queue was empty it marks the goroutine as
// ended, so that push starts a new one.
func (q *deliveryQueue) takeDue(dst []delivery) (due []delivery, now, next time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.pending) == 0 {
		q.active = false
		return dst, 0, -1
	}
	now = q.pending[0].link.net.elapsed()
	for len(q.pending) > 0 && q.pending[0].at <= now {
		dst = append(dst, heap.Pop(&q.pending).(delivery))
	}
	if len(q.pending) == 0 {
		return dst, now, -1
	}
	return dst, now, q.pending[0].at
}

// dropTo drops all deliveries to a node.
func (q *deliveryQueue) dropTo(s *Sim) {
	q.mu.Lock()
	defer q.mu.Unlock()
	kept := q.pending[:0]
	for _, d := range q.pending {
		if d.dest == s {
			d.release()
		} else {
			kept = append(kept, d)
		}
	}
	clear(q.pending[len(kept):])
	q.pending = kept
	heap.Init(&q.pending)
	q.signal()
}

// close drops the pending deliveries and waits for the goroutine.
func (q *deliveryQueue) close() {
	q.mu.Lock()
	q.closed = true
	for _, d := range q.pending {
		d.release()
	}
	q.pending = nil
	q.signal()
	q.mu.Unlock()
	q.wg.Wait()
}

// deliver passes the messages to the receiver, or drops them if the link was cut meanwhile, and releases their share of the
// link's queue. For the delivery of a call it only closes arrived.
func (d *delivery) deliver() {
	if d.arrived != nil {
		close(d.arrived)
		return
	}
	if d.link.state.Load().cut {
		d.dest.in[d.class].dropped.Add(uint64(len(d.messages)))
	} else {
		d.receive()
	}
	d.release()
}

// receive passes the messages to the node, unless it is closed.
func (d *delivery) receive() {
	if !d.dest.tryEnter() {
		return
	}
	d.dest.observeStamp(d.stamp)
	d.dest.receive(d.link.from, d.class, d.bytes, d.messages)
	d.dest.exit()
	// Load first, because a store would contend for the cache line in the common case.
	if d.link.reportedDown.Load() {
		d.link.reportedDown.Store(false)
	}
}

// release returns the delivery's share of the link's queue. For the delivery of a call it closes
// arrived instead.
func (d *delivery) release() {
	if d.arrived != nil {
		close(d.arrived)
		return
	}
	link := d.link
	if link.queuedBytes[d.class].Add(-int64(d.bytes)) < link.net.opts.QueueBytes/2 {
		link.reportedFull[d.class].Store(false)
	}
	link.inFlight.Add(-1)
}

// deliveries is a heap ordered by arrival.
type deliveries []delivery

func (h deliveries) Len() int { return len(h) }

func (h deliveries) Less(i, j int) bool {
	return h[i].at < h[j].at || h[i].at == h[j].at && h[i].seq < h[j].seq
}

func (h deliveries) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

func (h *deliveries) Push(x any) { *h = append(*h, x.(delivery)) }

func (h *deliveries) Pop() any {
	old := *h
	last := old[len(old)-1]
	old[len(old)-1] = delivery{}
	*h = old[:len(old)-1]
	return last
}
