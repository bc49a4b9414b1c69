package exec

import (
	"math"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Values in flight are those that no operator stores: results of functions, large values of the current batch, and rows on
// their way to the client. They cannot spill, and one of them may exceed a statement's limit. So a Memory counts them apart from
// the operators' reservations, for all statements together.

// holdUnit is the unit in which values in flight are counted. Less than one is free, so ordinary statements share no counter.
const holdUnit = 256 << 10

// maxLoneBytes is the size up to which one value may exceed even a low limit: the default limit of a stored value.
const maxLoneBytes = 256 << 20

// holdValues changes a holder's count from had to the whole units in bytes, and returns the new count. If the limit does not
// allow that, it returns had and an out-of-memory error. m may be nil.
func (m *Memory) holdValues(had, bytes int64) (int64, error) {
	bytes -= bytes % holdUnit
	if m == nil || bytes == had {
		return had, nil
	}
	more, limit := bytes-had, m.valueLimit()
	// A value that was stored under a higher limit stays readable, while there is little else.
	if now := m.values.Add(more); more > 0 && now > limit && (now-more > limit/2 || more > max(2*limit, maxLoneBytes)) {
		m.values.Add(-more)
		return had, sqlstate.New(sqlstate.OutOfMemory, "out of memory").
			With("The values and result rows of running statements use all memory that the node has for them.", "")
	}
	return bytes, nil
}

// freeValueBytes returns how much more can be in flight. m may be nil.
func (m *Memory) freeValueBytes() int64 {
	if m == nil {
		return math.MaxInt64
	}
	return m.valueLimit() - m.values.Load()
}

// valueLimit returns the limit of the values in flight. The longest result of a function always fits.
func (m *Memory) valueLimit() int64 { return max(m.limit, function.MaxTextBytes) }

// hold sets *held, the values in flight of one operator or expression, to bytes. The run releases them when it ends.
func (r *run) hold(held *int64, bytes int64) error {
	if bytes < holdUnit && *held == 0 {
		return nil
	}
	now, err := r.input.Memory.holdValues(*held, bytes)
	r.addHeld(now - *held)
	*held, r.wide = now, r.wide || bytes > maxBuiltBytes
	return err
}

// addHeld adds to the values in flight of the run, and of those that it is part of.
func (r *run) addHeld(bytes int64) {
	for ; r != nil; r = r.parent {
		r.held += bytes
	}
}

// A Hold counts rows that are kept outside of a run against the limit of a Memory. The zero Hold is empty. It is for one
// goroutine, and must be released.
type Hold struct {
	memory *Memory
	bytes  int64
}

// Resize sets the size of the rows. If m has no room for them, it returns an out-of-memory error and changes nothing.
func (h *Hold) Resize(m *Memory, bytes int64) (err error) {
	h.memory = m
	h.bytes, err = m.holdValues(h.bytes, bytes)
	return err
}

// Bytes returns how much is counted. That is 0 for a few rows.
func (h *Hold) Bytes() int64 { return h.bytes }

// Release empties the Hold.
func (h *Hold) Release() { _ = h.Resize(h.memory, 0) } // shrinking cannot fail
