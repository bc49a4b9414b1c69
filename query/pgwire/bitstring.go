package pgwire

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// appendBitString appends a bit string in binary: the number of bits, and the bits from the highest one of each byte on.
func appendBitString(b []byte, digits string) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(digits)))
	for i := range len(digits) {
		if i%8 == 0 {
			b = append(b, 0)
		}
		b[len(b)-1] |= digits[i] & 1 << (7 - i%8)
	}
	return b
}

// parseBitString decodes the binary format of appendBitString into a value of kind k.
func parseBitString(data []byte, k value.Kind) (value.Value, error) {
	if len(data) < 4 || (uint64(binary.BigEndian.Uint32(data))+7)/8 != uint64(len(data)-4) {
		return value.Value{}, sqlstate.New(sqlstate.InvalidBinary, "invalid length in external bit string")
	}
	digits := make([]byte, binary.BigEndian.Uint32(data))
	for i := range digits {
		digits[i] = '0' + data[4+i/8]>>(7-i%8)&1
	}
	return value.NewString(k, string(digits)), nil
}
