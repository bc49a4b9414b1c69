package isolation

import (
	"errors"
	"fmt"
	"math"
	"slices"
)

// ErrMalformed reports a history that cannot be checked.
var ErrMalformed = errors.New("isolation: malformed history")

// An analysis has the state of checking one history.
type analysis struct {
	txns      []Txn
	committed []bool // by transaction: whether it committed, as far as is known
	keys      map[string]int32
	keyStates []*keyState
	edges     []edge
	nodes     int // number of nodes: transactions, then auxiliary nodes (see edge)
	report    *Report
}

// reportTransaction reports an anomaly of a single transaction.
func (a *analysis) reportTransaction(name Name, txn int32, why string, args ...any) {
	if a.report.admit(name) {
		a.report.Anomalies = append(a.report.Anomalies, Anomaly{Name: name, Txn: int(txn), Why: fmt.Sprintf(why, args...)})
	}
}

// indexWrites records which transaction wrote each value. It returns ErrMalformed for invalid transactions and
// operations, and for a value that is written twice.
func (a *analysis) indexWrites() error {
	for i := range a.txns {
		t := &a.txns[i]
		if t.Outcome > Aborted || t.Outcome != Unknown && t.End < t.Begin {
			return fmt.Errorf("%w: T%d: %v", ErrMalformed, i, t)
		}
		for j := range t.Ops {
			o := &t.Ops[j]
			if o.Kind > Read {
				return fmt.Errorf("%w: T%d: %v", ErrMalformed, i, o)
			}
			p, err := a.keyStateOf(o)
			if err != nil {
				return err
			}
			if o.Kind != Append && o.Kind != Write {
				continue
			}
			if other, ok := p.writes[o.Value]; ok || o.Value == 0 {
				return fmt.Errorf("%w: T%d: %v: expected a value above 0 that no other transaction writes, as T%d does", ErrMalformed, i, o, other.txn)
			}
			if own := p.writesOf(int32(i)); len(own) > 0 {
				p.writes[own[len(own)-1]] = write{txn: int32(i)}
			} else if !p.isList {
				p.firstWrites[int32(i)] = o.Value
			}
			p.writes[o.Value] = write{txn: int32(i), final: true}
			p.ownWrites = append(p.ownWrites, o.Value)
		}
	}
	return nil
}

// findCommitted determines the committed transactions. One with an unknown outcome has committed if a
// committed transaction read one of its writes, or if the given order of a key has one of them.
func (a *analysis) findCommitted() {
	a.committed = make([]bool, len(a.txns))
	var queue []int32
	markCommitted := func(i int32) {
		if !a.committed[i] && a.txns[i].Outcome != Aborted {
			a.committed[i] = true
			queue = append(queue, i)
		}
	}
	for i := range a.txns {
		if a.txns[i].Outcome == Committed {
			markCommitted(int32(i))
		}
	}
	for _, p := range a.keyStates {
		for _, v := range p.order {
			if w, ok := p.writes[v]; ok {
				markCommitted(w.txn)
			}
		}
	}
	for len(queue) > 0 {
		t := &a.txns[queue[0]]
		queue = queue[1:]
		for i := range t.Ops {
			o := &t.Ops[i]
			p := a.keyStates[a.keys[o.Key]]
			switch o.Kind {
			case Read:
				if w, ok := p.writes[o.Value]; ok {
					markCommitted(w.txn)
				}
			case ReadList:
				for _, v := range o.List {
					if w, ok := p.writes[v]; ok {
						markCommitted(w.txn)
					}
				}
			}
		}
	}
}

// An externalRead is the value that a transaction read from a key, without its own writes.
type externalRead struct {
	txn   int32
	value uint64   // 0: nothing, or the empty list
	list  []uint64 // of a list
}

// collectReads returns the values that each transaction read from others, by key. It reports
// transactions that do not see their own writes.
func (a *analysis) collectReads() [][]externalRead {
	all := make([][]externalRead, len(a.keyStates))
	for _, p := range a.keyStates {
		p.ownTxn = -1
	}
	for i := range a.txns {
		if !a.committed[i] {
			continue
		}
		t := &a.txns[i]
		a.report.Txns++
		a.report.Ops += len(t.Ops)
		for j := range t.Ops {
			o := &t.Ops[j]
			k := a.keys[o.Key]
			own := a.keyStates[k].writesOf(int32(i))
			switch o.Kind {
			case Append, Write:
				a.keyStates[k].ownWrites = append(own, o.Value)
			case ReadList:
				if list, ok := a.withoutOwnWrites(own, o, int32(i)); ok {
					r := externalRead{txn: int32(i), list: list}
					if len(list) > 0 {
						r.value = list[len(list)-1]
					}
					all[k] = append(all[k], r)
				}
			case Read:
				switch n := len(own) - 1; {
				case n < 0:
					all[k] = append(all[k], externalRead{txn: int32(i), value: o.Value})
				case own[n] != o.Value:
					a.reportTransaction(Internal, int32(i), "reads %s as %d after it wrote %d", o.Key, o.Value, own[n])
				}
			}
		}
	}
	return all
}

// withoutOwnWrites removes the transaction's own elements from the end of a list that it read. If the list does
// not end with them, it reports an Internal anomaly and returns false.
func (a *analysis) withoutOwnWrites(own []uint64, o *Op, txn int32) ([]uint64, bool) {
	cut := len(o.List) - len(own)
	if cut < 0 || !slices.Equal(o.List[cut:], own) {
		a.reportTransaction(Internal, txn, "reads %s as %v after it appended %v", o.Key, briefList(o.List), briefList(own))
		return nil, false
	}
	return o.List[:cut], true
}

// checkReadValue reports a read of a value that was never written, not committed, or overwritten by its
// own writer. It checks the latter only if last is set: for a register's value or a list's last element. It returns
// false if the value was never written.
func (a *analysis) checkReadValue(p *keyState, r *externalRead, value uint64, last bool) bool {
	w, ok := p.writes[value]
	switch {
	case !ok:
		a.reportTransaction(GarbageRead, r.txn, "reads %d of %s, which was never written", value, p.name)
	case w.txn == r.txn:
		a.reportTransaction(Internal, r.txn, "reads %d of %s before it writes that itself", value, p.name)
	case a.txns[w.txn].Outcome == Aborted:
		a.reportTransaction(G1a, r.txn, "reads %d of %s, which T%d wrote, that aborted", value, p.name, w.txn)
	case last && !w.final:
		a.reportTransaction(G1b, r.txn, "reads %d of %s, which T%d wrote over itself", value, p.name, w.txn)
	}
	return ok
}

// orderList takes the order of a list's elements from the longest read. It reports reads that are not prefixes of
// it, and duplicate elements.
func (a *analysis) orderList(p *keyState, reads []externalRead) {
	var longest *externalRead
	for i := range reads {
		if longest == nil || len(reads[i].list) > len(longest.list) {
			longest = &reads[i]
		}
	}
	if longest == nil {
		return
	}
	p.order = longest.list
	for i := range reads {
		r := &reads[i]
		if n := len(r.list); !slices.Equal(r.list, p.order[:n]) {
			at := 0
			for r.list[at] == p.order[at] {
				at++
			}
			a.reportTransaction(IncompatibleOrder, r.txn, "reads %s as %v, and T%d as %v: at %d there is %d, and %d", p.name, briefList(r.list), longest.txn, briefList(p.order), at, r.list[at], p.order[at])
			r.list, r.value = nil, math.MaxUint64 // implies no dependencies
		}
	}
	p.position = make(map[uint64]int32, len(p.order))
	for i, v := range p.order {
		if before, twice := p.position[v]; twice {
			a.reportTransaction(DuplicateElements, longest.txn, "reads %d twice in %s, %v: at %d and at %d", v, p.name, briefList(p.order), before, i)
		}
		p.position[v] = int32(i)
	}
}

// orderRegister takes the order of a register's values from History.Order, and reports aborted, intermediate and
// lost writes. Without that order only pairs are known, from transactions that read one value and wrote the next;
// it then reports lost updates.
func (a *analysis) orderRegister(p *keyState, givenOrder []uint64, reads []externalRead) error {
	if givenOrder != nil {
		p.order, p.position = givenOrder, make(map[uint64]int32, len(givenOrder))
		for i, v := range givenOrder {
			if _, ok := p.position[v]; ok || v == 0 {
				return fmt.Errorf("%w: key %s: value %d in the order of its values: expected each once, above 0", ErrMalformed, p.name, v)
			}
			p.position[v] = int32(i)
			switch w, ok := p.writes[v]; {
			case ok && a.txns[w.txn].Outcome == Aborted:
				a.reportTransaction(G1a, w.txn, "was aborted, and %s had its value %d", p.name, v)
			case ok && !w.final:
				a.reportTransaction(G1b, w.txn, "wrote over %d of %s itself, which had that value", v, p.name)
			}
		}
		var lost []uint64
		for v, w := range p.writes {
			if _, ok := p.position[v]; !ok && w.final && a.committed[w.txn] {
				lost = append(lost, v)
			}
		}
		slices.Sort(lost)
		for _, v := range lost {
			a.reportTransaction(LostWrite, p.writes[v].txn, "wrote %d to %s, which never had that value", v, p.name)
		}
		return nil
	}
	p.successors = map[uint64][]uint64{}
	for _, r := range reads {
		first := p.firstWrites[r.txn]
		if first == 0 || slices.Contains(p.successors[r.value], first) {
			continue
		}
		if other := p.successors[r.value]; len(other) > 0 {
			a.reportTransaction(LostUpdate, r.txn, "reads %s as %d and writes %d, as T%d reads that and writes %d", p.name, r.value, first, p.writes[other[0]].txn, other[0])
		}
		p.successors[r.value] = append(p.successors[r.value], first)
	}
	return nil
}
