package parse

import "strings"

// CountTokens estimates the tokens that the parser will find in a text, without the memory for that. Text in dollar quotes counts
// by its words, because it is usually the body of a function.
func CountTokens(sql string) (n int) {
	var s Scanner
	for i := 0; i < len(sql); {
		start := i
		s.text, s.Constants = s.text[:0], s.Constants[:0]
		if i = s.token(sql, i); len(s.text) > 0 { // not white space, or a comment
			n++
		}
		if sql[start] == '$' {
			n += strings.Count(sql[start:i], " ")
		}
	}
	return n
}
