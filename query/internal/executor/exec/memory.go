package exec

import (
	"math"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A Memory is the memory limit of all statements together. It applies once to what operators store, and once more to values in
// flight. It is safe for concurrent use.
type Memory struct {
	limit   int64
	used    atomic.Int64
	values  atomic.Int64 // see holdValues
	answers atomic.Int64 // see reserveAnswers
}

// NewMemory returns a Memory of limit bytes, of which none are reserved.
func NewMemory(limit int64) *Memory { return &Memory{limit: limit} }

// Used returns how many bytes are reserved.
func (m *Memory) Used() int64 { return m.used.Load() + m.values.Load() }

// A budget is the memory limit of one statement with its subqueries. It is for one goroutine. A nil
// budget has no limit.
type budget struct {
	memory     *Memory // nil: only the limit of the statement
	limit      int64
	noSpill    bool // there is no disk to spill to
	isAdmitted bool // the run is large, and asks admitter before each batch
	used       int64
	admitter   Admitter // may be nil
	scanned    int64    // see countScanned
	answers    int64    // its part of Memory.answers
}

// newBudget returns the budget of a run.
func newBudget(in *Input) budget {
	b := budget{memory: in.Memory, limit: in.MemoryBytes, noSpill: in.Disk == nil}
	if b.limit == 0 {
		b.limit = math.MaxInt64
		if b.memory != nil {
			b.limit = b.memory.limit
		}
	}
	return b
}

// spillableLimit returns how much an operator that can spill may reserve, if others have reserved some of the
// limit. It leaves a quarter of the rest, so that later operators always get some.
func spillableLimit(limit, others int64) int64 { return (limit - others) / 4 * 3 }

// reserve reserves more bytes for an operator that can spill and already holds own bytes. It returns false if the operator
// must spill: it gets at most spillableLimit, so that later operators also get memory. Without a disk to spill to, it may use
// the whole limit.
func (b *budget) reserve(own, more int64) bool {
	if b.noSpill {
		return b.reserveUnspillable(more)
	}
	if own+more > spillableLimit(b.limit, b.used-own) {
		return false
	}
	if m := b.memory; m != nil && b.used+more > spillableLimit(m.limit, m.used.Load()-b.used) {
		return false
	}
	b.add(more)
	return true
}

// reserveUnspillable reserves memory for an operator that cannot spill, up to the whole limit. It reports whether there
// is enough.
func (b *budget) reserveUnspillable(more int64) bool {
	if more > 0 && (b.used+more > b.limit || b.memory != nil && b.memory.used.Load()+more > b.memory.limit) {
		return false
	}
	b.add(more)
	return true
}

// add reserves or releases memory without a check of the limit.
func (b *budget) add(more int64) {
	b.used += more
	if b.memory != nil {
		b.memory.used.Add(more)
	}
}

// outOfMemoryError returns the error of a run that needs more memory and cannot spill.
func (b *budget) outOfMemoryError() error {
	detail := "The statement exceeds its memory limit."
	if b.memory != nil && b.used < b.limit/2 {
		detail = "Running statements use all memory that the node has for them."
	}
	return sqlstate.New(sqlstate.OutOfMemory, "out of memory").With(detail, "")
}

// A reservation is the memory that one operator has reserved of its run's budget. The run releases it when
// it ends.
type reservation struct {
	r    *run
	used int64
}

// tryGrowTo grows the operator's reservation to now bytes, and returns false if the limit does not allow it. It never
// shrinks the reservation.
func (s *reservation) tryGrowTo(now int64) bool {
	b := s.r.input.budget
	if b == nil || now <= s.used {
		return true
	}
	if !b.reserve(s.used, now-s.used) {
		return false
	}
	s.r.addReserved(now - s.used)
	s.used = now
	return true
}

// setReserved sets the operator's reservation without a check of the limit: a run that has spilled still needs
// some rows in memory.
func (s *reservation) setReserved(now int64) {
	if b := s.r.input.budget; b != nil && now != s.used {
		b.add(now - s.used)
		s.r.addReserved(now - s.used)
		s.used = now
	}
}

// releaseAtEnd returns a cursor that releases the operator's memory after the last row.
func (s *reservation) releaseAtEnd(next cursor) cursor {
	return func() (*batch.Batch, error) {
		b, err := next()
		if b == nil && err == nil {
			next = emptyCursor
			s.setReserved(0)
		}
		return b, err
	}
}

// emptyCursor is a cursor without rows.
func emptyCursor() (*batch.Batch, error) { return nil, nil }

// root returns the topmost parent of the run, or the run itself if it has none. All runs share their root's temporary file.
func (r *run) root() *run {
	for r.parent != nil {
		r = r.parent
	}
	return r
}

// reserve reserves memory until the run ends, or releases it if bytes is negative. It returns an out-of-memory error if the
// limit does not allow that.
func (r *run) reserve(bytes int64) error {
	b := r.input.budget
	if b == nil {
		return nil
	}
	if bytes <= 0 {
		b.add(bytes)
	} else if !b.reserveUnspillable(bytes) {
		return b.outOfMemoryError()
	}
	r.addReserved(bytes)
	return nil
}

// addReserved adds to the reserved bytes of the run, and of those that it is part of.
func (r *run) addReserved(bytes int64) {
	for ; r != nil; r = r.parent {
		r.reserved += bytes
	}
}
