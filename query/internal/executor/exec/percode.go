package exec

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/dictionary"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// An expression of one dictionary-encoded column is evaluated once for each code, in the first row that has it. It is not evaluated for
// the whole dictionary: that has the values of other rows too, for which it could fail.

// soleTextColumn returns the index of the column that determines the value of x within a run, if that column can have codes. It returns
// -1 if there is none, or if an enclosing expression is already evaluated per code.
func (c *compiler) soleTextColumn(x *plan.Expr, l *layout) int {
	if c.perCode || len(x.Args) == 0 {
		return -1
	}
	column, ok := -1, true
	x.Walk(func(e *plan.Expr) bool {
		switch {
		case e.Sub != nil, e.Op == plan.Call && (e.Func.Volatile || e.Func.Local):
			ok = false
		case e.Op == plan.Column:
			if i := l.index(e.ID); i >= 0 { // others are of the outer row, or of a Let within x
				ok, column = ok && (column < 0 || column == i) && l.kinds[i].Bytes(), i
			}
		}
		return ok
	})
	if !ok {
		return -1
	}
	return column
}

// A codeMemo has the results of an expression or a condition for the codes of one domain, during a run.
type codeMemo struct {
	domain dictionary.Domain
	states []codeState // by code
	first  []int32     // buffer of firstRows

	// Of an expression.
	results   batch.Vector     // by code
	textBytes int              // of results; above maxMemoBytes the memo is not used
	codes     dictionary.Codes // of the vector that it returns
	rowCodes  []int32          // buffer
}

// A codeState says what is known about a code.
type codeState uint8

const (
	codeKnown   codeState = 1 << iota
	codeMatches           // the condition is true
)

// codeMemo returns the memo at an index of r.fixed. It empties the memo if that has another domain.
func (r *run) codeMemo(at int, codes *dictionary.Codes) *codeMemo {
	m := r.fixed[at].byCode
	if m == nil {
		m = new(codeMemo)
		r.fixed[at].byCode = m
	}
	if m.domain != codes.Domain {
		m.domain, m.states, m.codes.Domain = codes.Domain, m.states[:0], dictionary.NewDomain()
		if m.results.Truncate(0); m.textBytes <= maxMemoBytes {
			m.textBytes = 0
		}
	}
	m.states = batch.Resize(m.states, codes.Count)
	return m
}

// firstRows returns the first row of each code that is not known.
func (m *codeMemo) firstRows(codes []uint16, rows []int32) []int32 {
	first, states := m.first[:0], m.states
	for _, i := range rows {
		if s := &states[codes[i]]; *s == 0 {
			*s, first = codeKnown, append(first, i)
		}
	}
	for _, i := range first { // the evaluation may fail, and be repeated with fewer rows
		states[codes[i]] = 0
	}
	m.first = first
	return first
}

// predicatePerCode compiles a condition of one column.
func (c *compiler) predicatePerCode(x *plan.Expr, l *layout, column int) (predicate, error) {
	c.perCode = true
	inner, err := c.predicate(x, l)
	c.perCode = false
	at, list := c.addMemo(), c.addRowList()
	return func(r *run, b *batch.Batch, rows []int32) ([]int32, error) {
		codes := b.Columns[column].Codes
		if codes == nil {
			return inner(r, b, rows)
		}
		m, out := r.codeMemo(at, codes), r.rowList(list, len(rows))
		if matching, all := m.matchingRows(codes.Rows, rows, out); all {
			return matching, nil
		}
		first := m.firstRows(codes.Rows, rows)
		matching, err := inner(r, b, first)
		if err != nil {
			return nil, err
		}
		for _, i := range first {
			m.states[codes.Rows[i]] = codeKnown
		}
		for _, i := range matching {
			m.states[codes.Rows[i]] |= codeMatches
		}
		matching, _ = m.matchingRows(codes.Rows, rows, out)
		return matching, nil
	}, err
}

// matchingRows writes the rows whose codes match to out, and reports whether all codes are known. It does not branch: see rowsInRange.
func (m *codeMemo) matchingRows(codes []uint16, rows, out []int32) (_ []int32, all bool) {
	states, common, n := m.states, codeKnown, 0
	for _, i := range rows {
		s := states[codes[i]]
		out[n] = i
		n += int(s / codeMatches)
		common &= s
	}
	return out[:n], common != 0
}

// The limits on the texts in a memo, whose memory is not reserved. Many rows share a text, and a batch of the longest ones must
// not exceed batchBytes.
const (
	maxMemoBytes     = 256 << 10
	maxMemoTextBytes = batchBytes / batch.Size
)

// exprPerCode compiles an expression of one column. Its results have that column's codes in a domain of their own, so that a
// grouping or another expression can use them.
func (c *compiler) exprPerCode(x *plan.Expr, l *layout, column int) (expr, error) {
	c.perCode = true
	inner, err := c.compileExpr(x, l)
	c.perCode = false
	at, to := c.addMemo(), c.addVector()
	return expr{kind: inner.kind, eval: func(r *run, b *batch.Batch, rows []int32) (*batch.Vector, error) {
		codes := b.Columns[column].Codes
		if codes == nil || len(rows) == 0 {
			return inner.eval(r, b, rows)
		}
		m := r.codeMemo(at, codes)
		if first := m.firstRows(codes.Rows, rows); len(first) > 0 && m.textBytes <= maxMemoBytes {
			v, err := inner.eval(r, b, first)
			if err != nil {
				return nil, err
			}
			m.results.Kind = inner.kind
			m.store(v, codes.Rows, first)
		}
		if m.textBytes > maxMemoBytes {
			return inner.eval(r, b, rows)
		}
		return m.expand(codes, &r.scratch[to]), nil
	}}, err
}

// store keeps the values of some rows as the results of their codes. It stops at the limits on texts.
func (m *codeMemo) store(v *batch.Vector, codes []uint16, rows []int32) {
	m.results.Extend(len(m.states))
	for _, i := range rows {
		x, code := v.Value(int(i)), int(codes[i])
		if m.textBytes += len(x.Text()); len(x.Text()) > maxMemoTextBytes || m.textBytes > maxMemoBytes {
			m.textBytes = maxMemoBytes + 1
			return
		}
		m.states[code] = codeKnown
		if m.results.Set(code, x); x.Kind().Bytes() {
			m.results.Texts[code] = strings.Clone(x.Text()) // it may be a part of a long text
		}
	}
}

// expand writes the result of each row's code to out, and returns out. Rows with unknown codes get some value.
func (m *codeMemo) expand(codes *dictionary.Codes, out *batch.Vector) *batch.Vector {
	m.results.Extend(len(m.states))
	m.rowCodes = batch.Resize(m.rowCodes, len(codes.Rows))[:len(codes.Rows)]
	for i, code := range codes.Rows {
		m.rowCodes[i] = int32(code)
	}
	out.Reset(m.results.Kind, 0)
	out.Append(&m.results, m.rowCodes)
	m.codes.Count, m.codes.Rows = codes.Count, codes.Rows
	out.Codes = &m.codes
	return out
}
