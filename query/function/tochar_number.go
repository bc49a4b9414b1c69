package function

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A numberFormat is a parsed format of to_char for numbers.
type numberFormat struct {
	items                 []string // "9", "0", ",", ".", signs, or a quote followed by literal text
	fillMode, hasPoint    bool     // FM: no padding; there is a decimal point
	intDigits, fracDigits int      // digits before and after the point
	zero                  int      // the first digit before the point that is never blank, intDigits if there is none
	lastZero              int      // the last digit after the point that is always written, from 1
	sign                  string   // "S", "MI", "PL", "SG" or "PR"; empty: a minus before the first digit
}

// numberPatterns are the patterns of number formats, longer ones first.
var numberPatterns = []string{"FM", "MI", "PL", "SG", "PR", "9", "0", ",", "G", ".", "D", "S", "L"}

// parseNumberFormat parses a template of to_char for numbers, such as FM999.00. Unsupported patterns are errors.
func parseNumberFormat(format string) (*numberFormat, error) {
	p := &numberFormat{zero: -1}
	for f := format; f != ""; {
		word := ""
		for _, w := range numberPatterns {
			if strings.HasPrefix(f, w) || strings.HasPrefix(f, strings.ToLower(w)) {
				word = w
				break
			}
		}
		f = f[len(word):]
		switch word {
		case "":
			var err error
			if f, err = p.addLiteral(f); err != nil {
				return nil, err
			}
			continue
		case "FM":
			p.fillMode = true
			continue
		case "G":
			word = ","
		case "D", ".":
			if p.hasPoint {
				return nil, sqlstate.New(sqlstate.SyntaxError, "multiple decimal points")
			}
			word, p.hasPoint = ".", true
		case "9", "0":
			p.addDigit(word, p.hasPoint)
		case "S", "MI", "PL", "SG", "PR":
			if p.sign != "" {
				return nil, sqlstate.New(sqlstate.SyntaxError, "cannot use %q and %q together", p.sign, word)
			}
			p.sign = word
		}
		p.items = append(p.items, word)
	}
	if p.zero < 0 {
		p.zero = p.intDigits
	}
	return p, nil
}

// addLiteral adds the character or the quoted text with which the format f begins, and returns the rest of f. It returns an
// error if f begins with an unsupported pattern, such as RN.
func (p *numberFormat) addLiteral(f string) (rest string, err error) {
	for _, w := range []string{"B", "C", "EEEE", "RN", "SP", "TH", "V"} {
		if strings.HasPrefix(f, w) || strings.HasPrefix(f, strings.ToLower(w)) {
			return "", sqlstate.New(sqlstate.FeatureNotSupported, "the pattern %q is not supported in to_char of a number", w).
				With("", "Supported are 9, 0, point and comma, D, G, L, FM, S, MI, PL, SG and PR.")
		}
	}
	var b strings.Builder
	if f[0] == '"' {
		rest = copyQuoted(&b, f[1:])
	} else {
		if strings.HasPrefix(f, `\"`) {
			f = f[1:]
		}
		_, n := utf8.DecodeRuneInString(f)
		b.WriteString(f[:n])
		rest = f[n:]
	}
	for _, r := range b.String() {
		p.items = append(p.items, "'"+string(r))
	}
	return rest, nil
}

// limitFraction removes the digit positions after the point beyond n, and for 0 the point too.
func (p *numberFormat) limitFraction(n int) {
	for i := len(p.items) - 1; i >= 0; i-- {
		if item := p.items[i]; p.fracDigits > n && (item == "9" || item == "0") {
			p.items, p.fracDigits = slices.Delete(p.items, i, i+1), p.fracDigits-1
		} else if item == "." && n == 0 {
			p.items = slices.Delete(p.items, i, i+1)
		}
	}
	p.lastZero = min(p.lastZero, n)
}

// anchorSign moves the pattern S to where its sign is written. That is before the number if a digit of the integer part
// follows S, and otherwise right after the number.
func (p *numberFormat) anchorSign() {
	at := slices.Index(p.items, "S")
	if at < 0 {
		return
	}
	p.items = slices.Delete(p.items, at, at+1)
	point, end := slices.Index(p.items, "."), at
	for i, item := range p.items {
		digit := item == "9" || item == "0"
		if digit && i >= at && (point < 0 || i < point) {
			end = 0
			break
		}
		if digit || item == "." {
			end = i + 1
		}
	}
	p.items = slices.Insert(p.items, end, "S")
}

// addDigit counts a digit position, "9" or "0". behind says that it follows the decimal point.
func (p *numberFormat) addDigit(word string, behind bool) {
	switch {
	case behind:
		if p.fracDigits++; word == "0" {
			p.lastZero = p.fracDigits
		}
	default:
		if word == "0" && p.zero < 0 {
			p.zero = p.intDigits
		}
		p.intDigits++
	}
}

// numberToChar implements to_char for numbers. A number that does not fit the format is written with # for each digit.
func numberToChar(a args) (value.Value, error) {
	p, err := parseNumberFormat(a[1].Text())
	if err != nil {
		return value.Value{}, err
	}
	n, err := value.Cast(a[0], value.Type{Kind: value.Numeric})
	if err != nil {
		return value.Value{}, err
	}
	p.anchorSign()
	const floatDigits = 15
	if room := max(floatDigits-len(n.Decimal().Abs().Trunc(0).String()), 0); a[0].Kind() == value.Float8 && p.fracDigits > room {
		p.limitFraction(room)
	} else if p.fillMode && p.fracDigits == 0 {
		p.limitFraction(0)
	}
	d, err := n.Decimal().Round(p.fracDigits)
	if err != nil {
		return value.Value{}, err
	}
	whole, behind, _ := strings.Cut(d.Abs().String(), ".")
	if len(whole) > p.intDigits { // the number does not fit
		whole, behind = strings.Repeat("#", p.intDigits), strings.Repeat("#", p.fracDigits)
	}
	if whole == "0" && p.fracDigits > 0 && p.intDigits > 0 { // the zero before the point is only written if the format demands it
		whole = ""
	}
	if p.fillMode {
		behind = behind[:max(len(strings.TrimRight(behind, "0")), p.lastZero)]
	}
	return value.NewText(p.format(d.Sign() < 0, whole, behind)), nil
}

// format returns the formatted number. whole and behind are its digits before and after the point.
func (p *numberFormat) format(negative bool, whole, behind string) string {
	var b strings.Builder
	begun, place := false, 0 // whether a digit or the point was written; digit positions so far
	begin := func() {
		if !begun {
			b.WriteString(p.leadingSign(negative))
		}
		begun = true
	}
	blank := func() {
		if !p.fillMode {
			b.WriteByte(' ')
		}
	}
	point := false
	for _, item := range p.items {
		switch item {
		case "9", "0":
			at := place - (p.intDigits - len(whole))
			place++
			switch {
			case point && place-p.intDigits <= len(behind):
				b.WriteByte(behind[place-p.intDigits-1])
			case point:
			case at >= 0:
				begin()
				b.WriteByte(whole[at])
			case place > p.zero:
				begin()
				b.WriteByte('0')
			default:
				blank()
			}
		case ",":
			if begun {
				b.WriteByte(',')
			} else {
				blank()
			}
		case ".":
			if whole == "" && p.fillMode && behind == "" && !begun {
				begin()
				b.WriteByte('0')
			}
			begin()
			b.WriteByte('.')
			point = true
		case "MI", "PL", "SG", "S", "PR":
			b.WriteString(p.signAt(item, negative, begun))
		case "L": // the currency, which the locale C does not have
			b.WriteByte(' ')
		default:
			b.WriteString(item[1:])
		}
	}
	return b.String()
}

// leadingSign returns the sign before the first digit.
func (p *numberFormat) leadingSign(negative bool) string {
	switch {
	case p.sign == "PR" && negative:
		return "<"
	case p.sign == "S" && p.items[0] != "S", p.sign == "MI", p.sign == "SG":
		return ""
	case negative:
		return "-"
	case p.sign == "S":
		return "+"
	case p.fillMode:
		return ""
	}
	return " "
}

// signAt returns the text of the sign pattern item at its own position: a sign, a blank or nothing. begun says that a digit or
// the point precedes it.
func (p *numberFormat) signAt(item string, negative, begun bool) string {
	plus := item == "SG" || item == "S" && begun || item == "PL"
	switch {
	case item == "S" && !begun: // written before the first digit instead
		return ""
	case item == "PR" && negative:
		return ">"
	case item == "PL" && negative, !negative && !plus:
		if p.fillMode {
			return ""
		}
		return " "
	case negative:
		return "-"
	}
	return "+"
}

var numberFormatFunctions = []Scalar{
	{Name: "to_char", Args: kind{value.Numeric, text}, Result: text, call: numberToChar},
	{Name: "to_char", Args: kind{value.Float8, text}, Result: text, call: numberToChar},
	{Name: "to_char", Args: kind{value.Int8, text}, Result: text, call: numberToChar},
}
