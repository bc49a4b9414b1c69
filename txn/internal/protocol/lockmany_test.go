package protocol

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A lock request survives encoding. Truncated and otherwise malformed ones are rejected.
func TestLockManyRequest(t *testing.T) {
	q := LockManyRequest{ReadView: ReadView{Txn: id.Key{Node: 1, Epoch: 2, Seq: 3, Start: 4}, At: 5, Horizon: 6}, Mode: lock.Shared, NoWait: true, Keys: []string{"a", "bc"}}
	b := q.Encode()
	got, err := ParseLockMany(b)
	require.NoError(t, err)
	require.Equal(t, q, got)
	for n := range b {
		_, err = ParseLockMany(b[:n])
		require.ErrorIs(t, err, codec.ErrMalformed, "%d bytes", n)
	}
	_, err = ParseLockMany(append(b, 0))
	require.ErrorIs(t, err, codec.ErrMalformed)
	q.Mode = lock.ReadExclusive + 1
	_, err = ParseLockMany(q.Encode())
	require.ErrorIs(t, err, codec.ErrMalformed)
}
