package parse

import "strings"

// A Part is the position of a statement in a text, in bytes.
type Part struct{ Start, End int }

// Split returns the positions of the statements in a text, which are separated by semicolons. It omits empty
// ones, except that a text with no semicolon before its end is returned whole, even if it is empty.
func Split(sql string) (list []Part) {
	if i := strings.IndexByte(sql, ';'); i < 0 || strings.Trim(sql[i:], "; \t\r\n") == "" {
		return []Part{{0, len(sql)}}
	}
	var s Scanner
	var body atomicBody
	start, some := 0, false
	end := func(i int) {
		if some {
			list = append(list, Part{start, i})
		}
		start, some = i+1, false
	}
	for i := 0; i < len(sql); {
		s.Constants, s.text = s.Constants[:0], s.text[:0]
		next := s.token(sql, i)
		if sql[i] == ';' && !body.isOpen {
			end(i)
		} else if len(s.text) > 0 {
			body.note(sql[i:next], !some)
			some = true
		}
		i = next
	}
	end(len(sql))
	return list
}

// AfterKeyword returns the position after the first occurrence of a keyword, given in lower case, or the end of
// the text.
func AfterKeyword(sql, word string) int {
	var s Scanner
	for i := 0; i < len(sql); {
		end := s.token(sql, i)
		if strings.EqualFold(sql[i:end], word) {
			return end
		}
		i = end
	}
	return len(sql)
}

// An atomicBody finds BEGIN ATOMIC ... END, in which a semicolon does not end CREATE FUNCTION. Its END is the one in the place of a
// statement. Counting CASE would not do: both words can also be the names of columns, as in SELECT 1 case.
type atomicBody struct {
	words       int // of the statement, so far
	isRoutine   bool
	parentheses int
	last        string
	isOpen      bool
	opened      bool // the last token began the body
}

func (b *atomicBody) note(token string, isFirst bool) {
	is := strings.EqualFold
	if isFirst {
		*b = atomicBody{}
	}
	atStatement := b.opened || b.last == ";"
	b.opened = false
	b.words++
	switch {
	case b.words <= 4 && (is(token, "function") || is(token, "procedure")):
		b.isRoutine = b.isRoutine || is(b.last, "create") || is(b.last, "replace")
	case token == "(":
		b.parentheses++
	case token == ")":
		b.parentheses--
	case !b.isRoutine || b.parentheses > 0:
	case !b.isOpen && is(token, "atomic") && is(b.last, "begin"):
		b.isOpen, b.opened = true, true
	case atStatement && is(token, "end"):
		b.isOpen = false
	}
	b.last = token
}
