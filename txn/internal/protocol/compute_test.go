package protocol_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// The result of a program or its error survives encoding. Malformed responses are rejected.
func TestProtocolComputeResultEncoding(t *testing.T) {
	for _, answer := range []string{"", "rows"} {
		b, err := protocol.ComputeReply{Result: []byte(answer), Above: 7}.Encode(nil)
		require.NoError(t, err)
		got, err := protocol.ParseComputed(b)
		require.NoError(t, err)
		require.Equal(t, answer, string(got.Result))
		require.Equal(t, hlc.Timestamp(7), got.Above)
	}
	old := &protocol.TooOldError{Shard: 1, At: 2, Threshold: 3}
	b, err := protocol.ComputeReply{}.Encode(old)
	require.NoError(t, err)
	_, err = protocol.ParseComputed(b)
	require.Equal(t, old, err)
	for _, bad := range [][]byte{nil, {0}, {0, 0, 0}, {1}, {0, 1}, {9, 1}, {2, 0, 1}} {
		_, err = protocol.ParseComputed(bad)
		require.ErrorIs(t, err, codec.ErrMalformed, "%x", bad)
	}
	other := errors.New("another")
	_, err = protocol.ComputeReply{}.Encode(other)
	require.ErrorIs(t, err, other)
}
