package value

import (
	"encoding/binary"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A bit string is stored as its digits, 0 and 1, so that byte order is PostgreSQL's order. Packed bits would also need a length.

// MaxBits is the greatest length of a bit string type, as in PostgreSQL.
const MaxBits = 83_886_080

func init() {
	d := descriptor{
		info:   info{Name: "varbit", SQL: "bit varying", OID: 1562, Overloads: true, Class: 10043, Family: 2002},
		layout: LayoutTexts, parse: parseBits, send: sendBits, receive: receiveBits,
		modify: func(v Value, t Type) (Value, error) { return v, v.checkBits(t) },
	}
	register(VarBit, d)
	d.info = info{Name: "bit", OID: 1560, Overloads: true, Class: 10002, Family: 423}
	d.casts = []cast{
		{Bit, VarBit, implicit, relabel}, {VarBit, Bit, implicit, relabel},
		{Bit, Int4, explicit, Value.bitsAsInteger}, {Bit, Int8, explicit, Value.bitsAsInteger},
		{Int4, Bit, explicit, nil}, {Int8, Bit, explicit, nil}, // they need the length: see castToBits
	}
	register(Bit, d)
}

// BitString reports whether the kind is bit or bit varying.
func (k Kind) BitString() bool { return k == Bit || k == VarBit }

// parseBits parses binary digits, with or without a b before them, or an x and hexadecimal digits.
func parseBits(text string, k Kind, _ Locale) (Value, error) {
	base, name, digits := 2, "binary", text
	if text != "" && text[0]|0x20 == 'x' {
		base, name, digits = 16, "hexadecimal", text[1:]
	} else if text != "" && text[0]|0x20 == 'b' {
		digits = text[1:]
	}
	var b []byte
	for _, c := range digits {
		n, err := strconv.ParseUint(string(c), base, 8)
		if err != nil {
			return Value{}, sqlstate.New(sqlstate.InvalidText, "%q is not a valid %s digit", string(c), name)
		}
		if base == 2 {
			b = append(b, byte(c))
		} else {
			b = appendBits(b, int64(n), 4)
		}
	}
	return Value{kind: k, s: string(b)}, nil
}

// appendBits appends the lowest count bits of n as the digits 0 and 1, the highest first. Beyond 64 they repeat its
// sign.
func appendBits(b []byte, n int64, count int) []byte {
	for i := count - 1; i >= 0; i-- {
		b = append(b, '0'+byte(n>>i&1))
	}
	return b
}

// castToBits implements the explicit cast to a bit string type, which cuts or pads what an assignment refuses. Of an
// integer it takes the lowest bits.
func castToBits(v Value, t Type) (_ Value, err error) {
	size := int(t.Size)
	if v.kind.Integer() {
		return Value{kind: t.Kind, s: string(appendBits(nil, v.n, max(size, 1)))}, nil
	}
	if v.kind != t.Kind {
		if v, err = v.convert(t.Kind); err != nil {
			return v, err
		}
	}
	if size > 0 && len(v.s) > size {
		v.s = v.s[:size]
	} else if t.Kind == Bit && len(v.s) < size {
		v.s += strings.Repeat("0", size-len(v.s))
	}
	return v, nil
}

// bitsAsInteger converts a bit string to an integer or a bigint.
func (v Value) bitsAsInteger(k Kind) (Value, error) {
	if len(v.s) > 64 || k == Int4 && len(v.s) > 32 {
		return Value{}, errIntegerRange(k)
	}
	var n int64
	for i := range len(v.s) {
		n = n<<1 | int64(v.s[i]&1)
	}
	return NewInt(k, wrapTo(k, n)), nil
}

// checkBits returns an error if a bit string does not have the length of a type.
func (v Value) checkBits(t Type) error {
	switch {
	case t.Kind == Bit && len(v.s) != int(t.Size):
		return sqlstate.New(sqlstate.StringLengthMismatch, "bit string length %d does not match type %v", len(v.s), t)
	case len(v.s) > int(t.Size):
		return sqlstate.New(sqlstate.StringTooLong, "bit string too long for type %v", t)
	}
	return nil
}

// sendBits appends a bit string in binary: the number of bits, and the bits from the highest one of each byte on.
func sendBits(b []byte, v Value) []byte {
	digits := v.s
	b = binary.BigEndian.AppendUint32(b, uint32(len(digits)))
	for i := range len(digits) {
		if i%8 == 0 {
			b = append(b, 0)
		}
		b[len(b)-1] |= digits[i] & 1 << (7 - i%8)
	}
	return b
}

// receiveBits decodes the binary format of sendBits into a value of kind k.
func receiveBits(data []byte, k Kind) (Value, error) {
	if len(data) < 4 || (uint64(binary.BigEndian.Uint32(data))+7)/8 != uint64(len(data)-4) {
		return Value{}, sqlstate.New(sqlstate.InvalidBinary, "invalid length in external bit string")
	}
	digits := make([]byte, binary.BigEndian.Uint32(data))
	for i := range digits {
		digits[i] = '0' + data[4+i/8]>>(7-i%8)&1
	}
	return NewString(k, string(digits)), nil
}
