package archive_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/base/archive"
)

// A message that is cut off is refused.
func TestMessages(t *testing.T) {
	b, err := archive.Encode(&archive.Hold{At: 7, For: 3}, []byte("rest"))
	require.NoError(t, err)
	var h archive.Hold
	rest, err := archive.Decode(b, &h)
	require.NoError(t, err)
	require.Equal(t, "rest", string(rest))
	require.Equal(t, archive.Hold{At: 7, For: 3}, h)
	for i := range len(b) - len(rest) {
		_, err := archive.Decode(b[:i], &h)
		require.Error(t, err)
	}
}
