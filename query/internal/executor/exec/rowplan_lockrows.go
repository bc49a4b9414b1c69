package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// A rowLocker is a plan.LockRows of a RowPlan. It buffers the rows of its input, locks them in one step, and then emits them. The source
// must release the locks that a Program does not take again after ErrNeedsProgram.
type rowLocker struct {
	rowOp
	*plan.LockRows
	in       *rowOp
	enough   enoughRows
	wanted   func(r *rowRun) int64
	skips    bool
	slots    []int // of the buffered columns
	keys     []int // the positions of Keys among these
	sizeSlot int   // the parameter of Rereads
	state    int   // has the buffered rows, and as its limit how many to read
}

// lockRows compiles an operator that locks rows. wanted returns how many a limit above takes; it may be nil.
func (c *rowCompiler) lockRows(l *plan.LockRows, need needs, wanted func(r *rowRun) int64) *rowOp {
	o := &rowLocker{LockRows: l, wanted: wanted, skips: plan.HasSkipLocked(l.Locks), state: c.addState()}
	if !l.Drained || (o.skips && wanted != nil && !l.Rereads && plan.Volatile(l.Input)) { // it would read more rows than it needs
		return nil
	}
	if l.Rereads {
		defer func(outer rowScope) { c.rowScope = outer }(c.rowScope)
		o.sizeSlot = c.addSlots(1)
		c.ownParams, c.given = append(slices.Clip(c.ownParams[:len(c.ownParams)-c.given]), o.sizeSlot), 0
	}
	need = need.with(l.Keys...)
	if o.in = c.rel(l.Input, need); o.in == nil {
		return nil
	}
	o.slots = c.neededSlots(l.Input, need)
	for _, key := range l.Keys {
		o.keys = append(o.keys, slices.Index(o.slots, c.slotOf[key.ID]))
	}
	o.in.emit, o.run, o.isSingle = o.buffer, o.lockAndEmit, o.in.isSingle
	return &o.rowOp
}

func (o *rowLocker) buffer(r *rowRun) error {
	s := &r.states[o.state]
	s.rows = r.save(s.rows, o.slots)
	s.count++
	if s.count == s.limit {
		return &o.enough
	}
	return nil
}

func (o *rowLocker) lockAndEmit(r *rowRun) error {
	if r.locking == nil {
		return ErrNeedsProgram
	}
	s, wanted := &r.states[o.state], int64(allRows)
	if o.wanted != nil {
		wanted = o.wanted(r)
	}
	if o.skips {
		return o.emitFreeRows(r, wanted)
	}
	if err := o.read(r, wanted); err != nil {
		return err
	}
	if err := r.locking.LockRows(r.ctx, o.Locks, o.keysOf(s.rows)); err != nil {
		return err
	}
	return r.emitSaved(&o.rowOp, s, o.slots)
}

// read buffers the first size rows of the input.
func (o *rowLocker) read(r *rowRun, size int64) error {
	s := &r.states[o.state]
	s.rows, s.count, s.limit = s.rows[:0], 0, size
	if o.Rereads {
		r.slots[o.sizeSlot] = value.NewInt(value.Int8, size)
	}
	return o.enough.consume(r, o.in)
}

// keysOf returns the storage keys of buffered rows.
func (o *rowLocker) keysOf(rows []value.Value) [][]string {
	keys := make([][]string, len(o.Locks))
	for ; len(rows) > 0; rows = rows[len(o.slots):] {
		appendLockKeys(keys, o.LockRows, func(i int) value.Value { return rows[o.keys[i]] })
	}
	return keys
}

// emitFreeRows implements SKIP LOCKED, as lockIter does.
func (o *rowLocker) emitFreeRows(r *rowRun, wanted int64) error {
	s, width, size := &r.states[o.state], len(o.slots), int64(allRows)
	if o.Rereads {
		size = wanted
	}
	var tried triedRows
	for spare := moreSpareRows(0); ; size, spare = size+spare, moreSpareRows(spare) {
		if err := r.locking.ReadUnvalidated(func() error { return o.read(r, size) }); err != nil {
			return err
		}
		candidates := s.rows
		if tried.all != nil {
			tried.beginRead()
			candidates = nil
			for values := range slices.Chunk(s.rows, width) {
				if !tried.isRepeated(values) {
					candidates = append(candidates, values...)
				}
			}
		}
		free, err := r.locking.LockFreeRows(r.ctx, o.Locks, o.keysOf(candidates), int(min(wanted, s.count)))
		for i := 0; err == nil && i < len(free); i++ {
			r.restore(candidates[int(free[i])*width:], o.slots)
			err = o.emit(r)
		}
		wanted -= int64(len(free))
		if err != nil || wanted == 0 || s.count < size {
			return err
		}
		for values := range slices.Chunk(candidates, width) {
			tried.add(values)
		}
	}
}
