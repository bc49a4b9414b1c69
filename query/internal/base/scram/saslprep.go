package scram

import (
	"slices"
	"strings"

	"github.com/xdg-go/stringprep"
	"golang.org/x/text/unicode/norm"
)

// saslprep returns the bytes that libpq hashes for a password: its form by SASLprep (RFC 4013), or the password itself if
// SASLprep refuses it.
//
// stringprep.SASLprep would lock some users out, because libpq differs from the RFC: it looks for prohibited characters
// before it normalizes, and maps U+200B, which is in both tables, to a space.
func saslprep(password string) string {
	var mapped []rune
	for _, r := range password { // invalid UTF-8 yields U+FFFD, which is prohibited
		if stringprep.TableC1_2.Contains(r) {
			mapped = append(mapped, ' ')
		} else if _, dropped := stringprep.TableB1.Map(r); !dropped {
			mapped = append(mapped, r)
		}
	}
	if len(mapped) == 0 || slices.ContainsFunc(mapped, isProhibited) || mixesDirections(mapped) {
		return password
	}
	// Package norm puts a grapheme joiner into long runs of combining marks. Those of the password were dropped above.
	return strings.ReplaceAll(norm.NFKC.String(string(mapped)), norm.GraphemeJoiner, "")
}

// isProhibited reports whether SASLprep refuses a character, as it does all that Unicode 3.2 lacks.
func isProhibited(r rune) bool {
	return slices.ContainsFunc(stringprep.SASLprep.Prohibits, func(s stringprep.Set) bool { return s.Contains(r) })
}

// mixesDirections reports whether a text has right-to-left characters, and breaks the rules for them (RFC 3454, section 6).
func mixesDirections(text []rune) bool {
	rightToLeft, leftToRight := stringprep.TableD1.Contains, stringprep.TableD2.Contains
	return slices.ContainsFunc(text, rightToLeft) &&
		(slices.ContainsFunc(text, leftToRight) || !rightToLeft(text[0]) || !rightToLeft(text[len(text)-1]))
}
