package plexec

import (
	"context"
	"slices"
	"unsafe"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/value"
)

// A value is immutable, and an array is one string of bytes. So a loop that appends to a variable, or visits its elements, would take
// quadratic time. Such a variable gets a second form instead, like an expanded array of PostgreSQL.

// A mutableValue is the value of a variable in a form that changes in place.
type mutableValue struct {
	// elements are those of a one-dimensional array from the subscript lower on. They are nil until it is decoded.
	elements []value.Value
	lower    int
	bytes    int  // the memory of elements
	changed  bool // the variable's Value is out of date
	// text has the bytes of a string. Values share them: they are only appended to.
	text []byte
}

const (
	// minExpandedBytes is the size from which an array is decoded for reading.
	minExpandedBytes = 64
	elementBytes     = int(unsafe.Sizeof(value.Value{}))
	// maxPadding is how many nulls an assignment may add in place. Beyond that it needs the checks of the general function.
	maxPadding = 1 << 10
)

// memoryBytes returns the memory of m besides that of the variable's Value. m may be nil.
func (m *mutableValue) memoryBytes() int {
	if m == nil {
		return 0
	}
	return m.bytes + cap(m.text) - len(m.text)
}

// flatten brings the variable's Value up to date.
func (v *variable) flatten() error {
	m := v.mutable
	if m == nil || !m.changed {
		return nil
	}
	var b value.ArrayBuilder
	for _, e := range m.elements {
		if err := b.Add(e); err != nil {
			return err
		}
	}
	v.Value, m.changed = b.Array(value.Dimension{Lower: m.lower, Length: len(m.elements)}), false
	return nil
}

// expand decodes the array in a variable, and reports whether it has one dimension and the node has the memory.
func (f *frame) expand(v *variable) bool {
	if v.mutable != nil && v.mutable.elements != nil {
		return true
	}
	dimensions := v.Value.Dimensions()
	if len(dimensions) != 1 {
		return false
	}
	m := &mutableValue{lower: dimensions[0].Lower, bytes: dimensions[0].Length*elementBytes + len(v.Value.Text())}
	if v.mutable = m; f.countVariables(m.bytes) != nil {
		m.bytes = 0
		return false
	}
	m.elements = v.Value.Elements()
	return true
}

// An inPlaceUpdate is an expression that changes or extends one of its parameters.
type inPlaceUpdate struct {
	call     *plan.Expr
	param    int
	operands []*exec.Expression // the other arguments; for strings, all that are appended
}

// compileUpdate returns an expression as an inPlaceUpdate, nil if it is none.
func compileUpdate(x *plan.Expr) *inPlaceUpdate {
	if x.Op != plan.Call || len(x.Args) < 2 {
		return nil
	}
	first, rest := x.Args[0], x.Args[1:]
	switch name := x.Func.Name; {
	case name == "||" && x.Kind() == value.Text:
		for first.Op == plan.Call && first.Func == x.Func {
			first, rest = first.Args[0], slices.Concat(first.Args[1:], rest)
		}
	case name != "array_append" && name != "array_cat" && (name != function.WithElement || len(rest) != 2):
		return nil
	}
	if first.Op != plan.Param {
		return nil
	}
	u := &inPlaceUpdate{call: x, param: first.N}
	for _, e := range rest {
		u.operands = append(u.operands, exec.CompileExpression(e))
	}
	return u
}

// updatesInPlace reports whether the update of a site changes the target, and needs no conversion.
func (f *frame) updatesInPlace(target plpgsql.Target, s *site) bool {
	return target.Field == "" && s.arguments[s.update.param-1].Target == target && f.variables[target.Variable.Index].declared == s.Columns[0].Type
}

// updateInPlace assigns the expression of a site to the variable that it changes.
func (f *frame) updateInPlace(ctx context.Context, target plpgsql.Target, s *site) (err error) {
	var few [4]value.Value
	operands, v := few[:0], &f.variables[target.Variable.Index]
	for _, x := range s.update.operands {
		operand, err := f.evaluate(ctx, s, x)
		if err != nil {
			return err
		}
		operands = append(operands, operand)
	}
	if v.Type.Kind == value.Text && v.appendText(operands) || v.Type.Kind == value.Array && f.changeElements(v, s.update.call.Func.Name, operands) {
		return f.countVariables(v.mutable.bytes + len(v.mutable.text))
	}
	result, step := TypedValue{Type: v.Type}, len(s.update.call.Args)-1
	err = v.flatten()
	for result.Value = v.Value; err == nil && len(operands) > 0; operands = operands[step:] {
		result.Value, err = s.update.call.ApplyContext(ctx, append([]value.Value{result.Value}, operands[:step]...))
	}
	if err != nil {
		return WithContext(err, s.Text)
	}
	return f.assign(ctx, target, result)
}

// appendText appends strings to the variable. It returns false if the result would be null or too long.
func (v *variable) appendText(parts []value.Value) bool {
	size := len(v.Value.Text())
	for _, part := range parts {
		size += len(part.Text())
	}
	if v.Value.IsNull() || slices.ContainsFunc(parts, value.Value.IsNull) || size > function.MaxTextBytes {
		return false
	}
	if v.mutable == nil {
		v.mutable = &mutableValue{text: append(make([]byte, 0, size), v.Value.Text()...)}
	}
	m := v.mutable
	for _, part := range parts {
		m.text = append(m.text, part.Text()...)
	}
	v.Value = value.NewText(unsafe.String(unsafe.SliceData(m.text), len(m.text)))
	return true
}

// changeElements applies a function to the array in a variable. It returns false for the cases that are left to the function: arrays
// without exactly one dimension, and subscripts far outside of the bounds.
func (f *frame) changeElements(v *variable, name string, operands []value.Value) bool {
	if !f.expand(v) {
		return false
	}
	m, elements := v.mutable, operands[:1]
	at := len(m.elements)
	switch {
	case name == function.WithElement && !operands[1].IsNull():
		at = int(operands[1].Int()) - m.lower
	case name == "array_cat" && len(operands[0].Dimensions()) == 1:
		elements = operands[0].Elements()
	case name != "array_append":
		return false
	}
	end := at + len(elements)
	if at < 0 || at > len(m.elements)+maxPadding || m.lower+end >= function.MaxSubscript {
		return false
	}
	if more := end - len(m.elements); more > 0 {
		m.elements, m.bytes = append(m.elements, make([]value.Value, more)...), m.bytes+more*elementBytes
	}
	for i, e := range elements {
		m.bytes += len(e.Text()) - len(m.elements[at+i].Text())
		m.elements[at+i] = e
	}
	m.changed = true
	return true
}
