package exec

import (
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// An accessPath finds the key ranges of a table that can have rows for which a condition is true. It uses the predicates on
// the columns of the primary key, and of a unique index.
type accessPath struct {
	table *catalog.Table
	// equal lists the possible values of columns, by the column's index in the table.
	equal map[int][]expr
	// among has an array with the possible values of columns that are not in equal.
	among map[int]expr
	// ranges lists the bounds of columns, by the column's index in the table.
	ranges map[int][]bound
	// isNull and isNotNull are the columns with IS NULL and IS NOT NULL.
	isNull, isNotNull []int
	// index is a unique index that finds the rows. It is nil if the condition on the primary key is
	// enough.
	index *catalog.Index
	// byKey and byIndex are the columns of the primary key and of the index that have known values.
	byKey, byIndex keyColumns
	// allBuckets returns the key ranges of all buckets. It is nil if the condition narrows them down.
	allBuckets func() []span
	// search finds the rows within the key ranges by inverted indexes. It may be nil.
	search *tokenSearch
	// stopsEarly is true if the scan may need only the first rows of each range: see keyOrder.
	stopsEarly bool
}

// A bound compares a column with a value.
type bound struct {
	test  plan.Test
	value expr
}

// A span is a range of keys in one bucket, end excluded.
type span struct {
	start, end string
	bucket     int
}

// maxPoints bounds the combinations of key values that are looked up one by one. A column whose values
// would exceed it is not used to find rows.
const maxPoints = 1 << 12

// accessPath compiles the access path of a scan. cond may be nil.
func (c *compiler) accessPath(s *plan.Scan, cond *plan.Expr) (*accessPath, error) {
	search, err := c.tokenSearch(s)
	if err != nil {
		return nil, err
	}
	a := &accessPath{table: s.Table, search: search}
	if cond != nil {
		if err := c.collectPredicates(a, s, cond); err != nil {
			return nil, err
		}
	}
	a.byKey = a.knownColumns(s.Table.Key)
	if a.index != nil {
		a.byIndex = a.knownColumns(a.index.Columns)
		a.byIndex.viaIndex = len(a.byIndex.columns) == len(a.index.Columns)
	}
	if k := s.Table.Key; len(a.ranges[k[0]]) == 0 && !a.excludesNull(k[0]) && !slices.ContainsFunc(k, a.isKnown) {
		a.allBuckets = sync.OnceValue(func() []span {
			list := make([]span, s.Table.Group.Buckets)
			for b := range list {
				start, end := s.Table.Span(b)
				list[b] = span{start, end, b}
			}
			return list
		})
	}
	return a, nil
}

// collectPredicates records in a what a condition says of the table's columns: values, ranges and null tests. If the
// primary key is not fully known, it chooses a unique index whose columns are.
func (c *compiler) collectPredicates(a *accessPath, s *plan.Scan, cond *plan.Expr) error {
	for _, x := range plan.Conjuncts(cond) {
		if column, null := nullTest(s, x); column >= 0 {
			if null {
				a.isNull = append(a.isNull, column)
			} else {
				a.isNotNull = append(a.isNotNull, column)
			}
			continue
		}
		if column, array := plan.ComparedWithArray(s, x); column >= 0 && isFixedExpr(array, c.isOuter) {
			e, err := c.expr(array, &layout{})
			if err != nil {
				return err
			}
			if a.among == nil {
				a.among = map[int]expr{}
			}
			a.among[column] = e
			continue
		}
		column, list, err := c.columnValues(s, x)
		if err != nil {
			return err
		}
		if list != nil {
			if old := a.equal[column]; old == nil || len(list) < len(old) {
				if a.equal == nil {
					a.equal = map[int][]expr{}
				}
				a.equal[column] = list
			}
			continue
		}
		if column, test, e, err := c.columnComparison(s, x); err != nil {
			return err
		} else if column >= 0 && test != plan.NotEqual {
			if a.ranges == nil {
				a.ranges = map[int][]bound{}
			}
			a.ranges[column] = append(a.ranges[column], bound{test, e})
		}
	}
	known := func(columns []int) bool {
		return !slices.ContainsFunc(columns, func(i int) bool { return !a.isKnown(i) })
	}
	if !known(s.Table.Key) {
		for i := range s.Table.Indexes {
			if x := &s.Table.Indexes[i]; x.Unique && !x.Filling && !x.Computes() && known(x.Columns) {
				a.index = x
				break
			}
		}
	}
	return nil
}

// isKnown reports whether the condition lists the values of a column.
func (a *accessPath) isKnown(column int) bool {
	_, inArray := a.among[column]
	return inArray || a.equal[column] != nil
}

// excludesNull reports whether a column can be null, and the condition is not true then.
func (a *accessPath) excludesNull(column int) bool {
	return !a.table.Columns[column].NotNull && (len(a.ranges[column]) > 0 || slices.Contains(a.isNotNull, column))
}

// isFixed reports whether the condition allows one value of a column.
func (a *accessPath) isFixed(column int) bool { return len(a.equal[column]) == 1 }

func (c *compiler) isOuter(id plan.ID) bool { return c.outer.index(id) >= 0 }

// isFixedExpr reports whether an expression is not volatile, and has no other columns than outer ones.
func isFixedExpr(x *plan.Expr, isOuter func(plan.ID) bool) bool {
	fixed := x.Sub == nil && !plan.IsVolatile(x)
	x.ReferencedColumns(func(id plan.ID) { fixed = fixed && isOuter(id) })
	return fixed
}

// nullTest recognizes IS NULL and IS NOT NULL of a column of the table. It returns the column's index, and true for IS NULL. For
// other conditions it returns -1.
func nullTest(s *plan.Scan, x *plan.Expr) (column int, null bool) {
	null = true
	if x.Op == plan.Not {
		x, null = x.Args[0], false
	}
	if x.Op != plan.IsNull || x.Args[0].Op != plan.Column || x.Args[0].ID == 0 {
		return -1, false
	}
	return slices.Index(s.Columns, x.Args[0].ID), null
}

// columnValues recognizes column = value, or an OR of such equalities on one column, and returns the column's index
// and the compiled values. Otherwise the list is empty.
func (c *compiler) columnValues(s *plan.Scan, x *plan.Expr) (column int, list []expr, err error) {
	parts := []*plan.Expr{x}
	if x.Op == plan.Or {
		parts = x.Args
	}
	for i, p := range parts {
		at, test, e, err := c.columnComparison(s, p)
		if err != nil || at < 0 || test != plan.Equal || i > 0 && at != column {
			return -1, nil, err
		}
		column, list = at, append(list, e)
	}
	return column, list, nil
}

// columnComparison recognizes a comparison of a column with an expression of the same kind that is the same for all rows.
// It returns the column's index, the test with the column on its left, and the compiled expression. Otherwise it returns
// -1.
func (c *compiler) columnComparison(s *plan.Scan, x *plan.Expr) (column int, test plan.Test, with expr, err error) {
	column, test, other := comparisonWithConstant(s, x, c.isOuter)
	if column < 0 {
		return -1, 0, with, nil
	}
	with, err = c.expr(other, &layout{})
	if err == nil && !plan.SameKeyKind(with.kind, s.Table.Columns[column].Type.Kind) {
		return -1, 0, with, nil
	}
	return column, test, with, err
}

// comparisonWithConstant recognizes a comparison of a scan's column with an expression that is not volatile, and has no other
// columns than outer ones. It returns the column's index, the test with the column on its left, and the expression. Otherwise it
// returns -1.
func comparisonWithConstant(s *plan.Scan, x *plan.Expr, isOuter func(plan.ID) bool) (column int, test plan.Test, with *plan.Expr) {
	if x.Op != plan.Compare {
		return -1, 0, nil
	}
	a, b, test := plan.WithoutWidening(x.Args[0]), x.Args[1], x.Test
	if a.Op != plan.Column || slices.Index(s.Columns, a.ID) < 0 {
		a, b, test = plan.WithoutWidening(b), x.Args[0], test.Mirror()
	}
	if a.Op != plan.Column || a.ID == 0 || !isFixedExpr(b, isOuter) {
		return -1, 0, nil
	}
	return slices.Index(s.Columns, a.ID), test, b
}

// spans returns the key ranges that can have matching rows, in key order and without duplicates. If the run is for one
// bucket, it returns those of that bucket. It may read a unique index. The result may use buffer. If r.input.points is set,
// it takes the ranges from there instead.
func (a *accessPath) spans(r *run, buffer []span) (list []span, err error) {
	if r.input.points != nil {
		return spansInBucket(r.input.points, r.input.Bucket), nil
	}
	if a.allBuckets != nil && a.index == nil {
		return spansInBucket(a.allBuckets(), r.input.Bucket), nil
	}
	by := &a.byKey
	if a.index != nil && r.input.Bucket < 0 {
		by = &a.byIndex
	}
	if len(r.values) < len(a.table.Columns) {
		r.values = make([]value.Value, len(a.table.Columns))
	}
	if list, err = a.appendSpans(r, by, 0, buffer); err == nil && by.viaIndex {
		list, err = a.followEntries(r, list)
	}
	if err != nil {
		return nil, err
	}
	if len(list) < 2 {
		return list, nil
	}
	return sortAndDedupSpans(list), nil // IN lists can repeat a value
}

// keyColumns are the columns of a key whose values a condition lists.
type keyColumns struct {
	columns  []int
	viaIndex bool // all columns of a unique index are known, so its entry points to the row
}

// knownColumns selects the columns of a key with known values, up to maxPoints combinations.
func (a *accessPath) knownColumns(key []int) (n keyColumns) {
	points := 1
	for _, i := range key {
		more := len(a.equal[i])
		if more == 0 && a.isKnown(i) { // an array can have any length, so only single values combine with it
			more = maxPoints
		}
		if more > 0 && points*more <= maxPoints {
			n.columns, points = append(n.columns, i), points*more
		}
	}
	return n
}

// appendSpans appends the spans for all combinations of values of the columns by.columns[n:]. r.values has
// the values of the columns before. With by.viaIndex the spans are those of the index entries.
func (a *accessPath) appendSpans(r *run, by *keyColumns, n int, list []span) ([]span, error) {
	if n == len(by.columns) {
		if by.viaIndex {
			key := a.table.UniqueKey(a.index, r.values)
			return append(list, span{start: key, end: key + "\x00"}), nil
		}
		return a.appendMatching(r, by.columns, r.values, list)
	}
	at := by.columns[n]
	if a.equal[at] == nil {
		return a.appendSpansOfArray(r, by, n, list)
	}
	for _, e := range a.equal[at] {
		v, err := e.eval(r, &oneRow, batch.All(1))
		if err != nil {
			return nil, err
		}
		if v.Null(0) {
			continue // x = null is never true
		}
		r.values[at] = v.Value(0)
		if list, err = a.appendSpans(r, by, n+1, list); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// appendSpansOfArray is appendSpans for a column whose values are in an array.
func (a *accessPath) appendSpansOfArray(r *run, by *keyColumns, n int, list []span) ([]span, error) {
	array, err := a.among[by.columns[n]].eval(r, &oneRow, batch.All(1))
	if err != nil {
		return nil, err
	}
	for elements := array.Value(0).ReadElements(); err == nil && elements.Len() > 0; {
		if r.values[by.columns[n]] = elements.Next(); r.values[by.columns[n]].IsNull() {
			continue
		}
		if list, err = a.appendSpans(r, by, n+1, list); err == nil && len(list)%batch.Size == 0 {
			err = r.ctx.Err()
		}
	}
	return list, err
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

// appendMatching appends a span for each bucket that can have rows in which columns have the given values. The known
// prefix of the primary key, and the bounds of its next column, narrow each span.
func (a *accessPath) appendMatching(r *run, columns []int, values []value.Value, list []span) ([]span, error) {
	first, last := 0, a.table.Group.Buckets-1
	if a.selectsBucket(columns) {
		first = a.table.Bucket(values)
		last = first
	}
	if b := r.input.Bucket; b >= 0 {
		if b < first || b > last {
			return list, nil
		}
		first, last = b, b
	}
	had := len(list)
	list, err := a.appendInBucket(r, first, columns, values, list)
	if err != nil {
		return nil, err
	}
	return repeatInBuckets(list, had, last), nil
}

// sharedKeyBytes bounds the keys that share one allocation. A key that stays in a read set keeps all of them in memory.
const sharedKeyBytes = 1 << 10

// repeatInBuckets appends the spans list[from:], which are in one bucket, for each later bucket up to last.
func repeatInBuckets(list []span, from, last int) []span {
	spans, bytes := list[from:], 0
	if len(spans) == 0 || spans[0].bucket == last {
		return list
	}
	for _, s := range spans {
		bytes += len(s.start) + len(s.end)
	}
	copies := last - spans[0].bucket
	list = slices.Grow(list, copies*len(spans))
	var keys strings.Builder
	left := copies * bytes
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
	for b := spans[0].bucket + 1; b <= last; b++ {
		for _, s := range spans {
			list = append(list, span{inBucket(s.start, b), inBucket(s.end, b), b})
		}
	}
	return list
}

// selectsBucket reports whether the values of some columns determine the bucket of a row.
func (a *accessPath) selectsBucket(columns []int) bool {
	t := a.table
	return t.Group.Method == catalog.Hash && !slices.ContainsFunc(t.Shard, func(i int) bool { return !slices.Contains(columns, i) })
}

// appendInBucket is appendMatching for one bucket.
func (a *accessPath) appendInBucket(r *run, bucket int, columns []int, values []value.Value, list []span) ([]span, error) {
	t := a.table
	var buffer [96]byte
	prefix, n := buffer[:0], 0
	for n < len(t.Key) && slices.Contains(columns, t.Key[n]) {
		prefix = row.AppendKey(prefix, values[t.Key[n]])
		n++
	}
	start, end := t.Span(bucket)
	if n == len(t.Key) { // the whole key is known: one row at most
		var buffer [128]byte
		key := string(append(append(append(buffer[:0], start...), prefix...), 0))
		return append(list, span{key[:len(key)-1], key, bucket}), nil
	}
	low, high, empty, err := a.keyBounds(r, t.Key[n], prefix)
	if empty || err != nil {
		return list, err
	}
	s := span{start + string(low), end, bucket}
	if high != nil {
		s.end = start + string(high)
	}
	if s.start < s.end {
		list = append(list, s)
	}
	return list, nil
}

// keyBounds returns the range of the keys with a prefix whose next column satisfies its range conditions. high is nil if there is no
// upper bound. A comparison with null makes the range empty.
func (a *accessPath) keyBounds(r *run, column int, prefix []byte) (low, high []byte, empty bool, err error) {
	low, high = prefix, prefixEnd(prefix)
	if a.excludesNull(column) {
		high = row.AppendKey(slices.Clone(prefix), value.Value{}) // keys have nulls last
	}
	for _, b := range a.ranges[column] {
		v, err := b.value.eval(r, &oneRow, batch.All(1))
		if err != nil {
			return nil, nil, false, err
		}
		if v.Null(0) {
			return nil, nil, true, nil
		}
		key := row.AppendKey(slices.Clone(prefix), v.Value(0))
		switch b.test {
		case plan.GreaterEqual:
			low = maxKey(low, key)
		case plan.Greater:
			low = maxKey(low, prefixEnd(key))
		case plan.Less:
			high = minEndKey(high, key)
		case plan.LessEqual:
			high = minEndKey(high, prefixEnd(key))
		}
	}
	return low, high, false, nil
}

// prefixEnd returns the first key after all keys with the prefix key, nil if there is none.
func prefixEnd(key []byte) []byte {
	for i := len(key) - 1; i >= 0; i-- {
		if key[i] != 0xff {
			next := slices.Clone(key[:i+1])
			next[i]++
			return next
		}
	}
	return nil
}

func maxKey(a, b []byte) []byte {
	if string(a) > string(b) {
		return a
	}
	return b
}

// minEndKey returns the lower of two end keys. Nil is the end of the table.
func minEndKey(a, b []byte) []byte {
	if a == nil || b != nil && string(b) < string(a) {
		return b
	}
	return a
}
