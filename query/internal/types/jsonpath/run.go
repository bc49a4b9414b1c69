package jsonpath

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The codes of SQL/JSON.
const (
	invalidSubscript   sqlstate.Code = "22033"
	nonNumericItem     sqlstate.Code = "22036"
	singletonRequired  sqlstate.Code = "22038"
	arrayNotFound      sqlstate.Code = "22039"
	memberNotFound     sqlstate.Code = "2203A"
	jsonNumberNotFound sqlstate.Code = "2203B"
	objectNotFound     sqlstate.Code = "2203C"
)

// An Environment is what a path can use besides its document.
type Environment struct {
	// Vars is an object with the variables, or empty.
	Vars jsonb.Doc
	// Silent says that an error about the data ends the evaluation, and is not reported.
	Silent bool
	// Zone is the time zone of datetimes without one. If it is nil they cannot be compared with those that have one.
	Zone *time.Location
	// Template returns the reader for a template of the method datetime.
	Template func(template string) (func(text string) (Datetime, error), error)
	// Poller stops the evaluation of a canceled statement.
	Poller interrupt.Poller
}

// A run evaluates a path for one document.
type run struct {
	*Path
	Environment
	root    jsonb.Doc
	current jsonb.Doc // the item of the innermost filter, which is @
	ids     objectIDs
	testing int // conditions being evaluated, in which errors are silent
	// lenient says that missing members and elements are not errors: in lax mode, and after **.
	lenient bool
	failure error // an error that no condition hides, such as a missing variable
	last    int   // the last index of the array whose subscripts are evaluated
	depth   int   // see enter
}

// nodeSteps is the price of an expression, an accessor or a comparison, for interrupt.Poller.
const nodeSteps = 64

// enter begins one more level of the evaluation, unless that has failed or is too deep. The caller must then call leave. Accessors
// count too, as each calls the next one.
func (r *run) enter() error {
	r.Poller.Spend(nodeSteps)
	if r.failure == nil {
		r.failure = nesting.JSONPathRun.Check(r.depth + 1)
	}
	if r.failure == nil {
		r.depth++
	}
	return r.failure
}

func (r *run) leave() { r.depth-- }

// maxItems bounds the values of an expression, unless its input has more bytes. Each [0,0] doubles them.
const maxItems = 1 << 22

// errStop ends an evaluation that has enough values.
var errStop = errors.New("jsonpath: enough")

// Values returns the values that the path finds in a document. A silent error leaves those before it.
func (p *Path) Values(d jsonb.Doc, env Environment) ([]jsonb.Doc, error) {
	r := &run{Path: p, Environment: env, root: d, lenient: !p.strict}
	list, err := r.items(p.root, false)
	if err := r.reported(err); err != nil {
		return nil, err
	}
	for i, item := range list {
		if item.Type() == datetimeItem {
			list[i] = stringToDoc(datetimeOf(item).String())
		}
	}
	return list, nil
}

// Exists reports whether the path finds a value in a document. known is false after a silent error.
func (p *Path) Exists(d jsonb.Doc, env Environment) (found, known bool, err error) {
	r := &run{Path: p, Environment: env, root: d, lenient: !p.strict}
	found, err = r.exists(p.root)
	return found, err == nil, r.reported(err)
}

// reported returns the error that the caller sees of a run that ended with err.
func (r *run) reported(err error) error {
	if r.failure != nil || r.Silent && isDataError(err) {
		return r.failure
	}
	return err
}

// isDataError reports whether silence hides an error: it is a data exception (class 22).
func isDataError(err error) bool {
	return err != nil && strings.HasPrefix(string(sqlstate.Of(err)), "22")
}

// exists reports whether an expression has a value. In lax mode it stops at the first, and a sign skips all but numbers.
func (r *run) exists(e *expr) (bool, error) {
	for e.op == "()" && len(e.steps) == 0 {
		e = e.left
	}
	switch {
	case r.strict:
		list, err := r.items(e, false)
		return len(list) > 0, err
	case strings.HasPrefix(e.op, "unary ") && len(e.steps) == 0:
		list, err := r.items(e.left, true)
		return slices.ContainsFunc(list, func(d jsonb.Doc) bool { return d.Type() == jsonb.Number }), err
	}
	if err := r.evalExpr(e, func(jsonb.Doc) error { return errStop }); !errors.Is(err, errStop) {
		return false, err
	}
	return true, nil
}

// An emit receives each value that an expression finds.
type emit func(jsonb.Doc) error

// A truth is the value of a condition.
type truth int8

const (
	no truth = iota
	yes
	unknown
)

func truthOf(b bool) truth {
	if b {
		return yes
	}
	return no
}

// evalExpr evaluates an expression, and calls found for each value.
func (r *run) evalExpr(e *expr, found emit) error {
	if err := r.enter(); err != nil {
		return err
	}
	defer r.leave()
	next := func(d jsonb.Doc) error { return r.evalSteps(e.steps, d, found) }
	switch {
	case e.isPredicate():
		t := r.test(e)
		n := jsonb.Bool(t == yes)
		if t == unknown {
			n = jsonb.Scalar(jsonb.Null)
		}
		d, err := n.Encode()
		if err != nil {
			return err
		}
		return next(d)
	case e.op == "()":
		return r.evalExpr(e.left, next)
	case e.op == "literal":
		return next(e.value)
	case e.op == "$":
		return next(r.root)
	case e.op == "@":
		return next(r.current)
	case e.op == "last":
		return next(intToDoc(int64(r.last)))
	case e.op == "variable":
		d, ok := r.Vars.Member(e.name)
		if !ok {
			r.failure = sqlstate.New(sqlstate.UndefinedObject, "could not find jsonpath variable %q", e.name)
			return r.failure
		}
		return next(d)
	case strings.HasPrefix(e.op, "unary "):
		return r.sign(e, next)
	}
	return r.calculate(e, next)
}

func stringToDoc(s string) jsonb.Doc {
	n := jsonb.StringOf(s)
	doc, _ := n.Encode() // only short strings come here
	return doc
}

func intToDoc(n int64) jsonb.Doc { return decimalToDoc(value.NewInt(value.Int8, n)) }

func decimalToDoc(d value.Value) jsonb.Doc {
	n := jsonb.NumberOf(d.String())
	doc, _ := n.Encode() // a number is not too large
	return doc
}

// items returns the values of an expression. With unwrap, in lax mode, it replaces arrays by their elements.
func (r *run) items(e *expr, unwrap bool) (list []jsonb.Doc, err error) {
	err = r.evalExpr(e, func(d jsonb.Doc) error {
		if unwrap && !r.strict && d.Type() == jsonb.Array {
			for i := range d.Len() {
				list = append(list, d.Value(i))
			}
			r.Poller.Spend(d.Len())
		} else {
			list = append(list, d)
		}
		if most := max(maxItems, len(r.root)+len(r.Vars)); len(list) > most {
			r.failure = sqlstate.New(sqlstate.ProgramLimit, "jsonpath expression has more than %d values", most)
			return r.failure
		}
		return nil
	})
	return list, err
}

// sign evaluates a unary + or -, and calls next with the result for each value of the operand. All must be numbers.
func (r *run) sign(e *expr, next emit) error {
	list, err := r.items(e.left, true)
	if err != nil {
		return err
	}
	for _, d := range list {
		r.Poller.Spend(nodeSteps * len(d))
		n, err := docToDecimal(d)
		if err != nil {
			return err
		}
		if d.Type() != jsonb.Number {
			return sqlstate.New(jsonNumberNotFound, "operand of unary jsonpath operator %s is not a numeric value", strings.TrimPrefix(e.op, "unary "))
		}
		if e.op == "unary -" {
			if n, err = value.Negate(n); err != nil {
				return err
			}
		}
		if err := next(decimalToDoc(n)); err != nil {
			return err
		}
	}
	return nil
}

// docToDecimal returns the value of a number, and zero for any other document.
func docToDecimal(d jsonb.Doc) (value.Value, error) {
	if d.Type() != jsonb.Number {
		return value.NewDecimal(value.Decimal{}), nil
	}
	return value.Parse(d.Text(), value.Type{Kind: value.Numeric})
}

// calculate evaluates an arithmetic operator, whose operands must be single numbers.
func (r *run) calculate(e *expr, next emit) error {
	left, err := r.items(e.left, true)
	if err != nil {
		return err
	}
	right, err := r.items(e.right, true)
	if err != nil {
		return err
	}
	var operands [2]value.Value
	for i, list := range [][]jsonb.Doc{left, right} {
		if len(list) != 1 || list[0].Type() != jsonb.Number {
			side := [2]string{"left", "right"}[i]
			return sqlstate.New(singletonRequired, "%s operand of jsonpath operator %s is not a single numeric value", side, e.op)
		}
		n, err := docToDecimal(list[0])
		if err != nil {
			return err
		}
		operands[i] = n
		r.Poller.Spend(nodeSteps * len(list[0]))
	}
	v, err := value.Calculate(value.Op(e.op[0]), operands[0], operands[1])
	if err != nil {
		return err
	}
	return next(decimalToDoc(v))
}
