package row

import (
	"encoding/binary"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// The first bytes of the keys of numerics, in the order of the numbers. middle is zero.
const (
	negativeInfinity = middle - 2
	negativeNumber   = middle - 1
	positiveNumber   = middle + 1
	positiveInfinity = middle + 2
	notANumber       = middle + 3
)

// The bytes before a decimal exponent that does not fit in one byte. Four bytes follow, with the bias exponentBias.
const (
	smallExponent = 0x00
	largeExponent = 0xff
	exponentBias  = 1 << 31
)

// appendNumeric encodes the significant digits in pairs, after the decimal exponent.
func appendNumeric(b []byte, text string) []byte {
	switch text {
	case "-Infinity":
		return append(b, negativeInfinity)
	case "Infinity":
		return append(b, positiveInfinity)
	case "NaN":
		return append(b, notANumber)
	}
	text, negative := strings.CutPrefix(text, "-")
	whole, fraction, _ := strings.Cut(text, ".")
	significant := strings.TrimLeft(whole+fraction, "0")
	if significant == "" {
		return append(b, middle)
	}
	start := len(b)
	b = appendExponent(append(b, positiveNumber), len(significant)-len(fraction))
	significant = strings.TrimRight(significant, "0")
	for i := 0; i < len(significant); i += 2 {
		pair := 10 * (significant[i] - '0')
		if i+1 < len(significant) {
			pair += significant[i+1] - '0'
		}
		b = append(b, pair+1)
	}
	b = append(b, 0)
	if negative {
		for i := start; i < len(b); i++ {
			b[i] = ^b[i]
		}
		b[start] = negativeNumber
	}
	return b
}

// appendExponent appends the order-preserving encoding of a decimal exponent.
func appendExponent(b []byte, exponent int) []byte {
	tag := byte(min(max(exponent+middle, smallExponent), largeExponent))
	if b = append(b, tag); tag == smallExponent || tag == largeExponent {
		b = binary.BigEndian.AppendUint32(b, uint32(int64(exponent)+exponentBias))
	}
	return b
}

// decodeExponent decodes the exponent at the start of b, whose bytes are complemented by mask. rest is empty if b is too short.
func decodeExponent(b string, mask byte) (exponent int64, rest string) {
	switch {
	case b != "" && b[0] != smallExponent && b[0] != largeExponent:
		return int64(b[0]^mask) - middle, b[1:]
	case len(b) < 5:
		return 0, ""
	}
	for i := 1; i < 5; i++ {
		exponent = exponent<<8 | int64(b[i]^mask)
	}
	return exponent - exponentBias, b[5:]
}

// decodeNumeric decodes the numeric at the start of the key b, from its sign, exponent and pairs of digits. It returns the
// rest.
func decodeNumeric(b string) (value.Value, string, error) {
	sign, mask := "", byte(0)
	switch b[0] {
	case middle:
		return value.NewDecimal(value.Decimal{}), b[1:], nil
	case negativeInfinity:
		return value.NewWide("-Infinity"), b[1:], nil
	case positiveInfinity:
		return value.NewWide("Infinity"), b[1:], nil
	case notANumber:
		return value.NewWide("NaN"), b[1:], nil
	case negativeNumber:
		sign, mask = "-", 0xff
	case positiveNumber:
	default:
		return value.Value{}, "", ErrMalformed
	}
	exponent, b := decodeExponent(b[1:], mask)
	end := strings.IndexByte(b, mask)
	if end < 1 {
		return value.Value{}, "", ErrMalformed
	}
	text := append(append(make([]byte, 0, 2*end+16), sign...), "0."...)
	for i := range end {
		pair := (b[i] ^ mask) - 1
		if pair > 99 {
			return value.Value{}, "", ErrMalformed
		}
		text = append(text, '0'+pair/10, '0'+pair%10)
	}
	if text[len(text)-1] == '0' {
		text = text[:len(text)-1]
	}
	v, err := value.Parse(string(strconv.AppendInt(append(text, 'e'), exponent, 10)), value.Type{Kind: value.Numeric})
	if err != nil {
		return v, "", ErrMalformed
	}
	return v, b[end+1:], nil
}
