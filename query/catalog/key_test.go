package catalog_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
)

func TestBucketOfPrefix(t *testing.T) {
	start := catalog.BucketStart(7, 300)
	for key, want := range map[string][2]int{start: {7, 300}, start + "x": {7, 300}, start[:5]: {7, 0}, start[:6]: {7, 256}, catalog.Prefix: {}} {
		group, bucket := catalog.BucketOfPrefix(key)
		require.Equal(t, want, [2]int{int(group), bucket}, "%q", key)
	}
}
