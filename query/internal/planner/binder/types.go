package binder

import (
	"cmp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/extension"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Type coercion follows chapter 10 of the PostgreSQL manual, "Type Conversion". A quoted literal, NULL and a parameter
// start with the type unknown, here the kind Null, and take the type that their context wants (setType). Without a context
// they become text. An expression that has a type is converted in one of three contexts, each of which allows more than
// the one before:
//
//   - implicit, for operands and arguments (coerce): integer to numeric;
//   - assignment, for values that are stored in a column (assign): also numeric to integer;
//   - explicit, for CAST (castTo): also text to integer.
//
// CASE, COALESCE, UNION, VALUES, ARRAY and IN convert several expressions to a common type (unify).

// isUntyped reports whether an expression has no type yet: a quoted literal, a null or a parameter.
func isUntyped(e *plan.Expr) bool { return e.Kind() == value.Null }

// coerce converts an expression by an implicit cast. purpose describes the expression in errors. An unknown
// expression gets the type t.
func (b *binder) coerce(e *plan.Expr, t value.Type, purpose string) (*plan.Expr, error) {
	switch {
	case isUntyped(e):
		return b.setType(e, t)
	case isRecord(e) && t.Kind == value.Record && t.Definition != "" && (e.Type.Anonymous() || t.Anonymous()):
		return b.convertRecord(e, t, func(e *plan.Expr, t value.Type) (*plan.Expr, error) { return b.coerce(e, t, purpose) })
	case differentEnums(e.Type, t):
	case e.Type.Fixed && isArray(e) && t.Element == value.Text && !t.Fixed:
		return plan.Convert(e, t), nil
	case e.Kind() == t.Kind && (t.Size == 0 || e.Type == t) && (t.Kind != value.Array || t.Element == value.Null || e.Type.Element == t.Element):
		return e, nil
	case e.Kind().CastsImplicitly(t.Kind) && (t.Kind != value.Array || e.Type.Element.CastsImplicitly(t.Element)):
		return plan.Convert(e, t), nil
	}
	if converted, err := b.unwrittenCast(e, t, routine.Implicit); converted != e {
		return converted, err
	}
	return nil, sqlstate.New(sqlstate.DatatypeMismatch, "%s must be type %s, not type %s", purpose, typeText(t), typeText(e.Type)).At(e.At)
}

// setType returns an untyped expression with the type t. It parses a literal, and records the type of a parameter. A
// literal that depends on the clock or the date order, such as 'today', becomes an expression that is computed later.
func (b *binder) setType(e *plan.Expr, t value.Type) (*plan.Expr, error) {
	if isRegType(t) && !plan.IsNullConstant(e) || isOIDType(t) && e.Op == plan.Constant && !e.Value.IsNull() {
		return b.castTo(e, t.Base(), e.At)
	}
	if t.Kind == value.Array && isRegType(t.ElementType()) && e.Op != plan.Constant { // which has names
		names, err := b.setType(e, value.ArrayOf(value.Type{Kind: value.Text}))
		if err != nil {
			return nil, err
		}
		return b.castTo(names, t.Base(), e.At)
	}
	t = t.Base()
	c := *e
	c.Type = t
	switch e.Op {
	case plan.Constant:
		if e.Value.IsNull() {
			return &c, nil
		}
		e, err := b.resolveLiteral(e, t)
		if err != nil {
			return nil, err
		}
		if t.OfRecords() {
			return b.recordLiteral(e, t)
		}
		if t.Kind == value.Array {
			return b.arrayLiteral(e, t)
		}
		if now := clockLiteral(e, t); now != nil {
			return now, nil
		}
		if (t.Kind.Day() && value.DependsOnOrder(e.Value.Text())) || (!t.Kind.Day() && plan.DependsOnLocale(e.Value.Text(), t)) {
			text := &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.Text}, Value: e.Value, At: e.At}
			return &plan.Expr{Op: plan.Cast, Type: t, Args: []*plan.Expr{text}, At: e.At}, nil
		}
		v, err := value.Parse(e.Value.Text(), t)
		if err != nil {
			return nil, atPosition(err, e.At)
		}
		c.Value = v
		if t.Kind == value.TimestampTZ && !value.NamesZone(e.Value.Text()) {
			c.N = plan.LocalTime
		}
	// The first use of a parameter decides its type. Later uses convert from that.
	case plan.Param:
		if t.Kind == value.Interval && t.Size > 0 { // its fields say what a literal such as '3' means, so that must stay a literal
			b.comparesParams = true
		}
		known := &b.params[e.N-1]
		if known.Kind == value.Null {
			known.Kind, known.OID, known.Element, known.Definition = t.Kind, t.OID, t.Element, t.Definition
			if t.Fixed {
				known.OID = charParameter.OID
			}
		}
		p := &plan.Expr{Op: plan.Param, Type: *known, N: e.N, At: e.At}
		if t == p.Type {
			return b.checkFieldDomains(p)
		}
		return plan.Assignment(p, t), nil
	default:
		c.Type = value.Type{Kind: value.Text} // an untyped column of a subquery is text
		return plan.Convert(&c, t), nil
	}
	return &c, nil
}

// atPosition adds a position to an SQL error.
func atPosition(err error, at int) error {
	if e, ok := err.(*sqlstate.Error); ok { //nolint:errorlint // a wrapped one has its position
		return e.At(at)
	}
	return err
}

// typeText returns the name of a type for messages, without its length.
func typeText(t value.Type) string {
	if t.Kind == value.Null {
		return t.Kind.String()
	}
	return system.NameOf(t)
}

// unknownAsText gives an unknown expression the type text.
func (b *binder) unknownAsText(e *plan.Expr) *plan.Expr {
	if isUntyped(e) {
		if t, err := b.setType(e, value.Type{Kind: value.Text}); err == nil {
			return retyped(t, plan.Collated(t.Type, e.Type.Collation))
		}
	}
	return e
}

// IsAssignable reports whether a value of one type can be assigned to a column of another.
func IsAssignable(from, to value.Type) bool {
	if from.Kind == value.Record && to.Kind == value.Record && from.Anonymous() {
		return true // convertRecord checks the fields
	}
	if from.Kind == value.Array && to.Kind == value.Array {
		from, to = from.ElementType(), to.ElementType()
	}
	if isOIDType(to) {
		return from.Kind.Integer() || plan.IsString(from) && to.OID == regclassType.OID
	}
	return from.Kind.CastsOnAssignment(to.Kind) && !differentEnums(from, to)
}

// commonKind returns the kind to which all expressions can be implicitly converted.
//
// Like PostgreSQL's select_common_type it starts with the first known type, and moves to a later one only if the
// conversion to that is implicit and the reverse is not. If all types are unknown the result is text.
func commonKind(list []*plan.Expr, purpose string) (value.Kind, error) {
	k, elementKind := value.Null, value.Null // of arrays: the kind of the elements
	var enum value.Type
	for _, e := range list {
		if differentEnums(enum, e.Type) && enum.Anonymous() != e.Type.Anonymous() {
			return k, sqlstate.New(sqlstate.DatatypeMismatch, "%s types %v and %v cannot be matched", purpose, enum, e.Type).At(e.At)
		} else if differentEnums(enum, e.Type) {
			return k, sqlstate.New(sqlstate.CannotCoerce, "%s could not convert type %v to %v", purpose, e.Type, enum).At(e.At)
		} else if e.Type.Definition != "" {
			enum = e.Type
		}
		if elementKind == value.Null {
			elementKind = e.Type.Element
		}
		switch next := e.Kind(); {
		case next == value.Array && k == value.Array && !e.Type.Element.CastsImplicitly(elementKind) && !elementKind.CastsImplicitly(e.Type.Element):
			return k, sqlstate.New(sqlstate.DatatypeMismatch, "%s types %v[] and %v[] cannot be matched", purpose, elementKind, e.Type.Element).At(e.At)
		case next == value.Null || next == k || next.CastsImplicitly(k):
		case k == value.Null || k.CastsImplicitly(next):
			k = next
		default:
			return k, sqlstate.New(sqlstate.DatatypeMismatch, "%s types %v and %v cannot be matched", purpose, k, next).At(e.At)
		}
	}
	if k == value.Null {
		return value.Text, nil
	}
	return k, nil
}

// unify converts expressions to their common type, in place, and returns that with its domain and its collation.
func (b *binder) unify(list []*plan.Expr, purpose string) (value.Type, error) {
	k, err := commonKind(list, purpose)
	if err != nil {
		k, err = b.commonKindByCasts(list, err)
	}
	if err != nil {
		return value.Type{Kind: k}, err
	}
	whole := wholeCommonType(value.Type{}, list)
	for i := range list {
		list[i] = asOperand(list[i])
	}
	t := commonType(list, k)
	if b.formerTypes && t.Kind == value.Char {
		t = trimmedChar
	}
	for i := range list {
		if list[i], err = b.convertToCommon(list[i], t, purpose); err != nil {
			break
		}
	}
	t.Domain = whole.Domain
	return plan.Collated(t, whole.Collation), err
}

// unifyOperands is unify for the operands of an operator. They keep a domain that all of them have, because there can be an operator for it.
func (b *binder) unifyOperands(list []*plan.Expr, purpose string) error {
	common, err := b.unify(list, purpose)
	for i := 0; err == nil && i < len(list); i++ {
		list[i] = withDomain(list[i], common.Domain)
	}
	return err
}

// wholeCommonType adds to t, the common type of some expressions, their collation, and their domain if all have the same.
func wholeCommonType(t value.Type, list []*plan.Expr) value.Type {
	collation := plan.DefaultCollation
	for i, e := range list {
		if collation = plan.MergeCollations(collation, e.Type.Collation); i == 0 {
			t.Domain = e.Type.Domain
		} else if t.Domain != e.Type.Domain {
			t.Domain = 0
		}
	}
	return plan.Collated(t, collation)
}

// commonType returns the type of a result that is one of several expressions of kind k, such as that of CASE. Scalars other than
// strings lose their precision and length.
func commonType(list []*plan.Expr, k value.Kind) value.Type {
	if slices.ContainsFunc(list, func(e *plan.Expr) bool { return e.Type.OfRecords() }) {
		return commonRecordType(list)
	}
	if k == value.Array {
		return commonArrayType(list)
	}
	if k == value.Text || k == value.Char {
		return commonStringType(list)
	}
	var t value.Type
	for _, e := range list {
		switch {
		case isUntyped(e):
		case e.Kind() != k || e.Type.OID == 0 || t.Kind != value.Null && e.Type.OID != t.OID:
			return value.Type{Kind: k}
		case t.Kind == value.Null:
			t = e.Type
		}
	}
	t.Kind = k
	return t
}

// commonArrayType returns the common type of arrays, for which commonKind has found one. The first of equal rank decides, as in
// PostgreSQL.
func commonArrayType(list []*plan.Expr) (t value.Type) {
	for _, e := range list {
		if from := e.Type; isArray(e) && (t.Kind == value.Null || t.Element.CastsImplicitly(from.Element) && !from.Element.CastsImplicitly(t.Element)) {
			t = from
		}
	}
	if slices.ContainsFunc(list, func(e *plan.Expr) bool { return e.Type != t && !(isUntyped(e) && plan.IsNullConstant(e)) }) {
		return withoutModifiers(t)
	}
	return t
}

// convertToCommon converts an expression to the type that commonType returned.
func (b *binder) convertToCommon(e *plan.Expr, t value.Type, purpose string) (*plan.Expr, error) {
	if plan.IsString(plan.ScalarType(t)) && plan.IsString(plan.ScalarType(e.Type)) {
		return b.convertString(e, t)
	}
	return b.coerce(e, t, purpose)
}

// convertOperands converts the operands of a comparison to a common kind.
//
// PostgreSQL has operators for many pairs of types, such as integer and bigint. Here both operands always have one kind;
// the optimizer removes the cast of a column again where that lets it use an index.
func (b *binder) convertOperands(x, y *plan.Expr, operator string, at int) (*plan.Expr, *plan.Expr, error) {
	if x.Type.OfRecords() || y.Type.OfRecords() {
		return b.recordOperands(x, y, operator, at)
	}
	pair := []*plan.Expr{x, y}
	if (isArray(x) || isArray(y)) && x.Type != y.Type {
		pair[0], pair[1] = b.asArray(x), b.asArray(y)
		if !isUntyped(x) && !isUntyped(y) && pair[0].Type.Element != pair[1].Type.Element {
			return nil, nil, errNoOperator(operator, x, y, at)
		}
	}
	if t, ok := comparedAsChar(x, y); ok {
		var errX, errY error
		x, errX = b.convertString(x, t)
		y, errY = b.convertString(y, t)
		return x, y, cmp.Or(errX, errY)
	}
	if err := b.integersAsOID(pair); err != nil {
		return nil, nil, err
	}
	k, err := commonKind(pair, "comparison")
	if err != nil || k.Info().Unordered {
		return nil, nil, errNoOperator(operator, x, y, at)
	}
	if k == value.Char { // the other operand is a text, which is the preferred type
		k = value.Text
	}
	if k == value.Float4 && !isUntyped(x) && !isUntyped(y) && x.Kind() != y.Kind() { // an integer may not fit exactly
		k = value.Float8
	}
	for i := range pair {
		if pair[i], err = b.coerce(pair[i], comparedType(k, pair), "comparison"); err != nil {
			return nil, nil, err
		}
	}
	return pair[0], pair[1], nil
}

// comparedType returns the type to which operands are converted for a comparison as values of a kind.
func comparedType(k value.Kind, pair []*plan.Expr) value.Type {
	for _, e := range pair {
		if e.Kind() == k {
			return e.Type.Bare()
		}
	}
	return value.Type{Kind: k}
}

// integersAsOID converts an integer that is compared with an OID to unsigned, in place. It leaves null and non-negative
// constants.
func (b *binder) integersAsOID(pair []*plan.Expr) (err error) {
	for i, e := range pair {
		small := e.Type.OID == 0 && (e.Kind() == value.Int2 || e.Kind() == value.Int4)
		if other := pair[1-i].Type; other.OID != oidType || !small || e.Op == plan.Constant && (e.Value.IsNull() || e.Value.Int() >= 0) {
			continue
		}
		if pair[i], err = b.castToUnsigned(e, pair[1-i].Type); err != nil {
			return err
		}
	}
	return nil
}

const castHint = "No %s matches the given name and argument types. You might need to add explicit type casts."

// errNoOperator returns the error that no operator fits the types of x and y. x is nil for a prefix operator.
func errNoOperator(operator string, x, y *plan.Expr, at int) error {
	text := operator + " " + typeText(y.Type)
	if x != nil {
		text = typeText(x.Type) + " " + text
	}
	return sqlstate.New(sqlstate.UndefinedFunction, "operator does not exist: %s", text).With("", strings.Replace(castHint, "%s", "operator", 1)).At(at)
}

// errNoFunction returns the error that no function fits the types of args. If the name is unknown it suggests a similar one.
func errNoFunction(name string, args []*plan.Expr, at int) error {
	err := errNoOverload(name, args, at)
	switch {
	case function.Scalars(name) != nil || function.Aggregates(name) != nil || system.IsFunction(name):
	case extension.Providing(name) != "":
		err = err.With("", "It needs CREATE EXTENSION "+function.QuoteName(extension.Providing(name))+", and that extension's schema in the search path.")
	default:
		err = err.SuggestName(name, function.Names())
	}
	return err
}

// errNoOverload is errNoFunction for a name that is known.
func errNoOverload(name string, args []*plan.Expr, at int) *sqlstate.Error {
	kinds := make([]string, len(args))
	for i, a := range args {
		kinds[i] = typeText(a.Type)
	}
	return sqlstate.New(sqlstate.UndefinedFunction, "function %s(%s) does not exist", name, strings.Join(kinds, ", ")).
		With("", strings.Replace(castHint, "%s", "function", 1)).At(at)
}

// convertArguments converts arguments to the parameter kinds of a function. kind returns that of parameter i;
// value.Null accepts any type.
func (b *binder) convertArguments(args []*plan.Expr, kind func(i int) value.Kind) ([]*plan.Expr, error) {
	converted := make([]*plan.Expr, len(args))
	for i, a := range args {
		t := value.Type{Kind: kind(i)}
		switch {
		case t.Kind == value.Null:
			converted[i] = b.unknownAsText(a)
			continue
		case t.Kind == value.Array && isUntyped(a): // functions of other arrays are those of arraySignatures
			t.Element = value.Text
		}
		var err error
		if converted[i], err = b.coerce(a, t, "argument"); err != nil {
			return nil, err
		}
	}
	return converted, nil
}
