package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// searchFunctions are the functions of strings that scans call for each row, as in lower(name) LIKE $1. For short strings they need no
// memory to speak of, and less time than apply takes to account for a call.
var searchFunctions = []string{"like", "ilike", "ascii ilike", "lower", "upper", "starts_with"}

// maxShortBytes bounds the arguments of such a call, and so its time: a batch takes some milliseconds at most.
const maxShortBytes = 256

// shortTexts compiles a call of one of searchFunctions, which leaves only long arguments to apply. It returns nil for other calls.
func (c *compiler) shortTexts(x *plan.Expr, args []expr) eval {
	if !slices.Contains(searchFunctions, x.Func.Name) || slices.ContainsFunc(args, func(a expr) bool { return a.kind != value.Text }) {
		return nil
	}
	to, k := c.addVector(), kindOf(x.Type)
	return func(r *run, b *batch.Batch, rows []int32) (*batch.Vector, error) {
		of, err := evalAll(args, r, b, rows)
		if err != nil {
			return nil, err
		}
		out, values := &r.scratch[to], make([]value.Value, len(args))
		out.Reset(k, b.Rows)
		for _, i := range rows {
			bytes := 0
			for j, v := range of {
				values[j] = v.Value(int(i))
				bytes += len(values[j].Text())
			}
			var v value.Value
			if bytes > maxShortBytes {
				if v, err = apply(r, x, values); err == nil {
					err = r.pollValues(v, values...)
				}
			} else if v, err = x.Func.CallContext(r.ctx, values); err == nil && k == value.Text {
				err = r.meter.add(r, v)
			}
			if err != nil {
				return nil, err
			}
			out.Set(int(i), v)
		}
		return out, r.poller.Err(callSteps * len(rows))
	}
}
