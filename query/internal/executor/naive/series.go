package naive

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// projectSet returns each input row once for each value of its longest set-returning function, with the ordinal and the value
// of each function appended. Shorter functions are padded with nulls.
func (e *evaluator) projectSet(r *plan.ProjectSet) (out [][]value.Value, err error) {
	in, err := e.rows(r.Input)
	if err != nil {
		return nil, err
	}
	ids := r.Input.Outputs()
	for _, values := range in {
		e.setFrame(ids, values)
		lists, longest := make([][]value.Value, len(r.Runs)), 0
		for i := range r.Runs {
			if lists[i], err = e.setFunction(&r.Runs[i]); err != nil {
				return nil, err
			}
			longest = max(longest, len(lists[i]))
		}
		for n := range longest {
			row := append(slices.Clip(values), value.NewInt(value.Int8, int64(n+1)))
			for _, l := range lists {
				if n < len(l) {
					row = append(row, l[n])
				} else {
					row = append(row, null)
				}
			}
			out = append(out, row)
		}
	}
	return out, nil
}

// setFunction returns all values of a set-returning function for the current row: the elements of an array or a JSON array,
// or a series. It returns none if an argument is null.
func (e *evaluator) setFunction(r *plan.SetFunction) (list []value.Value, err error) {
	var args []value.Value
	for _, x := range r.Exprs() {
		v, err := e.eval(x)
		if err != nil || v.IsNull() {
			return nil, err
		}
		args = append(args, v)
	}
	if r.List != nil && (args[0].Kind() == value.JSON || args[0].Kind() == value.JSONB) {
		return function.DocumentElements(args[0])
	}
	if r.List != nil {
		return args[0].Elements(), nil
	}
	if err := function.CheckSeries(args); err != nil {
		return nil, err
	}
	by := value.NewInt(value.Int4, 1)
	if r.By != nil {
		by = args[2]
	}
	if !r.Type.Kind.Day() {
		if by, err = value.Cast(by, r.Type); err != nil {
			return nil, err
		}
	}
	back, err := value.Negate(by)
	if err != nil {
		return nil, err
	}
	up := value.Compare(by, back)
	if up == 0 {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "step size cannot equal zero")
	}
	for v := args[0]; value.Compare(v, args[1])*up <= 0; {
		list = append(list, v)
		if e.in.Limit > 0 && len(list) > e.in.Limit {
			return nil, sqlstate.New(sqlstate.ProgramLimit, "a series has more than %d rows", e.in.Limit)
		}
		if v.Kind() == value.TimestampTZ {
			v, err = value.AddIn(v, by.Period(), r.Zone)
		} else {
			v, err = value.Calculate(value.Add, v, by)
		}
		if err != nil { // past the last integer
			break
		}
	}
	return list, nil
}
