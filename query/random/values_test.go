package random_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
	"github.com/phantomdb/phantomdb/query/random"
)

// Values, constants, casts, operators and functions are as those of PostgreSQL. -for=10m runs for that long.
func TestValues(t *testing.T) {
	slowtest.Mark(t)
	ask := postgres.Need(t, "jit=off", "statement_timeout=1s").Ask(t)
	ways := append([]memory.ExecutionMode{{Name: "naive", Answer: memory.Naive}}, memory.ExecutionModes()...)
	rounds(t, 3, func(i, seed uint64) random.Counts {
		return random.Values(t, seed, 700, ask, on(t, ways[i%uint64(len(ways))].Answer, 1))
	})
}
