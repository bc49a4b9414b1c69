package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// stableResults has the latest result of each call with function.UserCall.Once that a command has made.
type stableResults map[*function.UserCall]stableResult

type stableResult struct {
	args  []value.Value // they vary in the stages of a change, which get the row as parameters
	value value.Value
}

// callOnce is callForValue for a call with function.UserCall.Once. The function runs when a row first needs it.
func (c *command) callOnce(ctx context.Context, call *function.UserCall, args []value.Value) (value.Value, error) {
	if r, ok := c.stable[call]; ok && slices.Equal(r.args, args) {
		return r.value, nil
	}
	v, err := c.callForValue(ctx, call, args)
	if err != nil {
		return v, err
	}
	if c.stable == nil {
		c.stable = stableResults{}
	}
	c.stable[call] = stableResult{slices.Clone(args), v}
	return v, nil
}
