package tpch_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/tpch"
)

// tables are the rows of each table.
func tables(scale float64, seed uint64) map[string][][]string {
	all := map[string][][]string{}
	for table, fields := range tpch.Rows(scale, seed) {
		all[table] = append(all[table], fields)
	}
	return all
}

// There are as many rows as the scale says, and they are related as the queries expect.
func TestTPCHRows(t *testing.T) {
	all := tables(0.002, 1)
	for table, n := range map[string]int{"region": 5, "nation": 25, "supplier": 20, "part": 400, "partsupp": 1600, "customer": 300, "orders": 3000} {
		require.Len(t, all[table], n, table)
	}
	require.Len(t, all, len(tpch.Tables))
	require.InDelta(t, 12_000, len(all["lineitem"]), 400)

	sources, orders, special := map[[2]string]bool{}, map[string][]string{}, 0
	for _, r := range all["partsupp"] {
		sources[[2]string(r)] = true
	}
	require.Len(t, sources, 1600, "a part has four suppliers")
	for _, r := range all["orders"] {
		orders[r[0]] = r
		customer, err := strconv.Atoi(r[1])
		require.NoError(t, err)
		require.NotZero(t, customer%3, "a third of all customers order nothing")
		if strings.Contains(r[8], "special") && strings.Contains(r[8], "requests") {
			special++
		}
	}
	require.Len(t, orders, 3000)
	require.InDelta(t, 30, special, 20)
	states := map[string]string{}
	for _, r := range all["lineitem"] {
		require.True(t, sources[[2]string(r[2:])], "the supplier of a line item supplies the part")
		ordered, returned, state, shipped, arrived := orders[r[0]][4], r[8], r[9], r[10], r[12]
		require.True(t, ordered < shipped && shipped < arrived, r)
		require.Equal(t, arrived > "1995-06-17", returned == "N", r)
		require.Equal(t, shipped > "1995-06-17", state == "O", r)
		if was, there := states[r[0]]; there && was != state {
			state = "P"
		}
		states[r[0]] = state
	}
	for key, state := range states {
		require.Equal(t, state, orders[key][2], key)
	}
	require.True(t, slices.ContainsFunc(all["supplier"], func(r []string) bool {
		return strings.Contains(r[6], "Customer") && strings.Contains(r[6], "Complaints")
	}))
}

// Rows depend only on the seed and the scale, not on which of them are generated.
func TestTPCHRowsAreReproducible(t *testing.T) {
	first := tables(0, 7)
	require.Equal(t, first, tables(tpch.MinScale, 7))
	require.NotEqual(t, first, tables(0, 8))
	for range tpch.Rows(1e3, 1) {
		break
	}
}
