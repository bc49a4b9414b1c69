package simulation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

func (w *world) healthyLink() transport.Link {
	return transport.Link{Delay: time.Duration(w.LinkDelay), Jitter: 2 * time.Duration(w.LinkDelay)}
}

// A network connects the machines. Faults that cut the same link can overlap.
type network struct {
	*transport.Network
	rewiring sync.Mutex
	cuts     []*cut
	degraded map[cut]bool // links with loss and delays
}

// A cut is a direction between two machines in which no message passes.
type cut struct{ from, to *machine }

// between returns both directions between each machine of one list and each other machine of another.
func between(side, others []*machine) (list []*cut) {
	for _, a := range side {
		for _, b := range others {
			if !slices.Contains(side, b) {
				list = append(list, &cut{a, b}, &cut{b, a})
			}
		}
	}
	return list
}

// cut cuts links until heal is called.
func (n *network) cut(list ...*cut) (heal func()) {
	n.cuts = append(n.cuts, list...)
	n.rewire(false)
	return func() {
		n.cuts = slices.DeleteFunc(n.cuts, func(c *cut) bool { return slices.Contains(list, c) })
		n.rewire(true)
	}
}

// rewire applies the cuts. With heal it opens all other links.
func (n *network) rewire(heal bool) {
	n.rewiring.Lock()
	defer n.rewiring.Unlock()
	if heal {
		n.Heal()
	}
	for _, c := range slices.Clone(n.cuts) {
		n.Cut(c.from.id, c.to.id)
	}
}

func (n *network) connects(a, b *machine) bool {
	return !slices.ContainsFunc(n.cuts, func(c *cut) bool { return *c == cut{a, b} || *c == cut{b, a} })
}

// Who implements cluster.Wire.
func (p *process) Who(_ context.Context, address string) (uint64, consensus.NodeID, error) {
	for _, other := range p.m.w.processes {
		if e := other.endpoint; other.m.address() == address && e != nil && !e.closed && !other.paused && p.m.w.network.connects(p.m, other.m) {
			return e.cluster, e.Node(), nil
		}
	}
	return 0, 0, fmt.Errorf("%w: %s", transport.ErrUnreachable, address)
}

// An endpoint is the transport of a process. Nothing passes it once the process is dead, and it waits while that is paused.
// The goroutines of the network belong to no process.
type endpoint struct {
	*transport.Sim
	p        *process
	cluster  uint64
	closed   bool
	handlers sync.WaitGroup
}

// wire is a process as a cluster.Wire. Its own Open is that of its file system.
type wire struct{ *process }

// Open implements cluster.Wire.
func (w wire) Open(cluster uint64, node consensus.NodeID, _ func(consensus.NodeID) (string, error)) (transport.Transport, string, error) {
	p := w.process
	e := &endpoint{Sim: p.m.w.network.Node(node), p: p, cluster: cluster}
	if p.dead {
		return nil, "", errors.Join(errDead, e.Close())
	}
	if p.endpoint = e; node < 1<<63 { // not the temporary ID for a join
		p.m.id = node
		p.m.w.network.rewire(false)
	}
	return e, p.m.address(), nil
}

// Close does not wait for the handlers of its calls to other processes, which may be paused.
func (e *endpoint) Close() error {
	e.disconnect()
	time.Sleep(time.Nanosecond) // it has left the network by then
	e.handlers.Wait()
	return nil
}

func (e *endpoint) disconnect() {
	e.closed = true
	e.p.m.w.closing.Go(func() {
		setOwner(0)
		_ = e.Sim.Close() // it only waits
	})
}

// serve runs a handler.
func (e *endpoint) serve(handler func()) {
	e.handlers.Add(1)
	defer e.handlers.Done()
	e.p.run(handler)
}

func (e *endpoint) Send(to consensus.NodeID, c transport.Class, m []transport.Message) {
	defer setOwner(setOwner(0))
	if !e.p.dead {
		e.p.m.sent[to]++
		e.Sim.Send(to, c, m)
	}
}

func (e *endpoint) Call(ctx context.Context, to consensus.NodeID, service string, request []byte) ([]byte, error) {
	defer e.p.awaitResume()
	defer setOwner(setOwner(0))
	if e.p.dead {
		return nil, transport.ErrClosed
	}
	e.p.m.sent[to]++
	return e.Sim.Call(ctx, to, service, request)
}

func (e *endpoint) Stream(ctx context.Context, to consensus.NodeID, service string) (io.ReadWriteCloser, error) {
	defer setOwner(setOwner(0))
	return e.Sim.Stream(ctx, to, service)
}

func (e *endpoint) Handle(service string, h transport.Handler) {
	e.Sim.Handle(service, func(ctx context.Context, from consensus.NodeID, request []byte) (reply []byte, err error) {
		e.serve(func() { reply, err = h(ctx, from, request) })
		if e.p.dead {
			time.Sleep(time.Nanosecond) // by then the endpoint is closed, and drops the reply
		}
		return reply, err
	})
}

func (e *endpoint) HandleStream(service string, h transport.StreamHandler) {
	e.Sim.HandleStream(service, func(ctx context.Context, from consensus.NodeID, s io.ReadWriteCloser) {
		e.serve(func() { h(ctx, from, s) })
	})
}

func (e *endpoint) Receive(r transport.Receiver) { e.Sim.Receive(receiver{r, e}) }

// A receiver keeps the messages for a paused process, as its sockets would.
type receiver struct {
	transport.Receiver
	e *endpoint
}

func (r receiver) Receive(from consensus.NodeID, m []transport.Message) {
	switch p := r.e.p; {
	case p.dead || r.e.closed:
	case p.paused:
		m = slices.Clone(m)
		p.backlog = append(p.backlog, func() { r.Receive(from, m) })
	default:
		r.Receiver.Receive(from, m)
	}
}
