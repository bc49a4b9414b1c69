package value

import (
	"strings"
	"time"
)

// A tokenKind is the lexical class of a token of a date, time or interval.
type tokenKind byte

const (
	numberToken tokenKind = iota // 1999, 040506.789
	dateToken                    // several parts with separators: 2/3/2024, 3-Feb-24, Europe/Berlin
	clockToken                   // 04:05:06.789
	offsetToken                  // a number with a sign: +05:30
	wordToken                    // letters, perhaps after a sign
)

type token struct {
	kind tokenKind
	text string
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }

// The sets of characters of which tokens consist.
const (
	digitSet  = "0123456789"
	letterSet = "abcdefghijklmnopqrstuvwxyz"
	blankSet  = " \t\n\v\f\r"
)

// maxDateTimeTokens is more than a valid text has, in which each unit occurs once. PostgreSQL stops at 25.
const maxDateTimeTokens = 64

// tokenizeDateTime splits the text of a date, time or interval into tokens, as PostgreSQL does (ParseDateTime). Words are in
// lower case. Blanks and punctuation only separate tokens. ok is false if the text is malformed.
func tokenizeDateTime(text string) (all []token, ok bool) {
	for text = strings.ToLower(text); text != ""; {
		if len(all) > maxDateTimeTokens {
			return nil, false
		}
		var kind tokenKind
		var rest string
		switch c := text[0]; {
		case isDigit(c):
			kind, rest = scanDigits(text)
		case c == '.':
			kind, rest = numberToken, strings.TrimLeft(text[1:], digitSet)
		case isLetter(c):
			kind, rest = scanLetters(text)
		case c == '+' || c == '-':
			text = text[:1] + strings.TrimLeft(text[1:], blankSet)
			if kind, rest = wordToken, strings.TrimLeft(text[1:], letterSet); len(text) > 1 && isDigit(text[1]) {
				kind, rest = offsetToken, strings.TrimLeft(text[1:], digitSet+":.-")
			}
			if rest == text[1:] {
				return nil, false
			}
		case c > ' ' && c <= '~' || strings.IndexByte(blankSet, c) >= 0:
			text = text[1:]
			continue
		default:
			return nil, false
		}
		all, text = append(all, token{kind, text[:len(text)-len(rest)]}), rest
	}
	return all, len(all) > 0
}

// scanDigits returns the kind of the token that begins with a digit, and the text after it.
func scanDigits(text string) (kind tokenKind, rest string) {
	rest = strings.TrimLeft(text, digitSet)
	switch {
	case strings.HasPrefix(rest, ":"):
		return clockToken, strings.TrimLeft(rest, digitSet+":.")
	case rest == "" || strings.IndexByte("-/.", rest[0]) < 0:
		return numberToken, rest
	}
	separator := rest[:1]
	if len(rest) == 1 || !isDigit(rest[1]) {
		return dateToken, strings.TrimLeft(rest, digitSet+letterSet+separator)
	}
	if rest = strings.TrimLeft(rest[1:], digitSet); strings.HasPrefix(rest, separator) {
		return dateToken, strings.TrimLeft(rest, digitSet+separator)
	}
	if separator == "." {
		return numberToken, rest
	}
	return dateToken, rest
}

// scanLetters returns the kind of the token that begins with a letter, and the text after it.
func scanLetters(text string) (kind tokenKind, rest string) {
	rest = strings.TrimLeft(text, letterSet)
	if rest == "" {
		return wordToken, rest
	}
	_, keyword := dateWords[text[:len(text)-len(rest)]]
	if c := rest[0]; c == '-' || c == '/' || c == '.' || !keyword && (c == '+' || isDigit(c)) { // such as utc+3
		return dateToken, strings.TrimLeft(rest, digitSet+letterSet+"+-/_.:")
	}
	return wordToken, rest
}

// A dateWord is the meaning of a word in a date or time.
type dateWord struct {
	field dateField // that the word sets, if any
	value int
	label dateField // of the next number, as in J2451187 or T040506
}

// dateWords are the words of dates and times, without the names of zones and those that ClockWord finds.
var dateWords = func() map[string]dateWord {
	all := map[string]dateWord{
		"at": {}, "on": {}, "am": {field: meridiemField}, "pm": {field: meridiemField, value: 12}, "ad": {field: eraField}, "bc": {field: eraField, value: 1},
		"dst": {field: daylightField}, "allballs": {field: wholeTime | zoneField}, "epoch": {field: epochField}, "sept": {field: monthField, value: 9},
		"y": {label: yearField}, "m": {label: monthField}, "d": {label: dayField}, "h": {label: hourField}, "mm": {label: minuteField}, "s": {label: secondField},
		"j": {label: wholeDate}, "jd": {label: wholeDate}, "julian": {label: wholeDate}, "t": {label: wholeTime},
	}
	for m := time.January; m <= time.December; m++ {
		name := strings.ToLower(m.String())
		all[name] = dateWord{field: monthField, value: int(m)}
		all[name[:3]] = all[name]
	}
	for name := range strings.FieldsSeq("sun sunday mon monday tue tues tuesday wed weds wednesday thu thur thurs thursday fri friday sat saturday") {
		all[name] = dateWord{field: weekdayField}
	}
	return all
}()
