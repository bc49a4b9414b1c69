package txn

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
	"sync"

	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// minAbbreviatedWrites is from how many writes on it pays to sort abbreviated keys instead of the writes themselves.
const minAbbreviatedWrites = 256

// finalWrites returns the latest write of each key, sorted by key.
func (t *Tx) finalWrites() []mvcc.Write {
	list := make([]mvcc.Write, 0, len(t.writes))
	once := len(t.writes) == len(t.list)
	if len(t.writes) < minAbbreviatedWrites {
		for i := range t.list {
			if once || t.writes[t.list[i].Key] == i {
				list = append(list, t.list[i])
			}
		}
		slices.SortFunc(list, func(a, b mvcc.Write) int { return strings.Compare(a.Key, b.Key) })
		return list
	}
	spare := idleOrders.Get().(*[]abbreviatedKey) //nolint:forcetypeassert // the pool has no others
	defer idleOrders.Put(spare)
	*spare = slices.Grow(*spare, len(t.writes))
	order := *spare
	for i := range t.list { // not in map order: most transactions write their keys in order
		if once || t.writes[t.list[i].Key] == i {
			order = append(order, abbreviatedKey{write: i})
		}
	}
	sortAbbreviated(order, t.list, 0)
	for _, k := range order {
		list = append(list, t.list[k.write])
	}
	return list
}

// idleOrders has empty slices for finalWrites.
var idleOrders = sync.Pool{New: func() any { return new([]abbreviatedKey) }}

// An abbreviatedKey has eight bytes of the key of a write. Keys of one table share long prefixes, which a comparison of strings would
// read again and again.
type abbreviatedKey struct {
	head  uint64
	write int
}

// sortAbbreviated sorts writes with distinct keys that agree in their first bytes, up to offset: by the next eight, and then each run of
// ties likewise. A key counts as padded with zeros.
func sortAbbreviated(order []abbreviatedKey, writes []mvcc.Write, offset int) {
	byKey := func(a, b abbreviatedKey) int { return strings.Compare(writes[a.write].Key, writes[b.write].Key) }
	longest := 0
	for i := range order {
		var head [8]byte
		key := writes[order[i].write].Key
		copy(head[:], key[min(offset, len(key)):])
		order[i].head, longest = binary.BigEndian.Uint64(head[:]), max(longest, len(key))
	}
	if longest <= offset { // they differ only in their numbers of zeros
		slices.SortFunc(order, byKey)
		return
	}
	slices.SortFunc(order, func(a, b abbreviatedKey) int { return cmp.Compare(a.head, b.head) })
	for len(order) > 0 {
		n := 1
		for n < len(order) && order[n].head == order[0].head {
			n++
		}
		if n > 1 {
			sortAbbreviated(order[:n], writes, offset+8)
		}
		order = order[n:]
	}
}
