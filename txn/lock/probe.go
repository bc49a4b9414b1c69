package lock

import (
	"slices"

	"github.com/phantomdb/phantomdb/txn/id"
)

// A Probe finds deadlocks over several tables by edge chasing (Chandy, Misra and Haas, 1983): it follows the
// waits-for graph from a transaction that has begun to wait. If it returns there, it has found a cycle.
//
// It is pure. Its driver finds the transactions that At waits for, in all lock tables where it may wait. It then calls
// Step, and passes on the probes that Step returns. Of several probes of one initiator at the same transaction one is
// enough.
type Probe struct {
	// Path has the transactions that it has visited. The first is its initiator, and
	// each waited for the next one.
	Path []id.Key
}

// MaxPath bounds the path of a probe. Longer cycles are not found; their requests end when their contexts do.
const MaxPath = 32

// NewProbe returns a probe that is at its initiator.
func NewProbe(initiator id.Key) Probe { return Probe{Path: []id.Key{initiator}} }

// At is the transaction that the probe has reached.
func (p Probe) At() id.Key { return p.Path[len(p.Path)-1] }

// Step returns probes for the transactions that p.At() waits for. If the initiator is one of them, it returns
// the cycle instead. Cycles without the initiator are found by the probes of their members.
func (p Probe) Step(waitsFor []id.Key) (next []Probe, cycle []id.Key) {
	if slices.Contains(waitsFor, p.Path[0]) {
		return nil, slices.Clone(p.Path)
	}
	if len(p.Path) >= MaxPath {
		return nil, nil
	}
	for _, to := range waitsFor {
		if !slices.Contains(p.Path, to) {
			next = append(next, Probe{Path: append(slices.Clone(p.Path), to)})
		}
	}
	return next, nil
}

// Victim returns the transaction of a cycle that is aborted: the youngest, so that all probes choose the same one, and a
// transaction that is tried again with its age is not chosen every time.
func Victim(cycle []id.Key) id.Key { return slices.MaxFunc(cycle, id.Key.Compare) }
