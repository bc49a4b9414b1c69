package exec

import (
	"math/bits"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// An integerSet is a set of integers in bitmaps of 65,536 bits, like those of Roaring bitmaps (Chambi, Lemire,
// Kaser and Godin, Better bitmap performance with Roaring bitmaps, 2016). It is compact if the integers lie
// close together. For sparse integers a hash table is smaller.
type integerSet struct {
	chunks    map[int64]*chunk // by the upper bits
	lastChunk *chunk           // chunk of the last integer, nil at first
	lastKey   int64            // key of lastChunk in chunks
	count     int
}

type chunk [1 << 16 / 64]uint64

const chunkBytes = 8 << 10

// unseen appends the rows whose integers are not in the set to list. With add, it adds them to the set.
func (s *integerSet) unseen(of []int64, rows, list []int32, add bool) []int32 {
	for _, i := range rows {
		v := of[i]
		c := s.lastChunk
		if v>>16 != s.lastKey || c == nil {
			if c = s.chunks[v>>16]; c == nil {
				if !add {
					list = append(list, i)
					continue
				}
				if c = new(chunk); s.chunks == nil {
					s.chunks = map[int64]*chunk{}
				}
				s.chunks[v>>16] = c
			}
			s.lastChunk, s.lastKey = c, v>>16
		}
		word, bit := &c[v&0xffff/64], uint64(1)<<(v&63)
		if *word&bit != 0 {
			continue
		}
		if list = append(list, i); add {
			*word |= bit
			s.count++
		}
	}
	return list
}

// sparse reports whether a hash table would take less memory. some is the size in bytes up to which a set is never sparse.
func (s *integerSet) sparse(some int64) bool {
	return s.bytes() > some && s.bytes() > int64(32*s.count)
}

// alwaysDenseBytes is how much memory bitmaps may take even if few of their bits are set.
func (r *run) alwaysDenseBytes() int64 {
	if b := r.input.budget; b != nil {
		return min(b.limit/64, maxSpareBytes)
	}
	return maxSpareBytes
}

func (s *integerSet) bytes() int64 { return int64(len(s.chunks)) * (chunkBytes + 64) }

// each calls visit with all integers, a slice at a time.
func (s *integerSet) each(visit func([]int64)) {
	list := make([]int64, 0, batch.Size)
	for at, c := range s.chunks {
		for i, word := range c {
			for ; word != 0; word &= word - 1 {
				if list = append(list, at<<16+int64(64*i+bits.TrailingZeros64(word))); len(list) == batch.Size {
					visit(list)
					list = list[:0]
				}
			}
		}
	}
	visit(list)
}

// packWithGroups packs the group and the argument of each row into one integer. It returns nil if an argument
// needs more than 32 bits. Without groups it returns the arguments themselves.
func (in *aggregateInput) packWithGroups(v *batch.Vector, rows, groups []int32) []int64 {
	if in.ungrouped {
		return v.Ints
	}
	if len(in.pairs) < len(groups) {
		in.pairs = make([]int64, len(groups))
	}
	beyond := uint64(0)
	for _, i := range rows {
		x := v.Ints[i]
		beyond |= uint64(x+1<<31) >> 32
		in.pairs[i] = int64(groups[i])<<32 | int64(uint32(x))
	}
	if beyond != 0 {
		return nil
	}
	return in.pairs
}

// distinctIntegers returns the rows whose integer argument is new in their group, for a DISTINCT aggregate, and adds
// them to the bitmaps. After a spill it defers such rows and returns none. It returns false once the integers are too
// sparse or too large for bitmaps, and moves those so far to the hash table in.seen.
func (in *aggregateInput) distinctIntegers(r *run, args []*batch.Vector, rows, groups []int32) ([]int32, bool) {
	v := args[len(args)-1]
	of := in.packWithGroups(v, rows, groups)
	if in.integers == nil && of != nil {
		in.integers = new(integerSet)
	}
	s := in.integers
	if of == nil || s.sparse(r.alwaysDenseBytes()) {
		in.seen = in.newSeen(args)
		if s != nil {
			s.each(func(list []int64) { in.addSeen(list, v.Kind) })
		}
		in.integers = nil
		return nil, false
	}
	if in.unseen = s.unseen(of, rows, in.unseen[:0], in.spilled == nil); in.spilled != nil {
		in.deferred = append(in.deferred, in.unseen...)
		in.hashes = append(in.hashes, hashRows(nil, args, in.unseen)...)
		return nil, true
	}
	return in.unseen, true
}

// addSeen unpacks integers of the integerSet into group and argument, and adds them to the hash table in.seen. It
// overwrites list.
func (in *aggregateInput) addSeen(list []int64, k value.Kind) {
	columns := []*batch.Vector{{Kind: k, Ints: list}}
	if !in.ungrouped {
		group := &batch.Vector{Kind: value.Int8}
		for i, x := range list {
			group.Ints = append(group.Ints, x>>32)
			list[i] = int64(int32(x))
		}
		columns = []*batch.Vector{group, columns[0]}
	}
	in.seen.lookup(columns, batch.All(len(list)), make([]int32, len(list)), true)
}
