package plan

import (
	"context"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// LIKE 'abc%' implies a range of strings, because keys order them by their bytes. The pattern can be a parameter, so the bounds are calls.
// They are never part of a plan: each node derives them itself.

// The least string that matches a pattern or has a prefix, and a string above all that do. No valid string has the byte 0xff.
var (
	patternStart = boundFunction("start of pattern", literalPrefix, "")
	patternEnd   = boundFunction("end of pattern", literalPrefix, "\xff")
	prefixStart  = boundFunction("start of prefix", wholePrefix, "")
	prefixEnd    = boundFunction("end of prefix", wholePrefix, "\xff")
)

// boundFunction returns a function of a pattern and its escape character: their prefix, followed by suffix.
func boundFunction(name string, prefix func(pattern, escape string) string, suffix string) *function.Scalar {
	f := function.Scalar{Name: name, Args: []value.Kind{value.Text, value.Text}, Result: value.Text}
	return function.LocalContext(f, func(_ context.Context, a []value.Value) (value.Value, error) {
		return value.NewText(prefix(a[0].Text(), a[1].Text()) + suffix), nil
	})
}

func wholePrefix(pattern, _ string) string { return pattern }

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

// isPrefixMatch reports whether a call tests if a string matches a pattern of LIKE, or begins with another.
func isPrefixMatch(c *Expr) bool {
	return c.Func.User == nil && (c.Func.Name == "like" || c.Func.Name == "starts_with") && c.Args[0].Kind() == value.Text
}

// prefixRange returns the least string for which a prefix match can be true, and a string above all of them. They are nil if the pattern
// is known to begin with a wildcard.
func prefixRange(c *Expr) (start, end *Expr) {
	args, of := []*Expr{c.Args[1], TextConstant(`\`)}, [2]*function.Scalar{patternStart, patternEnd}
	if c.Func.Name == "starts_with" {
		of = [2]*function.Scalar{prefixStart, prefixEnd}
	} else if len(c.Args) > 2 {
		args[1] = c.Args[2]
	}
	call := func(f *function.Scalar) *Expr {
		return fold(&Expr{Op: Call, Type: value.Type{Kind: value.Text}, Func: f, Args: args})
	}
	if start = call(of[0]); start.Op == Constant && !start.Value.IsNull() && start.Value.Text() == "" {
		return nil, nil
	}
	return start, call(of[1])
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
