package plan

import (
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// InDateOrder adapts a bound query to a session whose DateStyle has another order of day, month and year than the
// default, or whose IntervalStyle is that of the SQL standard. It replaces the casts of text to dates, timestamps and intervals,
// which the binder has not folded, by calls that parse in the given locale. It must run before InTimeZone.
func InDateOrder(r Rel, locale value.Locale) Rel {
	var expr func(e *Expr) *Expr
	var rel func(r Rel) Rel
	expr = func(e *Expr) *Expr {
		c := *e
		c.Args = MapExprs(e.Args, expr)
		if e.Sub != nil {
			c.Sub = rel(e.Sub)
		}
		if e.Op == Call && e.Func.Name == function.IntervalWithFields {
			c.Args[len(c.Args)-1] = TextConstant(string(locale.Intervals))
		}
		if e.Op == Call && function.TakesLocale(e.Func.Name) {
			c.Args[len(c.Args)-3], c.Args[len(c.Args)-2] = TextConstant(string(locale.Intervals)), IntegerConstant(int(locale.Order))
		}
		if convertsText(e) && e.Type.Contains(func(k value.Kind) bool { return k.Day() || k == value.Interval }) {
			return parseInLocale(c.Args[0], e.Type, locale)
		}
		return &c
	}
	rel = func(r Rel) Rel { return rebuild(r, rel, expr) }
	return rel(r)
}
