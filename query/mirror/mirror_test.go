package mirror

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A past has the versions of rows by key.
type past map[int64][]struct {
	from hlc.Timestamp
	row  string // empty if there was none
}

func (p past) at(ts hlc.Timestamp) (rows []string) {
	for _, versions := range p {
		row := ""
		for _, v := range versions {
			if v.from <= ts {
				row = v.row
			}
		}
		if row != "" {
			rows = append(rows, row)
		}
	}
	slices.Sort(rows)
	return rows
}

// A mirror returns the rows as of any timestamp, after any number of writes, and the zone maps of each
// group cover its rows.
func TestMirrorAtPastTimestamps(t *testing.T) {
	table := &catalog.Table{Key: []int{0}, Shard: []int{0}, Group: catalog.Group{Buckets: 1, Method: catalog.Hash}, Columns: []catalog.Column{
		{Name: "a", Type: value.Type{Kind: value.Int8}}, {Name: "b", Type: value.Type{Kind: value.Int4}}, {Name: "c", Type: value.Type{Kind: value.Text}},
	}}
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	rng := rand.New(rand.NewPCG(seed, 4))
	begin, end := table.Span(0)
	m, all := newMirror(table, begin, end, &sharedLimit{limit: 1 << 40}), past{}
	now := hlc.Timestamp(1)
	change := func(a int64) mvcc.Change {
		values := []value.Value{value.NewInt(value.Int8, a), value.NewInt(value.Int4, int64(now)+rng.Int64N(50)), {}}
		if n := rng.IntN(600); n > 0 {
			values[2] = value.NewText(fmt.Sprint("text ", n))
		}
		c := mvcc.Change{Key: table.RowKey(values)}
		c.TS, c.Deleted = now, all[a] != nil && rng.IntN(3) == 0
		row := ""
		if !c.Deleted {
			c.Value, row = table.AppendRow(nil, values), fmt.Sprint(values)
		}
		all[a] = append(all[a], struct {
			from hlc.Timestamp
			row  string
		}{now, row})
		return c
	}
	var first []mvcc.Change
	for a := range int64(2_500) {
		first = append(first, change(2*a))
	}
	decoder := table.BatchDecoder()
	for _, c := range first { // in the order of their keys
		if decoder.Add(c.Key, c.Value) == batch.Size {
			require.NoError(t, m.addSealedGroup(decoder))
		}
	}
	require.NoError(t, m.addSealedGroup(decoder))
	m.earliest, m.ready = now, true
	for range 6_000 {
		now++
		c := change(rng.Int64N(5_000))
		m.Applied(0, []mvcc.Change{c})
		m.changesSinceRead = 0
	}
	require.Len(t, all.at(now), m.liveRows)
	require.Greater(t, len(m.groups), 6)
	for range 100 {
		at := 1 + hlc.Timestamp(rng.Int64N(int64(now)))
		low := rng.Int64N(int64(now))
		high, skipped := low+rng.Int64N(500), 0
		next := snapshot{m, at, []int{0, 1, 2}, m.groups}.open(func(zones []batch.Zone) bool {
			none := zones[1].Low.Int() > high || zones[1].High.Int() < low
			if none {
				skipped++
			}
			return none
		}, false)
		var got []string
		for {
			b, err := next()
			require.NoError(t, err)
			if b == nil {
				break
			}
			for _, row := range b.AppendValues(nil) {
				if n := row[1].Int(); n >= low && n <= high {
					got = append(got, fmt.Sprint(row))
				}
			}
		}
		slices.Sort(got)
		want := slices.DeleteFunc(all.at(at), func(row string) bool {
			var n int64
			_, err := fmt.Sscan(strings.Fields(row)[1], &n)
			require.NoError(t, err)
			return n < low || n > high
		})
		require.Equal(t, want, append([]string{}, got...), "at %d", at)
		require.Positive(t, skipped)
	}
}

// Keys are found in a list that is stored without their common prefix.
func TestKeys(t *testing.T) {
	seen := map[string]bool{}
	rng := rand.New(rand.NewPCG(harness.Seed(), 5))
	for range 500 {
		seen["ab"[:1+rng.IntN(2)]+strings.Repeat("x", rng.IntN(4))+fmt.Sprint(rng.IntN(300))] = true
	}
	list := slices.Sorted(maps.Keys(seen))
	for from := 0; from < len(list); from += 1 + rng.IntN(50) {
		some := list[from:min(from+1+rng.IntN(50), len(list))]
		k := newKeyIndex(some)
		for i, key := range list {
			want := i - from
			if want >= len(some) {
				want = -1
			}
			require.Equal(t, max(want, -1), k.find(key), "%q in %q", key, some)
			require.Equal(t, i >= from, k.startsAtOrBefore(key), "%q in %q", key, some)
		}
	}
}

// A mirror that could not be built does not buffer changes.
func TestMirrorAfterPanic(t *testing.T) {
	m := newMirror(&catalog.Table{Key: []int{0}, Columns: []catalog.Column{{Type: value.Type{Kind: value.Int8}}}}, "a", "b", new(sharedLimit))
	require.Panics(t, func() { m.build(nil) })
	m.Applied(1, []mvcc.Change{{Key: "a"}})
	require.Empty(t, m.pending)
}
