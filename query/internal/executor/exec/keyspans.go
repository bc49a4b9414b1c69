package exec

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// A span is a range of keys in one bucket, end excluded.
type span struct {
	start, end string
	bucket     int
}

// maxPoints bounds the combinations of the values of several columns that get a span each. A column whose values would exceed it is not
// used to find rows.
const maxPoints = 1 << 12

// keyRanges are the compiled ranges of the key of a table or an index. A scan computes their spans once, and a lookup for each left row.
type keyRanges struct {
	*plan.KeyRanges
	table  *catalog.Table
	values []expr
	// hashed is true if values for columns of the key can select a bucket.
	hashed bool
	// isGuarded is the result of guardsKeys for the condition of a scan.
	isGuarded bool
	// first is the span of an index in its first bucket, which most have alone. A table keeps its own spans.
	first span
}

// bucketSpan returns the span of the table in a bucket.
func (k *keyRanges) bucketSpan(bucket int) (start, end string) {
	if bucket == 0 && k.first.start != "" {
		return k.first.start, k.first.end
	}
	return k.table.Span(bucket)
}

// keyRanges compiles ranges whose values are computed for rows with a layout.
func (c *compiler) keyRanges(t *catalog.Table, ranges *plan.KeyRanges, l *layout) (k keyRanges, err error) {
	k = newKeyRanges(t, ranges)
	k.values, err = c.keyExprs(ranges.Values, l)
	return k, err
}

// newKeyRanges returns ranges without their values.
func newKeyRanges(t *catalog.Table, ranges *plan.KeyRanges) keyRanges {
	hashed := t.Group.Method == catalog.Hash && !slices.ContainsFunc(t.Shard, func(i int) bool { return !slices.Contains(t.Key, i) })
	return keyRanges{KeyRanges: ranges, table: t, hashed: hashed}
}

// A spanBuilder collects the spans of keyRanges.
type spanBuilder struct {
	*keyRanges
	r *run
	// located are the spans whose bucket is known. everywhere are those of the first bucket that all others have too.
	located, everywhere []span
	row                 int           // of r.bounds
	scalars             []value.Value // the values instead of r.bounds, unless it is nil
	keys                *arena        // for the ends of the spans; may be nil
	whole               span          // the table in the bucket of the last span
	canceled            error         // of the context, if spans are missing because of it
}

// add adds the spans for some rows of a batch. It adds none if it returns an error.
func (b *spanBuilder) add(in *batch.Batch, rows []int32) (err error) {
	r := b.r
	bounds, err := appendEvaluated(r.bounds[:0], b.values, r, in, rows)
	if err != nil {
		return err
	}
	r.bounds = bounds
	for _, i := range rows {
		b.row = int(i)
		b.addRow()
	}
	clear(r.bounds)
	return nil
}

// addRow adds the spans for the current values.
func (b *spanBuilder) addRow() {
	if len(b.r.values) < len(b.table.Columns) {
		b.r.values = make([]value.Value, len(b.table.Columns))
	}
	for n := range b.Ranges {
		k := &b.Ranges[n]
		if !slices.ContainsFunc(k.Guards, func(g *plan.KeyBound) bool { return !isTrueValue(b.valueOf(g)) }) {
			b.enumerate(k, keyPrefix{combinations: 1, located: b.hashed})
		}
	}
}

// addAll adds the whole table.
func (b *spanBuilder) addAll() {
	b.emit(&plan.KeyRange{Columns: make([]plan.KeyColumn, 1)}, keyPrefix{})
}

func (b *spanBuilder) valueOf(bound *plan.KeyBound) value.Value {
	if b.scalars != nil {
		return b.scalars[bound.N]
	}
	return b.r.bounds[bound.N].Value(b.row)
}

// A keyPrefix is the state of the enumeration of a range. run.values has the values chosen so far.
type keyPrefix struct {
	next         int  // the position in the key to go on with
	fixed        int  // leading columns that have a value
	combinations int  // of the values of the columns before next
	located      bool // no column of the shard key before next lacks a value
	hasNull      bool
}

// enumerate adds a span for each combination of the values of the remaining columns of a range.
func (b *spanBuilder) enumerate(k *plan.KeyRange, p keyPrefix) {
	for p.next < len(k.Columns) {
		c, column, extends := &k.Columns[p.next], b.table.Key[p.next], p.fixed == p.next
		selects, n := p.located && !c.Repeated && slices.Contains(b.table.Shard, column), 0
		if p.next++; extends || selects {
			n = b.countPoints(c)
		}
		switch {
		case c.Repeated && extends:
			p.fixed++
		case c.Points == nil || !extends && !selects || n > 1 && p.combinations > 1 && n*p.combinations > maxPoints:
			p.located = p.located && !selects
		default:
			if p.combinations *= n; extends {
				p.fixed++
			}
			b.enumeratePoints(k, p, selects)
			return
		}
	}
	b.emit(k, p)
}

// countPoints returns how many values a column has.
func (b *spanBuilder) countPoints(c *plan.KeyColumn) (n int) {
	for _, point := range c.Points {
		if !point.InArray {
			n++
		} else if array := b.valueOf(point); !array.IsNull() {
			n += array.ElementCount()
		}
	}
	return n
}

// enumeratePoints goes on with each value of the column before p.next. selects is true if it is part of the shard key.
func (b *spanBuilder) enumeratePoints(k *plan.KeyRange, p keyPrefix, selects bool) {
	c, column := &k.Columns[p.next-1], b.table.Key[p.next-1]
	with := func(v value.Value, nulls bool) {
		if v.IsNull() && !nulls || p.fixed == p.next && !b.isWithin(v, c.Limits) {
			return
		}
		p := p
		if b.r.values[column] = v; v.IsNull() { // such an entry of a unique index is in the bucket of its row, and ends in its key
			p.hasNull, p.located = true, p.located && !selects
		}
		b.enumerate(k, p)
	}
	for _, point := range c.Points {
		if !point.InArray {
			with(b.valueOf(point), point.Nulls)
			continue
		}
		for elements := b.valueOf(point).ReadElements(); elements.Len() > 0; {
			if elements.Len()%batch.Size == 0 {
				b.canceled = b.r.ctx.Err()
			}
			if b.canceled != nil {
				return
			}
			with(elements.Next(), false)
		}
	}
}

// isWithin reports whether a value satisfies the limits of its column.
func (b *spanBuilder) isWithin(v value.Value, limits []*plan.KeyBound) bool {
	for _, limit := range limits {
		order := 0
		switch other := b.valueOf(limit); {
		case !v.IsNull() && !other.IsNull():
			order = value.Compare(v, other)
		case !limit.Nulls:
			return false
		case !other.IsNull():
			order = 1
		case !v.IsNull():
			order = -1
		}
		if !limit.Test.Holds(order) {
			return false
		}
	}
	return true
}

// emit adds the span of the keys with a prefix.
func (b *spanBuilder) emit(k *plan.KeyRange, p keyPrefix) {
	t, only := b.table, b.r.input.Bucket
	bucket, list := max(only, 0), &b.located
	if p.located {
		if bucket = t.Bucket(b.r.values); only >= 0 && bucket != only {
			return
		}
	} else if only < 0 && t.Group.Buckets > 1 {
		list = &b.everywhere
	}
	if b.whole.start == "" || b.whole.bucket != bucket {
		b.whole.start, b.whole.end = b.bucketSpan(bucket)
		b.whole.bucket = bucket
	}
	var buffer [128]byte
	prefix := append(buffer[:0], b.whole.start...)
	for _, column := range t.Key[:p.fixed] {
		prefix = row.AppendKey(prefix, b.r.values[column])
	}
	s := b.whole
	switch {
	case p.fixed == len(t.Key) && !p.hasNull: // one row at most
		s.end = b.keys.add(append(prefix, 0), sharedKeyBytes)
		s.start = s.end[:len(prefix)]
	case p.fixed == len(t.Key):
		s = b.limit(prefix, nil, false)
	case p.fixed > 0 || k.Columns[0].Limits != nil:
		s = b.limit(prefix, k.Columns[p.fixed].Limits, !t.Columns[t.Key[p.fixed]].NotNull)
	}
	if s.start < s.end {
		*list = append(*list, s)
	}
}

// limit returns the span of the keys with a prefix whose next column is within some limits. A comparison with null makes it empty.
func (b *spanBuilder) limit(prefix []byte, limits []*plan.KeyBound, nullable bool) span {
	var buffers [3][128]byte
	low, high := append(buffers[0][:0], prefix...), toPrefixEnd(append(buffers[1][:0], prefix...))
	atMost := func(v value.Value, inclusive bool) {
		key := row.AppendKey(append(buffers[2][:0], prefix...), v)
		if inclusive {
			key = toPrefixEnd(key)
		}
		if string(key) < string(high) {
			high = append(high[:0], key...)
		}
	}
	for _, limit := range limits {
		v := b.valueOf(limit)
		if v.IsNull() && !limit.Nulls {
			return span{}
		}
		if nullable && !limit.Nulls {
			atMost(value.Value{}, false) // keys have nulls last
		}
		if limit.Test != plan.Greater && limit.Test != plan.GreaterEqual {
			atMost(v, limit.Test != plan.Less)
		}
		if limit.Test == plan.Less || limit.Test == plan.LessEqual {
			continue
		}
		key := row.AppendKey(append(buffers[2][:0], prefix...), v)
		if limit.Test == plan.Greater {
			key = toPrefixEnd(key)
		}
		if string(key) > string(low) {
			low = append(low[:0], key...)
		}
	}
	both := b.keys.add(append(low, high...), sharedKeyBytes)
	return span{both[:len(low)], min(both[len(low):], b.whole.end), b.whole.bucket}
}

// toPrefixEnd turns a key into the first one after all that it is a prefix of. There is one, as keys begin with catalog.Prefix.
func toPrefixEnd(key []byte) []byte {
	for key[len(key)-1] == 0xff {
		key = key[:len(key)-1]
	}
	key[len(key)-1]++
	return key
}

// finish returns the spans in key order. None overlaps or touches another, so that no row is read twice, and one scan replaces the seeks
// for consecutive integers.
func (b *spanBuilder) finish() ([]span, error) {
	list := repeatInBuckets(mergeSpans(b.everywhere), b.table.Group.Buckets)
	if len(b.located) > 0 || list == nil {
		list = mergeSpans(append(b.located, list...))
	}
	b.located, b.everywhere = list, nil // for another call
	return list, b.canceled
}

// mergeSpans sorts spans, and joins those without a gap between them.
func mergeSpans(list []span) []span {
	if len(list) < 2 {
		return list
	}
	slices.SortFunc(list, func(a, b span) int {
		if a.bucket != b.bucket { // quicker than the long common prefix of their keys
			return a.bucket - b.bucket
		}
		return strings.Compare(a.start, b.start)
	})
	merged := list[:1]
	for _, s := range list[1:] {
		if last := &merged[len(merged)-1]; last.bucket == s.bucket && s.start <= last.end {
			last.end = max(last.end, s.end)
		} else {
			merged = append(merged, s)
		}
	}
	return merged
}

// sharedKeyBytes bounds the keys that share one allocation. A key that stays in a read set keeps all of them in memory.
const sharedKeyBytes = 1 << 10

// repeatInBuckets appends to the spans of the first bucket the same ones in all others.
func repeatInBuckets(spans []span, buckets int) []span {
	bytes := 0
	for _, s := range spans {
		bytes += len(s.start) + len(s.end)
	}
	list := slices.Grow(spans, (buckets-1)*len(spans))
	var keys strings.Builder
	left := (buckets - 1) * bytes
	inBucket := func(key string, bucket int) string {
		if keys.Cap()-keys.Len() < len(key) {
			keys.Reset()
			keys.Grow(min(left, sharedKeyBytes))
		}
		var buffer [128]byte
		had := keys.Len()
		left -= len(key)
		keys.Write(catalog.AppendInBucket(buffer[:0], key, bucket))
		return keys.String()[had:]
	}
	for b := 1; b < buckets; b++ {
		for _, s := range spans {
			list = append(list, span{inBucket(s.start, b), inBucket(s.end, b), b})
		}
	}
	return list
}

// spansInBucket returns the spans in a bucket, with -1 all. The list is sorted.
func spansInBucket(list []span, bucket int) []span {
	if bucket < 0 || list == nil {
		return list
	}
	from := bucket // as in a scan of all buckets
	if from >= len(list) || list[from].bucket != bucket || (from > 0 && list[from-1].bucket == bucket) {
		from, _ = slices.BinarySearchFunc(list, bucket, func(s span, b int) int { return s.bucket - b })
	}
	to := from
	for to < len(list) && list[to].bucket == bucket {
		to++
	}
	return list[from:to]
}
