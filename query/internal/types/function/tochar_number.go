package function

import (
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/numeric"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// numberToChar implements to_char for numbers. A number that does not fit the format is written with # for each digit.
func numberToChar(a args) (value.Value, error) {
	p, err := parseNumberFormat(a[1].Text())
	switch {
	case err != nil:
		return value.Value{}, err
	case p.has["EEEE"]:
		return value.NewText(p.scientific(a[0])), nil
	}
	w := numberWriter{numberFormat: p, lastRelevant: -1}
	if p.has["RN"] {
		w.numberFormat = &numberFormat{items: p.items, has: map[string]bool{"RN": true, "FM": p.has["FM"]}}
		n, err := value.Cast(a[0], value.Type{Kind: int4})
		if err != nil && a[0].Kind().Layout() != value.LayoutFloats {
			return value.Value{}, err
		}
		w.digits = romanNumeral(int(n.Int()))
	} else {
		w.setNumber(a[0])
	}
	for _, item := range p.items {
		if err := w.write(item); err != nil {
			return value.Value{}, err
		}
	}
	text, _, _ := strings.Cut(string(w.out), "\x00")
	return value.NewText(text), nil
}

// scientific returns a number with one digit before the point and an exponent, for the pattern EEEE.
func (p *numberFormat) scientific(v value.Value) string {
	switch {
	case !v.Finite():
		return " " + strings.Repeat("#", p.whole) + "." + strings.Repeat("#", p.fraction+4)
	case v.Kind().Layout() == value.LayoutFloats:
		return fmt.Sprintf("% .*e", p.fraction, v.Float())
	}
	n, exponent := v.Number(), 0
	if n.Sign() != 0 {
		exponent = n.WholeDigits() - 1
	}
	if n = numeric.New(n.Coefficient(), n.Scale()+exponent).Round(p.fraction); n.Sign() < 0 {
		return fmt.Sprintf("%ve%+03d", n, exponent)
	}
	return fmt.Sprintf(" %ve%+03d", n, exponent)
}

// romanNumeral returns a number from 1 to 3999 in Roman numerals, and #s for any other.
func romanNumeral(n int) string {
	if n < 1 || n > 3999 {
		return strings.Repeat("#", romanWidth)
	}
	text := ""
	numerals := strings.Fields("M CM D CD C XC L XL X IX V IV I")
	for i, worth := range []int{1000, 900, 500, 400, 100, 90, 50, 40, 10, 9, 5, 4, 1} {
		text += strings.Repeat(numerals[i], n/worth)
		n %= worth
	}
	return text
}

// romanWidth is the length of the longest Roman numeral.
const romanWidth = 15

// A numberWriter writes a number pattern by pattern. Its rules, with all their oddities, are PostgreSQL's.
type numberWriter struct {
	*numberFormat
	out          []byte // ends at the first zero byte, which stands for a digit position after the last digit
	digits       string // the number without its sign
	next         int    // index in digits
	lastRelevant int    // index of the last digit or point that FM writes; -1: all
	sign         byte   // + or -
	signWritten  bool
	signAfter    bool // S follows the number
	padding      int  // digit positions before the first digit
	position     int  // digit positions and points so far
	end          int  // the position after which a trailing sign stands
	inNumber     bool // the last position had a digit
}

// rounded returns v, times 10^shift, with as many digits after the point as the format has. For a float it reduces
// p.fraction to the digits that its type guarantees.
func (p *numberFormat) rounded(v value.Value) string {
	if v.Kind().Layout() != value.LayoutFloats {
		return v.Number().Mul(numeric.New(big.NewInt(1), -p.shift)).Round(p.fraction).String()
	}
	v = value.NewFloatOf(v.Kind(), v.Float()*math.Pow10(p.shift))
	format := func(digits int) string {
		if !v.Finite() {
			return v.String()
		}
		return strconv.FormatFloat(v.Float(), 'f', digits, 64)
	}
	p.fraction = min(p.fraction, max(v.Kind().Digits(15)-len(strings.TrimPrefix(format(0), "-")), 0))
	return format(p.fraction)
}

// setNumber prepares the writer for a number.
func (w *numberWriter) setNumber(v value.Value) {
	digits, negative := strings.CutPrefix(w.rounded(v), "-")
	if w.digits, w.sign = digits, '+'; negative {
		w.sign = '-'
	}
	w.whole += w.shift
	whole, _, _ := strings.Cut(digits, ".")
	if w.padding = w.whole - len(whole); w.padding < 0 {
		w.digits, w.padding = strings.Repeat("#", w.whole)+"."+strings.Repeat("#", w.fraction), 0
	}
	if w.has["PL"] || w.has["MI"] {
		w.signWritten = w.has["MI"]
	} else if !negative && w.has["FM"] {
		w.has["PR"], w.signWritten = false, !w.has["S"]
	}
	w.signAfter = w.has["S"] && (w.signBefore < 0 || w.signBefore == w.whole)
	if w.has["FM"] && w.has["."] && strings.Contains(w.digits, ".") {
		w.lastRelevant = max(len(strings.TrimRight(w.digits, "0"))-1, min(w.lastZero-w.padding, len(w.digits)-1))
	}
	if w.end = w.whole + w.fraction - 1; w.padding > 0 || !w.signWritten {
		w.end++
	}
	if w.has["."] {
		w.end++
	}
}

// write writes one item of the format.
func (w *numberWriter) write(item string) error {
	switch item {
	case "9", "0", ".":
		if !w.has["RN"] {
			w.writePosition(item == "0")
		}
	case ",":
		w.writeIf(w.inNumber, ',')
	case "MI":
		w.writeIf(w.sign == '-', '-')
	case "PL":
		w.writeIf(w.sign == '+', '+')
	case "SG":
		w.out = append(w.out, w.sign)
	case "L": // the currency, which the locale C does not have
		w.out = append(w.out, ' ')
	case "RN", "rn":
		for range romanWidth - len(w.digits) {
			w.writeIf(false, 0)
		}
		if item == "rn" {
			w.digits = strings.ToLower(w.digits)
		}
		w.out = append(w.out, w.digits...)
	case "TH", "th":
		return w.writeOrdinal(item)
	default:
		if literal, ok := strings.CutPrefix(item, "'"); ok {
			w.out = append(w.out, literal...)
		}
	}
	return nil
}

// writeIf writes c if the condition holds, and otherwise a blank unless the format has FM.
func (w *numberWriter) writeIf(condition bool, c byte) {
	if condition {
		w.out = append(w.out, c)
	} else if !w.has["FM"] {
		w.out = append(w.out, ' ')
	}
}

// writeOrdinal writes the ordinal suffix of a positive integer, and nothing for other numbers.
func (w *numberWriter) writeOrdinal(pattern string) error {
	if w.has["RN"] || w.has["."] || w.sign == '-' || w.digits[0] == '#' {
		return nil
	}
	if c := w.digits[len(w.digits)-1]; c < '0' || c > '9' {
		return sqlstate.New(sqlstate.InvalidText, "%q is not a number", w.digits)
	}
	w.out = append(w.out, ordinalSuffix(w.digits, pattern == "TH")...)
	return nil
}

// writePosition writes a digit position or the point, with a sign before or after it. zero says that the pattern is 0.
func (w *numberWriter) writePosition(zero bool) {
	c := byte(0)
	if w.next < len(w.digits) {
		c = w.digits[w.next]
	}
	loneZero := w.firstZero < 0 && w.next == 0 && c == '0' && w.fraction > 0 // before the point, where it is left out
	endsWithPoint := w.lastRelevant >= 0 && w.digits[w.lastRelevant] == '.'
	if !w.signWritten && (w.position >= w.padding || w.position == w.firstZero) && (!loneZero || endsWithPoint) {
		w.writeLeadingSign()
	}
	w.inNumber = false
	switch {
	case w.position < w.padding:
		w.inNumber = w.firstZero >= 0 && w.firstZero <= w.position
		w.writeIf(w.inNumber, '0')
	case c == '.':
		w.out = append(w.out, c)
	case w.lastRelevant >= 0 && w.next > w.lastRelevant && !zero:
	case loneZero:
		w.writeIf(endsWithPoint, '0')
	default:
		w.out, w.inNumber = append(w.out, c), true
	}
	if w.position >= w.padding && c != 0 {
		w.next++
	}
	if w.position++; w.position == w.end && w.next != w.lastRelevant {
		w.writeTrailingSign()
	}
}

// writeLeadingSign writes the sign before the first digit, unless it follows the number.
func (w *numberWriter) writeLeadingSign() {
	switch {
	case w.signAfter:
		return
	case w.has["S"]:
		w.out = append(w.out, w.sign)
	case w.has["PR"] && w.sign == '-':
		w.out = append(w.out, '<')
	default:
		w.writeIf(w.sign == '-', '-')
	}
	w.signWritten = true
}

// writeTrailingSign writes the sign after the last digit, if the format has one there.
func (w *numberWriter) writeTrailingSign() {
	if w.signWritten && w.has["PR"] {
		w.writeIf(w.sign == '-', '>')
	} else if w.signAfter {
		w.out = append(w.out, w.sign)
	}
}

var numberFormatFunctions = []Scalar{
	{Name: "to_char", Args: kind{value.Numeric, text}, Result: text, call: numberToChar},
	{Name: "to_char", Args: kind{value.Float8, text}, Result: text, call: numberToChar},
	{Name: "to_char", Args: kind{value.Int8, text}, Result: text, call: numberToChar},
	{Name: "to_char", Args: kind{value.Float4, text}, Result: text, call: numberToChar},
}
