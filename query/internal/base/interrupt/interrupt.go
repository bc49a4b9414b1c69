package interrupt

import (
	"context"
	"slices"
)

// canceled is the panic that unwinds a computation.
type canceled struct{ err error }

// Check unwinds to Catch if ctx has ended. A nil context never ends.
func Check(ctx context.Context) {
	if ctx == nil {
		return
	}
	if err := ctx.Err(); err != nil {
		panic(canceled{err})
	}
}

// Catch ends the unwinding, and sets *err to the error of the context. It must be deferred directly. Other panics continue.
func Catch(err *error) {
	switch d := recover().(type) {
	case nil:
	case canceled:
		*err = d.err
	default:
		panic(d)
	}
}

// pollSteps is the work between two polls. A step is a few nanoseconds, such as reading a byte.
const pollSteps = 1 << 16

// A Poller counts work, and polls a context after every pollSteps. So a short computation never polls. The nil Poller and the zero
// Poller never stop. A Poller is not safe for concurrent use.
type Poller struct {
	ctx   context.Context //nolint:containedctx // it lives for one call
	steps int
}

// NewPoller returns a Poller for ctx.
func NewPoller(ctx context.Context) Poller { return Poller{ctx: ctx} }

// Spend counts steps, and calls Check if a poll is due.
func (p *Poller) Spend(steps int) {
	if p.due(steps) {
		Check(p.ctx)
	}
}

// Err counts steps, and returns the error of the context if a poll is due.
func (p *Poller) Err(steps int) error {
	if p.due(steps) && p.ctx != nil {
		return p.ctx.Err()
	}
	return nil
}

func (p *Poller) due(steps int) bool {
	if p == nil {
		return false
	}
	if p.steps += steps; p.steps < pollSteps {
		return false
	}
	p.steps = 0
	return true
}

// compareSteps is the price of a comparison, which may read long values.
const compareSteps = 256

// SortFunc is slices.SortFunc that stops when ctx ends. The order of list is then undefined.
func SortFunc[T any](ctx context.Context, list []T, compare func(a, b T) int) (err error) {
	defer Catch(&err)
	p := NewPoller(ctx)
	slices.SortFunc(list, func(a, b T) int {
		p.Spend(compareSteps)
		return compare(a, b)
	})
	return nil
}

// Expired is a context that has ended. A computation with it gives up at its first poll, so it only succeeds if it is short.
var Expired = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()
