package plan_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

func TestCallsWithOtherResultTypesDiffer(t *testing.T) {
	call := func(second value.Kind) *plan.Expr {
		user := &function.UserCall{Key: "public\x00f\x00", Immutable: true, Columns: []value.Type{{Kind: value.Int4}, {Kind: second}}}
		return &plan.Expr{Op: plan.Call, Type: user.Columns[0], Func: user.Scalar(nil)}
	}
	require.True(t, call(value.Text).Same(call(value.Text)))
	require.False(t, call(value.Text).Same(call(value.Date)))
}
