package hstore

import (
	"cmp"
	"encoding/binary"
	"slices"
	"sort"
	"strings"
)

// A Map is an encoded hstore. The empty string has no pairs. Any other Map consists of:
//
//   - each key followed by its value, with keys sorted by length and then by bytes
//   - a zero byte, which no key or value contains
//   - the number of pairs
//   - an entry for each key and each value: its end offset shifted left by one, plus 1 if it is null
//
// Numbers are big-endian uint32s. So Maps compare bytewise in the order of hstore_cmp.
type Map string

// A Pair is a key with its value. Value is ignored if IsNull is set.
type Pair struct {
	Key, Value string
	IsNull     bool
}

const (
	wordBytes = 4
	pairBytes = 2 * wordBytes
)

// New encodes pairs, and may reorder them. The first of equal keys wins. No string may contain a zero byte.
func New(pairs []Pair) Map {
	if len(pairs) == 0 {
		return ""
	}
	slices.SortStableFunc(pairs, func(a, b Pair) int { return compareKeys(a.Key, b.Key) })
	var data []byte
	entries := make([]byte, 0, len(pairs)*pairBytes)
	for i, p := range pairs {
		if i > 0 && p.Key == pairs[i-1].Key {
			continue
		}
		data = append(data, p.Key...)
		entries = binary.BigEndian.AppendUint32(entries, uint32(len(data))<<1)
		var nullBit uint32
		if p.IsNull {
			nullBit = 1
		} else {
			data = append(data, p.Value...)
		}
		entries = binary.BigEndian.AppendUint32(entries, uint32(len(data))<<1|nullBit)
	}
	data = binary.BigEndian.AppendUint32(append(data, 0), uint32(len(entries)/pairBytes))
	return Map(append(data, entries...))
}

func compareKeys(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b)) }

// Pairs returns the pairs in key order, in a new slice.
func (m Map) Pairs() []Pair {
	data, entries := m.split()
	pairs := make([]Pair, len(entries)/pairBytes)
	for i := range pairs {
		pairs[i] = pairAt(data, entries, i)
	}
	return pairs
}

// Find looks up key by binary search.
func (m Map) Find(key string) (Pair, bool) {
	data, entries := m.split()
	i, found := sort.Find(len(entries)/pairBytes, func(i int) int { return compareKeys(key, pairAt(data, entries, i).Key) })
	if !found {
		return Pair{}, false
	}
	return pairAt(data, entries, i), true
}

// split takes constant time, because the last entry tells where the strings end.
func (m Map) split() (data, entries string) {
	s := string(m)
	if len(s) < wordBytes {
		return "", ""
	}
	end := offset(s[len(s)-wordBytes:])
	if end >= len(s)-wordBytes {
		return "", ""
	}
	return s[:end], s[end+1+wordBytes:]
}

// pairAt clamps the offsets, which may be damaged.
func pairAt(data, entries string, i int) Pair {
	at := i * pairBytes
	end := min(offset(entries[at+wordBytes:]), len(data))
	keyEnd := min(offset(entries[at:]), end)
	start := 0
	if i > 0 {
		start = min(offset(entries[at-wordBytes:]), keyEnd)
	}
	return Pair{Key: data[start:keyEnd], Value: data[keyEnd:end], IsNull: entries[at+pairBytes-1]&1 != 0}
}

func offset(entry string) int { return int(binary.BigEndian.Uint32([]byte(entry[:wordBytes])) >> 1) }
