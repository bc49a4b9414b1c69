package naive

import (
	"context"
	"slices"
	"strconv"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Verify reports whether rows are a correct result of a query, and returns an error if they are wrong.
//
// Without a LIMIT or an OFFSET they may have any order. With one, each row must be among the rows that have the sort key of its
// position. If a limit inside the query chooses among different rows with one sort key, other rows than the evaluator's can be
// right too. Verify then returns false without an error.
func Verify(ctx context.Context, q *plan.Query, in Input, rows [][]value.Value) (bool, error) {
	v := &verification{ranks: map[*plan.Sort][]int{}}
	v.last, _ = belowProjections(q.Rel).(*plan.Limit)
	candidates, err := answer(ctx, q, in, v)
	if err != nil && v.last != nil { // it may be that of a row which the limit leaves out
		v.last = nil
		candidates, err = answer(ctx, q, in, v)
	}
	if err != nil {
		return false, err
	}
	err = v.compare(rows, candidates)
	if v.isAmbiguous {
		return err == nil, nil
	}
	return err == nil, err
}

// compare returns an error unless rows are a valid choice among the evaluator's rows.
func (v *verification) compare(rows, candidates [][]value.Value) error {
	if v.last == nil {
		v.candidateRanks = make([]int, len(candidates))
		v.resultRanks = v.candidateRanks
	}
	if len(rows) != len(v.resultRanks) {
		return errDiffers("the result of %d rows differs from that of the reference evaluator, which has %d", len(rows), len(v.resultRanks))
	}
	type rankedRow struct {
		rank int
		text string
	}
	unused := map[rankedRow]int{}
	for i, r := range candidates {
		unused[rankedRow{v.candidateRanks[i], rowText(r)}]++
	}
	for i, r := range rows {
		row := rankedRow{v.resultRanks[i], rowText(r)}
		if unused[row] == 0 {
			return errDiffers("row %d of the result differs from that of the reference evaluator", i+1)
		}
		unused[row]--
	}
	return nil
}

func errDiffers(format string, args ...any) error {
	return sqlstate.New(sqlstate.InternalError, format, args...).
		With("Both read at the same timestamp.", "This is a defect: please report the statement and its EXPLAIN.")
}

// A verification follows the choices that the limits of a query leave open. Rows with the same sort key have the same rank.
type verification struct {
	ranks map[*plan.Sort][]int // of the rows that each sort has returned last
	// last is the limit of the whole query, or nil. It returns all rows that it may choose: the candidates.
	last                        *plan.Limit
	candidateRanks, resultRanks []int
	isAmbiguous                 bool // another limit had a choice
}

// belowProjections returns the operator that determines the number and the order of an operator's rows.
func belowProjections(r plan.Rel) plan.Rel {
	switch r.(type) {
	case *plan.Project, *plan.With:
		return belowProjections(r.Inputs()[0])
	}
	return r
}

// rank records the ranks of the rows that a sort returns.
func (e *evaluator) rank(r *plan.Sort, sorted [][]value.Value) (err error) {
	ranks, ids := make([]int, len(sorted)), r.Input.Outputs()
	key, previous := make([]value.Value, len(r.Keys)), make([]value.Value, len(r.Keys))
	for i, row := range sorted {
		e.setFrame(ids, row)
		for j, k := range r.Keys {
			if key[j], err = e.eval(k.Expr); err != nil {
				return err
			}
		}
		ranks[i] = i
		if i > 0 && mayTie(previous, key, r.Keys) {
			ranks[i] = ranks[i-1]
		}
		key, previous = previous, key
	}
	e.verification.ranks[r] = ranks
	return nil
}

// mayTie reports whether two sort keys are equal, or only a rounding error orders them.
func mayTie(a, b []value.Value, keys []plan.Key) bool {
	for i, k := range keys {
		if compareValues(a[i], b[i], k) != 0 {
			return a[i].Kind().Layout() == value.LayoutFloats && rowText(a[i:i+1]) == rowText(b[i:i+1])
		}
	}
	return true
}

// limit returns the rows of a limit that selects in[from:to].
func (v *verification) limit(r *plan.Limit, in [][]value.Value, from, to int) [][]value.Value {
	if from == to {
		return nil
	}
	ranks := make([]int, len(in))
	if sort, ok := belowProjections(r.Input).(*plan.Sort); ok {
		ranks = v.ranks[sort]
	}
	peersOf := func(i int) (first, end int) {
		end, _ = slices.BinarySearch(ranks, ranks[i]+1)
		return ranks[i], end
	}
	if r == v.last {
		first, _ := peersOf(from)
		_, end := peersOf(to - 1)
		v.candidateRanks, v.resultRanks = ranks[first:end], ranks[from:to]
		return in[first:end]
	}
	for _, edge := range []int{from, to - 1} {
		if first, end := peersOf(edge); first < from || end > to {
			text := rowText(in[edge])
			v.isAmbiguous = v.isAmbiguous || slices.ContainsFunc(in[first:end], func(peer []value.Value) bool { return rowText(peer) != text })
		}
	}
	return in[from:to]
}

// rowText returns the same string for equal rows. Floats are rounded, because their sums depend on the order.
func rowText(row []value.Value) string {
	var b []byte
	for _, v := range row {
		if v.Kind().Layout() == value.LayoutFloats {
			b = strconv.AppendFloat(b, v.Float(), 'g', 10, 64)
		} else {
			b = strconv.AppendQuote(append(b, byte('0'+v.Kind())), v.String())
		}
		b = append(b, '|')
	}
	return string(b)
}
