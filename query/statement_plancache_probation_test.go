package query

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
)

func TestStatementsThatRunOnceDisplaceNoPlans(t *testing.T) {
	var cache planCache
	schema := new(catalog.Schema)
	misses := func(name string, statements int) (n int) {
		for i := range statements {
			if key := fmt.Append(nil, name, i); cache.find(key) == nil {
				cache.add(key, &compiled{schema: schema}, nil)
				n++
			}
		}
		return n
	}
	const few, many = 10, 10 * maxOnProbation
	misses("frequent", few)
	require.Zero(t, misses("frequent", few))
	misses("rare", many)
	misses("rare", many)
	require.Zero(t, misses("rare", many), "from the third run on")
	misses("once", 20*maxTexts)
	require.Zero(t, misses("frequent", few)+misses("rare", many))
	require.Len(t, cache.texts, few+many+maxOnProbation)
	require.LessOrEqual(t, len(cache.probation.ghosts), maxTexts)
}
