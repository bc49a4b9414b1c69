package meta

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// readUpTo reads a uvarint. If it is above limit, readUpTo marks r as malformed and returns 0.
func readUpTo(r *codec.Reader, limit uint64) uint64 {
	v := r.Uvarint()
	if v > limit {
		r.Fail()
		return 0
	}
	return v
}

// readTexts reads up to maxCount texts of up to limit bytes each.
func readTexts(r *codec.Reader, maxCount, limit int) []string {
	n := int(readUpTo(r, uint64(maxCount)))
	var list []string
	for range n {
		list = append(list, r.Text(limit))
	}
	return list
}

// appendTexts appends the number of texts, and then each one with its length.
func appendTexts(b []byte, list []string) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, s := range list {
		b = codec.AppendText(b, s)
	}
	return b
}

// appendNumbers appends each number as a uvarint, without their count.
func appendNumbers(b []byte, list ...uint64) []byte {
	for _, v := range list {
		b = binary.AppendUvarint(b, v)
	}
	return b
}

func boolToUint(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}
