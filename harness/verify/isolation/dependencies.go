package isolation

import (
	"slices"
	"time"
)

// addEdge adds an edge between two transactions.
func (a *analysis) addEdge(from, to int32, kind kind, key int32) {
	if from != to {
		a.edges = append(a.edges, edge{from, to, key, kind})
	}
}

// addOrderedEdges adds the write (ww), read (wr) and anti-dependencies (rw) of a key whose version order is known.
func (a *analysis) addOrderedEdges(k int32, p *keyState, reads []externalRead) {
	last := int32(-1)
	for i := range p.order {
		w, ok := a.committedWriter(p, i)
		if ok && last >= 0 {
			a.addEdge(last, w, ww, k)
		}
		if ok {
			last = w
		}
	}
	a.addReadEdges(k, p, reads, a.addUnreadAppends(k, p, last))
}

// committedWriter returns the transaction that wrote the i-th version of a key, and whether it has committed.
func (a *analysis) committedWriter(p *keyState, i int) (int32, bool) {
	w, ok := p.writes[p.order[i]]
	return w.txn, ok && a.committed[w.txn]
}

// unreadAppends are the committed appends to a list that no transaction has read. They come last, in an unknown order.
type unreadAppends struct {
	writers []int32 // sorted
	node    int32   // auxiliary node that precedes all writers, -1 if there are none
}

func (u unreadAppends) hasWriter(txn int32) bool {
	_, ok := slices.BinarySearch(u.writers, txn)
	return ok
}

// addUnreadAppends orders the unread appends to a key after last, the writer of its last ordered version or -1.
func (a *analysis) addUnreadAppends(k int32, p *keyState, last int32) unreadAppends {
	u := unreadAppends{node: -1}
	for v, w := range p.writes {
		if _, ok := p.position[v]; !ok && a.committed[w.txn] && p.isList {
			u.writers = append(u.writers, w.txn)
		}
	}
	if len(u.writers) == 0 {
		return u
	}
	slices.Sort(u.writers)
	u.writers = slices.Compact(u.writers)
	u.node = a.addAuxNode()
	for _, w := range u.writers {
		a.edges = append(a.edges, edge{u.node, w, k, pass})
	}
	if last >= 0 && !u.hasWriter(last) {
		a.edges = append(a.edges, edge{last, u.node, k, ww})
	}
	return u
}

// addReadEdges adds the read dependencies (wr) and anti-dependencies (rw) of a key whose version order is known. It
// reports a lost update if two transactions read the whole list and each made an unread append.
func (a *analysis) addReadEdges(k int32, p *keyState, reads []externalRead, unread unreadAppends) {
	readAll := int32(-1) // the first transaction that read all ordered versions, and made an unread append
	for _, r := range reads {
		at := -1
		if r.value != 0 {
			i, ok := p.position[r.value]
			if !ok {
				continue
			}
			at = int(i)
			if w, ok := a.committedWriter(p, at); ok {
				a.addEdge(w, r.txn, wr, k)
			}
		}
		switch {
		case at+1 < len(p.order):
			// The next version by another transaction; a transaction's own next version follows by ww.
			if w, ok := a.committedWriter(p, at+1); ok {
				a.addEdge(r.txn, w, rw, k)
			}
		case unread.node < 0:
		case !unread.hasWriter(r.txn):
			a.edges = append(a.edges, edge{r.txn, unread.node, k, rw})
		case readAll < 0:
			readAll = r.txn
			for _, w := range unread.writers {
				a.addEdge(readAll, w, rw, k)
			}
		case readAll != r.txn:
			a.reportTransaction(LostUpdate, r.txn, "reads %d values of %s and appends another one, as T%d does", at+1, p.name, readAll)
		}
	}
}

// addAuxNode adds a graph node that is no transaction, and returns its number. Such a node links many transactions to
// many others with few edges: see edge.
func (a *analysis) addAuxNode() int32 {
	a.nodes++
	return int32(a.nodes - 1)
}

// addUnorderedEdges adds the ww, wr and rw edges of a register whose versions are only partially ordered. It reports
// G-single for a transaction that reads two different values of the register.
func (a *analysis) addUnorderedEdges(k int32, p *keyState, reads []externalRead) {
	for v, list := range p.successors {
		w, wrote := p.writes[v]
		for _, n := range list {
			if next := p.writes[n]; wrote && a.committed[w.txn] {
				a.addEdge(w.txn, next.txn, ww, k)
			}
		}
	}
	for i, r := range reads {
		// Whichever value came first, another transaction wrote the second one in between.
		if i > 0 && reads[i-1].txn == r.txn && reads[i-1].value != r.value {
			a.reportTransaction(GSingle, r.txn, "reads %s as %d and as %d", p.name, reads[i-1].value, r.value)
		}
		if w, ok := p.writes[r.value]; ok && a.committed[w.txn] {
			a.addEdge(w.txn, r.txn, wr, k)
		}
		for _, n := range p.successors[r.value] {
			a.addEdge(r.txn, p.writes[n].txn, rw, k)
		}
	}
	a.addInitialReadEdges(k, p, reads)
}

// addInitialReadEdges adds that a transaction which reads an unwritten register precedes all transactions
// that write it.
func (a *analysis) addInitialReadEdges(k int32, p *keyState, reads []externalRead) {
	if !slices.ContainsFunc(reads, func(r externalRead) bool { return r.value == 0 }) {
		return
	}
	var writers []int32
	for _, w := range p.writes {
		if w.final && a.committed[w.txn] {
			writers = append(writers, w.txn)
		}
	}
	slices.Sort(writers)
	writersNode, first := a.addAuxNode(), int32(-1)
	for _, w := range writers {
		a.edges = append(a.edges, edge{writersNode, w, k, pass})
	}
	for _, r := range reads {
		switch {
		case r.value != 0:
		case p.firstWrites[r.txn] == 0:
			a.edges = append(a.edges, edge{r.txn, writersNode, k, rw})
		case first < 0: // with several such readers, the lost update between them is reported already
			first = r.txn
			for _, w := range writers {
				a.addEdge(first, w, rw, k)
			}
		}
	}
}

// addRealtimeEdges adds the real-time order: a transaction that ended before another one began precedes it.
func (a *analysis) addRealtimeEdges() {
	var ended []int32
	for i := range a.txns {
		if a.committed[i] && a.txns[i].Outcome == Committed {
			ended = append(ended, int32(i))
		}
	}
	slices.SortFunc(ended, func(x, y int32) int { return int(a.txns[x].End - a.txns[y].End) })
	ends := make([]time.Duration, len(ended))
	endNodes := make([]int32, len(ended))
	for i, t := range ended {
		ends[i], endNodes[i] = a.txns[t].End, a.addAuxNode()
		a.edges = append(a.edges, edge{t, endNodes[i], -1, rt})
		if i > 0 {
			a.edges = append(a.edges, edge{endNodes[i-1], endNodes[i], -1, pass})
		}
	}
	for i := range a.txns {
		if !a.committed[i] {
			continue
		}
		if n, _ := slices.BinarySearch(ends, a.txns[i].Begin); n > 0 {
			a.edges = append(a.edges, edge{endNodes[n-1], int32(i), -1, pass})
		}
	}
}
