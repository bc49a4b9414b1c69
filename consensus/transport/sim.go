package transport

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
)

// A Sim is a node on a simulated Network. It implements Transport.
type Sim struct {
	meters sync.Pool // of *account.Meter, for its handlers

	endpoint
	net    *Network
	ctx    context.Context // ends when the node is closed
	cancel context.CancelFunc

	// routes is copied on write, under routesMu, when a new peer is added.
	routes   atomic.Pointer[map[NodeID]route]
	routesMu sync.Mutex

	// active counts the running deliveries and handlers; none starts once closed is set.
	active  atomic.Int64
	closed  atomic.Bool
	drained chan struct{}
	wg      sync.WaitGroup // goroutines of outgoing calls and of streams
}

// A route is the two links between this node and another one.
type route struct {
	out, back *simLink
	callEpoch *atomic.Pointer[callEpoch] // present epoch of the calls to the node
}

// A callEpoch covers the calls to a node between two calls of Break.
type callEpoch struct {
	ctx    context.Context //nolint:containedctx // ends with the calls, and with the node that makes them
	cancel context.CancelFunc
}

func (s *Sim) newCallEpoch() *callEpoch {
	e := new(callEpoch)
	e.ctx, e.cancel = context.WithCancel(s.ctx)
	return e
}

// Break fails the running calls to a node with ErrBroken. It does not interrupt a handler that runs on its caller's
// goroutine, over perfect links. It implements Breaker.
func (s *Sim) Break(to NodeID) {
	if to != s.id {
		s.route(to).callEpoch.Swap(s.newCallEpoch()).cancel()
	}
}

// epochError returns the error of a call whose epoch has ended.
func (s *Sim) epochError(to NodeID) error {
	if s.ctx.Err() != nil {
		return fmt.Errorf("%w: node %d closed", ErrBroken, s.id)
	}
	return fmt.Errorf("%w: no response from node %d", ErrBroken, to)
}

func newSim(n *Network, id NodeID) *Sim {
	s := &Sim{endpoint: endpoint{id: id}, net: n, drained: make(chan struct{}, 1)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.routes.Store(&map[NodeID]route{})
	return s
}

// route returns the links to and from a node. It creates them at first use.
func (s *Sim) route(to NodeID) route {
	if r, ok := (*s.routes.Load())[to]; ok {
		return r
	}
	s.routesMu.Lock()
	defer s.routesMu.Unlock()
	if r, ok := (*s.routes.Load())[to]; ok { // created while this call waited
		return r
	}
	routes := maps.Clone(*s.routes.Load())
	r := route{out: s.net.simLink(s.id, to), back: s.net.simLink(to, s.id), callEpoch: new(atomic.Pointer[callEpoch])}
	r.callEpoch.Store(s.newCallEpoch())
	routes[to] = r
	s.routes.Store(&routes)
	return r
}

// tryEnter counts a delivery or handler as active, so that Close waits for it. It returns false if
// the node is closed, else exit must follow.
func (s *Sim) tryEnter() bool {
	s.active.Add(1)
	if s.closed.Load() {
		s.exit()
		return false
	}
	return true
}

// exit counts a delivery or handler that tryEnter admitted as finished. The last one of a closed node wakes Close.
func (s *Sim) exit() {
	if s.active.Add(-1) == 0 && s.closed.Load() {
		s.signalDrained()
	}
}

// signalDrained wakes Close, and each Close wakes the next one.
func (s *Sim) signalDrained() {
	select {
	case s.drained <- struct{}{}:
	default:
	}
}

// Send delivers messages to a node, subject to the link's delays and faults. On a manual network it holds them instead. It
// drops them if either node is down. It implements Transport.
func (s *Sim) Send(to NodeID, c Class, m []Message) {
	if len(m) == 0 {
		return
	}
	if s.closed.Load() {
		s.out[c].dropped.Add(uint64(len(m)))
		return
	}
	if to == s.id {
		if s.tryEnter() {
			s.receive(s.id, c, 0, m)
			s.exit()
		}
		return
	}
	link := s.route(to).out
	cond, dest := link.state.Load(), link.dest.Load()
	if dest == nil {
		s.countUnreachable(link, c, len(m))
		return
	}
	d := delivery{link: link, dest: dest, class: c, bytes: frameBytesOf(m), stamp: s.stamp(), messages: m}
	switch {
	case s.net.opts.Manual:
		s.holdMessages(cond, d)
	case cond.direct && !s.net.opts.Marshal && link.inFlight.Load() == 0:
		s.out[c].count(len(m), d.bytes)
		d.receive()
	default:
		s.sendOverLink(cond, d)
	}
}

// frameBytesOf returns the size of a frame with the messages.
func frameBytesOf(m []Message) int {
	var sum messageSize
	for i := range m {
		sum.add(sizeOf(&m[i]))
	}
	return frameBytes(len(m), sum)
}

// countUnreachable counts messages to a node that is down, and reports the outage once.
func (s *Sim) countUnreachable(link *simLink, c Class, messages int) {
	s.out[c].dropped.Add(uint64(messages))
	if !link.reportedDown.Swap(true) {
		s.reportUnreachable(link.to)
	}
}

// sendOverLink sends d over a link with faults or delays: it drops, reorders and duplicates
// messages as drawn, and delivers the rest at once or queues them until their time of arrival. It
// copies d.messages, which is the caller's slice. It drops all messages on a cut link, and those beyond QueueBytes.
func (s *Sim) sendOverLink(cond *linkState, d delivery) {
	link := d.link
	if cond.cut {
		s.out[d.class].count(len(d.messages), d.bytes)
		s.out[d.class].dropped.Add(uint64(len(d.messages)))
		return
	}
	d.messages = s.net.copyMessages(d.messages)
	fates := [...]delivery{inOrder: d, reordered: {}, duplicated: {}}
	over := 0
	link.mu.Lock()
	if cond.hasRandomFaults() {
		s.drawFates(cond, &fates)
	}
	direct := cond.isInstant() && link.inFlight.Load() == 0
	for i := range fates {
		p := &fates[i]
		if len(p.messages) == 0 || direct && i != reordered {
			continue
		}
		if link.queuedBytes[p.class].Add(int64(p.bytes)) > s.net.opts.QueueBytes {
			link.queuedBytes[p.class].Add(-int64(p.bytes))
			over += len(p.messages)
			continue
		}
		s.out[p.class].count(len(p.messages), p.bytes)
		p.at = link.schedule(cond, p.class, p.bytes, i != reordered)
		link.inFlight.Add(1)
		// Under the link's mutex, so that messages with equal arrival times stay in order.
		s.net.deliveries.push(*p)
	}
	link.mu.Unlock()
	if direct {
		for _, i := range [...]int{inOrder, duplicated} {
			if p := &fates[i]; len(p.messages) > 0 {
				s.out[p.class].count(len(p.messages), p.bytes)
				p.receive()
			}
		}
	}
	if over > 0 {
		s.countOverflow(link, d.class, over)
	}
}

// The fates of messages in one Send.
const (
	inOrder = iota
	reordered
	duplicated
)

// drawFates draws for each message of fates[inOrder] whether it is lost, reordered or duplicated,
// and distributes the messages over fates. The caller holds the link's mutex.
func (s *Sim) drawFates(cond *linkState, fates *[3]delivery) {
	link, whole := fates[inOrder].link, fates[inOrder]
	fates[inOrder].messages = nil
	fates[reordered], fates[duplicated] = fates[inOrder], fates[inOrder]
	for i := range whole.messages {
		lost, again, late := link.draw(cond.Loss), link.draw(cond.Duplicate), link.draw(cond.Reorder)
		if one := whole.messages[i : i+1]; lost || cond.isTooLarge(frameBytesOf(one)) {
			s.out[whole.class].count(1, frameBytesOf(one))
			s.out[whole.class].dropped.Add(1)
			continue
		}
		fate := inOrder
		if late {
			fate = reordered
		}
		fates[fate].messages = append(fates[fate].messages, whole.messages[i])
		if again {
			fates[duplicated].messages = append(fates[duplicated].messages, whole.messages[i])
		}
	}
	for i := range fates {
		fates[i].bytes = frameBytesOf(fates[i].messages)
	}
}

// countOverflow counts messages that found the queue full, and reports that once until it is half
// empty.
func (s *Sim) countOverflow(link *simLink, c Class, messages int) {
	s.out[c].dropped.Add(uint64(messages))
	if !link.reportedFull[c].Swap(true) {
		s.reportUnreachable(link.to)
	}
}

// Close removes the node from the network, cancels its calls and streams, and waits for running deliveries and handlers.
// Messages in transit to the node are lost. It implements Transport.
func (s *Sim) Close() error {
	if !s.closed.Swap(true) {
		s.net.removeNode(s)
		s.cancel()
		s.net.deliveries.dropTo(s)
		s.net.manual.drop(s)
	}
	for s.active.Load() > 0 {
		<-s.drained
	}
	s.signalDrained()
	s.wg.Wait()
	return nil
}

// MessageLimit returns 0: a Sim does not limit the size of messages. It implements Transport.
func (s *Sim) MessageLimit() int64 { return 0 }
