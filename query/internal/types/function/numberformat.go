package function

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A numberFormat is a parsed template of to_char and to_number, such as FM999.00.
type numberFormat struct {
	items      []string        // patterns, or a quote followed by one literal character
	has        map[string]bool // the patterns so far, in upper case. SG also counts as MI and PL
	whole      int             // digits before the point
	fraction   int             // digits after it
	shift      int             // digits after V
	firstZero  int             // position of the first 0 before the point, from 0; -1 if there is none
	lastZero   int             // position of the last 0, from 1
	signBefore int             // digits before an S that precedes the point, otherwise -1
}

// numberPatterns are the patterns of number formats, longer ones first.
var numberPatterns = []string{"EEEE", "FM", "MI", "PL", "SG", "PR", "RN", "SP", "TH", "9", "0", ",", "G", ".", "D", "S", "L", "B", "C", "V"}

// excludedPatterns has for each pattern those that must not precede it.
var excludedPatterns = map[string][]string{
	"9": {"PR"}, "0": {"PR"}, ".": {".", "V"}, "V": {"."}, "MI": {"S"}, "PL": {"S"}, "SG": {"S"},
	"S": {"S", "PL", "MI", "PR"}, "PR": {"S", "PL", "MI"}, "EEEE": {"B", "FM", "S", "PR", "MI", "PL", "RN", "V"},
}

// parseNumberFormat parses a template for numbers.
func parseNumberFormat(format string) (*numberFormat, error) {
	if err := checkFormatSize(format); err != nil {
		return nil, err
	}
	p := &numberFormat{has: map[string]bool{}, firstZero: -1, signBefore: -1}
	for format != "" {
		i := slices.IndexFunc(numberPatterns, func(w string) bool {
			return strings.HasPrefix(format, w) || strings.HasPrefix(format, strings.ToLower(w))
		})
		if i < 0 {
			format = p.addLiteral(format)
			continue
		}
		word := numberPatterns[i]
		written := format[:len(word)]
		format = format[len(word):]
		switch word {
		case "D":
			word = "."
		case "G":
			word = ","
		}
		if err := p.addPattern(word); err != nil {
			return nil, err
		}
		if word == "RN" || word == "TH" { // their case is that of the output
			word = written
		}
		p.items = append(p.items, word)
	}
	return p, nil
}

// addPattern counts a pattern. It returns an error if it cannot follow the earlier ones.
func (p *numberFormat) addPattern(word string) error {
	if p.has["EEEE"] {
		return sqlstate.New(sqlstate.SyntaxError, `"EEEE" must be the last pattern used`)
	}
	for _, other := range excludedPatterns[word] {
		if p.has[other] {
			return sqlstate.New(sqlstate.SyntaxError, "cannot use %q after %q", word, other)
		}
	}
	switch {
	case word == "9" && p.has["V"]:
		p.shift++
	case (word == "9" || word == "0") && p.has["."]:
		p.fraction++
	case word == "9" || word == "0":
		if word == "0" && p.firstZero < 0 {
			p.firstZero = p.whole
		}
		p.whole++
	case word == "S" && !p.has["."]:
		p.signBefore = p.whole
	case word == "SG":
		p.has["MI"], p.has["PL"] = true, true
	case word == "B" && p.whole+p.fraction > 0:
		return nil
	}
	if p.has[word] = true; word == "0" {
		p.lastZero = p.whole + p.fraction
	}
	return nil
}

// addLiteral adds the character or the quoted text with which the format f begins, and returns the rest of f.
func (p *numberFormat) addLiteral(f string) (rest string) {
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
	return rest
}
