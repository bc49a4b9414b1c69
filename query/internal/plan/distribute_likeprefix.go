package plan

import (
	"context"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// LIKE 'abc%' implies a range of strings, because keys order them by their bytes. The pattern can be a parameter, so the session's node
// computes the bounds for each execution.

// The least string that matches a pattern, and a string above all that do. No valid string has the byte 0xff.
var (
	prefixStart = patternFunction("start of pattern", "")
	prefixEnd   = patternFunction("end of pattern", "\xff")
)

// patternFunction returns a function of a pattern and its escape character: the literal prefix of the pattern, followed by suffix.
func patternFunction(name, suffix string) *function.Scalar {
	f := function.Scalar{Name: name, Args: []value.Kind{value.Text, value.Text}, Result: value.Text}
	return function.LocalContext(f, func(_ context.Context, a []value.Value) (value.Value, error) {
		return value.NewText(literalPrefix(a[0].Text(), a[1].Text()) + suffix), nil
	})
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

// prefixMatch returns the operand, the pattern and the escape character of a LIKE whose pattern is the same for all rows. The operand is
// nil for other conditions.
func prefixMatch(c *Expr) (operand, pattern, escape *Expr) {
	if c.Op != Call || c.Func.Name != "like" || c.Args[0].Kind() != value.Text || slices.ContainsFunc(c.Args[1:], func(a *Expr) bool { return !isKeyValue(a) }) {
		return nil, nil, nil
	}
	if escape = TextConstant(`\`); len(c.Args) > 2 {
		escape = c.Args[2]
	}
	return WithoutRelabels(c.Args[0]), c.Args[1], escape
}

// withPrefixBounds returns conditions with the ranges that their LIKE patterns imply. It leaves out those that are of no use to a key.
func (d *distributor) withPrefixBounds(s *Scan, conds []*Expr) []*Expr {
	for _, c := range conds {
		operand, pattern, escape := prefixMatch(c)
		if operand == nil || operand.Type.Fixed || IsVolatile(operand) || ContainsSubquery(operand) || !s.mayOrderBy(operand) ||
			pattern.Op == Constant && escape.Op == Constant && literalPrefix(pattern.Value.Text(), escape.Value.Text()) == "" {
			continue
		}
		bound := func(test Test, f *function.Scalar) *Expr {
			return &Expr{Op: Compare, Type: Boolean, Test: test, Args: []*Expr{operand, fold(&Expr{Op: Call, Type: value.Type{Kind: value.Text}, Func: f, Args: []*Expr{pattern, escape}})}}
		}
		conds = append(slices.Clip(conds), bound(GreaterEqual, prefixStart), bound(Less, prefixEnd))
	}
	return conds
}

// mayOrderBy reports whether the primary key or an index of the table can have an expression.
func (r *Scan) mayOrderBy(e *Expr) bool {
	column := slices.Index(r.Columns, e.ID)
	return e.Op == Column && slices.Contains(r.Table.Key, column) || slices.ContainsFunc(r.Table.Indexes, func(x catalog.Index) bool {
		return !x.Inverted() && (e.Op == Column && slices.Contains(x.Columns, column) || e.Op != Column && len(x.Expressions) > 0)
	})
}
