package exec

import (
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// An excludingFunction is an aggregate, first_value, last_value or nth_value over frames with EXCLUDE. Such frames have a gap, so
// it reads each from its start.
type excludingFunction struct{ slidingAggregate }

func (f *excludingFunction) begin(p *partition) {
	f.frameTracker.begin(p)
	f.entering.begin(p)
}

func (f *excludingFunction) fill(out *batch.Vector, at, from, to int) error {
	if at == 0 { // a new batch
		f.sent = 0
	}
	compute := f.pickValue
	if f.Agg != nil {
		compute = f.aggregateFrame
	}
	for i := from; i < to; i++ {
		if err := f.moveTo(i); err != nil {
			return err
		}
		v, err := compute(i)
		if err != nil {
			return err
		}
		f.sent += int64(len(v.Text()))
		out.Set(at+i-from, v)
	}
	return nil
}

// eachRow calls visit for the rows in the frame of the current row, without the excluded ones, until it returns false or an
// error. It also accounts for the memory of the texts.
func (f *excludingFunction) eachRow(current int, visit func(row int) (more bool, err error)) error {
	own, err := f.row.peerGroup(current)
	for i, more := f.frameStart, true; err == nil && more && i < f.frameEnd; i++ {
		var group int64
		if group, err = f.entering.peerGroup(i); err == nil && !f.Frame.Excludes(i == current, group == own) {
			more, err = visit(i)
		}
		if err == nil {
			err = f.account(f.texts + f.sent)
		}
	}
	return err
}

// aggregateFrame computes the aggregate anew from the rows in the frame of the current row, without the excluded ones.
func (f *excludingFunction) aggregateFrame(current int) (value.Value, error) {
	state := f.window.r.beginAggregate(f.Agg)
	f.texts = 0
	err := f.eachRow(current, func(row int) (bool, error) {
		counts, err := f.readArgs(&f.entering, row)
		if err != nil || !counts {
			return true, err
		}
		for i := 0; f.Agg.Gathers() && i < len(f.args); i++ {
			f.texts += int64(len(f.args[i].Text()))
		}
		return true, state.Add(f.args)
	})
	if err != nil {
		return value.Value{}, err
	}
	return state.Result()
}

// pickValue computes first_value, last_value or nth_value.
func (f *excludingFunction) pickValue(current int) (value.Value, error) {
	operands, left, picked := f.frameTracker.args, int64(1), -1
	if f.Name == "nth_value" {
		at, err := f.row.row(current)
		if err != nil {
			return value.Value{}, err
		}
		n := operands[1].valueAt(&f.row, at)
		if left = n.Int(); n.IsNull() {
			return n, nil
		} else if left <= 0 {
			return n, sqlstate.New(sqlstate.InvalidNthValue, "argument of nth_value must be greater than zero")
		}
	}
	err := f.eachRow(current, func(row int) (bool, error) {
		if left--; left <= 0 {
			picked = row
		}
		return left > 0 || f.Name == "last_value", nil
	})
	if err != nil || picked < 0 {
		return value.Value{}, err
	}
	at, err := f.entering.row(picked)
	if err != nil {
		return value.Value{}, err
	}
	return operands[0].valueAt(&f.entering, at), nil
}
