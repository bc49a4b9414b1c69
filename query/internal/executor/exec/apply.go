package exec

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// apply computes a scalar operator or call for one row. It reserves the memory for that first, and counts the text that it builds.
func apply(r *run, x *plan.Expr, args []value.Value) (v value.Value, err error) {
	expected, input := x.ExpectedBytes(args), 0
	for i := range args {
		input += len(args[i].Text())
	}
	if r.meter != nil {
		err = r.meter.expect(r, expected)
	} else if expected >= holdUnit {
		var held int64
		err = r.hold(&held, expected)
		defer func() { _ = r.hold(&held, 0) }() // shrinking cannot fail
	}
	switch {
	case err != nil:
		return v, err
	case max(expected, int64(input)) >= minAbandonedBytes && canAbandon(x):
		v, err = applyUntilCanceled(r, x, slices.Clone(args), expected+int64(input))
	case plan.ParsesTime(x):
		v, err = plan.ParseAt(x, args, r.input.Now)
	default:
		v, err = x.ApplyContext(r.ctx, args)
	}
	if err != nil {
		return v, err
	}
	return v, r.meter.add(r, v)
}

// minAbandonedBytes is the size from which one pass over a value may take a noticeable time, and much more than to start a goroutine.
const minAbandonedBytes = 256 << 10

// canAbandon reports whether an operator uses nothing but its arguments, so that it may outlive its statement.
func canAbandon(x *plan.Expr) bool {
	return x.Op == plan.Cast || x.Op == plan.Assign || x.Op == plan.Call && !x.Func.Local && !x.Func.Volatile
}

// applyUntilCanceled returns when the operator has ended, or the statement. Only functions whose time is not linear poll the context.
func applyUntilCanceled(r *run, x *plan.Expr, args []value.Value, bytes int64) (value.Value, error) {
	ctx := r.ctx
	return UntilCanceled(ctx, r.input.Memory, bytes, func() (value.Value, error) { return x.ApplyContext(ctx, args) })
}

// UntilCanceled returns the result of work that does not poll ctx, or the error of ctx if that ends first. The work then finishes in
// the background, so it must share no state with its statement. Until then its memory, of that many bytes, counts in m, which may be
// nil.
func UntilCanceled[T any](ctx context.Context, m *Memory, bytes int64, work func() (T, error)) (none T, _ error) {
	if err := ctx.Err(); err != nil {
		return none, err
	}
	var result struct {
		v        T
		err      error
		panicked any
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() { result.panicked = recover() }()
		result.v, result.err = work()
	}()
	select {
	case <-done:
		if result.panicked != nil {
			panic(result.panicked) // on the statement's goroutine it ends only the statement
		}
		return result.v, result.err
	case <-ctx.Done():
	}
	if m != nil {
		m.values.Add(bytes)
		go func() {
			<-done
			m.values.Add(-bytes)
		}()
	}
	return none, ctx.Err()
}
