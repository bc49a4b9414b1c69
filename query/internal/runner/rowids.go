package runner

import (
	"math/rand/v2"
	"sync/atomic"
)

// RowIDs is a node's source of hidden row ids, for tables without a primary key. They count up from a random start. So new
// rows fall into spans that the store knows to be empty, and their keys need no search. The zero value is ready.
// It is safe for concurrent use.
type RowIDs struct{ next atomic.Int64 }

// FirstRowID draws the start of a node's row ids. They decide the buckets of rows, so tests that count costs replace it.
var FirstRowID = func() int64 { return 1 + rand.Int64N(1<<62) }

// Reserve returns the first of n consecutive ids. Other nodes and earlier runs are very unlikely to have used them, but the
// caller must still check.
func (r *RowIDs) Reserve(n int) int64 {
	if r.next.Load() == 0 {
		r.next.CompareAndSwap(0, FirstRowID())
	}
	return r.next.Add(int64(n)) - int64(n)
}
