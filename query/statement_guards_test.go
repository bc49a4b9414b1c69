package query_test

import (
	"fmt"
	"testing"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/random"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// No function, operator or cast fails for a row that the statement keeps from it. PHANTOM_MODE=standard tries all of them.
func TestRandomGuards(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprintf("nodes=%d", nodes), func(t *testing.T) {
			t.Parallel()
			s := boot(t, nodes, 4).Engines[nodes-1].Session()
			defer s.Close(t.Context())
			s.Warn = func(*sqlstate.Error) {} // about the tables that it drops
			seed := harness.Seed() + uint64(nodes)
			t.Logf("seed %d (PHANTOM_SEED)", harness.Seed())
			t.Log(random.Guards(t, seed, sqltest.Rounds(6, 1000), 40, func(sql string) ([][]value.Value, error) { return rowsOf(t, s, sql) }))
		})
	}
}
