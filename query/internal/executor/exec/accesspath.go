package exec

import (
	"errors"
	"slices"
	"sync"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// An accessPath finds the spans of a table that can have rows for which a condition is true. It uses the ranges of the primary key, or
// the keys of a unique index.
type accessPath struct {
	keyRanges
	// index has the keys of a unique index that finds the rows. It is nil if the primary key is enough.
	index *keyRanges
	// allBuckets returns the key ranges of all buckets. It is nil if the condition narrows them down.
	allBuckets func() []span
	// search finds the rows within the key ranges by inverted indexes. It may be nil.
	search *tokenSearch
	// stopsEarly is true if the scan may need only the first rows of each range: see keyOrder.
	stopsEarly bool
}

// accessPath compiles the access path of a scan. cond may be nil.
func (c *compiler) accessPath(s *plan.Scan, cond *plan.Expr) (_ *accessPath, err error) {
	var conds []*plan.Expr
	if cond != nil {
		conds = plan.Conjuncts(cond)
	}
	t, a := s.Table, new(accessPath)
	if a.search, err = c.tokenSearch(s); err != nil {
		return nil, err
	}
	if a.keyRanges, err = c.keyRanges(t, plan.RangesOf(s, t.Key, conds, c.isFixed), &layout{}); err != nil {
		return nil, err
	}
	needsNoRow := func(x *plan.Expr) bool { return !plan.ExprColumns(x).Intersects(plan.OutputSet(s)) }
	a.isGuarded = guardsKeys(conds, needsNoRow)
	if len(a.Values) == 0 {
		a.allBuckets = sync.OnceValue(func() []span {
			list := make([]span, t.Group.Buckets)
			for b := range list {
				start, end := t.Span(b)
				list[b] = span{start, end, b}
			}
			return list
		})
	}
	if a.AreKeys() {
		return a, nil
	}
	if x, keys := plan.UniqueKeysOf(s, conds, c.isFixed); x != nil {
		index, err := c.keyRanges(t.EntriesOf(x), keys, &layout{})
		index.isGuarded = a.isGuarded
		a.index = &index
		return a, err
	}
	return a, nil
}

// isFixed reports whether an expression is not volatile, and has no other columns than outer ones.
func (c *compiler) isFixed(x *plan.Expr) bool {
	if x.Op == plan.Constant || x.Op == plan.Param {
		return true
	}
	fixed := x.Sub == nil && !plan.IsVolatile(x)
	x.ReferencedColumns(func(id plan.ID) { fixed = fixed && c.outer.index(id) >= 0 })
	return fixed
}

// spans returns the key ranges that can have matching rows, in key order and without duplicates. If the run is for one
// bucket, it returns those of that bucket. It may read a unique index. The result may use buffer. If r.input.points is set,
// it takes the ranges from there instead.
func (a *accessPath) spans(r *run, buffer []span) ([]span, error) {
	if r.input.points != nil {
		return spansInBucket(r.input.points, r.input.Bucket), nil
	}
	if a.index != nil && r.input.Bucket < 0 {
		entries, err := a.index.spans(r, buffer)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(entries, func(s span) bool { return !s.isKey() }) {
			rows, err := a.followEntries(r, entries)
			return mergeSpans(rows), err
		}
	}
	if a.allBuckets != nil {
		return spansInBucket(a.allBuckets(), r.input.Bucket), nil
	}
	return a.keyRanges.spans(r, buffer)
}

// spans returns the spans of ranges whose values need no row.
func (k *keyRanges) spans(r *run, buffer []span) ([]span, error) {
	b := spanBuilder{keyRanges: k, r: r, located: buffer}
	if err := b.add(&oneRow, batch.All(1)); err != nil {
		isKept := slices.ContainsFunc(r.input.failures, func(kept error) bool { return errors.Is(err, kept) })
		if (len(k.Ranges) == 1 && !k.isGuarded && !isKept) || !isDataError(err) {
			return nil, err
		}
		b.addAll() // the filter reports the error if a row gets past the guard, or to that branch of its OR
	}
	return b.finish()
}

// followEntries reads entries of the unique index, and replaces their spans by those of the rows that they point to.
func (a *accessPath) followEntries(r *run, entries []span) (rows []span, err error) {
	rows = entries[:0]
	for i, prefetched := 0, 0; i < len(entries); i++ {
		if i >= prefetched {
			n, err := r.prefetchKeys(entries[i:], len(entries))
			if prefetched = i + n; err != nil {
				return nil, err
			}
		}
		var row string
		var bad error
		_, err := r.input.Source.Open(r.ctx, entries[i].start, entries[i].end)(func(_ string, data []byte) bool {
			row, bad = a.table.Owner(string(data))
			return true
		})
		if err = errors.Join(err, bad, r.ctx.Err()); err != nil {
			return nil, err
		}
		if row != "" {
			rows = append(rows, span{row, row + "\x00", catalog.BucketOfKey(row)})
		}
	}
	return rows, nil
}
