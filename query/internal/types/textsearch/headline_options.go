package textsearch

import (
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// HeadlineOptions are the options of ts_headline.
type HeadlineOptions struct {
	minWords, maxWords             int
	shortWord                      int // bytes up to which a word is a bad end
	maxFragments                   int // 0: one excerpt
	highlightAll                   bool
	startMark, stopMark, delimiter string
}

// optionSteps is the price of an option, for interrupt.Poller.
const optionSteps = 256

// ParseHeadlineOptions parses a list such as MaxWords=10, StartSel="<em>". Options that it does not name have their defaults.
func ParseHeadlineOptions(poller *interrupt.Poller, text string) (HeadlineOptions, error) {
	o := HeadlineOptions{minWords: 15, maxWords: 35, shortWord: 3, startMark: "<b>", stopMark: "</b>", delimiter: " ... "}
	s := scanner{text: text, rest: text}
	for {
		if s.rest = strings.TrimLeftFunc(s.rest, classOr(isSpace, ",")); s.rest == "" {
			return o, o.check()
		}
		poller.Spend(optionSteps)
		name, named := s.optionWord(`"`, "=")
		s.skipSpace()
		named = named && s.skip("=")
		s.skipSpace()
		value, given := s.optionWord(`"'`, ",")
		if !named || !given {
			return o, sqlstate.New(sqlstate.SyntaxError, "invalid parameter list format: %q", text)
		}
		if err := o.set(name, value); err != nil {
			return o, err
		}
	}
}

// optionWord reads a word that ends before a blank or the delimiter, or a text in one of some quotes. Within quotes, the quote is
// doubled, and so is a backslash in single quotes. ok is false if the text ends too early.
func (s *scanner) optionWord(quotes, delimiter string) (word string, ok bool) {
	if strings.HasPrefix(s.rest, "E'") {
		s.skip("E")
	}
	if s.rest == "" {
		return "", false
	}
	quote := s.rest[:1]
	if !strings.Contains(quotes, quote) {
		end := 1 + strings.IndexFunc(s.rest[1:], classOr(isSpace, delimiter))
		if end == 0 {
			end = len(s.rest)
		}
		word, s.rest = s.rest[:end], s.rest[end:]
		return word, true
	}
	var parts []string
	for s.skip(quote) {
		var part string
		if part, s.rest, ok = strings.Cut(s.rest, quote); quote == "'" {
			part = strings.ReplaceAll(part, `\\`, `\`)
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, quote), ok
}

// set sets one option.
func (o *HeadlineOptions) set(name, value string) error {
	numbers := map[string]*int{"minwords": &o.minWords, "maxwords": &o.maxWords, "shortword": &o.shortWord, "maxfragments": &o.maxFragments}
	texts := map[string]*string{"startsel": &o.startMark, "stopsel": &o.stopMark, "fragmentdelimiter": &o.delimiter}
	const maxTextBytes = 1<<15 - 1
	switch key := strings.ToLower(name); {
	case key == "highlightall":
		o.highlightAll = slices.Contains([]string{"1", "on", "true", "t", "y", "yes"}, strings.ToLower(value))
	case texts[key] != nil && len(value) > maxTextBytes:
		return sqlstate.New(sqlstate.InvalidParameterValue, "value for %q is too long", name)
	case texts[key] != nil:
		*texts[key] = value
	case numbers[key] != nil:
		n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 32)
		if *numbers[key] = int(n); err != nil {
			return sqlstate.New(sqlstate.InvalidText, "invalid input syntax for type integer: %q", value)
		}
	default:
		return sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized headline parameter: %q", name)
	}
	return nil
}

// check returns an error if the numbers contradict each other. HighlightAll ignores them.
func (o *HeadlineOptions) check() error {
	switch {
	case o.highlightAll:
	case o.minWords >= o.maxWords:
		return sqlstate.New(sqlstate.InvalidParameterValue, "MinWords should be less than MaxWords")
	case o.minWords <= 0:
		return sqlstate.New(sqlstate.InvalidParameterValue, "MinWords should be positive")
	case o.shortWord < 0:
		return sqlstate.New(sqlstate.InvalidParameterValue, "ShortWord should be >= 0")
	case o.maxFragments < 0:
		return sqlstate.New(sqlstate.InvalidParameterValue, "MaxFragments should be >= 0")
	}
	return nil
}
