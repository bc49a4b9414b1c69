package pgbench

import (
	"slices"
	"strings"
)

// A sqlLexer divides a script into statements, as psql does: a semicolon ends one unless it is in quotes, parentheses, a
// comment or the body of a function.
type sqlLexer struct {
	src string
	pos int

	text       strings.Builder // of the statement
	begin      int             // where it begins
	depth      int             // of parentheses
	words      []string        // the first ones of the statement, in lower case
	openBlocks int             // BEGIN and CASE in the body of a function that wait for their END
	traits     traits
	lastWord   string
	isCopy     bool // the statement has COPY at its start, or after \;
	readsStdin bool // and FROM STDIN
}

// traits are the properties of a statement that decide whether it can be retried.
type traits struct {
	firstWord  string // in lower case
	isCompound bool   // it has several statements, joined by \; or, in traitsOf, by ;
	mayWrite   bool   // even if it is a SELECT: it has INTO, or calls a function that is not in readOnlyCalls
}

// traitsOf returns the traits of a text as a server receives it, in which semicolons separate statements.
func traitsOf(sql string) (t traits) {
	for l := (sqlLexer{src: sql}); l.pos < len(sql); {
		l.statement()
		if t.firstWord == "" {
			t = l.traits
		} else if l.traits.firstWord != "" {
			t.isCompound = true
		}
	}
	return t
}

// statement returns the next statement with its semicolon. Without one it ends at the end of the script, or at a
// backslash, which starts a command and sets backslash. Blanks and -- comments before a statement are not part of it.
func (l *sqlLexer) statement() (text string, backslash bool) {
	l.text.Reset()
	l.depth, l.words, l.openBlocks, l.traits = 0, l.words[:0], 0, traits{}
	l.lastWord, l.isCopy, l.readsStdin = "", false, false
	for l.pos < len(l.src) {
		rest := l.src[l.pos:]
		switch c := rest[0]; {
		case strings.IndexByte(blanks+"\n", c) >= 0:
			l.space(1)
		case strings.HasPrefix(rest, "--"):
			end := strings.IndexAny(rest, "\r\n")
			if end < 0 {
				end = len(rest)
			}
			l.space(end)
		case strings.HasPrefix(rest, "/*"):
			l.consume(commentLength(rest))
		case c == '\'', c == '"':
			n := quotedLength(rest, c, false)
			l.traits.mayWrite = l.traits.mayWrite || c == '"' && opensParenthesis(rest[n:])
			l.consume(n)
		case c == '$':
			l.consume(dollarLength(rest))
		case isLetter(c):
			l.word(rest)
		case strings.HasPrefix(rest, `\;`), strings.HasPrefix(rest, `\:`):
			if rest[1] == ';' {
				l.traits.isCompound, l.lastWord = true, ""
			}
			l.pos++
			l.consume(1)
		case c == '\\':
			l.pos++
			return l.text.String(), true
		case c == ';' && l.depth == 0 && l.openBlocks == 0:
			l.consume(1)
			return l.text.String(), false
		default:
			switch c {
			case '(':
				l.depth++
			case ')':
				l.depth = max(l.depth-1, 0)
			}
			l.consume(1)
		}
	}
	return l.text.String(), false
}

// consume appends the next n bytes to the statement.
func (l *sqlLexer) consume(n int) {
	if l.text.Len() == 0 {
		l.begin = l.pos
	}
	l.text.WriteString(l.src[l.pos : l.pos+n])
	l.pos += n
}

// space consumes n bytes of blanks or a comment. It drops them if the statement has not begun.
func (l *sqlLexer) space(n int) {
	if l.text.Len() == 0 {
		l.pos += n
	} else {
		l.consume(n)
	}
}

// word consumes a name, or a whole string such as E'...', in which backslashes escape. It tracks BEGIN, CASE and END in
// the body of a function. It also records in l.traits the statement's first word, and whether the statement may write.
func (l *sqlLexer) word(rest string) {
	n := 1
	for n < len(rest) && (isLetter(rest[n]) || isDigit(rest[n]) || rest[n] == '$') {
		n++
	}
	if n == 1 && rest[0]|0x20 == 'e' && strings.HasPrefix(rest[1:], "'") {
		l.consume(1 + quotedLength(rest[1:], '\'', true))
		return
	}
	word := strings.ToLower(rest[:n])
	if len(l.words) == 0 {
		l.traits.firstWord = word
	}
	if l.lastWord == "" {
		l.isCopy = word == "copy"
	}
	l.readsStdin = l.readsStdin || l.isCopy && l.depth == 0 && l.lastWord == "from" && word == "stdin"
	if l.lastWord = word; word == "into" || opensParenthesis(rest[n:]) && !slices.Contains(readOnlyCalls, word) {
		l.traits.mayWrite = true
	}
	if len(l.words) < 4 {
		l.words = append(l.words, word)
	}
	if l.depth == 0 && l.createsFunction() {
		switch {
		case word == "begin", word == "case" && l.openBlocks > 0:
			l.openBlocks++
		case word == "end" && l.openBlocks > 0:
			l.openBlocks--
		}
	}
	l.consume(n)
}

// createsFunction reports whether the statement is CREATE [OR REPLACE] FUNCTION or PROCEDURE.
func (l *sqlLexer) createsFunction() bool {
	w := l.words
	if len(w) >= 4 && w[1] == "or" && w[2] == "replace" {
		w = append([]string{w[0]}, w[3])
	}
	return len(w) >= 2 && w[0] == "create" && (w[1] == "function" || w[1] == "procedure")
}

// opensParenthesis reports whether s begins with "(", ignoring blanks and line breaks.
func opensParenthesis(s string) bool { return strings.HasPrefix(strings.TrimLeft(s, blanks+"\n"), "(") }

// commentLength returns the length of a comment, which may have nested comments.
func commentLength(s string) int {
	depth := 0
	for i := 0; i < len(s); {
		switch {
		case strings.HasPrefix(s[i:], "/*"):
			depth++
			i += 2
		case strings.HasPrefix(s[i:], "*/"):
			i += 2
			if depth--; depth == 0 {
				return i
			}
		default:
			i++
		}
	}
	return len(s)
}

// quotedLength returns the length of a quoted text, in which a doubled quote stands for one.
func quotedLength(s string, quote byte, escapes bool) int {
	for i := 1; i < len(s); i++ {
		switch {
		case s[i] == quote && i+1 < len(s) && s[i+1] == quote, s[i] == '\\' && escapes:
			i++
		case s[i] == quote:
			return i + 1
		}
	}
	return len(s)
}

// dollarLength returns the length of a text between $$ or $tag$, or 1 where the dollar begins none.
func dollarLength(s string) int {
	n := 1
	for n < len(s) && (isLetter(s[n]) || n > 1 && isDigit(s[n])) {
		n++
	}
	if n == len(s) || s[n] != '$' {
		return 1
	}
	tag := s[:n+1]
	if end := strings.Index(s[len(tag):], tag); end >= 0 {
		return end + 2*len(tag)
	}
	return len(s)
}
