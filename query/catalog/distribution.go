package catalog

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// maxCommon is the maximum number of common values in a Distribution, and maxParts that of histogram buckets.
const maxCommon, maxParts = 32, 32

// fillFromSample sets the most common values and the histogram bounds from a column of a sample of rows. Among many values, a
// common one must occur minCommon times.
func (d *Distribution) fillFromSample(sample [][]value.Value, column, minCommon int) {
	list := sortedColumn(sample, column)
	type run struct{ start, n int }
	var runs []run
	for i, v := range list {
		if i > 0 && value.Compare(list[i-1], v) == 0 {
			runs[len(runs)-1].n++
		} else {
			runs = append(runs, run{i, 1})
		}
	}
	// Common values occur more than once, and more often than the average value.
	common := slices.DeleteFunc(slices.Clone(runs), func(r run) bool {
		return r.n < 2 || (len(runs) > maxCommon && (r.n < minCommon || 4*r.n*len(runs) < 5*len(list)))
	})
	slices.SortStableFunc(common, func(a, b run) int { return cmp.Compare(b.n, a.n) })
	common = common[:min(len(common), maxCommon)]
	rest := len(list)
	for _, r := range common {
		rest -= r.n
		d.Common = append(d.Common, list[r.start])
		d.Shares = append(d.Shares, float64(r.n)/float64(len(sample)))
	}
	if rest < 2 {
		return
	}
	slices.SortFunc(common, func(a, b run) int { return cmp.Compare(a.start, b.start) })
	parts := min(maxParts, rest-1)
	for i := range parts + 1 {
		at := i * (rest - 1) / parts // among the values that are not common
		for _, r := range common {
			if r.start <= at {
				at += r.n
			}
		}
		d.Bounds = append(d.Bounds, list[at])
	}
}

// sortedColumn returns the values of a column that are not null, in order. It sorts their positions by a number that decides most
// comparisons, as PostgreSQL's abbreviated keys do: values are slow to move and to compare.
func sortedColumn(rows [][]value.Value, column int) []value.Value {
	type entry struct {
		key uint64
		row int
	}
	entries := make([]entry, 0, len(rows))
	for i, values := range rows {
		if v := &values[column]; !v.IsNull() {
			entries = append(entries, entry{abbreviate(v), i})
		}
	}
	if len(entries) == 0 {
		return nil
	}
	isWhole := rows[entries[0].row][column].Kind().Layout() == value.LayoutInts
	slices.SortFunc(entries, func(a, b entry) int {
		if a.key != b.key || isWhole {
			return cmp.Compare(a.key, b.key)
		}
		if x, y := &rows[a.row][column], &rows[b.row][column]; *x != *y {
			return value.Compare(*x, *y)
		}
		return 0
	})
	list := make([]value.Value, len(entries))
	for i, e := range entries {
		list[i] = rows[e.row][column]
	}
	return list
}

// abbreviate returns a number that is not greater than that of a greater value of the same kind.
func abbreviate(v *value.Value) uint64 {
	switch kind := v.Kind(); {
	case kind.Layout() == value.LayoutInts:
		return uint64(v.Int()) ^ 1<<63
	case kind.Bytes() && kind.Exact():
		var first [8]byte
		copy(first[:], v.Text())
		return binary.BigEndian.Uint64(first[:])
	}
	return 0
}

// A Distribution describes the values of a column: the number of distinct ones, the most common ones, and a
// histogram of the others.
type Distribution struct {
	// Distinct is the estimated number of distinct values, without null.
	Distinct int64
	// Nulls is the fraction of rows with a null, from 0 to 1.
	Nulls float64
	// Common are the most common values in descending order of frequency. Shares are their frequencies, as fractions of all rows.
	Common []value.Value
	Shares []float64
	// Bounds are the bounds of an equi-depth histogram of the other values: the first is the smallest value, and the last the
	// largest. There are none, or at least two.
	Bounds []value.Value
}

// A storedDistribution is the stored format of a Distribution. Its values are encoded as one row.
type storedDistribution struct {
	Distinct int64
	Nulls    float64
	Kind     value.Kind
	Shares   []float64
	Values   []byte
	Bounds   int
}

// MarshalJSON implements json.Marshaler.
func (d Distribution) MarshalJSON() ([]byte, error) {
	s := storedDistribution{Distinct: d.Distinct, Nulls: d.Nulls, Shares: d.Shares, Bounds: len(d.Bounds)}
	all := append(d.Common[:len(d.Common):len(d.Common)], d.Bounds...)
	if len(all) > 0 {
		s.Kind, s.Values = all[0].Kind(), row.Append(nil, all)
	}
	return json.Marshal(s)
}

// UnmarshalJSON implements json.Unmarshaler.
func (d *Distribution) UnmarshalJSON(b []byte) error {
	var s storedDistribution
	if err := json.Unmarshal(b, &s); err != nil {
		return err
	}
	if s.Bounds < 0 || len(s.Shares)+s.Bounds > 8*len(s.Values) { // each value has a bit at least
		return fmt.Errorf("catalog: statistics of %d values in %d bytes", len(s.Shares)+s.Bounds, len(s.Values))
	}
	kinds := make([]value.Kind, len(s.Shares)+s.Bounds)
	for i := range kinds {
		kinds[i] = s.Kind
	}
	all := make([]value.Value, len(kinds))
	if len(all) > 0 {
		if err := row.Decode(string(s.Values), kinds, all); err != nil {
			return fmt.Errorf("catalog: statistics: %w", err)
		}
	}
	*d = Distribution{Distinct: s.Distinct, Nulls: s.Nulls, Common: all[:len(s.Shares)], Shares: s.Shares, Bounds: all[len(s.Shares):]}
	return nil
}

// Equal returns the estimated share of rows whose value equals v.
func (d *Distribution) Equal(v value.Value) float64 {
	rest := 1 - d.Nulls
	for i, c := range d.Common {
		if value.Compare(c, v) == 0 {
			return d.Shares[i]
		}
		rest -= d.Shares[i]
	}
	if n := len(d.Bounds); n > 0 && (value.Compare(v, d.Bounds[0]) < 0 || value.Compare(v, d.Bounds[n-1]) > 0) {
		return 0
	}
	return max(rest, 0) / float64(max(d.Distinct-int64(len(d.Common)), 1))
}

// Below returns the estimated selectivity of column < v, or of column <= v if or is set. With above it returns that of
// the opposite comparison: column >= v, or column > v if or is set.
func (d *Distribution) Below(v value.Value, or, above bool) float64 {
	share, rest := 0.0, 1-d.Nulls
	for i, c := range d.Common {
		rest -= d.Shares[i]
		if order := value.Compare(c, v); order < 0 || or && order == 0 {
			share += d.Shares[i]
		}
	}
	if n := len(d.Bounds); n > 0 {
		at, _ := slices.BinarySearchFunc(d.Bounds, v, value.Compare)
		part := 0.0
		if at >= n {
			part = 1
		} else if at > 0 {
			part = (float64(at-1) + fractionBetween(d.Bounds[at-1], v, d.Bounds[at])) / float64(n-1)
		}
		share += max(rest, 0) * part
	}
	if above {
		share = 1 - d.Nulls - share
	}
	return min(max(share, 0), 1)
}

// fractionBetween returns the position of a value between two others, from 0 to 1. It returns 0.5 if high is not above low,
// and for kinds without a distance, such as texts.
func fractionBetween(low, v, high value.Value) float64 {
	at := func(v value.Value) float64 {
		switch {
		case v.Kind() == value.Numeric:
			return v.InlineDecimal().Float() // NaN if it is wide
		case v.Kind().Layout() == value.LayoutFloats:
			return v.Float()
		case v.Kind() == value.UUID: // usually random
			return float64(binary.BigEndian.Uint64([]byte(v.Text())))
		case v.Kind().Bytes() || v.Kind() == value.Interval:
			return 0
		}
		return float64(v.Int())
	}
	l, h := at(low), at(high)
	if part := (at(v) - l) / (h - l); h > l && !math.IsNaN(part) {
		return min(max(part, 0), 1)
	}
	return 0.5
}
