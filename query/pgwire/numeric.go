package pgwire

import (
	"encoding/binary"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/numeric"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The binary format of numeric has digits of base 10,000:
//
//	number of digits | weight of the first one | sign | decimal digits after the point | digits
const (
	numericNegative = 0x4000
	numericDigits   = 4 // decimal digits per digit of base 10,000
)

// nonFiniteNumerics has the binary form of each numeric without digits. The scale of the infinities means nothing; PostgreSQL
// sends this one.
var nonFiniteNumerics = map[string]struct{ sign, scale uint16 }{
	"NaN": {0xc000, 0}, "Infinity": {0xd000, 32}, "-Infinity": {0xf000, 32},
}

// appendNumeric appends a numeric in binary.
func appendNumeric(b []byte, v value.Value) []byte {
	var buffer [64]byte
	switch {
	case !v.InlineDecimal().Wide():
		return appendNumericDigits(b, v.InlineDecimal().Append(buffer[:0]), v.InlineDecimal().Scale())
	case v.Finite():
		_, fraction, _ := strings.Cut(v.Text(), ".")
		return appendNumericDigits(b, []byte(v.Text()), len(fraction))
	}
	form := nonFiniteNumerics[v.Text()]
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(append(b, 0, 0, 0, 0), form.sign), form.scale)
}

// appendNumericDigits appends in binary the finite numeric with a text, which has scale digits after the point.
func appendNumericDigits(b, text []byte, scale int) []byte {
	sign := uint16(0)
	if text[0] == '-' {
		sign, text = numericNegative, text[1:]
	}
	point := len(text) - scale
	if scale > 0 {
		point-- // the point is a character of text
	}
	// digit returns the decimal digit with the weight 10^place.
	digit := func(place int) uint16 {
		i := point - 1 - place
		if place < 0 {
			i++
		}
		if i < 0 || i >= len(text) {
			return 0
		}
		return uint16(text[i] - '0')
	}
	begin := len(b)
	b = append(b, 0, 0, 0, 0, byte(sign>>8), byte(sign))
	b = binary.BigEndian.AppendUint16(b, uint16(scale))
	first, last := (point-1)/numericDigits, -(scale+numericDigits-1)/numericDigits
	n, end := 0, len(b) // leading and trailing zeros are omitted
	for w := first; w >= last; w-- {
		at := w * numericDigits
		group := digit(at+3)*1000 + digit(at+2)*100 + digit(at+1)*10 + digit(at)
		if group == 0 && n == 0 {
			first = w - 1
			continue
		}
		b = binary.BigEndian.AppendUint16(b, group)
		if n++; group != 0 {
			end = len(b)
		}
	}
	b = b[:end]
	if end == begin+8 {
		first = 0
	}
	binary.BigEndian.PutUint16(b[begin:], uint16((end-begin-8)/2))
	binary.BigEndian.PutUint16(b[begin+2:], uint16(int16(first)))
	return b
}

// parseNumeric parses a numeric in binary.
func parseNumeric(b []byte) (value.Value, error) {
	bad := func() (value.Value, error) {
		return value.Value{}, sqlstate.New(sqlstate.InvalidBinary, "invalid binary numeric of %d bytes", len(b))
	}
	if len(b) < 8 {
		return bad()
	}
	n, weight := int(binary.BigEndian.Uint16(b)), int(int16(binary.BigEndian.Uint16(b[2:])))
	sign, scale := binary.BigEndian.Uint16(b[4:]), int(binary.BigEndian.Uint16(b[6:]))
	if len(b) != 8+2*n || scale > numeric.MaxScale {
		return bad()
	}
	if sign != 0 && sign != numericNegative {
		for text, form := range nonFiniteNumerics {
			if sign == form.sign {
				return value.NewWide(text), nil
			}
		}
		return bad()
	}
	var text strings.Builder
	if sign != 0 {
		text.WriteByte('-')
	}
	valid := true
	group := func(w int) { // writes the digit of base 10,000 with a weight
		d := uint16(0)
		if i := weight - w; i >= 0 && i < n {
			d = binary.BigEndian.Uint16(b[8+2*i:])
			valid = valid && d < 10_000
		}
		for unit := uint16(1000); unit > 0; unit /= 10 {
			text.WriteByte('0' + byte(d/unit%10))
		}
	}
	for w := max(weight, 0); w >= 0; w-- {
		group(w)
	}
	length := text.Len()
	if scale > 0 {
		text.WriteByte('.')
		length += 1 + scale
		for w := -1; text.Len() < length; w-- {
			group(w)
		}
	}
	if !valid {
		return bad()
	}
	return value.Parse(text.String()[:length], value.Type{Kind: value.Numeric})
}
