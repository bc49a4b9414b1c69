package catalog

import (
	"sync/atomic"

	"github.com/cespare/xxhash/v2"
)

// derivedValues has the results of Derive by key. It is a hash trie that only grows, so it needs no lock. Each version of a schema or a
// table has one with a few keys, for which a sync.Map would allocate more than the budgets of DDL allow.
type derivedValues struct {
	root atomic.Pointer[derivedValue]
}

type derivedValue struct {
	hash     uint64
	key      string
	value    any
	children [4]atomic.Pointer[derivedValue] // by the next two bits of the hash
}

// get returns the value for a key, and computes it if there is none. Concurrent calls may each compute it, and return the same one.
func (d *derivedValues) get(key string, compute func() any) any {
	var added *derivedValue
	hash := xxhash.Sum64String(key)
	for slot, rest := &d.root, hash; ; {
		switch v := slot.Load(); {
		case v == nil:
			if added == nil {
				added = &derivedValue{hash: hash, key: key, value: compute()}
			}
			if slot.CompareAndSwap(nil, added) {
				return added.value
			}
		case v.hash == hash && v.key == key:
			return v.value
		default:
			slot, rest = &v.children[rest%4], rest/4
		}
	}
}
