package catalog

import (
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// All callers get the same value for a key, also if computing it takes the place in the trie that was free before.
func TestDerivedValuesAgree(t *testing.T) {
	var (
		d       derivedValues
		results [4][500]any
		callers sync.WaitGroup
	)
	for c := range results {
		callers.Go(func() {
			for i := range results[c] {
				key := strconv.Itoa(i)
				results[c][i] = d.get(key, func() any {
					d.get("within "+key, func() any { return nil })
					return &key
				})
			}
		})
	}
	callers.Wait()
	for i := range results[0] {
		kept := d.get(strconv.Itoa(i), nil)
		require.Equal(t, strconv.Itoa(i), *kept.(*string))
		for c := range results {
			require.Same(t, kept, results[c][i])
		}
	}
}
