package system

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/phantomdb/phantomdb/query/parse"
)

// operation formats an operator expression, including LIKE, IN, ANY, ALL and BETWEEN, as pg_get_expr does. It returns
// false for forms that it does not support.
func (w *expressionWriter) operation(e *pgquery.A_Expr) (expressionText, bool) {
	name := e.Name[len(e.Name)-1].GetString_().GetSval()
	switch e.Kind {
	case pgquery.A_Expr_Kind_AEXPR_OP:
		return w.simpleOperation(name, e), true
	case pgquery.A_Expr_Kind_AEXPR_LIKE, pgquery.A_Expr_Kind_AEXPR_ILIKE:
		left, right := w.write(e.Lexpr), w.write(e.Rexpr)
		return w.match(name, left, right), true
	case pgquery.A_Expr_Kind_AEXPR_IN:
		return w.membership(name, e.Lexpr, e.Rexpr.GetList().GetItems(), map[string]string{"=": "ANY", "<>": "ALL"}[name])
	case pgquery.A_Expr_Kind_AEXPR_OP_ANY, pgquery.A_Expr_Kind_AEXPR_OP_ALL:
		items := e.Rexpr.GetAArrayExpr()
		if items == nil {
			return expressionText{}, false
		}
		word := map[bool]string{true: "ANY", false: "ALL"}[e.Kind == pgquery.A_Expr_Kind_AEXPR_OP_ANY]
		return w.membership(name, e.Lexpr, items.Elements, word)
	case pgquery.A_Expr_Kind_AEXPR_BETWEEN, pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN:
		items := e.Rexpr.GetList().GetItems()
		words, prec, low, high := " AND ", and, ">=", "<="
		if e.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN {
			words, prec, low, high = " OR ", or, "<", ">"
		}
		a, b := w.writeWithCommonType([]*pgquery.Node{e.Lexpr, items[0]}, false), w.writeWithCommonType([]*pgquery.Node{e.Lexpr, items[1]}, false)
		return w.enclose(expressionText{w.binary(low, a[0], a[1], operator).text + words + w.binary(high, b[0], b[1], operator).text, prec, booleanOID}), true
	}
	return expressionText{}, false
}

// simpleOperation formats a prefix or infix operator such as + or ||, with the casts that pg_get_expr adds.
func (w *expressionWriter) simpleOperation(name string, e *pgquery.A_Expr) expressionText {
	right := w.write(e.Rexpr)
	if e.Lexpr == nil {
		if right.typ == 0 || !slices.Contains([]string{"+", "-", "~", "@"}, name) {
			right.typ = opaqueOID
		}
		return w.enclose(expressionText{name + " " + w.parenthesize(right, multiply).text, operator, right.typ})
	}
	left := w.write(e.Lexpr)
	switch name {
	case "=", "<>", "<", "<=", ">", ">=", "@>", "<@", "&&":
		list := w.castToCommonType([]expressionText{left, right}, false)
		return w.binary(name, list[0], list[1], operator)
	case "*", "/", "%":
		return w.calculation(name, left, right, multiply)
	case "+", "-":
		return w.calculation(name, left, right, add)
	case "||":
		return w.concatenation(left, right)
	case "~", "~*", "!~", "!~*", "~~", "~~*", "!~~", "!~~*":
		return w.match(name, left, right)
	}
	if operand := jsonOperands[name]; operand != 0 {
		return w.jsonOperation(name, operand, left, right)
	}
	t := w.binary(name, left, right, operator)
	t.typ = opaqueOID
	return t
}

// calculation formats an arithmetic operator. Only numbers are cast: other operands, such as a date and an interval, keep
// different types.
func (w *expressionWriter) calculation(name string, left, right expressionText, prec precedence) expressionText {
	list, typ := []expressionText{left, right}, commonType(left.typ, right.typ)
	if slices.Contains(numberTypes, typ) {
		w.castToCommonType(list, false)
	} else {
		typ = opaqueOID
	}
	t := w.binary(name, list[0], list[1], prec)
	t.typ = typ
	return t
}

// concatenation formats ||, which also joins arrays, JSON and bytes.
func (w *expressionWriter) concatenation(left, right expressionText) expressionText {
	list := []expressionText{left, right}
	isText := func(t expressionText) bool { return t.typ == 0 || slices.Contains(textTypes, t.typ) }
	isNumber := func(t expressionText) bool { return slices.Contains(numberTypes, t.typ) }
	if isText(left) && (isText(right) || isNumber(right)) || isNumber(left) && isText(right) {
		list[0], list[1] = w.castTo(left, textOID), w.castTo(right, textOID)
	} else if left.typ == 0 || right.typ == 0 {
		if d := types[max(left.typ, right.typ)]; d != nil && (d.isArray() || slices.Contains([]string{"jsonb", "bytea", "tsvector"}, d.name)) {
			w.castToCommonType(list, false)
		}
	}
	t := w.binary("||", list[0], list[1], operator)
	t.typ = typeOfAll(list)
	return t
}

// match formats LIKE and the operators of regular expressions.
func (w *expressionWriter) match(name string, left, right expressionText) expressionText {
	if left.typ == 0 || slices.Contains(textTypes, left.typ) {
		left, right = w.asText(left), w.asText(right)
	}
	return w.binary(name, left, right, operator)
}

// jsonOperands has the operators of json and jsonb, with the type of a literal to their right.
var jsonOperands = map[string]uint32{
	"->": textOID, "->>": textOID, "#>": typeTexts, "#>>": typeTexts, "?": textOID, "?|": typeTexts, "?&": typeTexts,
}

// jsonOperation formats a JSON operator such as ->. It casts an untyped right side to the type with the OID operand.
func (w *expressionWriter) jsonOperation(name string, operand uint32, left, right expressionText) expressionText {
	if right.typ == 0 {
		right = w.castTo(right, operand)
	}
	t := w.binary(name, left, right, operator)
	switch name {
	case "->", "#>":
		t.typ = left.typ
	case "->>", "#>>":
		t.typ = textOID
	}
	return t
}

// binary formats "left name right", with parentheses by precedence. It gives the result the type boolean.
func (w *expressionWriter) binary(name string, left, right expressionText, prec precedence) expressionText {
	first := prec
	if prec == multiply || prec == add { // these associate to the left
		first++
	}
	return w.enclose(expressionText{w.parenthesize(left, first).text + " " + name + " " + w.parenthesize(right, prec).text, prec, booleanOID})
}

// membership formats a comparison with a list, such as x = ANY (ARRAY[1, 2]), for IN, ANY and ALL. of is the left operand,
// name the comparison operator, and word ANY or ALL. = ANY with a single item becomes a plain equality. It returns
// false if the type of a literal is not known, since ARRAY would make it a text.
func (w *expressionWriter) membership(name string, of *pgquery.Node, items []*pgquery.Node, word string) (expressionText, bool) {
	list := w.writeWithCommonType(append([]*pgquery.Node{of}, items...), true)
	if slices.ContainsFunc(list, func(t expressionText) bool { return t.typ == 0 }) {
		return expressionText{}, false
	}
	if len(items) == 1 && word == "ANY" && name == "=" {
		return w.binary(name, list[0], list[1], operator), true
	}
	texts := make([]string, len(items))
	for i, t := range list[1:] {
		texts[i] = t.text
	}
	return w.enclose(expressionText{w.parenthesize(list[0], operator).text + " " + name + " " + word + " (ARRAY[" + strings.Join(texts, ", ") + "])", member, booleanOID}), true
}

// eachColumn calls visit with the names of all columns in an expression.
func eachColumn(m protoreflect.Message, visit func(name string)) {
	parse.Walk(m, func(n any) bool {
		r, ok := n.(*pgquery.ColumnRef)
		if ok {
			visit(r.Fields[len(r.Fields)-1].GetString_().GetSval())
		}
		return !ok
	})
}
