package exec

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A slidingAggregate computes an aggregate over window frames. It removes rows that leave the frame
// from the state, if the aggregate supports that. Otherwise it computes the state again for each frame
// with another start.
type slidingAggregate struct {
	frameTracker
	window   *windowIter
	state    function.State // nil before begin
	included [2]int         // the rows in state: [included[0], included[1])
	entering partitionView  // reads rows that enter the frame
	leaving  partitionView  // reads rows that leave it
	args     []value.Value
	result   value.Value // of state, valid if known
	known    bool

	gathers       bool  // the state keeps its input, as that of string_agg does
	texts         int64 // bytes of the texts in the state
	sent          int64 // bytes of the results in the current batch that the state no longer holds
	reservedBytes int64
	rowsAdded     int // calls of account
}

// After stepRows rows or stepBytes of texts, an aggregate reserves memory and checks whether the
// statement was cancelled.
const stepRows, stepBytes = 1 << 10, 4 << 10

// frameRowSteps is the price of reading a row of a frame, for interrupt.Poller.
const frameRowSteps = 16

// aggregate returns the window function of an aggregate: a slidingMinMax for min, max, bool_and, bool_or and every
// if the start of the frame moves, and otherwise a slidingAggregate.
func (f *compiledWindowFunction) aggregate(of *windowIter, frame frameTracker) windowFunction {
	m := slidingAggregate{frameTracker: frame, window: of, args: make([]value.Value, len(f.args)), gathers: f.Agg.Gathers()}
	switch f.Name {
	case "min", "max", "bool_and", "bool_or", "every":
		if !f.Frame.Start.Open {
			return &slidingMinMax{slidingAggregate: m, isMin: f.Name != "max" && f.Name != "bool_or"}
		}
	}
	return &m
}

// begin starts a new partition: it points the frame and the views at p, and empties the state.
func (m *slidingAggregate) begin(p *partition) {
	m.frameTracker.begin(p)
	m.entering.begin(p)
	m.leaving.begin(p)
	m.restart(0)
}

// restart starts with an empty state, for frames that begin at row from or later.
func (m *slidingAggregate) restart(from int) {
	if m.Name == "string_agg" { // its results share memory with the state
		m.sent += m.texts
	}
	m.state, m.included, m.known, m.texts = m.window.r.beginAggregate(m.Agg), [2]int{from, from}, false, 0
}

// account counts a row or a text. bytes is the memory in use. After stepRows rows or stepBytes more bytes it adjusts
// the reservation, and returns an error if there is no memory or the statement was cancelled.
func (m *slidingAggregate) account(bytes int64) error {
	if m.rowsAdded++; m.rowsAdded%stepRows != 0 && bytes < m.reservedBytes+stepBytes {
		return nil
	}
	more := bytes - m.reservedBytes
	m.reservedBytes = bytes
	return m.window.reserve(more)
}

// fill computes the aggregate for the partition's rows [from, to), and writes the results to out from index at on.
func (m *slidingAggregate) fill(out *batch.Vector, at, from, to int) error {
	if at == 0 { // a new batch
		m.sent = 0
	}
	plain := len(m.args) == 0 && m.Filter == nil // count(*)
	for i := from; i < to; i++ {
		if err := m.moveTo(i); err != nil {
			return err
		}
		if plain {
			out.Ints[at+i-from] = int64(max(m.frameEnd-m.frameStart, 0))
			continue
		}
		if err := m.updateState(); err != nil {
			return err
		}
		if !m.known {
			var err error
			if m.result, err = m.state.Result(); err != nil {
				return err
			}
			if m.known = true; m.gathers && m.Name != "string_agg" {
				m.sent += int64(len(m.result.Text()))
			}
			if err := m.account(m.texts + m.sent); err != nil {
				return err
			}
		}
		out.Set(at+i-from, m.result)
	}
	return nil
}

// updateState updates the state to the rows of the current frame.
func (m *slidingAggregate) updateState() error {
	if m.frameStart > m.included[0] {
		ok, err := m.removeRows()
		if err != nil {
			return err
		}
		if !ok {
			m.restart(m.frameStart)
		}
	}
	for ; m.included[1] < m.frameEnd; m.included[1]++ {
		counts, err := m.readArgs(&m.entering, m.included[1])
		if err != nil {
			return err
		}
		if !counts {
			continue
		}
		if err := m.state.Add(m.args); err != nil {
			return err
		}
		if m.known = false; m.gathers {
			for _, v := range m.args {
				m.texts += int64(len(v.Text()))
			}
		}
		if err := m.account(m.texts + m.sent); err != nil {
			return err
		}
	}
	return nil
}

// removeRows removes the rows that have left the frame. It returns false if the aggregate cannot do that.
func (m *slidingAggregate) removeRows() (bool, error) {
	state, ok := m.state.(function.Removing)
	if !ok || m.frameStart >= m.included[1] {
		return false, nil
	}
	for ; m.included[0] < m.frameStart; m.included[0]++ {
		counts, err := m.readArgs(&m.leaving, m.included[0])
		if err != nil {
			return false, err
		}
		if !counts {
			continue
		}
		if m.known = false; !state.Remove(m.args) {
			return false, nil
		}
	}
	return true, nil
}

// readArgs reads the arguments of a row into m.args, and reports whether the aggregate adds it: the filter is true and
// no argument null.
func (m *slidingAggregate) readArgs(v *partitionView, i int) (bool, error) {
	at, err := v.row(i)
	if err == nil {
		err = m.window.r.poller.Err(frameRowSteps)
	}
	if err != nil {
		return false, err
	}
	if m.Filter != nil {
		if ok := m.filter.valueAt(v, at); ok.IsNull() || !ok.Bool() {
			return false, nil
		}
	}
	for j := range m.compiledWindowFunction.args {
		if m.args[j] = m.compiledWindowFunction.args[j].valueAt(v, at); m.args[j].IsNull() {
			return false, nil
		}
	}
	return true, nil
}

// A slidingMinMax is min or max over window frames. It keeps a monotonic queue of candidates: each is
// the result once those before it have left the frame.
type slidingMinMax struct {
	slidingAggregate
	isMin      bool
	candidates []candidate
}

// A candidate is a row with its value.
type candidate struct {
	row   int
	value value.Value
}

// begin starts a new partition, without candidates.
func (m *slidingMinMax) begin(p *partition) {
	m.slidingAggregate.begin(p)
	m.candidates = m.candidates[:0]
}

// fill writes the minimum or maximum of the frame of each row in [from, to) to out, from index at on.
func (m *slidingMinMax) fill(out *batch.Vector, at, from, to int) error {
	if at == 0 {
		m.sent = 0
	}
	for i := from; i < to; i++ {
		if err := m.moveTo(i); err != nil {
			return err
		}
		for m.included[1] = max(m.included[1], m.frameStart); m.included[1] < m.frameEnd; m.included[1]++ {
			counts, err := m.readArgs(&m.entering, m.included[1])
			if err != nil {
				return err
			}
			if counts {
				m.add(candidate{m.included[1], m.args[0]})
			}
			if err := m.account(m.texts + m.sent + int64(96*cap(m.candidates))); err != nil {
				return err
			}
		}
		for len(m.candidates) > 0 && m.candidates[0].row < m.frameStart {
			n := m.clonedBytes(m.candidates[0].value)
			m.texts, m.sent, m.candidates = m.texts-n, m.sent+n, m.candidates[1:]
		}
		if len(m.candidates) == 0 {
			out.SetNull(at + i - from)
			continue
		}
		out.Set(at+i-from, m.candidates[0].value)
	}
	return nil
}

// add appends a candidate, and removes those before it that are worse: they leave the frame first.
func (m *slidingMinMax) add(c candidate) {
	n := len(m.candidates)
	for ; n > 0; n-- {
		last := m.candidates[n-1].value
		if order := value.Compare(c.value, last); order == 0 || order < 0 != m.isMin {
			break
		}
		m.texts -= m.clonedBytes(last)
	}
	if m.clonedBytes(c.value) > 0 {
		c.value = value.NewText(strings.Clone(c.value.Text()))
	}
	m.texts += m.clonedBytes(c.value)
	m.candidates = append(m.candidates[:n], c)
}

// clonedBytes returns the size of v if a candidate must clone it, so as not to keep its page in memory: a text of a
// partition on disk. Otherwise it returns 0.
func (m *slidingMinMax) clonedBytes(v value.Value) int64 {
	if v.Kind() != value.Text || m.entering.partition.pages == nil {
		return 0
	}
	return int64(len(v.Text()))
}
