package mirror

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// The uncertainty interval has no end on a node that has started without an answer from a peer. That a version has no end either is not a
// change in it.
func TestCurrentVersionsAreNoChange(t *testing.T) {
	keys := newKeyIndex([]string{"packed"})
	put := func(d *delta, key string, at hlc.Timestamp) {
		d.end(key, keys, at)
		d.add(key, at, nil, nil)
	}
	for name, c := range map[string]struct {
		change func(d *delta)
		want   hlc.Timestamp
	}{
		"delete":                 {func(d *delta) { d.end("a", keys, 20) }, 20},
		"delete of a packed row": {func(d *delta) { d.end("packed", keys, 20) }, 20},
		"update":                 {func(d *delta) { put(d, "a", 20) }, 20},
		"insert after a delete":  {func(d *delta) { d.end("a", keys, 5); put(d, "c", 30) }, 30},
		"delete before the read": {func(d *delta) { d.end("a", keys, 5) }, 0},
	} {
		d := new(delta)
		put(d, "a", 1)
		put(d, "b", 2)
		c.change(d)
		require.Equal(t, c.want, d.latestChange(10, hlc.Max), name)
		require.Equal(t, c.want, d.latestChange(10, 30), name)
		require.Zero(t, d.latestChange(10, 19), name)
	}
}
