package kv

import (
	"encoding/binary"
)

// apply applies a command and returns its result.
func (s *state) apply(data []byte) []byte {
	c, ok := parseCommand(data)
	if !ok {
		return shortResults[bitMalformed]
	}
	switch c.kind {
	case kindPut:
		return shortResults[bitDone|foundBit(s.put(c.key, c.value))]
	case kindDelete:
		if s.delete(c.key) {
			return shortResults[bitDone|bitFound]
		}
		return shortResults[0]
	case kindAdd:
		return s.add(c.key, c.delta)
	case kindCompareAndSwap:
		return s.compareAndSwap(&c)
	default:
		return shortResults[bitDone]
	}
}

// add adds delta to the counter at key and returns the encoded Outcome. It leaves a value that is
// no counter unchanged.
func (s *state) add(key []byte, delta int64) []byte {
	old, present := s.data.Get(unsafeString(key))
	sum := delta
	if present {
		n, ok := Counter(old)
		if !ok {
			return shortResults[bitFound]
		}
		sum += n
	}
	var value [counterBytes]byte
	binary.LittleEndian.PutUint64(value[:], uint64(sum))
	s.put(key, value[:])
	return append([]byte{bitDone | foundBit(present)}, value[:]...)
}

// compareAndSwap sets c.key to c.value if it holds c.old, and returns the encoded Outcome.
func (s *state) compareAndSwap(c *command) []byte {
	now, present := s.data.Get(unsafeString(c.key))
	if present != c.oldPresent || present && string(now) != string(c.old) {
		return append([]byte{foundBit(present)}, now...)
	}
	s.put(c.key, c.value)
	return shortResults[bitDone|foundBit(present)]
}

// foundBit returns bitFound if the key is present, and 0 otherwise.
func foundBit(present bool) byte {
	if present {
		return bitFound
	}
	return 0
}
