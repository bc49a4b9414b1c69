package exec

import (
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A frameTracker finds the frames of consecutive rows. Neither bound ever moves back.
type frameTracker struct {
	*compiledWindowFunction
	row                  partitionView // the current row
	start, end           frameBound
	rows                 int // rows in the partition
	frameStart, frameEnd int // the frame is [frameStart, frameEnd)
}

// A frameBound is the start of a frame, or its end, which is exclusive.
type frameBound struct {
	*plan.Bound
	offset   value.Value // offset, if there is one
	count    int64       // the offset in rows or groups; negative: PRECEDING
	after    int         // 1 for the end of a frame, which includes the row at the bound; 0 for the start
	view     partitionView
	position int
}

// newFrameTracker returns a tracker of the function's frames, with their offsets evaluated.
func (f *compiledWindowFunction) newFrameTracker(r *run) (frameTracker, error) {
	c := frameTracker{compiledWindowFunction: f}
	c.start, c.end = frameBound{Bound: &f.Frame.Start}, frameBound{Bound: &f.Frame.End, after: 1}
	err := c.start.evalOffset(r, f.start, f.Frame.Unit, "starting")
	if err == nil {
		err = c.end.evalOffset(r, f.end, f.Frame.Unit, "ending")
	}
	return c, err
}

// evalOffset evaluates by, and sets the bound's offset and, for ROWS and GROUPS, its count. It refuses null and a
// negative count; name is "starting" or "ending", for these errors.
func (e *frameBound) evalOffset(r *run, by expr, unit plan.Unit, name string) error {
	if by.eval == nil {
		return nil
	}
	v, err := by.eval(r, &oneRow, batch.All(1))
	if err != nil {
		return err
	}
	if e.offset = v.Value(0); e.offset.IsNull() {
		return sqlstate.New(sqlstate.NullNotAllowed, "frame %s offset must not be null", name)
	}
	if unit == plan.Range {
		return nil
	}
	if e.count = min(e.offset.Int(), 1<<40); e.count < 0 {
		return sqlstate.New(sqlstate.InvalidFrameSize, "frame %s offset must not be negative", name)
	}
	if e.Before {
		e.count = -e.count
	}
	return nil
}

// begin resets the frame to the start of a partition.
func (f *frameTracker) begin(p *partition) {
	f.rows, f.frameStart, f.frameEnd = p.rows, 0, 0
	for _, v := range []*partitionView{&f.row, &f.start.view, &f.end.view} {
		v.begin(p)
	}
	if f.start.position, f.end.position = 0, 0; f.end.Open {
		f.end.position = p.rows
	}
}

// moveTo sets frameStart and frameEnd for a row. Rows must come in ascending order.
func (f *frameTracker) moveTo(row int) error {
	if err := f.advanceBound(&f.start, row); err != nil {
		return err
	}
	err := f.advanceBound(&f.end, row)
	f.frameStart, f.frameEnd = f.start.position, f.end.position
	return err
}

// advanceBound moves a bound of the frame to its position for the current row. Bounds only move forward, so each
// partition is read once.
func (f *frameTracker) advanceBound(e *frameBound, row int) error {
	switch {
	case e.Open:
		return nil
	case f.Frame.Unit == plan.Rows:
		e.position = int(min(max(int64(row+e.after)+e.count, 0), int64(f.rows)))
		return nil
	case f.Frame.Unit == plan.Range && e.By != nil:
		return f.advanceByOffset(e, row)
	}
	group, err := f.row.peerGroup(row)
	if err != nil {
		return err
	}
	for group += e.count + int64(e.after); e.position < f.rows; e.position++ {
		if g, err := e.view.peerGroup(e.position); err != nil || g >= group {
			return err
		}
	}
	return nil
}

// advanceByOffset moves a bound of RANGE with an offset, by the distance of the sort key.
func (f *frameTracker) advanceByOffset(e *frameBound, row int) error {
	at, err := f.row.row(row)
	if err != nil {
		return err
	}
	key := f.key.valueAt(&f.row, at)
	if !key.IsNull() {
		if key, err = f.Frame.OffsetKey(e.Bound, f.desc, key, e.offset); err != nil {
			return err
		}
	}
	for ; e.position < f.rows; e.position++ {
		at, err := e.view.row(e.position)
		if err != nil {
			return err
		}
		if c := f.compare(f.key.valueAt(&e.view, at), key); c > 0 || c == 0 && e.after == 0 {
			return nil
		}
	}
	return nil
}

// compare compares two sort keys in the order of the rows.
func (f *frameTracker) compare(a, b value.Value) int {
	if a.IsNull() || b.IsNull() {
		switch {
		case a.IsNull() == b.IsNull():
			return 0
		case a.IsNull() == f.nullsFirst:
			return -1
		}
		return 1
	}
	c := value.Compare(a, b)
	if f.desc {
		return -c
	}
	return c
}
