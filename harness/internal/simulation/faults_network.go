package simulation

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/consensus/transport"
)

func (i *injection) whileCut(list ...*cut) bool {
	if i.node == i.other {
		return false
	}
	defer i.w.network.cut(list...)()
	return i.lastWhile(func() (sent int) {
		for _, c := range list {
			sent += c.from.sent[c.to.id]
		}
		return sent
	})
}

// cutOneWay cuts one link of the node, or all that lead to it or from it.
func (i *injection) cutOneWay(context.Context) bool {
	var list []*cut
	outgoing, all := pick(i, 1, true, false), pick(i, 2, true, false)
	for _, c := range between([]*machine{i.node}, i.w.machines) {
		if c.from == i.node == outgoing && (all || c.from == i.other || c.to == i.other) {
			list = append(list, c)
		}
	}
	return i.whileCut(list...)
}

func (i *injection) isolate(context.Context) bool {
	return i.whileCut(between([]*machine{i.node}, i.w.machines)...)
}

// partition separates two nodes from the rest, or from each other.
func (i *injection) partition(context.Context) bool {
	if pick(i, 1, true, false) {
		return i.whileCut(between([]*machine{i.node}, []*machine{i.other})...)
	}
	return i.whileCut(between([]*machine{i.node, i.other}, i.w.machines)...)
}

func (i *injection) degradeLink(context.Context) bool {
	from, to, rate := i.node.id, i.other.id, pick(i, 1, 0.02, 0.1, 0.3)
	link := cut{i.node, i.other}
	if from == to || i.w.network.degraded[link] {
		return false
	}
	i.w.network.degraded[link] = true
	defer delete(i.w.network.degraded, link)
	i.w.network.SetLink(from, to, transport.Link{Delay: time.Millisecond, Jitter: pick[time.Duration](i, 3, 2, 20, 200) * time.Millisecond, Loss: rate, Duplicate: rate, Reorder: rate})
	defer i.w.network.SetLink(from, to, i.w.healthyLink())
	return i.lastWhile(func() int { return i.node.sent[to] })
}
