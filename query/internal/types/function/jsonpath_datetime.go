package function

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/internal/types/jsonpath"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// templateSeparators are the characters that a template of jsonpath can have outside of quotes and patterns.
const templateSeparators = "-./,':; "

// clockPatterns are the patterns that make a value a time. The others make it a date.
var clockPatterns = strings.Fields("HH HH12 HH24 MI SS SSSS SSSSS MS US FF1 FF2 FF3 FF4 FF5 FF6 AM PM A.M. P.M.")

// A templatePart is a pattern such as HH24, or else literal text.
type templatePart struct {
	pattern, literal string
	greedy           bool // a number takes all digits
	ordinal          bool // a suffix such as th follows
}

// parseTemplate splits the template of the jsonpath method datetime.
func parseTemplate(f string) (parts []templatePart, err error) {
	for f != "" {
		rest, fill := cutModifier(f, "FM", "TM")
		switch word := patternAt(rest); {
		case word != "":
			p := templatePart{pattern: strings.ToUpper(word)}
			f, p.ordinal = cutModifier(rest[len(word):], "TH")
			p.greedy = fill || p.ordinal || !beginsWithDigit(f) || strings.EqualFold(patternAt(f), "TZH") // which has a sign
			parts = append(parts, p)
		case f[0] == '"':
			var b strings.Builder
			f = copyQuoted(&b, f[1:])
			parts = append(parts, templatePart{literal: b.String()})
		case strings.IndexByte(templateSeparators, f[0]) >= 0:
			parts, f = append(parts, templatePart{literal: f[:1]}), f[1:]
		default:
			r, _ := utf8.DecodeRuneInString(f)
			return nil, sqlstate.New(sqlstate.InvalidDatetime, "invalid datetime format separator: %q", string(r))
		}
	}
	return parts, nil
}

// A strictTimeReader reads a text by the rules of the SQL standard: it has to agree with the whole template.
type strictTimeReader struct {
	timeReader
	parts jsonpath.Parts
}

// datetimeTemplate returns the function that reads a text by a template of the jsonpath method datetime.
func datetimeTemplate(template string) (func(text string) (jsonpath.Datetime, error), error) {
	parts, err := parseTemplate(template)
	return func(text string) (jsonpath.Datetime, error) {
		r := strictTimeReader{timeReader: timeReader{text: text, rest: text, format: template, fields: map[string]int{}}}
		for _, p := range parts {
			if err := r.readPart(p); err != nil {
				return jsonpath.Datetime{}, err
			}
		}
		return r.datetime()
	}, err
}

// readPart reads the text for one part of the template.
func (r *strictTimeReader) readPart(p templatePart) (err error) {
	switch {
	case r.rest == "":
		return sqlstate.New(sqlstate.InvalidDatetime, "input string is too short for datetime format")
	case p.pattern == "":
		rest, found := strings.CutPrefix(r.rest, p.literal)
		if r.rest = rest; !found {
			return sqlstate.New(sqlstate.InvalidDatetime, "unmatched format character %q", p.literal)
		}
		return nil
	case p.pattern == "TZH" || p.pattern == "TZM":
		r.parts, err = r.parts|jsonpath.Zoned, r.readField(p.pattern, p.greedy)
	case slices.Contains(clockPatterns, p.pattern):
		r.parts, err = r.parts|jsonpath.Timed, r.readField(p.pattern, p.greedy)
	default:
		r.parts, err = r.parts|jsonpath.Dated, r.readField(p.pattern, p.greedy)
	}
	if p.ordinal {
		r.rest = r.rest[min(2, len(r.rest)):]
	}
	return err
}

// datetime returns the value that was read.
func (r *strictTimeReader) datetime() (t jsonpath.Datetime, err error) {
	switch {
	case r.conflict != nil:
		return t, r.conflict
	case strings.TrimLeft(r.rest, " \t\n") != "":
		return t, sqlstate.New(sqlstate.InvalidDatetime, "trailing characters remain in input string after datetime format")
	case r.parts&jsonpath.Zoned != 0 && r.parts&jsonpath.Timed == 0:
		return t, sqlstate.New(sqlstate.InvalidDatetime, "datetime format is zoned but not timed")
	case r.parts == 0:
		return t, sqlstate.New(sqlstate.InvalidDatetime, "datetime format is not dated and not timed")
	}
	offset, err := r.zoneOffset()
	if err != nil {
		return t, err
	}
	date, clock, err := r.dateAndTime()
	if err == nil && r.precision > 0 {
		clock, err = value.Cast(clock, value.Precise(value.Time, int32(r.precision)))
	}
	if r.parts&jsonpath.Dated == 0 {
		date = value.NewDate(0)
	}
	return jsonpath.Datetime{Parts: r.parts, Day: int32(date.Int()), Clock: clock.Int(), Offset: int32(offset)}, err
}
