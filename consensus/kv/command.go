package kv

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Limits of keys and values in commands. A command that exceeds them returns ErrCommand.
const (
	MaxKeyBytes   = 64 << 10
	MaxValueBytes = 64 << 20
)

// counterBytes is the size of a counter's value.
const counterBytes = 8

// ErrCommand reports that a command is malformed and had no effect.
var ErrCommand = errors.New("kv: malformed command")

type kind byte

const (
	kindPut kind = 1 + iota
	kindDelete
	kindAdd
	kindCompareAndSwap
	kindNop
)

// EncodePut appends to dst a command that sets key to value.
func EncodePut(dst, key, value []byte) []byte {
	return append(appendKey(dst, kindPut, key), value...)
}

// EncodeDelete appends to dst a command that deletes key.
func EncodeDelete(dst, key []byte) []byte {
	return appendKey(dst, kindDelete, key)
}

// EncodeAdd appends to dst a command that adds delta to the counter at key. A missing counter
// counts as zero, and the sum wraps around at 64 bits. If the value is not a counter, the command
// changes nothing and Outcome.Done is false.
func EncodeAdd(dst, key []byte, delta int64) []byte {
	return binary.LittleEndian.AppendUint64(appendKey(dst, kindAdd, key), uint64(delta))
}

// EncodeCompareAndSwap appends to dst a command that sets key to value if its present value is old.
// A nil old requires that key does not exist; an empty non-nil old requires an empty value.
func EncodeCompareAndSwap(dst, key, old, value []byte) []byte {
	dst = appendKey(dst, kindCompareAndSwap, key)
	if old == nil {
		dst = append(dst, 0)
	} else {
		dst = append(dst, 1)
	}
	dst = binary.AppendUvarint(dst, uint64(len(old)))
	return append(append(dst, old...), value...)
}

// EncodeNop appends to dst a command that carries payload and has no effect.
func EncodeNop(dst, payload []byte) []byte {
	return append(append(dst, byte(kindNop)), payload...)
}

// appendKey appends the start of a command: its kind and its length-prefixed key.
func appendKey(dst []byte, k kind, key []byte) []byte {
	dst = append(dst, byte(k))
	dst = binary.AppendUvarint(dst, uint64(len(key)))
	return append(dst, key...)
}

// A command is a decoded command. Its slices alias the encoded one.
type command struct {
	kind       kind
	oldPresent bool // compare-and-swap only
	delta      int64
	key        []byte
	old, value []byte
}

// parseCommand decodes a command. It is deterministic, and returns false if the command is malformed, or its key or
// new value exceeds the limits.
func parseCommand(data []byte) (c command, ok bool) {
	if len(data) == 0 {
		return c, false
	}
	c.kind = kind(data[0])
	if c.kind == kindNop {
		return c, true
	}
	if c.kind < kindPut || c.kind > kindNop {
		return c, false
	}
	key, rest, ok := cutField(data[1:])
	if !ok || len(key) > MaxKeyBytes {
		return c, false
	}
	c.key = key
	switch c.kind {
	case kindPut:
		c.value = rest
	case kindDelete:
		return c, len(rest) == 0
	case kindAdd:
		if len(rest) != counterBytes {
			return c, false
		}
		c.delta = int64(binary.LittleEndian.Uint64(rest))
		return c, true
	case kindCompareAndSwap:
		if len(rest) == 0 || rest[0] > 1 {
			return c, false
		}
		c.oldPresent = rest[0] == 1
		if c.old, c.value, ok = cutField(rest[1:]); !ok {
			return c, false
		}
		if !c.oldPresent && len(c.old) > 0 {
			return c, false
		}
	}
	return c, len(c.value) <= MaxValueBytes
}

// cutField splits a length-prefixed field off data.
func cutField(data []byte) (field, rest []byte, ok bool) {
	// Nearly all lengths fit into one byte.
	if len(data) > 0 && data[0] < 0x80 {
		if n := int(data[0]); n < len(data) {
			return data[1 : 1+n : 1+n], data[1+n:], true
		}
		return nil, nil, false
	}
	n, width := binary.Uvarint(data)
	if width <= 0 || n > uint64(len(data)-width) {
		return nil, nil, false
	}
	end := width + int(n)
	return data[width:end:end], data[end:], true
}

// Bits of the first byte of a result.
const (
	bitDone = 1 << iota
	bitFound
	bitMalformed
)

// shortResults holds the results of one byte, so that common commands need no allocation. They are
// never modified.
var shortResults = [...][]byte{{0}, {1}, {2}, {3}, {4}}

// An Outcome is the decoded result of a command.
type Outcome struct {
	// Done reports whether the command took effect: always for put and nop, for delete if the key
	// existed, for add if the value was missing or a counter, for compare-and-swap if old matched.
	Done bool
	// Found reports whether key existed before the command.
	Found bool
	// Counter is the sum after a successful add.
	Counter int64
	// Value is the present value after a failed compare-and-swap. It aliases the result.
	Value []byte
}

// ParseOutcome decodes the Data of a consensus.Result. It returns ErrCommand if the command was
// malformed.
func ParseOutcome(data []byte) (Outcome, error) {
	if len(data) == 0 {
		return Outcome{}, fmt.Errorf("kv: result of 0 bytes, expected at least 1")
	}
	if data[0] == bitMalformed {
		return Outcome{}, ErrCommand
	}
	if data[0] > bitDone|bitFound {
		return Outcome{}, fmt.Errorf("kv: result starts with %#x, expected at most %#x", data[0], bitMalformed)
	}
	o := Outcome{Done: data[0]&bitDone != 0, Found: data[0]&bitFound != 0}
	switch rest := data[1:]; {
	case o.Done && len(rest) == counterBytes:
		o.Counter = int64(binary.LittleEndian.Uint64(rest))
	case !o.Done && o.Found:
		o.Value = rest
	case len(rest) > 0:
		return Outcome{}, fmt.Errorf("kv: result %#x is followed by %d bytes, expected none", data[0], len(rest))
	}
	return o, nil
}

// Counter decodes the value of a counter. It returns false if value is not a counter.
func Counter(value []byte) (int64, bool) {
	if len(value) != counterBytes {
		return 0, false
	}
	return int64(binary.LittleEndian.Uint64(value)), true
}
