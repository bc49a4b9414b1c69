package function

import (
	"cmp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A timeReader reads a date or time in a format of to_char.
type timeReader struct {
	text, rest  string
	format      string
	fields      map[string]int
	pm, clock12 bool // PM was read; hours are on the 12-hour clock
	bc          bool
	precision   int // digits of the seconds by FF1 to FF6, 0 without such a pattern
	// skipped is how many more characters than the format has were skipped since the last field.
	skipped int
	// conflict is the error for a field that was read twice, with different values.
	conflict error
	// yearInCentury says that the year was read by YY or Y. CC is ignored beside a longer pattern.
	yearInCentury bool
	// zoneSign is the sign of the offset that TZH and TZM have read, 0 without these patterns.
	zoneSign int
	// isoWeeks and gregorian say that a pattern of that calendar was read.
	isoWeeks, gregorian bool
}

// fieldWidths are the patterns of numbers that a text can have, with their digits.
var fieldWidths = map[string]int{
	"HH24": 2, "HH12": 2, "HH": 2, "MI": 2, "SS": 2, "MS": 3, "US": 6, "FF1": 1, "FF2": 2, "FF3": 3, "FF4": 4, "FF5": 5, "FF6": 6, "SSSS": 5, "SSSSS": 5,
	"YYYY": 4, "YYY": 3, "YY": 2, "Y": 1, "Y,YYY": 5, "IYYY": 4, "IYY": 3, "IY": 2, "I": 1, "MM": 2, "DDD": 3, "DD": 2, "D": 1, "ID": 1, "IDDD": 3,
	"W": 1, "WW": 2, "IW": 2, "CC": 2, "Q": 1, "J": 7, "TZH": 2, "TZM": 2,
}

// readTime parses a text by a format of to_timestamp.
func readTime(text, format string) (*timeReader, error) {
	if err := checkFormatSize(format); err != nil {
		return nil, err
	}
	r := &timeReader{text: text, rest: text, format: format, fields: map[string]int{}}
	r.skipBlanks()
	for f := format; f != "" && r.rest != ""; { // fields that are missing at the end have their defaults
		if rest, ok := cutModifier(f, "FX"); ok {
			f = rest
			continue
		}
		rest, fill := cutModifier(f, "FM", "TM")
		word := patternAt(rest)
		if word == "" {
			if f = rest; f == "" {
				break
			}
			f = r.skipLiteral(f)
			continue
		}
		f = rest[len(word):]
		after, th := cutModifier(f, "TH")
		if th {
			f = after
		}
		if err := r.readField(strings.ToUpper(word), fill || !beginsWithDigit(f)); err != nil {
			return nil, err
		}
		if th && len(r.rest) >= 2 {
			r.rest = r.rest[2:]
		}
		r.skipBlanks()
	}
	return r, r.conflict
}

// skipBlanks skips the blanks at the beginning or after a field, and sets r.skipped to their number.
func (r *timeReader) skipBlanks() {
	rest := strings.TrimLeft(r.rest, " \t\n")
	r.rest, r.skipped = rest, len(r.rest)-len(rest)
}

// skipCharacter skips the input for a character of the format that is not a separator. A skipped blank counts for it.
func (r *timeReader) skipCharacter() {
	if r.skipped > 0 {
		r.skipped--
	} else if r.rest != "" {
		r.rest = r.rest[1:]
	}
}

// set stores a field. If that has another value already, other than 0, it sets r.conflict to an error about the pattern name.
func (r *timeReader) set(field, name string, x int) {
	if old := r.fields[field]; old != 0 && old != x {
		r.conflict = sqlstate.New(sqlstate.InvalidDatetime, "conflicting values for %q field in formatting string", name)
	}
	r.fields[field] = x
}

// patternAt returns the longest pattern at the beginning of a format, in any case, or "" if there is none.
func patternAt(f string) string {
	for _, upper := range patternsByLength {
		if len(f) >= len(upper) && strings.EqualFold(f[:len(upper)], upper) {
			return f[:len(upper)]
		}
	}
	return ""
}

// beginsWithDigit reports whether the next part of a format reads a digit, so that the one before it has to end by its width.
func beginsWithDigit(f string) bool {
	f, _ = cutModifier(f, "FM", "TM")
	if word := patternAt(f); word != "" {
		return fieldWidths[strings.ToUpper(word)] > 0
	}
	return f != "" && f[0] >= '0' && f[0] <= '9'
}

// skipLiteral skips the input that corresponds to the first character or quoted text of the format f, and returns the
// rest of f. A blank or separator in the format matches any one of them, or nothing.
func (r *timeReader) skipLiteral(f string) string {
	if f[0] == '"' {
		var b strings.Builder
		f = copyQuoted(&b, f[1:])
		for range b.Len() {
			r.skipCharacter()
		}
		return f
	}
	separator := func(c byte) bool { return c < 0x80 && !unicode.IsLetter(rune(c)) && !unicode.IsDigit(rune(c)) }
	switch {
	case !separator(f[0]):
		r.skipCharacter()
	case r.rest != "" && separator(r.rest[0]):
		r.rest = r.rest[1:]
	default:
		r.skipped--
	}
	return f[1:]
}

// readField reads the value of a pattern. A greedy one takes all digits.
func (r *timeReader) readField(name string, greedy bool) error {
	r.rest = strings.TrimLeft(r.rest, " \t\n")
	r.isoWeeks = r.isoWeeks || name[0] == 'I'
	r.gregorian = r.gregorian || strings.IndexByte("DWYR", name[0]) >= 0 && name != "DAY" && name != "DY" || name == "MM" || strings.HasPrefix(name, "MON")
	if r.isoWeeks && r.gregorian {
		return sqlstate.New(sqlstate.InvalidDatetime, "invalid combination of date conventions").
			With("", "Do not mix Gregorian and ISO week date conventions in a formatting template.")
	}
	switch name {
	case "TZH", "TZM":
		r.readZoneSign(name)
	case "AM", "PM", "A.M.", "P.M.":
		return r.readWord(name, []string{"AM", "PM", "A.M.", "P.M."}, func(i int) { r.pm, r.clock12 = i%2 == 1, true })
	case "BC", "AD", "B.C.", "A.D.":
		return r.readWord(name, []string{"AD", "BC", "A.D.", "B.C."}, func(i int) { r.bc = i%2 == 1 })
	case "MONTH", "MON":
		var names []string
		for m := time.January; m <= time.December; m++ {
			names = append(names, m.String())
		}
		return r.readName(name, names, func(i int) { r.set("MM", name, i+1) })
	case "DAY", "DY":
		var names []string
		for d := time.Sunday; d <= time.Saturday; d++ {
			names = append(names, d.String())
		}
		return r.readName(name, names, func(int) {})
	case "RM":
		roman := strings.Fields("VIII VII III IV VI IX XII XI II I X V")
		months := []int{8, 7, 3, 4, 6, 9, 12, 11, 2, 1, 10, 5}
		return r.readWord(name, roman, func(i int) { r.set("MM", name, months[i]) })
	case "TZ", "OF":
		return sqlstate.New(sqlstate.FeatureNotSupported, "formatting field %q is only supported in to_char", name)
	}
	return r.readNumber(name, greedy)
}

// readZoneSign sets the sign of the offset for the pattern TZH or TZM. A minus before TZH also counts if it was skipped as a
// surplus separator.
func (r *timeReader) readZoneSign(name string) {
	switch {
	case name == "TZM":
		r.zoneSign = cmp.Or(r.zoneSign, 1)
	case strings.HasPrefix(r.rest, "-"):
		r.zoneSign, r.rest = -1, r.rest[1:]
	case !strings.HasPrefix(r.rest, "+") && r.skipped > 0 && strings.HasSuffix(r.text, "-"+r.rest):
		r.zoneSign = -1
	default:
		r.zoneSign = 1
	}
}

// readNumber reads the digits of a numeric pattern into its field: at most the pattern's width, unless greedy.
func (r *timeReader) readNumber(name string, greedy bool) error {
	width := fieldWidths[name]
	if name == "Y,YYY" {
		r.rest = strings.Replace(r.rest, ",", "", 1)
		name, width = "YYYY", 4
	}
	n := 0
	if r.rest != "" && (r.rest[0] == '+' || r.rest[0] == '-') {
		n, width = 1, width+1
	}
	sign := n
	for n < len(r.rest) && (greedy || n < width) && r.rest[n] >= '0' && r.rest[n] <= '9' {
		n++
	}
	x, err := strconv.Atoi(r.rest[:n])
	if err != nil {
		return r.invalidValueError(name, r.rest[:min(max(width, 1), len(r.rest))], "Value must be an integer.")
	}
	digits := r.rest[sign:n]
	if !greedy && n < width {
		return sqlstate.New(sqlstate.InvalidDatetime, "source string too short for %q formatting field", name)
	}
	r.rest = r.rest[n:]
	r.setField(name, x, digits)
	return nil
}

// setField stores the number x, read from digits, in the field that the pattern name belongs to. Fractions of a second add up,
// and FF1 to FF6 also set r.precision.
func (r *timeReader) setField(name string, x int, digits string) {
	switch name {
	case "HH12", "HH":
		r.clock12 = true
		r.fields["HH24"] = x
	case "MS", "FF1", "FF2", "FF3", "FF4", "FF5", "FF6", "US":
		width := map[bool]int{true: 3, false: 6}[name == "MS"]
		fraction, _ := strconv.Atoi(digits + strings.Repeat("0", max(width-len(digits), 0)+6-width)) // too many digits are out of range
		if r.fields["US"] += fraction; name[0] == 'F' {
			r.precision = fieldWidths[name]
		}
	case "YYY", "YY", "Y":
		if len(digits) < 4 {
			x = nearestYear(x)
		}
		r.fields["YYYY"], r.yearInCentury = x, name != "YYY"
	case "IYY", "IY", "I":
		r.fields["IYYY"] = nearestYear(x)
	case "SSSSS":
		r.fields["SSSS"] = x
	default:
		r.set(name, name, x)
	}
}

// nearestYear completes a year of which the first digits are missing: the one that is nearest to 2020.
func nearestYear(year int) int {
	switch {
	case year < 70:
		return year + 2000
	case year < 100:
		return year + 1900
	case year < 520:
		return year + 2000
	case year < 1000:
		return year + 1000
	}
	return year
}

func (r *timeReader) invalidValueError(name, found, detail string) error {
	return sqlstate.New(sqlstate.InvalidDatetime, "invalid value %q for %q", found, name).With(detail, "")
}

// readWord reads one of some words, in any case, and calls set with its index. name is the pattern, for errors.
func (r *timeReader) readWord(name string, words []string, set func(i int)) error {
	for i, w := range words {
		if len(r.rest) >= len(w) && strings.EqualFold(r.rest[:len(w)], w) {
			r.rest = r.rest[len(w):]
			set(i)
			return nil
		}
	}
	return r.invalidValueError(name, r.rest[:min(len(name), len(r.rest))], "The given value did not match any of the allowed values for this field.")
}

// readName reads the name of a month or a day, and calls set with its index. It accepts the first three letters, and
// also the full name if the pattern is longer than three letters.
func (r *timeReader) readName(pattern string, names []string, set func(i int)) error {
	if len(pattern) > 3 {
		if err := r.readWord(pattern, names, set); err == nil {
			return nil
		}
	}
	short := make([]string, len(names))
	for i, n := range names {
		short[i] = n[:3]
	}
	return r.readWord(pattern, short, set)
}
