package jsonb

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
)

// Compare compares documents as PostgreSQL's btree operators do: null, strings, numbers, booleans, arrays, objects. Arrays and
// objects with fewer parts come first. An array without elements comes before all others, if it is the whole document.
func Compare(a, b Doc) int {
	if x, y := a.isEmptyArray(), b.isEmptyArray(); x || y {
		return cmp.Compare(btoi(y), btoi(x))
	}
	return a.compare(b)
}

func (d Doc) isEmptyArray() bool { return d.Type() == Array && d.Len() == 0 }

// btoi returns 1 for true and 0 for false.
func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}

// compare is Compare without the rule for an empty array at the top level.
func (d Doc) compare(other Doc) int {
	t := d.Type()
	if t != other.Type() {
		return cmp.Compare(t, other.Type())
	}
	switch t {
	case String:
		return strings.Compare(d.Text(), other.Text())
	case Number:
		return compareNumbers(d.Text(), other.Text())
	case Array, Object:
	default:
		return 0
	}
	if c := cmp.Compare(d.Len(), other.Len()); c != 0 {
		return c
	}
	for i := range d.Len() {
		if t == Object {
			if c := strings.Compare(d.Key(i), other.Key(i)); c != 0 {
				return c
			}
		}
		if c := d.Value(i).compare(other.Value(i)); c != 0 {
			return c
		}
	}
	return 0
}

// A parsedNumber is a normalized number: without leading and trailing zeros, so equal numbers are the same.
type parsedNumber struct {
	sign   int // -1, 0 or 1
	point  int // position of the decimal point, relative to the first digit
	digits string
	rest   string // further digits, after the decimal point
}

// parseNumber normalizes the text of a number, which has no exponent.
func parseNumber(text string) (n parsedNumber) {
	digits, negative := strings.CutPrefix(text, "-")
	whole, fraction, _ := strings.Cut(digits, ".")
	whole, fraction = strings.TrimLeft(whole, "0"), strings.TrimRight(fraction, "0")
	n.point = len(whole)
	if whole == "" {
		whole = strings.TrimLeft(fraction, "0")
		n.point, fraction = len(whole)-len(fraction), ""
	}
	if fraction == "" {
		whole = strings.TrimRight(whole, "0")
	}
	if n.digits, n.rest = whole, fraction; whole != "" {
		n.sign = 1 - 2*btoi(negative)
	}
	return n
}

// compareNumbers compares two decimal numbers in text form by value, and returns -1, 0 or 1.
func compareNumbers(a, b string) int {
	if a == b {
		return 0
	}
	x, y := parseNumber(a), parseNumber(b)
	if x.sign != y.sign || x.sign == 0 {
		return cmp.Compare(x.sign, y.sign)
	}
	c := cmp.Compare(x.point, y.point)
	if c == 0 {
		c = strings.Compare(x.digits+x.rest, y.digits+y.rest)
	}
	return c * x.sign
}

// AppendKey appends bytes in the order of Compare, which are the same for equal documents.
func (d Doc) AppendKey(b []byte) []byte {
	if d.isEmptyArray() {
		return append(b, 0)
	}
	return d.appendKey(b)
}

// appendKey is AppendKey without the rule for an empty array at the top level.
func (d Doc) appendKey(b []byte) []byte {
	t := d.Type()
	b = append(b, 1+byte(t))
	switch t {
	case String:
		return appendKeyText(b, d.Text())
	case Number:
		return appendKeyNumber(b, d.Text())
	case Array, Object:
	default:
		return b
	}
	b = binary.BigEndian.AppendUint32(b, uint32(d.Len()))
	for i := range d.Len() {
		if t == Object {
			b = appendKeyText(b, d.Key(i))
		}
		b = d.Value(i).appendKey(b)
	}
	return b
}

// appendKeyText appends a text and a byte below all that can follow. Bytes 0 and 1 are escaped by 1.
func appendKeyText(b []byte, s string) []byte {
	for i := range len(s) {
		if s[i] <= 1 {
			b = append(b, 1)
		}
		b = append(b, s[i])
	}
	return append(b, 0)
}

// appendKeyNumber appends the sign, the position of the decimal point and the digits, inverted for negative numbers.
func appendKeyNumber(b []byte, text string) []byte {
	n := parseNumber(text)
	b = append(b, byte(1+n.sign))
	if n.sign == 0 {
		return b
	}
	from := len(b)
	b = binary.BigEndian.AppendUint32(b, uint32(n.point+1<<31))
	b = append(append(append(b, n.digits...), n.rest...), 0)
	if n.sign < 0 {
		for i := from; i < len(b); i++ {
			b[i] = ^b[i]
		}
	}
	return b
}

// DecodeKey decodes what AppendKey has appended, and returns the rest of the key. The document equals the original, but its numbers have
// no trailing zeros.
func DecodeKey(key string) (d Doc, rest string, ok bool) {
	if strings.HasPrefix(key, "\x00") {
		d, err := Parse("[]")
		return d, key[1:], err == nil
	}
	r := keyReader{rest: key}
	text := r.appendValue(nil, 0)
	if r.failed {
		return d, "", false
	}
	d, err := Parse(string(text))
	return d, r.rest, err == nil
}

// A keyReader turns a key into JSON.
type keyReader struct {
	rest   string
	failed bool
}

// maxKeyDepth is more than a key of the greatest length can nest.
const maxKeyDepth = 1 << 14

func (r *keyReader) next() byte {
	if r.failed = r.failed || r.rest == ""; r.failed {
		return 0
	}
	c := r.rest[0]
	r.rest = r.rest[1:]
	return c
}

// uint32 reads four bytes, each of which is inverted by mask.
func (r *keyReader) uint32(mask byte) (n uint32) {
	for range 4 {
		n = n<<8 | uint32(r.next()^mask)
	}
	return n
}

func (r *keyReader) appendValue(b []byte, depth int) []byte {
	t := Type(r.next() - 1)
	switch r.failed = r.failed || t > Object || depth > maxKeyDepth; {
	case r.failed:
		return b
	case t == String:
		return r.appendText(b)
	case t == Number:
		return r.appendNumber(b)
	case t != Array && t != Object:
		return append(b, [...]string{Null: "null", False: "false", True: "true"}[t]...)
	}
	brackets := [...]string{Array: "[]", Object: "{}"}[t]
	b = append(b, brackets[0])
	for i, n := uint32(0), r.uint32(0); i < n && !r.failed; i++ {
		if i > 0 {
			b = append(b, ',')
		}
		if t == Object {
			b = append(r.appendText(b), ':')
		}
		b = r.appendValue(b, depth+1)
	}
	return append(b, brackets[1])
}

func (r *keyReader) appendText(b []byte) []byte {
	b = append(b, '"')
	for c := r.next(); c != 0; c = r.next() {
		if c == 1 {
			c = r.next()
		}
		if c < ' ' || c == '"' || c == '\\' {
			b = fmt.Appendf(b, `\u%04x`, c)
		} else {
			b = append(b, c)
		}
	}
	return append(b, '"')
}

func (r *keyReader) appendNumber(b []byte) []byte {
	mask := byte(0)
	switch r.next() {
	case 0:
		b, mask = append(b, '-'), 0xff
	case 1:
		return append(b, '0')
	}
	exponent := int64(r.uint32(mask)) - 1<<31
	for c := r.next() ^ mask; c != 0 && !r.failed; c = r.next() ^ mask {
		b, exponent = append(b, c), exponent-1
	}
	return strconv.AppendInt(append(b, 'e'), exponent, 10)
}
