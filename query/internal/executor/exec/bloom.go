package exec

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// A bloom is a split block Bloom filter of hashes, with about one false positive in a hundred. Each
// hash sets one bit in each of the eight words of one block, which fits in a cache line (Putze, Sanders
// and Singler, Cache-, Hash- and Space-Efficient Bloom Filters, 2007; Apple, Split block Bloom filters,
// 2021). The bytes are also its format on the network.
type bloom []byte

const (
	blockBytes = 32
	// keyBits is the least number of bits for each hash.
	keyBits = 12
	// maxBloomBytes bounds a filter. With more than maxBloomKeys hashes it has more false positives.
	maxBloomBytes = 1 << 20
	maxBloomKeys  = maxBloomBytes * 8 / keyBits
)

// newBloom returns an empty filter for that number of hashes. The number of blocks is a power of two, so that
// it can be folded.
func newBloom(keys int) bloom {
	blocks := (min(keys, maxBloomKeys)*keyBits + 8*blockBytes - 1) / (8 * blockBytes)
	return make(bloom, blockBytes<<bits.Len(uint(max(blocks, 1)-1)))
}

// add inserts the hashes of keys into the filter. Each sets one bit in every word of its block.
func (f bloom) add(hashes []uint64) {
	for _, h := range hashes {
		block := f.block(h)
		for i, s := range &salts {
			word := block[4*i:]
			binary.LittleEndian.PutUint32(word, binary.LittleEndian.Uint32(word)|1<<(uint32(h)*s>>27))
		}
	}
}

// fold halves the filter in place until about half of its bits are set, and returns what remains. It returns nil if
// nearly all are set, as the filter then excludes nothing.
func (f bloom) fold() bloom {
	set := 0
	for at := 0; at < len(f); at += 8 {
		set += bits.OnesCount64(binary.LittleEndian.Uint64(f[at:]))
	}
	share := float64(set) / float64(8*len(f))
	if share > 0.8 {
		return nil
	}
	for len(f) > blockBytes && share < 0.29 {
		for at := 0; at < len(f); at += 2 * blockBytes {
			for i := range blockBytes {
				f[at/2+i] = f[at+i] | f[at+blockBytes+i]
			}
		}
		f, share = f[:len(f)/2], 1-(1-share)*(1-share)
	}
	return f
}

// readBloom returns the filter in bytes from the network, after checking their length.
func readBloom(b []byte) (bloom, error) {
	if len(b) < blockBytes || len(b)&(len(b)-1) != 0 || len(b) > maxBloomBytes {
		return nil, errMalformed
	}
	return b, nil
}

// salts are the odd multipliers, one for each word, that select the bit of a hash.
var salts = [blockBytes / 4]uint32{0x9e3779b1, 0x85ebca77, 0xc2b2ae3d, 0x27d4eb2f, 0x165667b1, 0xd3a2646d, 0xfd7046c5, 0xb55a4f09}

// block returns the block of a hash. The upper half of the hash selects it, the lower half the bits in
// it.
func (f bloom) block(h uint64) []byte {
	at := h >> 32 * uint64(len(f)/blockBytes) >> 32 * blockBytes
	return f[at : at+blockBytes]
}

// mayContain reports whether a hash may have been added.
func (f bloom) mayContain(h uint64) bool {
	block := f.block(h)
	for i, s := range &salts {
		if binary.LittleEndian.Uint32(block[4*i:])>>(uint32(h)*s>>27)&1 == 0 {
			return false
		}
	}
	return true
}

// bloomKeys collects hashes until their number, and with it the size of the filter, is known.
type bloomKeys struct {
	hashes []uint64
	bloom  bloom // replaces hashes when there are more than maxBloomKeys
}

// add collects more hashes. Beyond maxBloomKeys it moves all of them into a filter of the maximum size.
func (n *bloomKeys) add(more []uint64) {
	if n.bloom != nil {
		n.bloom.add(more)
		return
	}
	if n.hashes = append(n.hashes, more...); len(n.hashes) > maxBloomKeys {
		n.bloom = newBloom(len(n.hashes))
		n.bloom.add(n.hashes)
		n.hashes = nil
	}
}

// filter returns a folded Bloom filter of the collected hashes, nil if it would exclude nothing. It may fold n.bloom in
// place, so n must not be used afterwards.
func (n *bloomKeys) filter() bloom {
	f := n.bloom
	if f == nil {
		f = newBloom(len(n.hashes))
		f.add(n.hashes)
	}
	return f.fold()
}

// sharedHashes returns a hash of some columns for each of the rows, in their order. No value may be
// null. All nodes compute the same hashes.
func sharedHashes(h []uint64, columns []*batch.Vector, rows []int32) []uint64 {
	h = slices.Grow(h[:0], len(rows))[:len(rows)]
	clear(h)
	for _, v := range columns {
		texts := v.Kind.Bytes()
		for n, i := range rows {
			var u uint64
			if texts && !v.Kind.Exact() {
				u = xxhash.Sum64String(keyOf(v, int(i)))
			} else if texts {
				u = xxhash.Sum64String(v.Texts[i])
			} else {
				u = hashOf(v, int(i))
			}
			hi, lo := bits.Mul64(u^h[n]^0xa0761d6478bd642f, 0xe7037ed1a0b428db)
			h[n] = hi ^ lo
		}
	}
	return h
}
