package txn

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// The result of a program or its error survives encoding. Malformed responses are rejected.
func TestComputeResultEncoding(t *testing.T) {
	for _, answer := range []string{"", "rows"} {
		b, err := computeReply{result: []byte(answer), above: 7}.encode(nil)
		require.NoError(t, err)
		got, err := parseComputed(b)
		require.NoError(t, err)
		require.Equal(t, answer, string(got.result))
		require.Equal(t, hlc.Timestamp(7), got.above)
	}
	old := &TooOldError{Shard: 1, At: 2, Threshold: 3}
	b, err := computeReply{}.encode(old)
	require.NoError(t, err)
	_, err = parseComputed(b)
	require.Equal(t, old, err)
	for _, bad := range [][]byte{nil, {0}, {0, 0, 0}, {1}, {0, 1}, {9, 1}, {2, 0, 1}} {
		_, err = parseComputed(bad)
		require.ErrorIs(t, err, codec.ErrMalformed, "%x", bad)
	}
	other := errors.New("another")
	_, err = computeReply{}.encode(other)
	require.ErrorIs(t, err, other)
}
