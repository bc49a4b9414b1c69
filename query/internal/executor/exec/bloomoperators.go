package exec

import (
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// keyExprs compiles the keys of a Bloom filter or a join.
func (c *compiler) keyExprs(list []*plan.Expr, l *layout) ([]expr, error) {
	out := make([]expr, len(list))
	for i, k := range list {
		var err error
		if out[i], err = c.expr(k, l); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// bloomBuild compiles an operator that passes its rows on unchanged and builds a Bloom filter of their keys. The filter is
// available when all rows have been read. If memory is short, there is none.
func (c *compiler) bloomBuild(s *plan.BloomBuild, need needs) (operator, layout, error) {
	in, l, err := c.rel(s.Input, need.with(s.Keys...))
	if err != nil {
		return nil, l, err
	}
	by, err := c.keyExprs(s.Keys, &l)
	return func(r *run) cursor {
		next := in(r)
		seen, over, full := bloomKeys{}, false, false
		var hashes []uint64
		return func() (*batch.Batch, error) {
			if over {
				return nil, nil
			}
			b, err := next()
			if err != nil {
				return nil, err
			}
			if b == nil {
				if over = true; full {
					return nil, nil
				}
				if r.bloomFilters == nil {
					r.bloomFilters = map[int]bloom{}
				}
				r.bloomFilters[s.N] = seen.filter()
				return nil, nil
			}
			if full {
				return b, nil
			}
			of, err := evalAll(by, r, b, b.SelectedRows())
			if err != nil {
				return nil, err
			}
			had := cap(seen.hashes)
			hashes = sharedHashes(hashes, of, nonNull(b.SelectedRows(), of...))
			seen.add(hashes)
			if more := int64(cap(seen.hashes) - had); more > 0 && r.reserve(8*more) != nil {
				seen, full = bloomKeys{}, true // no memory: the query works without the filter
			}
			return b, nil
		}
	}, l, err
}

// bloomProbe compiles an operator that drops rows whose keys are not in a Bloom filter. If there is no
// filter it returns all rows.
func (c *compiler) bloomProbe(s *plan.BloomProbe, need needs) (operator, layout, error) {
	in, l, err := c.rel(s.Input, need.with(s.Keys...))
	if err != nil {
		return nil, l, err
	}
	by, err := c.keyExprs(s.Keys, &l)
	return func(r *run) cursor {
		next := in(r)
		if s.At >= len(r.input.received) {
			return func() (*batch.Batch, error) { return nil, errMalformed }
		}
		code := r.input.received[s.At]
		if len(code) == 0 {
			return next
		}
		f, bad := readBloom(code)
		var hashes []uint64
		out := batch.Batch{Some: true}
		return func() (*batch.Batch, error) {
			if bad != nil {
				return nil, bad
			}
			b, err := next()
			if b == nil || err != nil {
				return nil, err
			}
			of, err := evalAll(by, r, b, b.SelectedRows())
			if err != nil {
				return nil, err
			}
			rows := nonNull(b.SelectedRows(), of...)
			hashes = sharedHashes(hashes, of, rows)
			out.Rows, out.Columns, out.Pick = b.Rows, b.Columns, f.selectRows(hashes, rows)
			return &out, nil
		}
	}, l, err
}

// selectRows returns the rows whose hashes may be in the filter.
func (f bloom) selectRows(hashes []uint64, rows []int32) []int32 {
	out := make([]int32, 0, len(rows))
	for n, i := range rows {
		if f.mayContain(hashes[n]) {
			out = append(out, i)
		}
	}
	return out
}
