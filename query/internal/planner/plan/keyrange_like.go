package plan

import (
	"context"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/internal/types/regex"
	"github.com/phantomdb/phantomdb/query/value"
)

// LIKE 'abc%' implies a range of strings, because keys order them by their bytes. The pattern can be a parameter, so the bounds are calls.
// They are never part of a plan: each node derives them itself.

// A prefixTest is a function that is only true for strings that begin with a prefix, which follows from its pattern.
type prefixTest struct {
	prefix func(pattern, escape string) string
	// start returns that prefix, and end a string above all that have it. No valid string has the byte 0xff.
	start, end *function.Scalar
}

// prefixTests has the tests by the name of their function.
var prefixTests = map[string]*prefixTest{
	"like":        newPrefixTest("pattern", literalPrefix),
	"starts_with": newPrefixTest("prefix", func(pattern, _ string) string { return pattern }),
	"~":           newPrefixTest("regular expression", anchoredPrefix),
}

func newPrefixTest(name string, prefix func(pattern, escape string) string) *prefixTest {
	bound := func(name, suffix string) *function.Scalar {
		f := function.Scalar{Name: name, Args: []value.Kind{value.Text, value.Text}, Result: value.Text}
		return function.LocalContext(f, func(_ context.Context, a []value.Value) (value.Value, error) {
			return value.NewText(prefix(a[0].Text(), a[1].Text()) + suffix), nil
		})
	}
	return &prefixTest{prefix, bound("start of "+name, ""), bound("end of "+name, "\xff")}
}

// anchoredPrefix returns characters with which all strings begin that match a regular expression. An invalid one has none, so that a row
// gets to its error.
func anchoredPrefix(pattern, _ string) string {
	rest, anchored := strings.CutPrefix(pattern, "^")
	if !anchored || strings.Contains(rest, "|") {
		return ""
	}
	const special = `\.[]()*+?{}^$`
	var prefix []byte
	for rest != "" {
		if len(rest) > 1 && rest[0] == '\\' && strings.IndexByte(special, rest[1]) >= 0 {
			rest = rest[1:]
		} else if strings.IndexByte(special, rest[0]) >= 0 {
			break
		}
		_, n := utf8.DecodeRuneInString(rest)
		if after := rest[n:]; after != "" && strings.IndexByte("*?{", after[0]) >= 0 || strings.HasPrefix(after, "(?#") { // it may be optional
			break
		}
		prefix, rest = append(prefix, rest[:n]...), rest[n:]
	}
	if _, err := regex.Cached(pattern, ""); err != nil {
		return ""
	}
	return string(prefix)
}

// literalPrefix returns the characters with which all strings begin that match a pattern of LIKE.
func literalPrefix(pattern, escape string) string {
	var prefix strings.Builder
	for pattern != "" {
		rest, escaped := strings.CutPrefix(pattern, escape)
		if escaped = escaped && escape != ""; !escaped && (pattern[0] == '%' || pattern[0] == '_') || rest == "" {
			break
		}
		prefix.WriteByte(rest[0])
		pattern = rest[1:]
	}
	return prefix.String()
}

// isPrefixMatch reports whether a call is one of prefixTests.
func isPrefixMatch(c *Expr) bool {
	return c.Func.User == nil && prefixTests[c.Func.Name] != nil && c.Args[0].Kind() == value.Text
}

// prefixRange returns the least string for which a prefix match can be true, and a string above all of them. They are nil if the pattern
// is known to begin with a wildcard.
func prefixRange(c *Expr) (start, end *Expr) {
	args, test := []*Expr{c.Args[1], TextConstant(`\`)}, prefixTests[c.Func.Name]
	if len(c.Args) > 2 {
		args[1] = c.Args[2]
	}
	call := func(f *function.Scalar) *Expr {
		return fold(&Expr{Op: Call, Type: value.Type{Kind: value.Text}, Func: f, Args: args})
	}
	if start = call(test.start); start.Op == Constant && !start.Value.IsNull() && start.Value.Text() == "" {
		return nil, nil
	}
	return start, call(test.end)
}

// withPrefixRanges returns KeyRanges.Conds with ranges in the place of prefix matches, to estimate the rows that are read.
func withPrefixRanges(conds []*Expr) []*Expr {
	if !slices.ContainsFunc(conds, func(c *Expr) bool { return hasCall(c, isPrefixMatch) }) {
		return conds
	}
	return MapExprs(conds, func(c *Expr) *Expr {
		return c.Rewrite(func(e *Expr) *Expr {
			if e.Op != Call || !isPrefixMatch(e) {
				return e
			}
			start, end := prefixRange(e)
			if start == nil {
				return e
			}
			operand := WithoutRelabels(e.Args[0])
			return Conjunction([]*Expr{
				{Op: Compare, Type: Boolean, Test: GreaterEqual, Args: []*Expr{operand, start}},
				{Op: Compare, Type: Boolean, Test: Less, Args: []*Expr{operand, end}},
			})
		})
	})
}
