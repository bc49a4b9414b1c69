package binder

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/schemaindex"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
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
		if t.Kind.Day() && value.DependsOnOrder(e.Value.Text()) || t.Kind == value.Interval && value.DependsOnIntervalStyle(e.Value.Text()) {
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
	if err != nil || k == value.JSON {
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
	if function.Scalars(name) == nil && function.Aggregates(name) == nil && !system.IsFunction(name) {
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

// typeNames has the types that columns can have, by the names of the grammar.
var typeNames = map[string]value.Kind{
	"bool": value.Bool, "int2": value.Int2, "int4": value.Int4, "int8": value.Int8, "float8": value.Float8, "numeric": value.Numeric, "text": value.Text,
	"varchar": value.Text, "bpchar": value.Char, "bytea": value.Bytea, "date": value.Date, "timestamp": value.Timestamp, "timestamptz": value.TimestampTZ, "interval": value.Interval,
	"uuid": value.UUID, "float4": value.Float4, "time": value.Time, "json": value.JSON, "jsonb": value.JSONB,
	"inet": value.Inet, "cidr": value.CIDR, "bit": value.Bit, "varbit": value.VarBit, "tsvector": value.TSVector, "tsquery": value.TSQuery,
}

// The bits of the grammar for the fields of an interval type.
const (
	monthField  = 1 << 1
	yearField   = 1 << 2
	dayField    = 1 << 3
	hourField   = 1 << 10
	minuteField = 1 << 11
	secondField = 1 << 12
	allFields   = 1<<15 - 1
)

// intervalFields has the smallest field of each valid combination.
var intervalFields = map[int32]string{
	yearField: "year", monthField: "month", yearField | monthField: "month", dayField: "day", hourField: "hour", dayField | hourField: "hour",
	minuteField: "minute", hourField | minuteField: "minute", dayField | hourField | minuteField: "minute",
	secondField: "second", minuteField | secondField: "second", hourField | minuteField | secondField: "second",
	dayField | hourField | minuteField | secondField: "second",
}

// BindParameterTypes is BindTypesIn for built-in types.
func BindParameterTypes(sql string, names []*pgquery.Node) ([]value.Type, error) {
	return BindTypesIn(new(catalog.Schema), sql, names)
}

// BindTypesIn binds the types of parameters or variables. Their lengths are ignored, as in PostgreSQL.
func BindTypesIn(schema *catalog.Schema, sql string, names []*pgquery.Node) ([]value.Type, error) {
	b := &resolver{schema: schema, sql: sql}
	list := make([]value.Type, len(names))
	for i, n := range names {
		t, err := b.wholeTypeName(n.GetTypeName())
		if err != nil {
			return nil, err
		}
		list[i] = declaredType(t)
	}
	return list, nil
}

// TypeWithOID returns the user-defined type, the row type or the array of one that has an OID.
func TypeWithOID(schema *catalog.Schema, oid uint32) (value.Type, error) {
	var candidates []value.Type
	for _, t := range schema.Types {
		if t.Domain != nil && t.OID() == oid {
			return domainType(t), nil
		} else if t.OID() == oid || t.OID()+1 == oid {
			candidates = append(candidates, t.ValueType())
		}
	}
	if candidates == nil {
		for t := range schema.TablesWith(schemaindex.OfOID(oid)) {
			candidates = append(candidates, system.RowType(t))
		}
	}
	for _, t := range candidates {
		if t.OID == oid {
			return t, nil
		} else if array := value.ArrayOf(t); system.TypeOID(array) == oid {
			return array, nil
		}
	}
	return value.Type{}, sqlstate.New(sqlstate.UndefinedObject, "type with OID %d does not exist", oid)
}

// withoutModifiers returns a type without its length or precision.
func withoutModifiers(t value.Type) value.Type {
	bare := value.Type{Kind: t.Kind, Element: t.Element, OID: t.OID, Definition: t.Definition}
	if t.Fixed {
		return plan.WithScalarKind(bare, value.Char)
	}
	if plan.ScalarType(t).Varying() {
		bare.Scale = value.Varchar.Scale
	}
	return bare
}

// userDefinedType returns the enum, domain or composite type that a name refers to, nil if there is none. Built-in types come first.
// It sets b.namesType if there is one.
func (b *resolver) userDefinedType(n *pgquery.TypeName) (found *catalog.Type) {
	if len(b.schema.Types) == 0 {
		return nil
	}
	defer func() { b.namesType = b.namesType || found != nil }()
	namespace, name := parse.QualifiedName(n.Names)
	if _, builtIn := system.Type(name); namespace == "" && (builtIn || typeNames[name] != value.Null) {
		return nil
	}
	return b.schema.FindType(namespace, name)
}

// wholeTypeName is typeName for a place in which the name of a domain is allowed.
func (b *resolver) wholeTypeName(n *pgquery.TypeName) (value.Type, error) {
	if d := b.domainOf(n); d != nil {
		return domainType(d), nil
	}
	t, _, err := b.typeName(n)
	return t, err
}

// typeName resolves a type name with its modifiers. For an interval it also returns the fields.
func (b *resolver) typeName(n *pgquery.TypeName) (t value.Type, fields value.IntervalFields, err error) {
	name := n.Names[len(n.Names)-1].GetString_().GetSval()
	at := b.positionOf(n.Location)
	if len(n.ArrayBounds) > 0 { // the number and sizes of dimensions are ignored
		t, fields, err = b.typeName(&pgquery.TypeName{Names: n.Names, TypeOid: n.TypeOid, Setof: n.Setof, Typmods: n.Typmods, Typemod: n.Typemod, Location: n.Location})
		if err == nil {
			t, err = b.arrayType(t, at)
		}
		return t, fields, err
	}
	switch created := b.userDefinedType(n); {
	case created == nil:
	case len(n.Typmods) > 0:
		return t, fields, sqlstate.New(sqlstate.SyntaxError, "type modifier is not allowed for type %q", name).At(at)
	case created.Domain != nil:
		return t, fields, sqlstate.New(sqlstate.FeatureNotSupported, "an array of domain %s is not supported", name).At(at)
	default:
		return created.ValueType(), fields, nil
	}
	kind, ok := typeNames[name]
	if system.IsTypeName(name) {
		if err := b.checkBuiltInSchema("type", n.Names, n.Location, sqlstate.UndefinedObject); err != nil {
			if t, found := b.recordTypeNamed(n); found {
				return t, fields, nil
			}
			return t, fields, err
		}
	}
	if t, known := system.Type(name); known && !ok && !n.Setof && len(n.Typmods) == 0 {
		return t, fields, nil
	}
	if !ok {
		if t, found := b.otherTypeNamed(n); found {
			return t, fields, nil
		}
	}
	if !ok || n.Setof {
		return t, fields, b.errUnknownType(n, name, at)
	}
	return withTypeModifiers(kind, name, n.Typmods, at)
}

// otherTypeNamed resolves the name of a record type, or the name of an array type in the catalog, such as _int4.
func (b *resolver) otherTypeNamed(n *pgquery.TypeName) (value.Type, bool) {
	if t, found := b.recordTypeNamed(n); found || n.Setof {
		return t, found
	}
	last := len(n.Names) - 1
	element, isArray := strings.CutPrefix(n.Names[last].GetString_().GetSval(), "_")
	if !isArray || typeNames[element] == value.Null {
		return value.Type{}, false
	}
	t, _, err := withTypeModifiers(typeNames[element], element, n.Typmods, 0)
	return value.ArrayOf(t), err == nil
}

// errUnknownType returns the error for a type that does not exist or is not supported.
func (b *resolver) errUnknownType(n *pgquery.TypeName, name string, at int) error {
	hint := "The supported types are boolean, smallint, integer, bigint, numeric, real, double precision, text, varchar, char, name, bytea, date, time, timestamp, timestamptz, interval, uuid, json, jsonb, inet, cidr, bit, bit varying, tsvector, tsquery, enums and composite types, arrays of them, and domains."
	code, text := sqlstate.UndefinedObject, "type %q does not exist"
	if namespace, _ := parse.QualifiedName(n.Names); namespace == system.Catalog {
		code, text = sqlstate.FeatureNotSupported, "type %q is not supported"
	}
	if k, serial := serialTypes[name]; serial {
		return sqlstate.New(code, text, name).With("", fmt.Sprintf("Only a new column can be %s. Its type is %v.", name, k)).At(at)
	}
	return b.suggestType(sqlstate.New(code, text, name).With("", hint), name).At(at)
}

// withTypeModifiers returns a built-in type with its modifiers: length, precision and scale, or the fields of an interval.
func withTypeModifiers(kind value.Kind, name string, modifiers []*pgquery.Node, at int) (t value.Type, fields value.IntervalFields, err error) {
	t.Kind = kind
	var mods []int32
	for _, m := range modifiers {
		c, ok := m.GetAConst().GetVal().(*pgquery.A_Const_Ival)
		if !ok {
			return t, fields, sqlstate.New(sqlstate.InvalidParameterValue, "type modifiers must be simple constants").At(at)
		}
		mods = append(mods, c.Ival.GetIval())
	}
	switch {
	case len(mods) == 0 && name == "varchar":
		t = value.Varchar
	case len(mods) == 0:
	case kind == value.Interval:
		fields = value.IntervalFields{Last: intervalFields[mods[0]], MinuteToSecond: mods[0] == minuteField|secondField}
		if mods[0] == allFields {
			fields.Last = "second"
		}
		if len(mods) > 1 {
			fields.Size = min(mods[1], value.MaxPrecision) + 1
		}
		if fields.Last == "" {
			return t, fields, sqlstate.New(sqlstate.FeatureNotSupported, "this precision of an interval is not supported").At(at)
		}
	case kind == value.Numeric && len(mods) <= 2:
		t.Size = mods[0]
		if len(mods) == 2 {
			t.Scale = mods[1]
		}
	case (kind == value.Timestamp || kind == value.TimestampTZ || kind == value.Time) && len(mods) == 1 && mods[0] >= 0:
		return value.Precise(kind, min(mods[0], value.MaxPrecision)), fields, nil
	case kind == value.Char && len(mods) == 1:
		t = value.Type{Kind: value.Text, Size: mods[0], Fixed: true}
	case (name == "varchar" || kind.BitString()) && len(mods) == 1:
		t.Size = mods[0]
	default:
		return t, fields, sqlstate.New(sqlstate.SyntaxError, "type modifier is not allowed for type %q", name).At(at)
	}
	if len(mods) > 0 && t.Size < 1 && kind != value.Interval {
		t.Size = -1 // an invalid length, which Check reports
	}
	return t, fields, atPosition(t.Check(), at)
}
