package plan

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// A ParameterPredicate compares a column with parameters, or limits the rows by one. The best plan for a common value may be a bad one for
// a rare value, so the plan cache keeps a plan for each selectivity class of the values.
type ParameterPredicate struct {
	distribution *catalog.Distribution
	rows         float64 // rows of the table
	tests        []parameterBound
}

// A parameterBound is a comparison of a column with a parameter.
type parameterBound struct {
	test  Test
	param int // from 1
	kind  value.Type
	// form is how the parameter bounds the column.
	form    boundForm
	pattern *prefixTest // for asPattern
}

// A boundForm is the role of a parameter in a condition.
type boundForm byte

const (
	asOperand  boundForm = iota
	asArray              // of = ANY
	asPattern            // of a prefixTest
	asRowCount           // of LIMIT or OFFSET; there is no column
)

// smallRowCount is up to how many rows all limits share a plan.
const smallRowCount = 511

// ParameterPredicates returns the comparisons with parameters for which a query may need different plans, given
// the statistics.
func ParameterPredicates(r Rel, k *OptimizerInput) (list []ParameterPredicate) {
	if f, ok := r.(*Filter); ok {
		if s, ok := f.Input.(*Scan); ok {
			return scanParameterPredicates(s, Conjuncts(f.Cond), k)
		}
	}
	if _, ok := r.(*Limit); ok && ReadsTables(r) {
		EachExpr(r, func(e *Expr) {
			if e = WithoutWidening(e); e.Op == Param {
				list = append(list, ParameterPredicate{tests: []parameterBound{{param: e.N, kind: e.Type, form: asRowCount}}})
			}
		})
	}
	for _, in := range r.Inputs() {
		list = append(list, ParameterPredicates(in, k)...)
	}
	if _, ok := r.(*WithParams); ok { // only a run knows its values
		list = slices.DeleteFunc(list, func(p ParameterPredicate) bool {
			return slices.ContainsFunc(p.tests, func(t parameterBound) bool { return t.param > len(k.Params) })
		})
	}
	return list
}

// scanParameterPredicates returns the comparisons of a table's columns with parameters whose selectivity depends on the value.
func scanParameterPredicates(s *Scan, conds []*Expr, k *OptimizerInput) (list []ParameterPredicate) {
	stats := k.Tables[s.Table.ID]
	if stats == nil || len(stats.Columns) != len(s.Columns) {
		return nil
	}
	byColumn := make([][]parameterBound, len(s.Columns))
	for _, c := range conds {
		c, optional := withoutNullGuard(c)
		column, by := RestrictionOf(s, c, IsKeyValue)
		bounds := slices.Concat(by.Limits, by.Points)
		if len(bounds) == 0 || len(by.Points) > 1 {
			continue
		}
		b := parameterBound{test: bounds[0].Test}
		operand := bounds[0].Value
		switch {
		case bounds[0].InArray:
			b.form = asArray
		case c.Op == Call:
			if b.form, b.pattern, operand = asPattern, prefixTests[c.Func.Name], c.Args[1]; !s.mayOrderBy(column) {
				continue
			}
		case b.test == Equal && !optional && len(stats.Columns[column].Common) == 0: // all values are as common
			continue
		}
		if operand.Op == Param {
			b.param, b.kind = operand.N, operand.Type
			byColumn[column] = append(byColumn[column], b)
		}
	}
	for i, tests := range byColumn {
		if tests != nil {
			list = append(list, ParameterPredicate{distribution: &stats.Columns[i], rows: float64(stats.Rows), tests: tests})
		}
	}
	return list
}

// withoutNullGuard returns the other branch of a condition such as $1 IS NULL OR a = $1, and true. Otherwise it returns the condition.
func withoutNullGuard(c *Expr) (_ *Expr, optional bool) {
	if c.Op == Or && len(c.Args) == 2 {
		for i, a := range c.Args {
			if a.Op == IsNull && IsCheapConstant(a.Args[0]) {
				return c.Args[1-i], true
			}
		}
	}
	return c, false
}

// mayOrderBy reports whether the primary key or an index of the table has a column.
func (r *Scan) mayOrderBy(column int) bool {
	return slices.Contains(r.Table.Key, column) ||
		slices.ContainsFunc(r.Table.Indexes, func(x catalog.Index) bool { return !x.Inverted() && slices.Contains(x.Columns, column) })
}

// Class returns the class of parameter values: the logarithm to base 8 of the selected rows. param returns a
// parameter by its number from 1. The class is negative if a value is null or invalid.
//
// Values whose estimates are within the same power of 8 share a plan. That bounds the number of cached plans, unlike
// planning each execution, and still separates rare values from common ones, unlike one generic plan.
func (c *ParameterPredicate) Class(param func(n int) (value.Value, error)) int8 {
	var selectivity float64
	if c.distribution != nil {
		selectivity = 1 - c.distribution.Nulls
	}
	for _, t := range c.tests {
		v, err := param(t.param)
		if err == nil {
			v, err = value.Cast(v, t.kind)
		}
		if err != nil || v.IsNull() {
			return -1
		}
		switch {
		case t.form == asRowCount:
			return rowsClass(float64(max(v.Int(), smallRowCount)))
		case t.form == asArray:
			selectivity = min(selectivity, float64(v.ElementCount())/max(float64(c.distribution.Distinct), 1))
		case t.form == asPattern:
			prefix := t.pattern.prefix(v.Text(), `\`)
			selectivity = min(selectivity, c.distribution.Below(value.NewText(prefix+"\xff"), false, false)-c.distribution.Below(value.NewText(prefix), false, false))
		case t.test == Equal:
			selectivity = min(selectivity, c.distribution.Equal(v))
		default:
			selectivity -= 1 - c.distribution.Nulls - c.distribution.Below(v, t.test == LessEqual || t.test == Greater, t.test == Greater || t.test == GreaterEqual)
		}
	}
	return rowsClass(selectivity * c.rows)
}

func rowsClass(rows float64) int8 { return int8(math.Log2(max(rows, 1)) / 3) }
