package catalog

import (
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// A persistentMap maps names to objects. A change copies one path of a hash trie, so copies of the map share the rest and do not see
// the change. The trie has a fixed depth, and 4,096 buckets: a lookup costs as much as one in a Go map, unlike that in a B-tree.
//
// The zero value is not in use, and the functions work on the Go map that they are given instead: see Schema.Tables.
// As methods they would be compiled again by each importer: see docs/contributing.md#build-time.
type persistentMap[T any] struct{ root *trieRoot[T] }

const trieFanOut = 16

type (
	trieRoot[T any]   [trieFanOut]*trieBranch[T]
	trieBranch[T any] [trieFanOut]*trieLeaf[T]
	trieLeaf[T any]   [trieFanOut][]trieEntry[T]
	trieEntry[T any]  struct {
		name   string
		object *T
	}
)

func newPersistentMap[T any]() persistentMap[T] { return persistentMap[T]{new(trieRoot[T])} }

// triePath returns the position of a name's bucket at each level.
func triePath(name string) (branch, leaf, bucket uint64) {
	h := xxhash.Sum64String(name)
	return h % trieFanOut, h / trieFanOut % trieFanOut, h / trieFanOut / trieFanOut % trieFanOut
}

// getObject returns the object with a name, nil if there is none.
func getObject[T any](m persistentMap[T], plain map[string]*T, name string) *T {
	if m.root == nil {
		return plain[name]
	}
	i, j, k := triePath(name)
	if branch := m.root[i]; branch != nil && branch[j] != nil {
		return findInBucket(branch[j][k], name)
	}
	return nil
}

func findInBucket[T any](bucket []trieEntry[T], name string) *T {
	for _, e := range bucket {
		if e.name == name {
			return e.object
		}
	}
	return nil
}

// setObject gives a name to an object, or removes the name if that is nil.
func setObject[T any](m *persistentMap[T], plain *map[string]*T, name string, object *T) {
	if m.root == nil {
		if *plain == nil {
			*plain = map[string]*T{}
		}
		if (*plain)[name] = object; object == nil {
			delete(*plain, name)
		}
		return
	}
	i, j, k := triePath(name)
	m.root = copyOrNew(m.root)
	m.root[i] = copyOrNew(m.root[i])
	m.root[i][j] = copyOrNew(m.root[i][j])
	old := m.root[i][j][k]
	bucket := slices.DeleteFunc(append(make([]trieEntry[T], 0, len(old)+1), old...), func(e trieEntry[T]) bool { return e.name == name })
	if object != nil {
		bucket = append(bucket, trieEntry[T]{name, object})
	}
	m.root[i][j][k] = bucket
}

//go:noinline
func copyOrNew[T any](node *T) *T { return new(valueOrZero(node)) }

func valueOrZero[T any](node *T) (value T) {
	if node != nil {
		value = *node
	}
	return value
}

// eachObject yields all objects, in no order.
func eachObject[T any](m persistentMap[T], plain map[string]*T, yield func(*T) bool) {
	if m.root == nil {
		for _, object := range plain {
			if !yield(object) {
				return
			}
		}
		return
	}
	for _, branch := range m.root {
		for j := 0; branch != nil && j < trieFanOut; j++ {
			for k := 0; branch[j] != nil && k < trieFanOut; k++ {
				for _, e := range branch[j][k] {
					if !yield(e.object) {
						return
					}
				}
			}
		}
	}
}

// eachChange calls visit for the names whose object differs between two versions. It skips the nodes that both share.
func eachChange[T any](old, m persistentMap[T], visit func(name string, before, after *T)) {
	oldRoot := valueOrZero(old.root)
	for i, branch := range m.root {
		if branch == oldRoot[i] {
			continue
		}
		oldBranch := valueOrZero(oldRoot[i])
		for j, leaf := range valueOrZero(branch) {
			if leaf == oldBranch[j] {
				continue
			}
			oldLeaf := valueOrZero(oldBranch[j])
			for k, bucket := range valueOrZero(leaf) {
				eachChangeInBucket(oldLeaf[k], bucket, visit)
			}
		}
	}
}

func eachChangeInBucket[T any](old, bucket []trieEntry[T], visit func(name string, before, after *T)) {
	for _, e := range old {
		if after := findInBucket(bucket, e.name); after != e.object {
			visit(e.name, e.object, after)
		}
	}
	for _, e := range bucket {
		if findInBucket(old, e.name) == nil {
			visit(e.name, nil, e.object)
		}
	}
}

// A copyOnWrite tells whether a version of a schema still shares a Go map with the version before. It suits the kinds of objects that
// are few, or rarely change.
type copyOnWrite struct{ copied bool }

// setInCopy is setObject for such a map. The first call copies the map.
func setInCopy[T any](c *copyOnWrite, plain *map[string]*T, name string, object *T) {
	if !c.copied {
		*plain, c.copied = maps.Clone(*plain), true
	}
	setObject(new(persistentMap[T]), plain, name, object)
}
