package kv

import "github.com/tidwall/btree"

// A tree is an ordered map of pairs or rows. The zero tree is empty and allocates nothing, which saves memory in a process with
// many idle machines. No field or method names the B-tree, or each importer would compile it again: see
// docs/contributing.md#build-time.
type tree struct {
	pairs any // nil or a *pairMap
}

type pairMap = btree.Map[string, []byte]

// growable returns the map of a tree, which it creates if necessary.
func growable(t *tree) *pairMap {
	if t.pairs == nil {
		t.pairs = new(pairMap)
	}
	return t.pairs.(*pairMap)
}

func (t tree) Get(key string) ([]byte, bool) {
	if m, ok := t.pairs.(*pairMap); ok {
		return m.Get(key)
	}
	return nil, false
}

func (t tree) Delete(key string) (old []byte, removed bool) {
	if m, ok := t.pairs.(*pairMap); ok {
		return m.Delete(key)
	}
	return nil, false
}

func (t tree) Len() int {
	if m, ok := t.pairs.(*pairMap); ok {
		return m.Len()
	}
	return 0
}

// Scan visits all keys in ascending order, until visit returns false.
func (t tree) Scan(visit func(key string, value []byte) bool) { t.Ascend("", visit) }

// Ascend visits the keys at or after from in ascending order, until visit returns false.
func (t tree) Ascend(from string, visit func(key string, value []byte) bool) {
	if m, ok := t.pairs.(*pairMap); ok {
		m.Ascend(from, visit)
	}
}

// clone returns a copy that shares its nodes with t until either is written.
func (t tree) clone() tree {
	if m, ok := t.pairs.(*pairMap); ok {
		return tree{m.IsoCopy()}
	}
	return tree{}
}
