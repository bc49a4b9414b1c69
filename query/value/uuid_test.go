package value_test

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/value"
)

// Random uuids are of version 4, and all different, also across goroutines.
func TestRandomUUID(t *testing.T) {
	const each = 5_000
	lists := make([][]value.Value, 4)
	var all sync.WaitGroup
	for i := range lists {
		all.Go(func() {
			for range each {
				lists[i] = append(lists[i], value.RandomUUID())
			}
		})
	}
	all.Wait()
	seen := map[string]bool{}
	for _, list := range lists {
		for _, v := range list {
			text := v.String()
			require.Len(t, text, 36)
			require.Equal(t, byte('4'), text[14], text)
			require.Contains(t, "89ab", text[19:20], text)
			seen[text] = true
		}
	}
	require.Len(t, seen, len(lists)*each)
}
