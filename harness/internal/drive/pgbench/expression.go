package pgbench

import (
	"errors"
	"fmt"
	"math"
	"slices"
)

// An expression is a compiled expression. It computes its value with the variables and the random numbers of a client.
type expression func(*Client) (value, error)

// parseExpression reads an expression up to the end of its line.
func parseExpression(l *lexer) (expression, error) {
	if err := l.next(); err != nil {
		return nil, err
	}
	e, err := l.expression(loosest)
	if err != nil {
		return nil, err
	}
	if l.token.text != "" {
		return nil, l.unexpected()
	}
	return e, nil
}

// unexpected returns the error for an unexpected current token.
func (l *lexer) unexpected() error {
	if l.token.text == "" {
		return errors.New("unexpected end of the line")
	}
	return fmt.Errorf("unexpected %q", l.token.text)
}

// Operator precedence, as in PostgreSQL.
const (
	loosest = iota
	bindOr
	bindAnd
	bindNot
	bindIs
	bindCompare
	bindBits
	bindAdd
	bindMultiply
)

var binary = map[string]struct {
	binding  int
	function string
	swapped  bool // the right operand is the first argument
}{
	"or": {bindOr, "or", false}, "and": {bindAnd, "and", false},
	"is": {bindIs, "", false}, "isnull": {bindIs, "", false}, "notnull": {bindIs, "", false},
	"<": {bindCompare, "<", false}, "<=": {bindCompare, "<=", false}, ">": {bindCompare, "<", true}, ">=": {bindCompare, "<=", true},
	"=": {bindCompare, "=", false}, "<>": {bindCompare, "<>", false}, "!=": {bindCompare, "<>", false},
	"|": {bindBits, "|", false}, "#": {bindBits, "#", false}, "&": {bindBits, "&", false},
	"<<": {bindBits, "<<", false}, ">>": {bindBits, ">>", false},
	"+": {bindAdd, "+", false}, "-": {bindAdd, "-", false},
	"*": {bindMultiply, "*", false}, "/": {bindMultiply, "/", false}, "%": {bindMultiply, "mod", false},
}

// expression parses operators that bind more strongly than the level given, by precedence climbing.
func (l *lexer) expression(level int) (expression, error) {
	left, err := l.operand()
	for err == nil {
		o, ok := binary[l.token.text]
		if !ok || o.binding <= level {
			return left, nil
		}
		if o.binding == bindIs {
			left, err = l.parseIsTest(left)
		} else {
			left, err = l.binary(left, o.binding, o.function, o.swapped)
		}
		if o.binding == bindIs || o.binding == bindCompare {
			if again := binary[l.token.text]; err == nil && again.binding == o.binding {
				return nil, l.unexpected() // they do not chain
			}
		}
	}
	return nil, err
}

// binary parses the right operand of a binary operator, and returns the operation. swapped exchanges the
// operands: a > b is b < a.
func (l *lexer) binary(left expression, binding int, function string, swapped bool) (expression, error) {
	if err := l.next(); err != nil {
		return nil, err
	}
	right, err := l.expression(binding)
	if err != nil {
		return nil, err
	}
	switch {
	case function == "and":
		return logicalOperator(left, right, false), nil
	case function == "or":
		return logicalOperator(left, right, true), nil
	case swapped:
		return newCall(function, right, left)
	}
	return newCall(function, left, right)
}

// logicalOperator returns OR if decides is true and AND otherwise, with short-circuit evaluation.
func logicalOperator(left, right expression, decides bool) expression {
	return func(c *Client) (value, error) {
		for _, e := range [...]expression{left, right} {
			v, err := e(c)
			if err != nil || v.kind == null {
				return v, err
			}
			if b, err := v.asBoolean(); err != nil || b == decides {
				return v, err
			}
		}
		return newBoolean(!decides), nil
	}
}

// parseIsTest parses IS [NOT] NULL, TRUE or FALSE, ISNULL or NOTNULL, and returns that test of left.
func (l *lexer) parseIsTest(left expression) (expression, error) {
	operator := l.token.text
	if err := l.next(); err != nil {
		return nil, err
	}
	want, not := value{}, operator == "notnull"
	if operator == "is" {
		if not = l.token.text == "not"; not {
			if err := l.next(); err != nil {
				return nil, err
			}
		}
		var ok bool
		if want, ok = constants[l.token.text]; !ok {
			return nil, l.unexpected()
		}
		if err := l.next(); err != nil {
			return nil, err
		}
	}
	return func(c *Client) (value, error) {
		v, err := left(c)
		return newBoolean((v == want) != not), err
	}, nil
}

var constants = map[string]value{"null": {}, "true": newBoolean(true), "false": newBoolean(false)}

// operand parses a constant, a variable, CASE, a call, a unary operation, or an expression in parentheses.
func (l *lexer) operand() (expression, error) {
	t := l.token
	if err := l.next(); err != nil {
		return nil, err
	}
	if constant, ok := constants[t.text]; ok {
		return constantExpression(constant), nil
	}
	switch {
	case t.isNumber:
		if t.number.kind == integer && t.number.int < 0 {
			return nil, fmt.Errorf("%s is out of the range of an integer", t.text)
		}
		return constantExpression(t.number), nil
	case t.variable != "":
		return func(c *Client) (value, error) { return c.value(t.variable) }, nil
	case t.text == "case":
		return l.caseExpression()
	case t.text == "(":
		e, err := l.expression(loosest)
		if err != nil {
			return nil, err
		}
		return e, l.expect(")")
	case t.text == "+", t.text == "-", t.text == "~", t.text == "not":
		return l.unary(t.text)
	case t.text != "" && isLetter(t.text[0]) && l.token.text == "(":
		return l.function(t.text)
	}
	l.token = t
	return nil, l.unexpected()
}

func constantExpression(v value) expression { return func(*Client) (value, error) { return v, nil } }

// expect consumes the current token if it is text, and otherwise returns an error.
func (l *lexer) expect(text string) error {
	if l.token.text != text {
		return fmt.Errorf("%w: expected %q", l.unexpected(), text)
	}
	return l.next()
}

// unary parses the operand of a unary operator, and returns the operation.
func (l *lexer) unary(operator string) (expression, error) {
	if l.token.number == newInteger(math.MinInt64) && operator == "-" {
		return constantExpression(newInteger(math.MinInt64)), l.next()
	}
	binding := map[string]int{"not": bindNot, "~": bindBits}[operator]
	if binding == 0 {
		binding = bindMultiply // a sign binds more strongly
	}
	e, err := l.expression(binding)
	if err != nil || operator == "+" {
		return e, err
	}
	switch operator {
	case "-":
		return newCall("-", constantExpression(newInteger(0)), e)
	case "~":
		return newCall("#", constantExpression(newInteger(-1)), e)
	}
	return newCall("not", e)
}

// caseExpression parses CASE after its keyword.
func (l *lexer) caseExpression() (expression, error) {
	var conditions, results []expression
	for l.token.text == "when" {
		for _, list := range []*[]expression{&conditions, &results} {
			if err := l.next(); err != nil {
				return nil, err
			}
			e, err := l.expression(loosest)
			if err != nil {
				return nil, err
			}
			if *list = append(*list, e); len(conditions) > len(results) && l.token.text != "then" {
				return nil, fmt.Errorf("%w: expected THEN", l.unexpected())
			}
		}
	}
	otherwise := constantExpression(value{})
	if l.token.text == "else" && len(conditions) > 0 {
		if err := l.next(); err != nil {
			return nil, err
		}
		var err error
		if otherwise, err = l.expression(loosest); err != nil {
			return nil, err
		}
	}
	if len(conditions) == 0 {
		return nil, fmt.Errorf("%w: expected WHEN", l.unexpected())
	}
	return func(c *Client) (value, error) {
		for i, condition := range conditions {
			if v, err := condition(c); err != nil || v.isTrue() {
				if err != nil {
					return v, err
				}
				return results[i](c)
			}
		}
		return otherwise(c)
	}, l.expect("end")
}

// function parses a call after its name.
func (l *lexer) function(name string) (expression, error) {
	if err := l.next(); err != nil {
		return nil, err
	}
	var args []expression
	for more := l.token.text != ")"; more; {
		e, err := l.expression(loosest)
		if err != nil {
			return nil, err
		}
		args = append(args, e)
		if more = l.token.text == ","; more {
			if err := l.next(); err != nil {
				return nil, err
			}
		}
	}
	if err := l.expect(")"); err != nil {
		return nil, err
	}
	return newCall(name, args...)
}

// newCall returns an expression that calls a function, or an operator by its name. It checks the number of arguments.
// The result is null if an argument is null, except for debug.
func newCall(name string, args ...expression) (expression, error) {
	f, ok := functions[name]
	if !ok {
		return nil, fmt.Errorf("there is no function %s", name)
	}
	if len(args) < f.least || len(args) > f.most {
		return nil, fmt.Errorf("%s has %d arguments: expected %s", name, len(args), f.expectedArguments())
	}
	if f.seeded && len(args) < f.most {
		args = append(slices.Clip(args), func(c *Client) (value, error) { return c.value("default_seed") })
	}
	return func(c *Client) (value, error) {
		values := make([]value, len(args))
		unknown := false
		for i, a := range args {
			v, err := a(c)
			if err != nil {
				return v, err
			}
			values[i] = v
			unknown = unknown || v.kind == null
		}
		if unknown && name != "debug" {
			return value{}, nil
		}
		return f.compute(c, values)
	}, nil
}
