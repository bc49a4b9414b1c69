package function

import (
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A numberReader reads a number in a format of to_char. As in PostgreSQL, each digit of the format consumes a character.
type numberReader struct {
	*numberFormat
	rest           string
	negative       bool
	signed, point  bool // a sign or the decimal point was read
	digits         []byte
	before, behind int // digits that were read before and after the point
}

// toNumber implements to_number.
func toNumber(a args) (value.Value, error) {
	p, err := parseNumberFormat(a[1].Text())
	if err != nil || a[1].Text() == "" {
		return value.Value{}, err
	}
	r := &numberReader{numberFormat: p, rest: a[0].Text()}
	for _, item := range p.items {
		if r.rest == "" {
			break
		}
		switch item {
		case "9", "0", ".":
			r.readDigit(item)
		case ",":
			if !p.fillMode {
				r.rest = strings.TrimPrefix(r.rest, ",")
			}
		case "MI", "PL", "SG", "L":
			signs := map[string]string{"MI": "-", "PL": "+", "SG": "+-"}[item]
			if !r.readSign(signs) && !strings.Contains("0123456789.,+-", r.rest[:1]) {
				r.skip()
			}
		case "S", "PR":
		default:
			r.skip()
		}
	}
	if r.before+r.behind == 0 {
		return value.Value{}, sqlstate.New(sqlstate.InvalidText, "invalid input syntax for type numeric: %q", " ")
	}
	return value.Parse(map[bool]string{true: "-"}[r.negative]+string(r.digits), value.Type{Kind: value.Numeric})
}

// skip consumes a character, if there is one.
func (r *numberReader) skip() {
	_, n := utf8.DecodeRuneInString(r.rest)
	r.rest = r.rest[n:]
}

// readSign consumes the next character if it is one of signs, records it as the number's sign, and reports whether it did.
func (r *numberReader) readSign(signs string) bool {
	if r.rest == "" || !strings.Contains(signs, r.rest[:1]) {
		return false
	}
	r.signed, r.negative, r.rest = true, r.rest[0] != '+', r.rest[1:]
	return true
}

// readDigit consumes the character for a digit or the point of the format, with a blank and a sign before it, or a sign after
// it. It appends a digit or the point to r.digits, and skips other characters and surplus digits of the fraction.
func (r *numberReader) readDigit(item string) {
	r.rest = strings.TrimPrefix(r.rest, " ")
	if !r.signed && item != "." && r.before+r.behind == 0 {
		r.readSign("+-" + map[bool]string{true: "<"}[r.sign == "PR"])
	}
	if r.rest == "" {
		return
	}
	switch c := r.rest[0]; {
	case c >= '0' && c <= '9' && !r.point:
		r.digits, r.before = append(r.digits, c), r.before+1
	case c >= '0' && c <= '9' && r.behind < r.fracDigits:
		r.digits, r.behind = append(r.digits, c), r.behind+1
	case c == '.' && r.hasPoint && !r.point:
		r.digits, r.point = append(r.digits, c), true
	case !r.signed && r.before+r.behind > 0 && r.sign != "" && r.sign != "S" && r.sign != "PR" && r.readSign("+-"):
		return
	default:
		r.skip()
		return
	}
	if r.skip(); !r.signed && r.sign == "S" && r.before+r.behind > 0 {
		r.readSign("+-")
	}
}
