package fuzzy

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// contextBytes exceeds the length of every pattern's match. So ^ and $ match only at the true ends of a word.
const contextBytes = 10

// A rule gives the sound of a group of letters in a context.
type rule struct {
	before, after      *regexp.Regexp
	primary, alternate string
	origin             string
}

// A ruleSet lists the rules by their first letter. The first rule that matches wins.
type ruleSet [utf8.RuneSelf][]rule

// compileRules reads rules of the form before<letters>after=primary/alternate@origin, separated by white space.
// The first three parts are regular expressions, in which # is a vowel or Y, and _ is a space or the end of the word.
// A rule consumes only its letters, and the first letter must be literal. Alternate and origin are optional.
func compileRules(table string) *ruleSet {
	var set ruleSet
	classes := strings.NewReplacer("#", "[AEIOUY]", "_", "( |$)")
	for field := range strings.FieldsSeq(table) {
		before, rest, _ := strings.Cut(classes.Replace(field), "<")
		letters, rest, _ := strings.Cut(rest, ">")
		after, rest, _ := strings.Cut(rest, "=")
		sounds, origin, _ := strings.Cut(rest, "@")
		primary, alternate, found := strings.Cut(sounds, "/")
		if !found {
			alternate = primary
		}
		r := rule{primary: primary, alternate: alternate, origin: origin}
		r.after = regexp.MustCompile("^(" + letters + ")(?:" + after + ")")
		if before != "" {
			r.before = regexp.MustCompile("(?:" + before + ")$")
		}
		set[letters[0]] = append(set[letters[0]], r)
	}
	return &set
}

// match returns the rule for word[at:], and the number of letters it consumes. A letter without a rule is silent.
func (s *ruleSet) match(word string, at int, origins map[string]bool) (rule, int) {
	before, after := word[max(at-contextBytes, 0):at], word[at:min(at+contextBytes, len(word))]
	for _, r := range s[word[at]] {
		if r.origin != "" && !origins[r.origin] {
			continue
		}
		span := r.after.FindStringSubmatchIndex(after)
		if span != nil && (r.before == nil || r.before.MatchString(before)) {
			return r, span[3]
		}
	}
	return rule{}, 1
}

// foldBytes maps text to printable ASCII in upper case. PostgreSQL reads each byte as Latin-1, even in UTF-8.
// The bytes for Ç and Ñ have sounds in Double Metaphone, and become c and n.
func foldBytes(text string) string {
	word := []byte(text)
	for i, c := range word {
		switch {
		case c == 'Ç':
			word[i] = 'c'
		case c == 'Ñ':
			word[i] = 'n'
		case c < ' ' || c > '~':
			word[i] = '?'
		default:
			word[i] = upper(c)
		}
	}
	return string(word)
}
