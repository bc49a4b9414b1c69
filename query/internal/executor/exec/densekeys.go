package exec

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A short range of an integer key has few possible rows. A statement that changes them at another node locks all their keys, and gets the
// rows with the locks. That saves the round trip of a fragment.

// maxDenseKeys is up to how many keys that holds.
const maxDenseKeys = 256

// An intRange is count consecutive integers.
type intRange struct {
	first int64
	count int
}

// denseRange returns the values that the condition permits for the primary key of a table, if that is one integer and they
// are few. Otherwise the range is empty, also for the entries of an index.
func (a *accessPath) denseRange(r *run) (intRange, error) {
	t := a.table
	column := t.Key[0]
	kind := t.Columns[column].Type.Kind
	limits := a.Ranges[0].Columns[0].Limits
	if t.Index != 0 || len(t.Key) > 1 || len(a.Ranges) > 1 || len(limits) < 2 || a.Fixed > 0 || a.index != nil || r.input.points != nil ||
		kind != value.Int2 && kind != value.Int4 && kind != value.Int8 {
		return intRange{}, nil
	}
	low, high := int64(math.MinInt64), int64(math.MaxInt64)
	for _, b := range limits {
		v, err := a.values[b.N].eval(r, &oneRow, batch.All(1))
		if err != nil || v.Null(0) {
			return intRange{}, err
		}
		switch n := v.Value(0).Int(); {
		case b.Test == plan.GreaterEqual:
			low = max(low, n)
		case b.Test == plan.LessEqual:
			high = min(high, n)
		case b.Test == plan.Greater && n < math.MaxInt64:
			low = max(low, n+1)
		case b.Test == plan.Less && n > math.MinInt64:
			high = min(high, n-1)
		default:
			return intRange{}, nil
		}
	}
	if !shortcut.DenseKeys.Take(low <= high && uint64(high)-uint64(low) < uint64(shortcut.DenseKeys.Limit(maxDenseKeys))) {
		return intRange{}, nil
	}
	return intRange{low, int(high-low) + 1}, nil
}

// rowKeys returns the sorted keys of the rows whose primary key is in the range, and nil if that is empty.
func (in intRange) rowKeys(t *catalog.Table) []string {
	if in.count == 0 {
		return nil
	}
	column := t.Key[0]
	values := make([]value.Value, column+1)
	var ends [maxDenseKeys]int
	var order [maxDenseKeys]uint64 // the bucket and the position of each key
	b := make([]byte, 0, 24*in.count)
	for i := range in.count {
		values[column] = value.NewInt(t.Columns[column].Type.Kind, in.first+int64(i))
		b = t.AppendRowKey(b, values)
		ends[i], order[i] = len(b), uint64(t.Bucket(values))<<32|uint64(i)
	}
	slices.Sort(order[:in.count])
	all, keys := string(b), make([]string, in.count)
	for n, at := range order[:in.count] {
		start, i := 0, uint32(at)
		if i > 0 {
			start = ends[i-1]
		}
		keys[n] = all[start:ends[i]]
	}
	return keys
}
