package processes

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
)

func TestEachBucketHasATenant(t *testing.T) {
	tenants := tenantsByBucket(100)
	slices.Sort(tenants)
	require.Len(t, slices.Compact(tenants), 100)
	require.Positive(t, tenants[0])
	require.Len(t, tenantsOf(validate.DefaultTables, 12), 32)
	require.Len(t, tenantsOf(validate.DefaultTables, 16), 32)
	for _, kind := range validate.AllTables {
		_, err := bank{tables: kind, homes: homes{tenants}}.workload()
		require.NoError(t, err)
	}
}

// A reference with fewer remote rows than its cluster would lower the efficiency, and one with more would flatter it.
func TestShareOfRowsOnTheClientsNode(t *testing.T) {
	const draws = 4000
	even, uneven := homes{{7, 3}, {9, 1}, {4, 8}}, homes{{7}, {9, 1, 3, 4, 8}, nil}
	for _, c := range []struct {
		bank

		client           int
		tenant, from, to float64
		same             float64 // of the transfers, those within one tenant
	}{
		{bank{homes: even, load: validate.Tenants}, 4, 0.9 + 0.1/5, 1, 0.9 + 0.1/5, 0.9},
		{bank{homes: uneven, load: validate.Tenants}, 0, 0.9, 1, 0.9, 0.9},
		{bank{homes: uneven, load: validate.Tenants}, 2, 0, 0, 0, 0.9},
		{bank{homes: even, load: validate.RawRandomKeys, comparedNodes: 12}, 0, 1.0 / 3, 1.0 / 3, 1.0 / 3, 1.0 / 6},
		{bank{homes: even, load: validate.RandomKeys, comparedNodes: 3}, 1, 1.0 / 3, 1.0 / 3, 1.0 / 3, 0},
		{bank{homes: even, load: validate.RandomKeys, comparedNodes: 12}, 5, 1.0 / 12, 1.0 / 12, 1.0 / 12, 0},
		{bank{homes: uneven, load: validate.RandomKeys, comparedNodes: 12}, 0, 1.0 / 12, 1.0 / 12, 1.0 / 12, 0},
	} {
		one, pair := c.draws()
		script, err := pgbench.Parse("draws", one+pair)
		require.NoError(t, err)
		client := pgbench.NewClients(c.client+1, pgbench.Options{Variables: map[string]string{"tenants": "6"}})[c.client]
		shares := map[string]float64{}
		for i := range int64(draws) {
			_, err := client.Generate(nil, script, 1, i)
			require.NoError(t, err)
			for _, expression := range []string{":tenant", ":from", ":to", "case when :from = :to then -1 else 0 end"} {
				value, err := client.Evaluate(expression)
				require.NoError(t, err)
				if value < 0 {
					shares["same"] += 1.0 / draws
				} else if slices.Contains(c.homes[c.client%len(c.homes)], value) {
					shares[expression] += 1.0 / draws
				}
			}
		}
		for name, want := range map[string]float64{":tenant": c.tenant, ":from": c.from, ":to": c.to, "same": c.same} {
			require.InDelta(t, want, shares[name], 0.025, "%s of %+v", name, c)
		}
	}
}
