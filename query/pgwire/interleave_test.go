package pgwire_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/interleave"
	"github.com/phantomdb/phantomdb/query/pgwire"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// bothSides returns a function that creates a database on PostgreSQL, and one on a cluster whose sessions are on different nodes.
func bothSides(t *testing.T, nodes int) func(t *testing.T) (reference, ours *interleave.Database) {
	t.Helper()
	address := postgres.Need(t).Address()
	var addresses []string
	for _, e := range bootNodes(t, nodes, 0, func(_ *cluster.Options, o *txn.Options) { o.Policy = lock.Detect }).engines {
		addresses = append(addresses, serve(t, e, pgwire.Options{}).address(""))
	}
	return func(t *testing.T) (reference, ours *interleave.Database) {
		t.Helper()
		reference, err := interleave.Create(t.Context(), address)
		require.NoError(t, err)
		ours, err = interleave.Create(t.Context(), addresses...)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, ours.Drop(context.Background())) })
		return reference, ours
	}
}

// In each spec of testdata/waits, sessions wait where they do on PostgreSQL, and get the same results.
func TestWaitsAsPostgreSQL(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	create := bothSides(t, 3)
	paths, err := filepath.Glob("testdata/waits/*.spec")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			spec, err := interleave.Parse(string(text))
			require.NoError(t, err)
			reference, ours := create(t)
			for _, order := range spec.Orders {
				want, err := reference.Run(t.Context(), spec, order)
				require.NoError(t, err)
				got, err := ours.Run(t.Context(), spec, order)
				require.NoError(t, err)
				if agreement, lines := interleave.Compare(order, want, got); agreement != interleave.Same {
					t.Errorf("%s\n%s", interleave.Names(order), strings.Join(lines, "\n"))
				}
			}
		})
	}
}

// Random transactions at READ COMMITTED with DDL and locks wait and answer as on PostgreSQL, and never fail with 40001.
// PHANTOM_MODE=standard runs more of them.
func TestRandomInterleavings(t *testing.T) {
	t.Parallel()
	compareRandomOrders(t, interleave.Random)
}

// Random statements lock the same rows as on PostgreSQL, at each isolation level.
func TestRandomRowLocks(t *testing.T) {
	t.Parallel()
	compareRandomOrders(t, interleave.RandomRowLocks)
}

func compareRandomOrders(t *testing.T, generate func(seed uint64) (*interleave.Spec, []*interleave.Step)) {
	t.Helper()
	reference, ours := bothSides(t, 2)(t)
	rounds, compared, steps := uint64(slowtest.Rounds(8, 15)), 0, 0
	if harness.CurrentMode() == harness.ModeStandard {
		rounds = 500
	}
	for i := range rounds {
		seed := harness.Seed() + i
		spec, order := generate(seed)
		compare := func(order []*interleave.Step) ([]string, int) {
			lines, conclusive, err := interleave.CompareRandom(t.Context(), spec, order, reference, ours)
			require.NoError(t, err, "PHANTOM_SEED=%d", seed)
			return lines, conclusive
		}
		lines, conclusive := compare(order)
		if compared, steps = compared+conclusive, steps+len(order); len(lines) == 0 {
			continue
		}
		order = interleave.Shrink(order, func(fewer []*interleave.Step) bool {
			found, _ := compare(fewer)
			if len(found) > 0 {
				lines = found
			}
			return len(found) > 0
		})
		t.Errorf("PHANTOM_SEED=%d generates\n%s%s", seed, spec.Format(order), strings.Join(lines, "\n"))
	}
	require.Greater(t, compared, steps/2, "most steps are conclusive")
}
