package exec

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// RunAgain runs a program several times in one run, as an operator does that restarts its input.
func (p *Program) RunAgain(ctx context.Context, in *Input, times int, visit func(time int, b *batch.Batch)) error {
	r := p.newRun()
	if r.ownInput = *in; in.Memory != nil || in.MemoryBytes != 0 {
		r.budget = newBudget(in)
		r.ownInput.budget = &r.budget
	}
	defer p.recycle(p.initRun(ctx, r, &r.ownInput, nil))
	for time := range times {
		for next := p.root(r); ; {
			b, err := next()
			if err != nil {
				return err
			}
			if b == nil {
				break
			}
			visit(time, b)
		}
	}
	return nil
}
