package exec_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/internal/ballast"
)

func TestMain(m *testing.M) {
	ballast.Hold()
	harness.Main(m)
}

// isSampled reports whether a combination of cases runs, given their indexes in their lists. With -run all do. Otherwise the seed
// chooses one in n, so that each case of one list still runs if another list has at least n cases.
func isSampled(n int, indexes ...int) bool {
	sum := int(harness.Seed() % uint64(n))
	for _, i := range indexes {
		sum += i
	}
	return sum%n < slowtest.Rounds(1, n)
}
