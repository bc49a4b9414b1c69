package binder

import (
	"context"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The functions of arrays are polymorphic, which the table of overloads cannot express: it has one kind for all arrays. So
// their element type is resolved here, and the call gets its result type from that.

// arraySignatures has the functions of arrays, each with the kinds of its arguments and of its result: A is an array, E one of its
// elements, i an integer, I an array of integers, t text, T an array of text, b a boolean. A and E of a call have the same type.
var arraySignatures = map[string][]string{
	"array_append": {"AEA"}, "array_prepend": {"EAA"}, "array_cat": {"AAA"}, "array_remove": {"AEA"}, "array_replace": {"AEEA"},
	"array_position": {"AEi", "AEii"}, "array_positions": {"AEI"}, "array_length": {"Aii"}, "array_lower": {"Aii"}, "array_upper": {"Aii"},
	"array_ndims": {"Ai"}, "array_dims": {"At"}, "cardinality": {"Ai"}, "array_fill": {"EIA", "EIIA"}, "trim_array": {"AiA"},
	"string_to_array": {"ttT", "tttT"}, "array_to_string": {"Att", "Attt"}, "@>": {"AAb"}, "<@": {"AAb"}, "&&": {"AAb"},
	"regexp_match": {"ttT", "tttT"}, "regexp_split_to_array": {"ttT", "tttT"}, function.RegexpMatches: {"ttT", "tttT"},
	function.BucketOfThresholds: {"EAi"},
}

// comparingArrayFunctions are those of arraySignatures that compare elements.
var comparingArrayFunctions = []string{"array_remove", "array_replace", "array_position", "array_positions", "@>", "<@", "&&", function.BucketOfThresholds}

// arrayLetters are the types of the letters of arraySignatures except A and E.
var arrayLetters = map[byte]value.Type{
	'i': {Kind: value.Int4}, 't': {Kind: value.Text}, 'b': {Kind: value.Bool}, 'I': {Kind: value.Array, Element: value.Int4}, 'T': {Kind: value.Array, Element: value.Text},
}

// arraySignature returns the one of arraySignatures for a number of arguments, "" if there is none.
func arraySignature(name string, args int) string {
	for _, signature := range arraySignatures[name] {
		if len(signature) == args+1 {
			return signature
		}
	}
	return ""
}

// callForArray binds a call of one of arraySignatures that returns an array of the elements of its arguments.
func (b *binder) callForArray(s *scope, f *pgquery.FuncCall, name, signature string) (*plan.Expr, error) {
	args, err := b.wholeArguments(s, name, f.Args)
	if err != nil {
		return nil, err
	}
	e, err := b.scalarCall(name, asOperands(args), b.positionOf(f.Location))
	if err != nil {
		return nil, err
	}
	return b.withElementDomain(e, signature, args), nil
}

// withElementDomain gives the array that a call returns the domain that its arguments A and E have in common. A literal of unknown type
// that becomes an element has the base type, because nothing has checked it.
func (b *binder) withElementDomain(call *plan.Expr, signature string, args []*plan.Expr) *plan.Expr {
	var domains []uint32
	for i, a := range args {
		switch {
		case signature[i] != 'A' && signature[i] != 'E':
		case isUntyped(a) && call.Op == plan.Call && call.Func.Name == "array_remove" && i > 0:
		case isArray(a):
			domains = append(domains, b.elementDomain(a.Type))
		default:
			domains = append(domains, b.arrayDomain(a.Type))
		}
	}
	domains = slices.Compact(domains)
	if len(domains) != 1 {
		return call
	}
	return withDomain(call, domains[0])
}

// arrayFunction binds a call of one of arraySignatures. It returns nil if the name or the arguments are those of another function.
func (b *binder) arrayFunction(name string, args []*plan.Expr, at int) (*plan.Expr, error) {
	signature := arraySignature(name, len(args))
	if signature == "" {
		return nil, nil
	}
	args = slices.Clone(args)
	for i, a := range args {
		if args[i] = b.asArray(a); signature[i] == 'A' && !isArray(args[i]) && !isUntyped(a) {
			return nil, nil
		}
	}
	elementType, err := b.elementTypeOf(name, signature, args, at)
	if err == nil && slices.Contains(comparingArrayFunctions, name) {
		err = checkComparableFields(&plan.Expr{Op: plan.Column, Type: elementType, At: at})
	}
	if err != nil {
		return nil, err
	}
	for i := range args {
		t, fixed := arrayLetters[signature[i]]
		switch {
		case signature[i] == 'A':
			t = value.ArrayOf(elementType)
		case !fixed:
			t = elementType
		}
		coerced, err := b.coerce(args[i], t, "argument")
		if err != nil {
			return nil, errNoFunction(name, args, at)
		}
		args[i] = coerced
	}
	result := signature[len(args)]
	t := arrayLetters[result]
	if result == 'A' {
		t = value.ArrayOf(elementType)
	}
	if name == "array_to_string" {
		args[0] = b.objectName(args[0])
		if elementType := args[0].Type.Element; elementType.Day() || elementType == value.Interval || elementType.Layout() == value.LayoutFloats { // in the session's style
			args[0] = plan.Convert(args[0], value.ArrayOf(value.Type{Kind: value.Text}))
		}
	}
	return b.callTyped(name, args, t, at)
}

// elementTypeOf returns the type of the elements that the arguments A and E of a call have in common.
//
// These are PostgreSQL's anycompatiblearray and anycompatible: the arguments need only a common type, as in UNION.
func (b *binder) elementTypeOf(name, signature string, args []*plan.Expr, at int) (value.Type, error) {
	var items []*plan.Expr
	for i, a := range args {
		if c := signature[i]; !isUntyped(a) && (c == 'A' || c == 'E') {
			item := *a
			if item.Op = plan.Column; c == 'A' {
				item.Type = a.Type.ElementType()
			}
			items = append(items, &item)
		}
	}
	if len(items) == 0 && !strings.Contains(signature, "E") && name != "array_cat" && signature[0] != 't' {
		return value.Type{}, sqlstate.New(sqlstate.DatatypeMismatch, "could not determine polymorphic type because input has type unknown").At(at)
	}
	k, err := commonKind(items, name)
	if err != nil {
		return value.Type{}, errNoFunction(name, args, at)
	}
	t := commonType(items, k)
	if k == value.Array {
		return t, sqlstate.New(sqlstate.UndefinedObject, "could not find array type for data type %s", typeText(t)).At(at)
	}
	return withoutModifiers(t), nil
}

// arrayOperator binds an operator of arrays. It returns nil if it is one of other types.
func (b *binder) arrayOperator(name string, left, right *plan.Expr, at int) (*plan.Expr, error) {
	if left == nil || !isArrayOrVector(left) && !isArrayOrVector(right) {
		return nil, nil
	}
	e, err := b.arrayFunction(name, []*plan.Expr{left, right}, at)
	if e == nil && (err == nil || sqlstate.Of(err) == sqlstate.UndefinedFunction) {
		err = errNoOperator(name, left, right, at)
	}
	return e, err
}

// concatArrays binds || of two arrays, or of an array and an element.
//
// As in PostgreSQL, a literal of unknown type counts as an array: ARRAY[1] || '2' is an error.
func (b *binder) concatArrays(left, right *plan.Expr, at int) (*plan.Expr, error) {
	name := "array_cat"
	switch {
	case !isArrayOrVector(left) && !isUntyped(left):
		name = "array_prepend"
	case !isArrayOrVector(right) && !isUntyped(right):
		name = "array_append"
	}
	e, err := b.arrayFunction(name, []*plan.Expr{left, right}, at)
	if sqlstate.Of(err) == sqlstate.UndefinedFunction {
		err = errNoOperator("||", left, right, at)
	}
	return e, err
}

// maxListed is the maximum length of an array literal that ANY or ALL expands into a list of comparisons.
const maxListed = 100

// anyOfArray binds an operator with ANY or ALL of an array. ARRAY[...] and a quoted literal become a list of comparisons,
// which can use an index. Other arrays, and a literal that is compared and has more than maxListed elements, become a call
// that goes through the elements at run time.
func (o *operation) anyOfArray(x *pgquery.A_Expr, name string) (*plan.Expr, error) {
	b, at, all := o.binder, o.at, x.Kind == pgquery.A_Expr_Kind_AEXPR_OP_ALL
	left, err := o.operand(x.Lexpr)
	if err != nil {
		return nil, err
	}
	items, err := o.arrayElements(x.Rexpr)
	if err != nil {
		return nil, err
	}
	if _, compares := tests[name]; len(items) > 0 && (x.Rexpr.GetAArrayExpr() != nil || len(items) <= maxListed || !compares) {
		if err = b.countCopies(left, len(items)-1); err != nil {
			return nil, err
		}
		e, err := b.computeOnce(left, func(left *plan.Expr) (*plan.Expr, error) {
			return b.computeAll(items, func(items []*plan.Expr) (*plan.Expr, error) { return o.anyOfItems(name, all, left, items) })
		})
		b.resolveListedArray(x.Rexpr)
		return e, err
	}
	right, err := o.operand(x.Rexpr)
	if err != nil {
		return nil, err
	}
	domain := b.elementDomain(right.Type)
	written := right
	right = asOperand(right)
	if isUntyped(right) {
		domain = left.Type.Domain
		t, err := b.arrayType(value.Type{Kind: b.unknownAsText(left).Kind(), Fixed: left.Type.Fixed, OID: left.Type.OID, Element: left.Type.Element, Definition: left.Type.Definition}, at)
		if err == nil {
			right, err = b.setType(right, t)
		}
		if err != nil {
			return nil, err
		}
	} else {
		right = b.asArray(right)
	}
	if !isArray(right) {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "op ANY/ALL (array) requires array on right side").At(at)
	}
	e, err := o.anyOfElements(name, all, left, right, domain)
	if err == nil && o.created != nil && right.Kind() != o.created.wanted[1].Type.Kind { // a domain over an array has no arrays
		b.inferDomain(written, value.Type{Kind: value.Array, Domain: o.created.wanted[1].Type.Domain})
	}
	return e, err
}

// anyOfItems applies the operator name to left and each item. It returns the OR of the results, or for ALL their AND.
func (o *operation) anyOfItems(name string, all bool, left *plan.Expr, items []*plan.Expr) (*plan.Expr, error) {
	e := &plan.Expr{Op: plan.Or, Type: plan.Boolean, At: o.at}
	if all {
		e.Op = plan.And
	}
	for _, item := range items {
		c, err := o.test(name, left, item)
		if err != nil {
			return nil, err
		}
		e.Args = append(e.Args, c)
	}
	if len(e.Args) == 1 {
		e = e.Args[0]
	}
	return e, nil
}

// anyOfElements binds ANY or ALL over the array right, whose elements are known only at run time. domain is the OID of their domain, or 0.
func (o *operation) anyOfElements(name string, all bool, left, right *plan.Expr, domain uint32) (*plan.Expr, error) {
	b, at := o.binder, o.at
	x, item := left, &plan.Expr{Op: plan.Column, Type: right.Type.ElementType(), ID: b.newID(), At: right.At}
	if isUntyped(left) {
		var err error
		if x, err = b.setType(left, withoutModifiers(item.Type)); err != nil {
			return nil, err
		}
		x = withDomain(x, domain)
	}
	operand := &plan.Expr{Op: plan.Column, Type: x.Type, ID: b.newID(), At: left.At}
	c, err := o.apply(name, operand, withDomain(item, domain))
	if err != nil {
		return nil, err
	}
	if c.Kind() != value.Bool {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "op ANY/ALL (array) requires operator to yield boolean").At(at)
	}
	x = asOperand(x)
	if o.created != nil && (!isPlain(c) || plan.CallsOf(c) != 0) {
		return b.computeOnce(x, func(x *plan.Expr) (*plan.Expr, error) {
			return b.anyByQuery(plan.Substitute(c, map[plan.ID]*plan.Expr{operand.ID: x}), item, right, all)
		})
	}
	isBuiltIn := o.created == nil && !o.usesCreatedCast && item.Kind() != value.TSQuery
	if c.Op == plan.Compare && (isBuiltIn || (c.Args[0] == operand && c.Args[1] == item)) { // use a registered function, which other nodes can run; convert both sides as for the operator
		if c.Args[0].Op != plan.Column {
			x = plan.Convert(x, c.Args[0].Type)
		}
		if c.Args[1].Op != plan.Column || c.Args[1].Type.Base() != item.Type {
			right = plan.Convert(right, value.ArrayOf(c.Args[1].Type))
		}
		return b.callFunction(function.AnyTest(c.Test.String(), all), []*plan.Expr{x, right}, at)
	}
	// The rewrites for the session's time zone do not see into the function, so the operands are converted before it.
	if cast := soleConversion(c, operand.ID); cast != nil {
		x, c = plan.Convert(x, cast.Type), withoutConversion(c, cast)
	}
	if cast := soleConversion(c, item.ID); cast != nil {
		right, c = plan.Convert(right, value.ArrayOf(cast.Type)), withoutConversion(c, cast)
	}
	f := function.AnyOfContext(all, func(ctx context.Context, x, e value.Value) (value.Value, error) {
		return plan.Evaluate(ctx, c, map[plan.ID]value.Value{operand.ID: x, item.ID: e})
	})
	return &plan.Expr{Op: plan.Call, Type: plan.Boolean, Func: f, Args: []*plan.Expr{x, right}, At: at}, nil
}

// soleConversion returns the cast of a date or time by which e reads a column everywhere, nil if there is none.
func soleConversion(e *plan.Expr, column plan.ID) (cast *plan.Expr) {
	isSole := true
	e.Walk(func(e *plan.Expr) bool {
		if e.Op == plan.Cast && e.Args[0].Op == plan.Column && e.Args[0].ID == column && plan.HasClock(e.Args[0].Type) && (cast == nil || cast.Same(e)) {
			cast = e
			return false
		}
		isSole = isSole && (e.Op != plan.Column || e.ID != column)
		return true
	})
	if !isSole {
		return nil
	}
	return cast
}

// withoutConversion returns e for a column that has been converted by the result of soleConversion.
func withoutConversion(e, cast *plan.Expr) *plan.Expr {
	return e.Rewrite(func(e *plan.Expr) *plan.Expr {
		if e.Same(cast) {
			return plan.ColumnRef(cast.Args[0].ID, cast.Type)
		}
		return e
	})
}

// anyByQuery returns ANY or ALL of a test over the elements of an array, as a subquery. item is the column by which the test reads them.
func (b *binder) anyByQuery(test, item, array *plan.Expr, all bool) (*plan.Expr, error) {
	return b.computeOnce(array, func(array *plan.Expr) (*plan.Expr, error) {
		elements := seriesCollector{series: &plan.ProjectSet{Number: b.newID(), Runs: []plan.SetFunction{{ID: item.ID, Type: item.Type, List: array}}}}
		return nullIfAnyNull(b.quantifiedTest(test, elements.addSeries(nil), all), []*plan.Expr{array}, true), nil
	})
}

// isPlain reports whether an expression consists of operators that plan.Expr.Apply computes.
func isPlain(e *plan.Expr) bool {
	plain := []plan.Op{plan.Constant, plan.Column, plan.Call, plan.Cast, plan.Assign, plan.Compare, plan.Calculate, plan.Negate, plan.Not}
	return slices.Contains(plain, e.Op) && !slices.ContainsFunc(e.Args, func(a *plan.Expr) bool { return !isPlain(a) })
}

// arrayElements returns the elements of an ARRAY[...] of one dimension, or of a quoted array literal. It returns none
// for other expressions.
func (o *operation) arrayElements(n *pgquery.Node) (items []*plan.Expr, err error) {
	b := o.binder
	if x := n.GetAArrayExpr(); x != nil && len(x.Elements) > 0 {
		items = make([]*plan.Expr, len(x.Elements))
		for i, element := range x.Elements {
			if items[i], err = o.operand(element); err != nil {
				return nil, err
			}
		}
		if err = b.unifyOperands(items, "ARRAY"); err != nil || slices.ContainsFunc(items, isArray) {
			return nil, err
		}
		return items, nil
	}
	c, elementType := n.GetAConst(), value.Type{}
	if cast := n.GetTypeCast(); cast != nil {
		t, err := b.typeName(cast.TypeName)
		if err != nil || t.Kind != value.Array {
			return nil, nil // the error is reported when the cast is bound
		}
		c, elementType = cast.Arg.GetAConst(), t.ElementType()
	}
	if c.GetSval() == nil {
		return nil, nil
	}
	at := b.positionOf(c.Location)
	list, err := value.Parse(c.GetSval().Sval, value.Type{Kind: value.Array, Element: value.Text})
	if err != nil {
		return nil, atPosition(err, at)
	}
	for _, v := range list.Elements() {
		e := &plan.Expr{Op: plan.Constant, Value: v, At: at}
		switch {
		case elementType.Kind == value.Null:
		case v.IsNull():
			e, err = b.setType(e, elementType)
		default:
			e, err = b.castTo(e, elementType, at)
		}
		if err != nil {
			return nil, err
		}
		items = append(items, e)
	}
	if isRegType(elementType) {
		b.resolveObjectArray(writtenLiteral{at, c.GetSval().Sval}, list.Elements(), elementType)
	}
	return items, nil
}
