package catalog

import (
	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/query/internal/base/atomicptr"
)

// derivedValues has the results of Derive by key. It is a hash trie that only grows, so it needs no lock. A sync.Map would be
// compiled again by each importer: see docs/contributing.md#build-time.
type derivedValues struct {
	root atomicptr.Pointer[derivedValue]
}

type derivedValue struct {
	hash     uint64
	key      string
	value    any
	children [4]atomicptr.Pointer[derivedValue] // by the next two bits of the hash
}

// get returns the value for a key, and computes it if there is none. Concurrent calls may each compute it, and return the same one.
func (d *derivedValues) get(key string, compute func() any) any {
	var added *derivedValue
	hash := xxhash.Sum64String(key)
	for slot, rest := &d.root, hash; ; {
		switch v := atomicptr.Load(slot); {
		case v == nil:
			if added == nil {
				added = &derivedValue{hash: hash, key: key, value: compute()}
			}
			if atomicptr.CompareAndSwap(slot, nil, added) {
				return added.value
			}
		case v.hash == hash && v.key == key:
			return v.value
		default:
			slot, rest = &v.children[rest%4], rest/4
		}
	}
}
