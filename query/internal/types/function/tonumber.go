package function

import (
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/internal/types/numeric"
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
	for _, pattern := range []string{"EEEE", "RN"} {
		if p.has[pattern] {
			return value.Value{}, sqlstate.New(sqlstate.FeatureNotSupported, "%q not supported for input", pattern)
		}
	}
	r := &numberReader{numberFormat: p, rest: a[0].Text()}
	for i := 0; i < len(p.items) && r.rest != ""; i++ {
		r.read(p.items[i])
	}
	if r.before+r.behind == 0 {
		return value.Value{}, sqlstate.New(sqlstate.InvalidText, "invalid input syntax for type numeric: %q", " ")
	}
	t := value.Type{Kind: value.Numeric, Size: int32(p.whole + p.shift + r.behind), Scale: int32(r.behind)}
	v, err := value.Parse(map[bool]string{true: "-"}[r.negative]+string(r.digits), t)
	if err != nil || !p.has["V"] {
		return v, err
	}
	factor, err := numeric.FromInt(10).Pow(numeric.FromInt(int64(-p.shift)))
	return numericResult(v.Number().Mul(factor), err)
}

// read consumes the input for one item of the format.
func (r *numberReader) read(item string) {
	switch item {
	case "9", "0", ".":
		r.readDigit(item)
	case ",":
		if !r.has["FM"] {
			r.rest = strings.TrimPrefix(r.rest, ",")
		}
	case "MI", "PL", "SG", "L":
		if !r.readSign(map[string]string{"MI": "-", "PL": "+", "SG": "+-"}[item]) {
			r.skipNonData()
		}
	case "TH", "th":
		if !r.has["."] {
			r.skipNonData()
			r.skipNonData()
		}
	default:
		if item[0] == '\'' {
			r.skip()
		}
	}
}

// skip consumes a character, if there is one.
func (r *numberReader) skip() {
	_, n := utf8.DecodeRuneInString(r.rest)
	r.rest = r.rest[n:]
}

// skipNonData consumes a character, unless it can be part of a number.
func (r *numberReader) skipNonData() {
	if r.rest != "" && !strings.Contains("0123456789.,+-", r.rest[:1]) {
		r.skip()
	}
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
		r.readSign("+-" + map[bool]string{true: "<"}[r.has["PR"]])
	}
	if r.rest == "" {
		return
	}
	switch c := r.rest[0]; {
	case c >= '0' && c <= '9' && !r.point:
		r.digits, r.before = append(r.digits, c), r.before+1
	case c >= '0' && c <= '9' && r.behind < r.fraction:
		r.digits, r.behind = append(r.digits, c), r.behind+1
	case c == '.' && r.has["."] && !r.point:
		r.digits, r.point = append(r.digits, c), true
	case !r.signed && r.before+r.behind > 0 && (r.has["PL"] || r.has["MI"]) && r.readSign("+-"):
		return
	default:
		r.skip()
		return
	}
	if r.skip(); !r.signed && r.has["S"] && r.before+r.behind > 0 {
		r.readSign("+-")
	}
}
