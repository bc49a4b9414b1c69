package exec

import (
	"context"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A probeOp is the part of a plan.Probe that its lookup join computes for the left rows.
type probeOp struct {
	id     plan.ID
	ranges keyRanges
	// queries replaces ranges for a search of inverted indexes. It may be nil.
	queries tokenQuery
}

// probeOps compiles the probes of a lookup join whose left rows have a layout.
func (c *compiler) probeOps(probes []*plan.Probe, left *layout) (list []probeOp, err error) {
	list = make([]probeOp, len(probes))
	for i, p := range probes {
		if list[i].id = p.ID; p.Search != nil {
			list[i].queries, err = c.tokenQuery(p.Search, left)
		} else {
			list[i].ranges, err = c.keyRanges(p.Scan.Table, plan.RangesOfProbe(p), left)
		}
		if err != nil {
			return nil, err
		}
	}
	return list, nil
}

// A probeInput collects what a probe reads for a batch of a lookup join.
type probeInput struct {
	*probeOp
	spans   spanBuilder
	encoded []string // queries
}

// beginProbes returns an empty input for each probe, nil if there are none.
func beginProbes(probes []probeOp, r *run) (list []probeInput) {
	for i := range probes {
		list = append(list, probeInput{probeOp: &probes[i], spans: spanBuilder{keyRanges: &probes[i].ranges, r: r, located: []span{}}})
	}
	return list
}

// add adds the ranges or the queries of some left rows.
func (p *probeInput) add(b *batch.Batch) {
	if p.queries != nil {
		for _, q := range p.queries(p.spans.r, b, b.SelectedRows()) {
			p.encoded = append(p.encoded, string(q.Append(nil)))
		}
	} else if p.spans.add(b, b.SelectedRows()) != nil {
		p.spans.addAll() // other conditions may keep the join from that bound, and otherwise it reports the error
	}
}

// narrow changes the input of the probe's fragment so that it reads what was collected.
func (p *probeInput) narrow(in *Input) (err error) {
	if p.queries == nil {
		in.points, err = p.spans.finish()
		return err
	}
	slices.Sort(p.encoded)
	p.encoded = slices.Compact(p.encoded)
	in.dropGiven()
	in.Params = append(in.Params, value.NewBytes(strings.Join(p.encoded, "")))
	in.points = nil
	return nil
}

// A probeKey is the key of a probeInput in a context.
type probeKey plan.ID

// withProbes returns the context for the right side of a lookup join. It reaches the probes through any nested runs.
func withProbes(ctx context.Context, probes []probeInput) context.Context {
	for i := range probes {
		ctx = context.WithValue(ctx, probeKey(probes[i].id), &probes[i]) //nolint:fatcontext // a join has a few probes
	}
	return ctx
}

// probe compiles an operator that reads the rows that the current batch of a lookup join can match.
func (c *compiler) probe(p *plan.Probe, need needs) (operator, layout, error) {
	result := neededOutputs(p, need)
	program, err := c.nested(p.Input, result)
	if err != nil {
		return nil, layout{}, err
	}
	return func(r *run) cursor {
		return lazyCursor(func() (cursor, error) {
			collected, ok := r.ctx.Value(probeKey(p.ID)).(*probeInput)
			if !ok {
				return nil, sqlstate.New(sqlstate.InternalError, "a probe runs outside of its lookup join")
			}
			in := *r.input
			if err := collected.narrow(&in); err != nil {
				return nil, err
			}
			return new(nestedRun).begin(program, r, &in), nil
		})
	}, layout{result, program.kinds}, nil
}
