package rowcache

import (
	"encoding/binary"
	"slices"
)

// An index finds leaves by their lowest keys. It is a B-tree of two levels, which suffices for the leaves of one shard.
type index struct {
	firsts []leafRef   // of each node
	nodes  [][]leafRef // none is empty
}

// A leafRef has the first bytes of its leaf's lowest key, so that a search rarely reads a leaf.
type leafRef struct {
	head keyHead
	leaf *leaf
}

// A keyHead is the first 24 bytes of a key, padded with zeros. That is enough for the rows of a table with an integer key.
type keyHead [3]uint64

func keyHeadOf(key string) keyHead {
	var b [24]byte
	copy(b[:], key)
	return keyHead{binary.BigEndian.Uint64(b[:]), binary.BigEndian.Uint64(b[8:]), binary.BigEndian.Uint64(b[16:])}
}

// maxNodeLeaves bounds what an insertion moves.
const maxNodeLeaves = 128

// locate returns the position of the last leaf whose lowest key is below a key, or with orEqual at most that. node is -1 if there is none.
func (x *index) locate(key string, orEqual bool) (node, at int) {
	head := keyHeadOf(key)
	if node = lastBefore(x.firsts, &head, key, orEqual); node < 0 {
		return node, 0
	}
	return node, lastBefore(x.nodes[node], &head, key, orEqual)
}

// lastBefore is locate within one list.
func lastBefore(list []leafRef, head *keyHead, key string, orEqual bool) int {
	low, high := 0, len(list)
	for low < high {
		middle := int(uint(low+high) >> 1)
		var precedes bool
		switch r := &list[middle]; {
		case r.head[0] != head[0]:
			precedes = r.head[0] < head[0]
		case r.head[1] != head[1]:
			precedes = r.head[1] < head[1]
		case r.head[2] != head[2]:
			precedes = r.head[2] < head[2]
		default:
			precedes = r.leaf.low < key || (orEqual && r.leaf.low == key)
		}
		if precedes {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low - 1
}

// find is locate for the leaf itself, or nil.
func (x *index) find(key string, orEqual bool) *leaf {
	node, at := x.locate(key, orEqual)
	if node < 0 {
		return nil
	}
	return x.nodes[node][at].leaf
}

// after returns the first leaf whose lowest key is above a key, or nil.
func (x *index) after(key string) *leaf {
	switch node, at := x.locate(key, true); {
	case node >= 0 && at+1 < len(x.nodes[node]):
		return x.nodes[node][at+1].leaf
	case node+1 < len(x.nodes):
		return x.firsts[node+1].leaf
	}
	return nil
}

func (x *index) add(l *leaf) {
	ref := leafRef{keyHeadOf(l.low), l}
	node, at := x.locate(l.low, true)
	if node < 0 {
		x.insertNode(0, []leafRef{ref})
		return
	}
	n := slices.Insert(x.nodes[node], at+1, ref)
	if len(n) > maxNodeLeaves {
		x.insertNode(node+1, slices.Clone(n[maxNodeLeaves/2:]))
		n = slices.Delete(n, maxNodeLeaves/2, len(n))
	}
	x.nodes[node] = n
}

func (x *index) insertNode(at int, leaves []leafRef) {
	x.firsts, x.nodes = slices.Insert(x.firsts, at, leaves[0]), slices.Insert(x.nodes, at, leaves)
}

func (x *index) remove(l *leaf) {
	node, at := x.locate(l.low, true)
	if x.nodes[node] = slices.Delete(x.nodes[node], at, at+1); len(x.nodes[node]) == 0 {
		x.firsts, x.nodes = slices.Delete(x.firsts, node, node+1), slices.Delete(x.nodes, node, node+1)
	} else {
		x.firsts[node] = x.nodes[node][0]
	}
}
