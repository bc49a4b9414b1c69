package sqllex

import (
	"regexp"
	"strings"
)

// WithoutLiterals returns SQL with a space for each comment, and ? for each string and quoted name. What remains is safe to search for
// keywords, semicolons and parameters.
func WithoutLiterals(sql string) string {
	var out strings.Builder
	for kind, text := range All(sql) {
		switch kind {
		case Comment:
			text = " "
		case String, QuotedName:
			text = "?"
		}
		out.WriteString(text)
	}
	return out.String()
}

// takesWordsAsValues matches the statements in which a word or a quoted name can be a secret, as in SET app.key = swordfish.
var takesWordsAsValues = regexp.MustCompile(`(?i)(^|;)\s*(set|(alter|create)\s+(role|user|group|system|database))\b`)

// WithoutValues returns SQL that others may see: with a space for each comment, and ? for each string, number and value of a setting.
func WithoutValues(sql string) string {
	var out strings.Builder
	hasWordValues, expectsValue := takesWordsAsValues.MatchString(WithoutLiterals(sql)), false
	for kind, text := range All(sql) {
		switch {
		case kind == Comment || kind == Space:
			out.WriteByte(' ')
			continue
		case kind == String || kind == Number || (expectsValue && text != "="):
			out.WriteByte('?')
		default:
			out.WriteString(text)
		}
		expectsValue = hasWordValues && (text == "=" || strings.EqualFold(text, "to") || strings.EqualFold(text, "password"))
	}
	return out.String()
}
