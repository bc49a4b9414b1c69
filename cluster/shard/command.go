package shard

import (
	"encoding/binary"
)

// The first byte of a command. The values are unlikely as the first byte of a store's own command.
const (
	kindStore = iota + 0xe0 // a command for the store, with the generation it was proposed for
	kindBegin
	kindSplit
	kindFreeze
	kindThaw
	kindSubsume
	kindFence
)

// AppendCommand appends the prefix of a command for the store: the generation of the shard for
// which it is proposed. The store's command follows.
func AppendCommand(b []byte, generation uint64) []byte {
	return binary.AppendUvarint(append(b, kindStore), generation)
}

// ParseCommand splits a command into its generation and the store's part. ok is false if the command is of another
// kind or malformed.
func ParseCommand(b []byte) (generation uint64, command []byte, ok bool) {
	if len(b) < 2 || b[0] != kindStore {
		return 0, nil, false
	}
	if b[1] < 0x80 { // the fast path: most generations are small
		return uint64(b[1]), b[2:], true
	}
	generation, n := binary.Uvarint(b[1:])
	if n <= 0 {
		return 0, nil, false
	}
	return generation, b[1+n:], true
}
