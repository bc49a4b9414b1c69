package function

import (
	"sort"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Hypothetical begins the name of the function that computes a hypothetical-set aggregate such as rank. It has four arguments
// for each sort key: the value of the hypothetical row, the sorted array of the group's values, DESC and NULLS FIRST.
const Hypothetical = "hypothetical "

var hypotheticalFunctions = []Scalar{
	hypothetical("rank", value.Int8, func(s hypotheticalSet) value.Value { return value.NewInt(value.Int8, int64(s.before(false)+1)) }),
	hypothetical("dense_rank", value.Int8, hypotheticalSet.denseRank),
	hypothetical("percent_rank", value.Float8, func(s hypotheticalSet) value.Value {
		return value.NewFloat(float64(s.before(false)) / float64(max(s.rows(), 1)))
	}),
	hypothetical("cume_dist", value.Float8, func(s hypotheticalSet) value.Value {
		return value.NewFloat(float64(s.before(true)+1) / float64(s.rows()+1))
	}),
}

// A hypotheticalSet has the sort keys of a group.
type hypotheticalSet []hypotheticalKey

type hypotheticalKey struct {
	values           []value.Value // of the sorted rows, and then of the hypothetical row
	desc, nullsFirst bool
}

func hypothetical(name string, result value.Kind, of func(hypotheticalSet) value.Value) Scalar {
	return Scalar{Name: Hypothetical + name, Args: kind{value.Null}, More: true, Result: result, Nulls: true, call: func(a args) (value.Value, error) {
		var s hypotheticalSet
		for ; len(a) >= 4; a = a[4:] {
			if len(a[1].Dimensions()) > 1 {
				return value.Value{}, sqlstate.New(sqlstate.FeatureNotSupported, "%s WITHIN GROUP of arrays is not supported", name)
			}
			s = append(s, hypotheticalKey{append(a[1].Elements(), a[0]), a[2].Bool(), a[3].Bool()})
		}
		return of(s), nil
	}}
}

// rows returns the size of the group, which is also the index of the hypothetical row.
func (s hypotheticalSet) rows() int { return len(s[0].values) - 1 }

// compare orders two rows by their indexes.
func (s hypotheticalSet) compare(i, j int) int {
	for _, key := range s {
		switch x, y := key.values[i], key.values[j]; {
		case x.IsNull() && y.IsNull():
		case x.IsNull() || y.IsNull():
			if x.IsNull() == key.nullsFirst {
				return -1
			}
			return 1
		case value.Compare(x, y) != 0 && key.desc:
			return value.Compare(y, x)
		case value.Compare(x, y) != 0:
			return value.Compare(x, y)
		}
	}
	return 0
}

// before returns the number of rows that precede the hypothetical one, with or without its peers.
func (s hypotheticalSet) before(peers bool) int {
	return sort.Search(s.rows(), func(i int) bool {
		order := s.compare(i, s.rows())
		return order > 0 || order == 0 && !peers
	})
}

func (s hypotheticalSet) denseRank() value.Value {
	rank := int64(1)
	for i := range s.before(false) {
		if i == 0 || s.compare(i-1, i) != 0 {
			rank++
		}
	}
	return value.NewInt(value.Int8, rank)
}
