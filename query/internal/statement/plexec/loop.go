package plexec

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// loop runs the body of a loop as long as continues returns true. It handles its own EXIT and CONTINUE, and returns
// other jumps.
func (f *frame) loop(ctx context.Context, s *plpgsql.Loop, continues func() (bool, error)) (jump, error) {
	for {
		if err := checkCanceled(ctx); err != nil {
			return jump{}, err
		}
		if more, err := continues(); err != nil || !more {
			return jump{}, err
		}
		j, err := f.runAll(ctx, s.Body)
		switch own := j.label == "" || j.label == s.Label; {
		case err != nil || j.kind == jumpReturn || j.kind != noJump && !own:
			return j, err
		case j.kind == jumpExit:
			return jump{}, nil
		}
	}
}

// loopAndSetFound is loop for FOR and FOREACH, which then set FOUND to whether their body has run.
func (f *frame) loopAndSetFound(ctx context.Context, s *plpgsql.Loop, continues func() (bool, error)) (jump, error) {
	found := false
	j, err := f.loop(ctx, s, func() (bool, error) {
		more, err := continues()
		found = found || more
		return more, err
	})
	if err == nil {
		f.setFound(found)
	}
	return j, err
}

// runForRange runs FOR over a range of integers.
func (f *frame) runForRange(ctx context.Context, s *plpgsql.ForRange) (jump, error) {
	numbers := [3]int64{2: 1}
	for i, e := range []*plpgsql.Expr{s.From, s.To, s.Step} {
		if e == nil {
			continue
		}
		v, err := f.evalAs(ctx, e, value.Int4)
		if err == nil && v.IsNull() {
			err = sqlstate.New(sqlstate.NullNotAllowed, "the bounds and the step of a FOR loop cannot be null")
		}
		if err != nil {
			return jump{}, err
		}
		numbers[i] = v.Int()
	}
	next, last, step := numbers[0], numbers[1], numbers[2]
	if step <= 0 {
		return jump{}, sqlstate.New(sqlstate.InvalidParameterValue, "BY value of FOR loop must be greater than zero")
	}
	if s.Reverse {
		step = -step
	}
	counter := &f.variables[s.Variable.Index]
	*counter = nullOf(value.Type{Kind: value.Int4})
	return f.loopAndSetFound(ctx, &s.Loop, func() (bool, error) {
		if !s.Reverse && next > last || s.Reverse && next < last {
			return false, nil
		}
		counter.Value, next = value.NewInt(value.Int4, next), next+step
		return true, nil
	})
}

// runForRows runs FOR over the rows of a query.
func (f *frame) runForRows(ctx context.Context, s *plpgsql.ForRows) (jump, error) {
	r, err := f.queryForRows(ctx, s.Query)
	if err != nil {
		return jump{}, err
	}
	defer r.close()
	return f.loopOverRows(ctx, &s.Loop, s.Targets, r.Columns, cursorReader(ctx, r, firstLoopRows, loopRows))
}

// loopOverRows runs a loop with its targets set to each row that next returns. Without rows the targets become null.
func (f *frame) loopOverRows(ctx context.Context, s *plpgsql.Loop, targets []plpgsql.Target, columns []plan.Output, next func() ([]value.Value, error)) (jump, error) {
	first := true
	return f.loopAndSetFound(ctx, s, func() (bool, error) {
		row, err := next()
		if err == nil && (row != nil || first) {
			err = f.store(ctx, targets, newRecord(columns, row))
		}
		first = false
		return row != nil, err
	})
}

// runForEach runs FOREACH over the elements or the slices of an array, in the order in which they are stored.
func (f *frame) runForEach(ctx context.Context, s *plpgsql.ForEach) (jump, error) {
	array, err := f.eval(ctx, s.Array)
	if err == nil {
		err = f.checkForEach(s, array)
	}
	if err != nil {
		return jump{}, err
	}
	items, dimensions := array.Value.ReadElements(), array.Value.Dimensions()
	dimensions, size := dimensions[len(dimensions)-s.Slice:], 1
	for _, d := range dimensions {
		size *= d.Length
	}
	return f.loopAndSetFound(ctx, &s.Loop, func() (bool, error) {
		if items.Len() == 0 {
			return false, nil
		}
		item := TypedValue{items.Next(), array.Type.ElementType()}
		if s.Slice > 0 {
			var slice value.ArrayBuilder
			err := slice.Add(item.Value)
			for err == nil && slice.Len() < size {
				err = slice.Add(items.Next())
			}
			if item = (TypedValue{slice.Array(dimensions...), array.Type}); err != nil {
				return false, err
			}
		}
		if len(s.Targets) == 1 {
			return true, f.assign(ctx, s.Targets[0], item)
		}
		row, err := recordOf(item)
		if err == nil {
			err = f.store(ctx, s.Targets, row)
		}
		return true, err
	})
}

// checkForEach returns an error unless FOREACH can iterate over a value with its target.
func (f *frame) checkForEach(s *plpgsql.ForEach, array TypedValue) error {
	target, _ := f.valueOf(s.Targets[0]) // the assignment reports an error
	switch {
	case array.Value.IsNull():
		return sqlstate.New(sqlstate.NullNotAllowed, "FOREACH expression must not be null")
	case array.Type.Kind != value.Array:
		return sqlstate.New(sqlstate.DatatypeMismatch, "FOREACH expression must yield an array, not type %s", system.NameOf(array.Type))
	case s.Slice > len(array.Value.Dimensions()):
		return sqlstate.New(sqlstate.ArraySubscriptError, "slice dimension (%d) is out of the valid range 0..%d", s.Slice, len(array.Value.Dimensions()))
	case s.Slice > 0 && target.Type.Kind != value.Array:
		return sqlstate.New(sqlstate.DatatypeMismatch, "FOREACH ... SLICE loop variable must be of an array type")
	case s.Slice == 0 && target.Type.Kind == value.Array:
		return sqlstate.New(sqlstate.DatatypeMismatch, "FOREACH loop variable must not be of an array type")
	}
	return nil
}
