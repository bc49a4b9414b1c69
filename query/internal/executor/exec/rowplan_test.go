package exec

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// noRanges is the source of a plan that reads no table.
type noRanges struct{ rangeSource }

func (noRanges) Row(context.Context, string, Projection) ([]byte, bool, error) {
	return nil, false, nil
}

// Lateral joins multiply rows without reading any. These count against the budget too, or nothing would bound the time and the memory of a run.
func TestComputedRowsSpendTheBudget(t *testing.T) {
	values := func(id plan.ID) *plan.Values {
		row := []*plan.Expr{{Op: plan.Constant, Type: value.Type{Kind: value.Int4}, Value: value.NewInt(value.Int4, 1)}}
		return &plan.Values{Columns: []plan.ID{id}, Rows: slices.Repeat([][]*plan.Expr{row}, 32)}
	}
	run := func(r plan.Rel) ([][]value.Value, error) {
		return CompileRows(r, []plan.ID{1}).Run(t.Context(), &Input{}, noRanges{})
	}
	pairs := &plan.Join{Left: values(1), Right: values(2), Lateral: true}
	rows, err := run(pairs)
	require.NoError(t, err)
	require.Len(t, rows, 32*32)
	_, err = run(&plan.Join{Left: pairs, Right: values(3), Lateral: true})
	require.ErrorIs(t, err, ErrNeedsProgram)
}
