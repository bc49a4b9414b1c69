package mvcc

import (
	"bytes"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// maxFileCuts bounds the additional files of a flush.
const maxFileCuts = 16

// fileCuts are the keys at which Pebble ends its files: the bounds of the latest requested compactions. A compaction takes whole files,
// with everything below them. Without cuts, a small file with a key of the catalog and one of a queue would have it rewrite all tables
// between the two. It is safe for concurrent use.
type fileCuts struct {
	mu   sync.Mutex
	keys [][]byte // guarded by mu; the oldest first
}

func (c *fileCuts) add(keys ...[]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, key := range keys {
		c.keys = append(slices.DeleteFunc(c.keys, func(k []byte) bool { return bytes.Equal(k, key) }), key)
	}
	c.keys = c.keys[max(0, len(c.keys)-maxFileCuts):]
}

// spanPolicyOf returns the function by which Pebble asks for the first cut after a key.
func spanPolicyOf(c *fileCuts) pebble.SpanPolicyFunc {
	return func(start []byte) (_ pebble.SpanPolicy, end []byte, _ error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, key := range c.keys {
			if comparer.Compare(key, start) > 0 && (end == nil || comparer.Compare(key, end) < 0) {
				end = key
			}
		}
		return pebble.SpanPolicy{}, end, nil
	}
}
