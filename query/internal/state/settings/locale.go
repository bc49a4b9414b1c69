package settings

import (
	"strings"
	"unicode"
)

// canonicalSpelling returns the name of an encoding or a locale in lower case and without punctuation, as PostgreSQL and libc compare them.
func canonicalSpelling(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
}

// IsUTF8 reports whether an encoding is UTF8 by any of its names. Some drivers put it in quotes.
func IsUTF8(encoding string) bool {
	name := canonicalSpelling(encoding)
	return name == "utf8" || name == "unicode"
}

// checkEncoding accepts the client encodings that need no conversion. libpq asks for SQL_ASCII on a terminal in the locale C.
func checkEncoding(text string) (string, bool) {
	if canonicalSpelling(text) == "sqlascii" {
		return "SQL_ASCII", true
	}
	return "UTF8", IsUTF8(text)
}

// IsUnicodeLocale reports whether a locale is C.UTF-8, which differs from C only in the case and class of letters beyond ASCII.
func IsUnicodeLocale(locale string) bool { return canonicalSpelling(locale) == "cutf8" }

// IsNeutralLocale reports whether a locale sorts and formats like C. The empty name stands for the server's own.
func IsNeutralLocale(locale string) bool {
	return locale == "" || strings.EqualFold(locale, "C") || strings.EqualFold(locale, "POSIX") || IsUnicodeLocale(locale)
}

var localeRule = rule{kind: "string", check: anyString.check, limit: func(text string) string {
	if IsNeutralLocale(text) {
		return ""
	}
	return "Numbers, amounts and dates are formatted in the locale C. Leave it out, or write 'C'."
}}

var messageLocaleRule = rule{kind: "string", check: anyString.check, limit: func(text string) string {
	if IsNeutralLocale(text) || strings.HasPrefix(canonicalSpelling(text), "en") {
		return ""
	}
	return "Messages are in English. Leave it out, or write 'C'."
}}
