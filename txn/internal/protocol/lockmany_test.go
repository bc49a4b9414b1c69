package protocol_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A lock request survives encoding. Truncated and otherwise malformed ones are rejected.
func TestProtocolLockManyRequest(t *testing.T) {
	q := protocol.LockManyRequest{
		ReadView: protocol.ReadView{Txn: id.Key{Node: 1, Epoch: 2, Seq: 3, Start: 4}, At: 5, Horizon: 6},
		Mode:     lock.Shared, NoWait: true, Keys: []string{"a", "bc"},
	}
	b := q.Encode()
	got, err := protocol.ParseLockMany(b)
	require.NoError(t, err)
	require.Equal(t, q, got)
	for n := range b {
		_, err = protocol.ParseLockMany(b[:n])
		require.ErrorIs(t, err, codec.ErrMalformed, "%d bytes", n)
	}
	_, err = protocol.ParseLockMany(append(b, 0))
	require.ErrorIs(t, err, codec.ErrMalformed)
	q.Mode = lock.ReadExclusive + 1
	_, err = protocol.ParseLockMany(q.Encode())
	require.ErrorIs(t, err, codec.ErrMalformed)
}
