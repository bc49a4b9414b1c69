package diagnosis

import (
	"iter"
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
)

// Plans print each operator in parentheses, and each column with its alias. So these few functions can take an expression apart, also one
// with words that no parser of SQL knows, such as (hashed SubPlan 1).

// outsideQuotes yields the position of each byte that is not in a string or a quoted name, with its depth in parentheses and brackets.
// These count as outside of themselves.
func outsideQuotes(s string) iter.Seq2[int, int] {
	return func(yield func(int, int) bool) {
		for i, n, depth := 0, 0, 0; i < len(s); i += n {
			n = 1
			switch c := s[i]; c {
			case '\'', '"':
				_, n = sqllex.First(s[i:])
			case '(', '[':
				if depth++; !yield(i, depth-1) {
					return
				}
			default:
				if c == ')' || c == ']' {
					depth--
				}
				if !yield(i, depth) {
					return
				}
			}
		}
	}
}

// cutGroup returns the contents of the parentheses with which s begins, and what follows them.
func cutGroup(s string) (inner, rest string, ok bool) {
	for i, depth := range outsideQuotes(s) {
		if s[0] == '(' && i > 0 && depth == 0 {
			return s[1:i], s[i+1:], true
		}
	}
	return "", s, false
}

// unwrap removes the parentheses around all of s.
func unwrap(s string) string {
	for {
		inner, rest, ok := cutGroup(s)
		if !ok || rest != "" {
			return s
		}
		s = inner
	}
}

// split divides s at a separator outside of parentheses.
func split(s, separator string) (parts []string) {
	start := 0
	for i, depth := range outsideQuotes(s) {
		if depth == 0 && i >= start && strings.HasPrefix(s[i:], separator) {
			parts, start = append(parts, s[start:i]), i+len(separator)
		}
	}
	return append(parts, s[start:])
}

// operands returns those of a chain of AND or of OR, without their parentheses.
func operands(s, operator string) (all []string) {
	parts := split(unwrap(s), " "+operator+" ")
	if len(parts) == 1 {
		return parts
	}
	for _, p := range parts {
		all = append(all, operands(p, operator)...)
	}
	return all
}

var operatorWord = regexp.MustCompile(`^(?:OPERATOR\(\S+\.)?([-+*/<>=~!@#%^&|?]+)\)?$`)

// cutOperator divides an expression without outer parentheses at its operator.
func cutOperator(s string) (left, operator, right string, ok bool) {
	words := split(s, " ")
	for i := 1; i < len(words)-1; i++ {
		if m := operatorWord.FindStringSubmatch(words[i]); m != nil {
			return strings.Join(words[:i], " "), m[1], strings.Join(words[i+1:], " "), true
		}
	}
	return "", "", "", false
}

const namePattern = `(?:"(?:[^"]|"")+"|[\pL_][\pL\pN_$]*)`

var (
	// token matches a string, a type after ::, or a name with up to one qualifier, and then a parenthesis if that is a function.
	token     = regexp.MustCompile(`'(?:[^']|'')*'|::` + namePattern + `(?:\.` + namePattern + `)?|\$\d+|(` + namePattern + `)(?:\.(` + namePattern + `))?(\()?`)
	plainName = regexp.MustCompile(`^` + namePattern + `$`)
)

func unquote(name string) string {
	if !strings.HasPrefix(name, `"`) {
		return name
	}
	return strings.ReplaceAll(name[1:len(name)-1], `""`, `"`)
}

// A term is an expression as one scan sees it.
type term struct {
	// sql has the scan's columns without their alias.
	sql     string
	columns []string // of the scan, as SQL
	// partner is the alias of another relation's column in it. varies says that it has that, a parameter or a subquery.
	partner          string
	varies, hasCalls bool
}

// termOf analyzes an expression for the scan with some aliases.
func termOf(s string, aliases []string) (t term) {
	t.sql = token.ReplaceAllStringFunc(s, func(text string) string {
		m := token.FindStringSubmatch(text)
		switch first, column, isCall := m[1], m[2], m[3] != ""; {
		case text[0] == '$' || first == "SubPlan" || first == "InitPlan":
			t.varies = true
		case isCall || strings.HasPrefix(first, "CURRENT_") || strings.HasPrefix(first, "LOCALTIME"):
			t.hasCalls = true
		case column == "":
		case slices.Contains(aliases, unquote(first)):
			t.columns = appendNew(t.columns, column)
			return column
		default:
			t.partner, t.varies = first, true
		}
		return text
	})
	return t
}

//go:noinline
func appendNew(list []string, more ...string) []string {
	for _, item := range more {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}

func containsAll(list, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(w string) bool { return !slices.Contains(list, w) })
}
