package catalog_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// tableOf returns a table with columns of some kinds, the first of which is the primary key.
func tableOf(kinds ...value.Kind) *catalog.Table {
	t := &catalog.Table{Name: "t", Key: []int{0}, Columns: make([]catalog.Column, len(kinds))}
	for i, k := range kinds {
		t.Columns[i].Type.Kind = k
	}
	return t
}

func add(t *testing.T, c *catalog.StatisticsCollector, table *catalog.Table, values ...value.Value) {
	t.Helper()
	require.NoError(t, c.Add(table.RowKey(values), table.AppendRow(nil, values)))
}

// The statistics of a table give about the same estimates as all of its rows.
func TestTableStatistics(t *testing.T) {
	const rows = 50_000
	table := tableOf(value.Int8, value.Text, value.Numeric, value.Int4, value.Text)
	count := catalog.NewStatisticsCollector(table)
	rng := rand.New(rand.NewPCG(1, 1))
	for i := range int64(rows) {
		name := value.NewText("common")
		if rng.IntN(4) > 0 {
			name = value.NewText(string(rune('a'+rng.IntN(26))) + value.NewInt(value.Int8, rng.Int64N(1_000)).String())
		}
		some := value.NewDecimal(value.DecimalOf(rng.Int64N(10_000), 2))
		if rng.IntN(10) == 0 {
			some = value.Value{}
		}
		add(t, count, table, value.NewInt(value.Int8, i), name, some, value.NewInt(value.Int4, rng.Int64N(3)), value.NewText(strings.Repeat("x", 300)))
	}
	s, err := count.Statistics()
	require.NoError(t, err)
	b, err := json.Marshal(s)
	require.NoError(t, err)
	require.Less(t, len(b), 20_000)
	back := new(catalog.Statistics)
	require.NoError(t, json.Unmarshal(b, back))
	again, err := json.Marshal(back)
	require.NoError(t, err)
	require.Equal(t, string(b), string(again))

	require.Equal(t, int64(rows), back.Rows)
	key, name, some, few, wide := &back.Columns[0], &back.Columns[1], &back.Columns[2], &back.Columns[3], &back.Columns[4]
	require.Equal(t, int64(rows), key.Distinct)
	require.Empty(t, key.Common)
	require.InDelta(t, 0.3, key.Below(value.NewInt(value.Int8, rows*3/10), false, false), 0.05)
	require.InDelta(t, 0.7, key.Below(value.NewInt(value.Int8, rows*3/10), false, true), 0.05)
	require.InDelta(t, 1.0/rows, key.Equal(value.NewInt(value.Int8, rows/2)), 1e-9)
	require.Zero(t, key.Equal(value.NewInt(value.Int8, -5)))

	require.InDelta(t, 19_850, name.Distinct, 500)
	require.InDelta(t, 0.25, name.Equal(value.NewText("common")), 0.03)
	require.InDelta(t, 0.5, name.Below(value.NewText("k"), false, false), 0.1)

	require.InDelta(t, 0.1, some.Nulls, 0.01)
	require.InDelta(t, 0.45, some.Below(value.NewDecimal(value.DecimalOf(50, 0)), true, false), 0.05)
	require.InDelta(t, 0.45, some.Below(value.NewDecimal(value.DecimalOf(50, 0)), true, true), 0.05)

	require.Len(t, few.Common, 3)
	require.Empty(t, few.Bounds)
	require.InDelta(t, 0.33, few.Below(value.NewInt(value.Int4, 1), false, false), 0.05)

	require.Equal(t, int64(1), wide.Distinct)
	require.Empty(t, wide.Common)
}

// Merged statistics of parts of a table equal those of all rows, however the table is split and in whichever order the
// parts are merged, and the number of distinct values is within 3% of the exact one, however the values are distributed.
func TestStatisticsOfPartsMerge(t *testing.T) {
	for _, rows := range []int{0, 1, 300, 5_000, 60_000} {
		t.Run(fmt.Sprintf("rows=%d", rows), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(uint64(rows), 1))
			zipf := rand.NewZipf(rng, 1.1, 1, 1<<40)
			table := tableOf(value.Int8, value.Int4, value.Int8, value.Int8, value.Text, value.Float8, value.Numeric)
			whole, parts := catalog.NewStatisticsCollector(table), make([]*catalog.StatisticsCollector, 7)
			for i := range parts {
				parts[i] = catalog.NewStatisticsCollector(table)
			}
			distinct := make([]map[value.Value]bool, len(table.Columns))
			for i := range distinct {
				distinct[i] = map[value.Value]bool{}
			}
			nulls := 0
			for i := range int64(rows) {
				values := []value.Value{
					value.NewInt(value.Int8, i), value.NewInt(value.Int4, rng.Int64N(10)), value.NewInt(value.Int8, i/4),
					value.NewInt(value.Int8, int64(zipf.Uint64())), value.NewText(strings.Repeat("long", rng.IntN(100))), value.NewFloat(rng.Float64()),
					value.NewDecimal(value.DecimalOf(10*rng.Int64N(50), 1+rng.IntN(2))), // 5.0 is 5.00
				}
				if rng.IntN(3) == 0 {
					values[5] = value.Value{}
					nulls++
				}
				for c, v := range values {
					if c == 6 {
						v = value.NewFloat(v.Decimal().Float())
					}
					if !v.IsNull() {
						distinct[c][v] = true
					}
				}
				add(t, whole, table, values...)
				add(t, parts[min(rng.IntN(14), 6)], table, values...) // half of all rows are in one
			}
			total := catalog.NewStatisticsCollector(table)
			for _, i := range rng.Perm(len(parts)) {
				b, err := parts[i].Encode()
				require.NoError(t, err)
				part, err := catalog.DecodeStatisticsCollector(table, b)
				require.NoError(t, err)
				require.NoError(t, total.Merge(part))
			}
			expected, err := whole.Statistics()
			require.NoError(t, err)
			s, err := total.Statistics()
			require.NoError(t, err)
			require.Equal(t, int64(rows), s.Rows)
			require.InDelta(t, float64(nulls)/float64(max(rows, 1)), s.Columns[5].Nulls, 1e-9)
			for c, values := range distinct {
				require.InEpsilon(t, 1+len(values), 1+s.Columns[c].Distinct, 0.03, "column %d", c)
				require.InEpsilon(t, 1+len(values), 1+expected.Columns[c].Distinct, 0.03, "column %d", c)
				s.Columns[c].Distinct = expected.Columns[c].Distinct // sketches of few rows are more exact
			}
			require.Equal(t, expected, s)
		})
	}
}

// The sample does not outgrow what a node may send, and malformed input is an error.
func TestCountOfWideRows(t *testing.T) {
	const rows, columns = 1_000, 80
	kinds := []value.Kind{value.Int8}
	for range columns {
		kinds = append(kinds, value.Text)
	}
	table := tableOf(kinds...)
	count := catalog.NewStatisticsCollector(table)
	for i := range int64(rows) {
		values := []value.Value{value.NewInt(value.Int8, i)}
		for range columns {
			values = append(values, value.NewText(strings.Repeat(string(rune('a'+i%2)), 200)))
		}
		add(t, count, table, values...)
	}
	b, err := count.Encode()
	require.NoError(t, err)
	require.Less(t, len(b), 5<<20)
	part, err := catalog.DecodeStatisticsCollector(table, b)
	require.NoError(t, err)
	s, err := part.Statistics()
	require.NoError(t, err)
	require.Equal(t, int64(rows), s.Rows)
	require.Equal(t, int64(2), s.Columns[1].Distinct)
	require.InDelta(t, 0.5, s.Columns[1].Shares[0], 0.1)

	_, err = catalog.DecodeStatisticsCollector(table, b[:len(b)/2])
	require.Error(t, err)
	_, err = catalog.DecodeStatisticsCollector(tableOf(value.Int8), b)
	require.Error(t, err)
	require.NoError(t, count.Add("short", nil))
	_, err = count.Statistics()
	require.ErrorContains(t, err, `table "t"`)
}

// Decoding malformed statistics returns an error, and does not panic.
func TestMalformedStatistics(t *testing.T) {
	for _, text := range []string{`{"Bounds":-1}`, `{"Bounds":1000000000}`, `{"Shares":[0.5],"Values":"AP8=","Kind":7}`, `[]`} {
		require.Error(t, json.Unmarshal([]byte(text), new(catalog.Distribution)), text)
	}
}
