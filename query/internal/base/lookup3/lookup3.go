package lookup3

import (
	"encoding/binary"
	"math/bits"
)

// A state is the three words of lookup3.
type state [3]uint32

// Hash returns the hash of some bytes.
func Hash(text string, seed uint64) uint64 {
	first := 0x9e3779b9 + uint32(len(text)) + 3923095
	s := state{first, first, first}
	if seed != 0 {
		s[0], s[1] = s[0]+uint32(seed>>32), s[1]+uint32(seed)
		s.mix()
	}
	var block [12]byte
	for ; len(text) >= len(block); text = text[len(block):] {
		copy(block[:], text)
		s.add(block)
		s.mix()
	}
	block = [12]byte{}
	if n := copy(block[:8], text); n < len(text) {
		copy(block[9:], text[n:]) // the lowest byte of the third word stays free
	}
	s.add(block)
	for i, rotation := range [...]int{14, 11, 25, 16, 4, 14, 24} {
		to, from := &s[(i+2)%3], s[(i+1)%3]
		*to = (*to ^ from) - bits.RotateLeft32(from, rotation)
	}
	return uint64(s[1])<<32 | uint64(s[2])
}

func (s *state) add(block [12]byte) {
	for i := range s {
		s[i] += binary.LittleEndian.Uint32(block[4*i:])
	}
}

func (s *state) mix() {
	for i, rotation := range [...]int{4, 6, 8, 16, 19, 4} {
		to, from := &s[i%3], &s[(i+2)%3]
		*to = (*to - *from) ^ bits.RotateLeft32(*from, rotation)
		*from += s[(i+1)%3]
	}
}
