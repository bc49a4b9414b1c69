package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// This is the one derivation of key ranges from conditions. The planner calls it to cost the primary key and each index, for filters and
// for joins. Package exec calls it for the key that a scan reads, and turns the ranges into spans once it has their values.
//
// As with any B-tree, a range has values for a prefix of the key's columns, and limits for the next one. An OR becomes a range for each of
// its branches, if each is narrower than the range without it. So the result is the disjunctive normal form of only those conditions that
// matter to the key. The ranges may overlap and may have rows that fail the conditions, so a filter or a join tests these again.

// KeyRanges are the ranges of a key that have all rows for which some conditions are true. There is at least one.
type KeyRanges struct {
	Ranges []KeyRange
	// Values are the expressions of all bounds and guards.
	Values []*Expr
	// Conds describe the ranges: each is one of the conditions, or the part of one that is about the key. They are nil if the only
	// range is the whole key.
	Conds []*Expr
	// Fixed is the least KeyRange.Fixed. Single is how many leading columns have the same value in all rows of all ranges.
	Fixed, Single int
	// Exact is true if all rows in the ranges satisfy the conditions.
	Exact bool

	commonBound bool
	// The first elements of the lists need no allocation of their own.
	first       [1]KeyRange
	firstValues [2]*Expr
}

// HasCommonBound reports whether a condition outside of all ORs restricts the first column, or the only range is the whole key.
func (k *KeyRanges) HasCommonBound() bool { return k.commonBound || k.Conds == nil }

// A KeyRange is a range for each combination of the Points of its first columns.
type KeyRange struct {
	// Guards are conditions that need no row. The range is empty unless the Value of each is true, as in $1 IS NULL OR id = $1.
	Guards []*KeyBound
	// Columns are those of the key. The first Fixed have Points or are Repeated. Only the Limits of these and of the next one count,
	// and further Points only if they select a bucket.
	Columns []KeyColumn
	Fixed   int

	lossy bool // it lacks a condition, or a part of one
}

// A KeyColumn is a column of a KeyRange.
type KeyColumn struct {
	Restriction
	// Repeated says that the key has the column earlier too, as that of an index can.
	Repeated bool
}

const (
	// maxRanges bounds the ranges for the combinations of several ORs. One OR can have more branches.
	maxRanges = 1 << 8
	// maxBranches bounds the work for nested ORs.
	maxBranches = 1 << 16
)

// RangesOf returns the ranges of a key of a scan's table for some conditions. isValue reports whether an expression is known before the
// table is read.
func RangesOf(s *Scan, key []int, conds []*Expr, isValue func(*Expr) bool) *KeyRanges {
	if len(key) < len(wholeKeys) && !slices.ContainsFunc(conds, func(c *Expr) bool { return s.isIn(c, key) }) {
		return &wholeKeys[len(key)][min(len(conds), 1)]
	}
	d := rangeDeriver{boundFinder: boundFinder{scan: s, key: key, isValue: isValue}, branches: maxBranches}
	common := KeyRange{Columns: make([]KeyColumn, len(key))}
	for i, column := range key {
		common.Columns[i].Repeated = slices.Contains(key[:i], column)
	}
	ors := d.restrict(&common, conds, false)
	k := &KeyRanges{Fixed: len(key), Exact: true}
	k.Ranges, k.Values = d.expand(append(k.first[:0], common), ors), k.firstValues[:0]
	k.commonBound = common.Fixed > 0 || common.Columns[0].Limits != nil
	for k.Single < len(key) && (common.Columns[k.Single].isSingle() || common.Columns[k.Single].Repeated) {
		k.Single++
	}
	used := map[*Expr]bool{}
	for i := range k.Ranges {
		r := &k.Ranges[i]
		k.Fixed = min(k.Fixed, r.Fixed)
		r.eachBound(func(b *KeyBound) {
			used[b.cond] = true
			k.number(b)
		})
		for at := r.Fixed; at < len(key); at++ {
			r.lossy = r.lossy || at > r.Fixed && (r.Columns[at].Points != nil || r.Columns[at].Limits != nil)
			if !slices.Contains(s.Table.Shard, key[at]) {
				r.Columns[at].Points = nil
			}
			for _, b := range r.Columns[at].Points {
				k.number(b)
			}
		}
		k.Exact = k.Exact && !r.lossy
	}
	for _, c := range conds {
		if part := usedPart(c, used); part != nil {
			k.Conds = append(k.Conds, part)
		}
	}
	k.Values = slices.Clip(k.Values)
	return k
}

// wholeKeys are the results of RangesOf for conditions on other columns, by the length of the key and by whether there are any. Most
// keys of a table are of no use to a statement.
var wholeKeys = func() (list [8][2]KeyRanges) {
	for n := range list {
		ranges := []KeyRange{{Columns: make([]KeyColumn, n)}}
		list[n] = [2]KeyRanges{{Ranges: ranges, Exact: true}, {Ranges: ranges}}
	}
	return list
}()

// isIn reports whether an expression has one of some columns of the table.
func (r *Scan) isIn(e *Expr, columns []int) bool {
	if e.Op == Column {
		return slices.ContainsFunc(columns, func(i int) bool { return r.Columns[i] == e.ID })
	}
	return slices.ContainsFunc(e.Args, func(a *Expr) bool { return r.isIn(a, columns) })
}

// UniqueKeysOf returns a unique index of which conditions list whole keys, and these. The index is nil if there is none. Package exec
// looks such keys up by itself.
func UniqueKeysOf(s *Scan, conds []*Expr, isValue func(*Expr) bool) (*catalog.Index, *KeyRanges) {
	for i := range s.Table.Indexes {
		if x := &s.Table.Indexes[i]; x.Unique && !x.Filling && !x.Computes() && len(conds) > 0 {
			if k := RangesOf(s, x.Columns, conds, isValue); k.AreKeys() {
				return x, k
			}
		}
	}
	return nil, nil
}

// rangesOf is RangesOf for a filter in a fragment.
func (r *Scan) rangesOf(key []int, conds []*Expr) *KeyRanges {
	return RangesOf(r, key, conds, IsKeyValue)
}

// PrefixRange returns the range of a key of n columns in which the first ones have the given values.
func PrefixRange(n int, values []*Expr) *KeyRanges {
	k := &KeyRanges{Values: values, Fixed: len(values)}
	k.Ranges = append(k.first[:0], KeyRange{Columns: make([]KeyColumn, n), Fixed: k.Fixed})
	for i, e := range values {
		k.first[0].Columns[i].Points = listOf(KeyBound{Value: e, N: i})
	}
	return k
}

// number adds the value of a bound to k.Values, unless it is there.
func (k *KeyRanges) number(b *KeyBound) {
	if !b.numbered {
		b.N, b.numbered, k.Values = len(k.Values), true, append(k.Values, b.Value)
	}
}

// AreKeys reports whether the ranges list whole keys without nulls, so that each has at most one row of a unique key.
func (k *KeyRanges) AreKeys() bool {
	for i := range k.Ranges {
		r := &k.Ranges[i]
		if r.Fixed < len(r.Columns) || slices.ContainsFunc(r.Columns, func(c KeyColumn) bool {
			return slices.ContainsFunc(c.Points, func(b *KeyBound) bool { return b.Nulls })
		}) {
			return false
		}
	}
	return true
}

// prefix returns the values of the first columns of a key, if the only range has one for each and no further limit. Otherwise it returns nil.
func (k *KeyRanges) prefix(key []int) (values []*Expr) {
	r := &k.Ranges[0]
	if len(k.Ranges) > 1 || r.Fixed < len(key) && r.Columns[r.Fixed].Limits != nil {
		return nil
	}
	for _, column := range key[:r.Fixed] {
		e := r.Columns[slices.Index(key, column)].EqualTo()
		if e == nil {
			return nil
		}
		values = append(values, e)
	}
	return values
}

// maxEstimatedRanges bounds the ranges that are estimated one by one.
const maxEstimatedRanges = 16

// rows estimates the rows in the ranges, given the estimate for a list of conditions. The two limits of a range can be in different ORs,
// where they would count as independent, so it also adds up the ranges.
func (k *KeyRanges) rows(estimate func(conds []*Expr) float64) float64 {
	all := estimate(withPrefixRanges(k.Conds))
	if len(k.Ranges) == 1 || len(k.Ranges) > maxEstimatedRanges {
		return all
	}
	sum := 0.0
	for i := range k.Ranges {
		var conds []*Expr
		k.Ranges[i].eachBound(func(b *KeyBound) {
			if !slices.Contains(conds, b.cond) {
				conds = append(conds, b.cond)
			}
		})
		sum += estimate(withPrefixRanges(conds))
	}
	return min(all, sum)
}

// seeks estimates the number of spans in a bucket.
func (k *KeyRanges) seeks() (n float64) {
	for i := range k.Ranges {
		r, combinations := &k.Ranges[i], 1.0
		for at := range r.Fixed {
			combinations *= float64(max(r.Columns[at].values(), 1))
		}
		n += combinations
	}
	return n
}

// dependOn reports whether some columns of other rows decide where a range begins or ends.
func (k *KeyRanges) dependOn(outer ColumnSet) bool {
	refers := func(b *KeyBound) bool { return ExprColumns(b.Value).Intersects(outer) }
	return slices.ContainsFunc(k.Ranges, func(r KeyRange) bool {
		return slices.ContainsFunc(r.Columns[:r.Fixed], func(c KeyColumn) bool { return slices.ContainsFunc(c.Points, refers) }) ||
			r.Fixed < len(r.Columns) && slices.ContainsFunc(r.Columns[r.Fixed].Limits, refers)
	})
}

// hasUnknownWidth reports whether the only range lies between values of different columns of other rows.
func (k *KeyRanges) hasUnknownWidth() bool {
	r := &k.Ranges[0]
	if len(k.Ranges) > 1 || r.Fixed == len(r.Columns) {
		return false
	}
	var low, high ColumnSet
	for _, b := range r.Columns[r.Fixed].Limits {
		if b.Test == Less || b.Test == LessEqual {
			high.addReferences(b.Value)
		} else {
			low.addReferences(b.Value)
		}
	}
	return low != nil && high != nil && !(low.isSubsetOf(high) && high.isSubsetOf(low))
}

// usedPart returns what a condition implies by those of its parts that are in used, nil if nothing.
func usedPart(c *Expr, used map[*Expr]bool) *Expr {
	if used[c] {
		return c
	}
	if c.Op != And && c.Op != Or {
		return nil
	}
	var parts []*Expr
	for _, a := range c.Args {
		if part := usedPart(a, used); part != nil {
			parts = append(parts, part)
		} else if c.Op == Or {
			return nil
		}
	}
	switch {
	case slices.Equal(parts, c.Args):
		return c
	case c.Op == And:
		return Conjunction(parts)
	}
	return &Expr{Op: Or, Type: Boolean, Args: parts, At: c.At}
}

// eachBound calls visit for the guards, and for the bounds that narrow the range.
func (r *KeyRange) eachBound(visit func(*KeyBound)) {
	for _, b := range r.Guards {
		visit(b)
	}
	for i := range r.Columns[:min(r.Fixed+1, len(r.Columns))] {
		for _, b := range r.Columns[i].Points {
			visit(b)
		}
		for _, b := range r.Columns[i].Limits {
			visit(b)
		}
	}
}

// intersect narrows a column of the range. Of two lists of values it keeps the shorter, and a single value then limits the other.
func (r *KeyRange) intersect(at int, by Restriction) {
	c := &r.Columns[at]
	if c.Limits == nil {
		c.Limits = by.Limits
	} else {
		c.Limits = append(slices.Clip(c.Limits), by.Limits...)
	}
	other := by
	if by.Points != nil && (c.Points == nil || by.values() < c.values() || by.EqualTo() != nil && c.EqualTo() != nil && c.EqualTo().Op == Column) {
		other.Points, c.Points = c.Points, by.Points
	}
	if other.isSingle() {
		c.Limits = append(slices.Clip(c.Limits), other.Points[0])
	} else if other.Points != nil {
		r.lossy = true
	}
	for r.Fixed < len(r.Columns) && (r.Columns[r.Fixed].Points != nil || r.Columns[r.Fixed].Repeated) {
		r.Fixed++
	}
}

// A rangeDeriver derives the ranges of one key.
type rangeDeriver struct {
	boundFinder
	branches int // how many more it may expand
}

// restrict narrows a range by the conditions that restrict one column, and returns the other ORs. In a branch of an OR it also adds guards.
func (d *rangeDeriver) restrict(r *KeyRange, conds []*Expr, inBranch bool) (ors []*Expr) {
	for _, c := range conds {
		switch column, by := d.restriction(c); {
		case column >= 0:
			r.intersect(slices.Index(d.key, column), by)
			r.lossy = r.lossy || c.Op == Call && isPrefixMatch(c)
		case inBranch && d.isValue(c):
			r.Guards = append(slices.Clip(r.Guards), d.newBound(c, KeyBound{Value: c})...)
		case c.Op == Or:
			ors = append(ors, c)
		default:
			r.lossy = true
		}
	}
	return ors
}

// expand returns the parts of ranges in which some ORs can be true. It ignores those that do not narrow them, and changes both lists.
func (d *rangeDeriver) expand(list []KeyRange, ors []*Expr) []KeyRange {
	for i := 0; i < len(ors); i++ {
		if narrower := d.split(list, ors[i]); narrower != nil {
			// An OR that was of no use can be about the next column now.
			list, ors, i = narrower, slices.Delete(ors, i, i+1), -1
		}
	}
	for i := range list {
		list[i].lossy = list[i].lossy || len(ors) > 0
	}
	return list
}

// split returns a range for each range of a list and each branch of an OR. It returns nil unless each is narrower or has a further guard.
func (d *rangeDeriver) split(list []KeyRange, or *Expr) (parts []KeyRange) {
	before, bounded := d.found, false
	for i := range list {
		at, tie := d.tieOf(&list[i], or)
		for n, branch := range or.Args {
			if d.branches--; d.branches < 0 || len(list) > 1 && len(parts) > maxRanges {
				return nil
			}
			r := list[i]
			r.Columns = slices.Clone(r.Columns)
			if n > 0 && tie != nil {
				r.intersect(at, Restriction{Points: []*KeyBound{tie}})
			}
			ors := d.restrict(&r, Conjuncts(branch), true)
			for _, part := range d.expand([]KeyRange{r}, ors) {
				narrower := false
				part.eachBound(func(b *KeyBound) {
					narrower = narrower || b.serial > before
					bounded = bounded || b.serial > before && b.Value != b.cond
				})
				if !narrower {
					return nil
				}
				parts = append(parts, part)
			}
		}
	}
	if !bounded {
		return nil
	}
	return parts
}

// tieOf recognizes a comparison of rows, which the binder writes as a >= x AND (a > x OR b > y). The later branches of that OR only add
// rows with a = x. tieOf returns that bound, and the position of its column in the key. The bound is nil for other ORs.
func (d *rangeDeriver) tieOf(r *KeyRange, or *Expr) (at int, tie *KeyBound) {
	if or.Args[0].Op != Compare {
		return 0, nil
	}
	column, first := d.restriction(or.Args[0])
	if first.Limits == nil {
		return 0, nil
	}
	at, strict := slices.Index(d.key, column), first.Limits[0]
	for _, b := range r.Columns[at].Limits {
		if (strict.Test == Greater && b.Test == GreaterEqual || strict.Test == Less && b.Test == LessEqual) && b.Value.Same(strict.Value) {
			return at, &KeyBound{Value: b.Value, cond: b.cond, serial: b.serial}
		}
	}
	return 0, nil
}
