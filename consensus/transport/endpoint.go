package transport

import (
	"fmt"
	"sync"
	"sync/atomic"
)

// An endpoint is the common part of both transports: receiver, services, stamp hooks and counters.
type endpoint struct {
	id         NodeID
	receiver   atomic.Pointer[Receiver]
	stampHooks atomic.Pointer[stampHooks]

	out, in    [Classes]counters
	reconnects atomic.Uint64

	mu       sync.RWMutex
	handlers map[string]Handler
	streams  map[string]StreamHandler
}

type stampHooks struct {
	set     func() uint64
	observe func(uint64)
}

type counters struct{ messages, bytes, dropped atomic.Uint64 }

func (c *counters) count(messages, bytes int) {
	c.messages.Add(uint64(messages))
	c.bytes.Add(uint64(bytes))
}

func (c *counters) load() Traffic {
	return Traffic{Messages: c.messages.Load(), Bytes: c.bytes.Load(), Dropped: c.dropped.Load()}
}

// Node implements Transport.
func (e *endpoint) Node() NodeID { return e.id }

// Handle implements Transport. It registers the handler for calls of a service.
func (e *endpoint) Handle(svc string, h Handler) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.checkServiceName(svc, e.handlers[svc] != nil)
	if e.handlers == nil {
		e.handlers = make(map[string]Handler)
	}
	e.handlers[svc] = h
}

// HandleStream implements Transport. It registers the handler for streams of a service.
func (e *endpoint) HandleStream(svc string, h StreamHandler) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.checkServiceName(svc, e.streams[svc] != nil)
	if e.streams == nil {
		e.streams = make(map[string]StreamHandler)
	}
	e.streams[svc] = h
}

// checkServiceName panics for a duplicate service name, or one that does not fit into a frame.
func (e *endpoint) checkServiceName(svc string, taken bool) {
	if taken || len(svc) == 0 || len(svc) > maxServiceBytes {
		panic(fmt.Sprintf("transport: node %d: service %q is already registered, empty or over %d bytes", e.id, svc, maxServiceBytes))
	}
}

// handler returns the handler for calls of a service, nil if none is registered.
func (e *endpoint) handler(svc string) Handler {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.handlers[svc]
}

// streamHandler returns the handler for streams of a service, nil if none is registered.
func (e *endpoint) streamHandler(svc string) StreamHandler {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.streams[svc]
}

// Receive implements Transport. It sets the receiver of messages, and panics if there is one already.
func (e *endpoint) Receive(r Receiver) {
	if !e.receiver.CompareAndSwap(nil, &r) {
		panic(fmt.Sprintf("transport: node %d already has a receiver", e.id))
	}
}

// Stamp implements Transport. It sets the hooks that stamp outgoing frames and observe the stamps of incoming ones.
func (e *endpoint) Stamp(set func() uint64, observe func(uint64)) {
	e.stampHooks.Store(&stampHooks{set, observe})
}

// stamp returns the stamp for an outgoing frame, 0 without hooks. See Transport.Stamp.
func (e *endpoint) stamp() uint64 {
	if h := e.stampHooks.Load(); h != nil {
		return h.set()
	}
	return 0
}

// observeStamp passes the stamp of a received frame to the hooks, if any.
func (e *endpoint) observeStamp(stamp uint64) {
	if h := e.stampHooks.Load(); h != nil {
		h.observe(stamp)
	}
}

// receive counts messages and passes them to the receiver, or drops them if there is none. bytes is zero for messages of
// the node to itself, which are not counted as received.
func (e *endpoint) receive(from NodeID, c Class, bytes int, m []Message) {
	if bytes > 0 {
		e.in[c].count(len(m), bytes)
	}
	if r := e.receiver.Load(); r != nil {
		(*r).Receive(from, m)
	} else {
		e.in[c].dropped.Add(uint64(len(m)))
	}
}

// receiveAt is receive for a frame whose arrival may be known.
func (e *endpoint) receiveAt(from NodeID, c Class, bytes int, m []Message, a Arrival) {
	if r := e.receiver.Load(); r != nil && a.At != 0 {
		if timed, ok := (*r).(ArrivalReceiver); ok {
			e.in[c].count(len(m), bytes)
			timed.ReceiveAt(from, m, a)
			return
		}
	}
	e.receive(from, c, bytes, m)
}

// reportUnreachable tells the receiver, if any, that messages to a node were dropped.
func (e *endpoint) reportUnreachable(to NodeID) {
	if r := e.receiver.Load(); r != nil {
		(*r).Unreachable(to)
	}
}

// Stats implements Transport.
func (e *endpoint) Stats() Stats {
	s := Stats{Reconnects: e.reconnects.Load()}
	for c := range Classes {
		s.Out[c], s.In[c] = e.out[c].load(), e.in[c].load()
	}
	return s
}
