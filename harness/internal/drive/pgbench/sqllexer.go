package pgbench

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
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
		kind, n := sqllex.First(rest)
		switch c := rest[0]; {
		case kind == sqllex.Space, strings.HasPrefix(rest, "--"):
			l.space(n)
		case kind == sqllex.Word:
			l.word(rest, n)
		case kind != sqllex.Other:
			l.traits.mayWrite = l.traits.mayWrite || (kind == sqllex.QuotedName && opensParenthesis(rest[n:]))
			l.consume(n)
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

// word consumes the n bytes of a name. It tracks BEGIN, CASE and END in the body of a function. It also records in
// l.traits the statement's first word, and whether the statement may write.
func (l *sqlLexer) word(rest string, n int) {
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
