package runner

import (
	"math/rand/v2"
	"time"
)

// A hidden row id, the key of a table without a primary key, is the node's number followed by a counter. So the rows of one node are in the
// order of their insertion, and new ones fall into a span that the store knows to be empty. The counter starts at the time, in units so
// small that no process reserves ids as fast: the node's next process continues above them.
const (
	rowIDCounterBits     = 53 // 35 years from rowIDEpoch on. Then the ids of a node start low again, where they have left gaps
	rowIDsPerMicrosecond = 8
)

var rowIDEpoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// FirstRowID returns the first row id of a node's process. It decides the buckets of rows, so tests that count costs replace it.
var FirstRowID = func(node uint64) int64 {
	if node >= 1<<(63-rowIDCounterBits)-1 {
		return 1 + rand.Int64N(1<<62)
	}
	return 1 + int64(node)<<rowIDCounterBits + time.Since(rowIDEpoch).Microseconds()*rowIDsPerMicrosecond&(1<<rowIDCounterBits-1)
}

// ReserveRowIDs returns the first of n consecutive row ids. Other nodes and earlier processes are very unlikely to have used them, but the
// caller must still check.
func (r *Runner) ReserveRowIDs(n int) int64 {
	if r.nextRowID.Load() == 0 {
		r.nextRowID.CompareAndSwap(0, FirstRowID(uint64(r.Node.ID())))
	}
	return r.nextRowID.Add(int64(n)) - int64(n)
}
