package transport

import (
	"slices"
	"sync"
)

// Pending is a message held by a manual Network.
type Pending struct {
	Seq      uint64 // number of the message; a duplicate has its own
	From, To NodeID
	Class    Class
	Message  Message
}

// A manualQueue holds the messages of a manual network.
type manualQueue struct {
	mu    sync.Mutex
	seq   uint64
	items []heldMessage
}

type heldMessage struct {
	Pending
	delivery
}

// holdMessages queues copies of d's messages until Deliver. It drops, duplicates or reorders each at
// random, by the rates in cond. A reordered message is placed before a random one on the same link. On a cut link it drops
// all.
func (s *Sim) holdMessages(cond *linkState, d delivery) {
	n, link := s.net, d.link
	h := &n.manual
	all := n.copyMessages(d.messages)
	link.mu.Lock()
	defer link.mu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range all {
		d.messages = all[i : i+1 : i+1]
		d.bytes = frameBytesOf(d.messages)
		lost, again, reorder := link.draw(cond.Loss), link.draw(cond.Duplicate), link.draw(cond.Reorder)
		s.out[d.class].count(1, d.bytes)
		if lost || cond.cut || cond.isTooLarge(d.bytes) {
			s.out[d.class].dropped.Add(1)
			continue
		}
		h.insert(d, reorder)
		if again {
			s.out[d.class].count(1, d.bytes)
			h.insert(d, false)
		}
	}
}

// insert adds a delivery to the end of the queue, or with reorder before a random message of its link. The caller
// holds q.mu and the link's mutex.
func (q *manualQueue) insert(d delivery, reorder bool) {
	q.seq++
	item := heldMessage{
		Pending:  Pending{Seq: q.seq, From: d.link.from, To: d.link.to, Class: d.class, Message: d.messages[0]},
		delivery: d,
	}
	at := len(q.items)
	if reorder {
		var same []int
		for i := range q.items {
			if q.items[i].delivery.link == d.link {
				same = append(same, i)
			}
		}
		if len(same) > 0 {
			at = same[d.link.rng.IntN(len(same))]
		}
	}
	q.items = slices.Insert(q.items, at, item)
}

// removeMatching removes and returns up to n messages that match accepts, in order. A negative n
// means no limit, and a nil match accepts all.
func (q *manualQueue) removeMatching(n int, match func(Pending) bool) []heldMessage {
	q.mu.Lock()
	defer q.mu.Unlock()
	var taken []heldMessage
	q.items = slices.DeleteFunc(q.items, func(item heldMessage) bool {
		if len(taken) == n || match != nil && !match(item.Pending) {
			return false
		}
		taken = append(taken, item)
		return true
	})
	return taken
}

// drop removes the messages to a node that closed.
func (q *manualQueue) drop(s *Sim) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.items = slices.DeleteFunc(q.items, func(item heldMessage) bool { return item.dest == s })
}

// Pending returns the held messages in the order of delivery.
func (n *Network) Pending() []Pending {
	n.manual.mu.Lock()
	defer n.manual.mu.Unlock()
	all := make([]Pending, len(n.manual.items))
	for i := range all {
		all[i] = n.manual.items[i].Pending
	}
	return all
}

// Deliver delivers up to count held messages on the calling goroutine, and returns their number.
// Messages sent by the receivers are held behind the others. If a link has been cut, its messages
// are lost.
func (n *Network) Deliver(count int) int { return n.deliverHeld(count, nil) }

// DeliverAll delivers the messages held at the time of the call, but not those that the receivers
// send. It returns their number: repeat it until that is zero.
func (n *Network) DeliverAll() int { return n.deliverHeld(-1, nil) }

// DeliverIf delivers those messages, held at the time of the call, that match accepts. match must
// not call the network. It returns their number.
func (n *Network) DeliverIf(match func(Pending) bool) int { return n.deliverHeld(-1, match) }

// DropIf drops the held messages that match accepts, and returns their number.
func (n *Network) DropIf(match func(Pending) bool) int {
	lost := n.manual.removeMatching(-1, match)
	for i := range lost {
		d := &lost[i].delivery
		d.dest.in[d.class].dropped.Add(1)
	}
	return len(lost)
}

// deliverHeld delivers up to count held messages that match, and returns their number.
func (n *Network) deliverHeld(count int, match func(Pending) bool) int {
	taken := n.manual.removeMatching(count, match)
	for i := range taken {
		d := &taken[i].delivery
		if d.link.state.Load().cut {
			d.dest.in[d.class].dropped.Add(1)
		} else {
			d.receive()
		}
	}
	return len(taken)
}
