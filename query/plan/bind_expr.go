package plan

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// unsupported returns the error for a feature that is not supported, with the position of n.
func (b *binder) unsupported(n any, what string) error {
	at := 0
	if node, ok := n.(*pgquery.Node); ok { // a wrapper, which has no location
		m := node.ProtoReflect()
		if f := m.WhichOneof(m.Descriptor().Oneofs().Get(0)); f != nil {
			n = m.Get(f).Message().Interface()
		}
	}
	if l, ok := n.(interface{ GetLocation() int32 }); ok {
		at = b.positionOf(l.GetLocation())
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not supported", what).At(at)
}

// condition binds a boolean expression of the given clause.
func (b *binder) condition(s *scope, n *pgquery.Node, clause string) (*Expr, error) {
	e, err := b.expr(s, n)
	if err != nil {
		return nil, err
	}
	return b.coerce(e, boolean, "argument of "+clause)
}

// expr binds an expression.
func (b *binder) expr(s *scope, n *pgquery.Node) (*Expr, error) {
	if err := b.enter(); err != nil {
		return nil, err
	}
	defer b.leave()
	switch n := n.Node.(type) {
	case *pgquery.Node_AConst:
		return b.constant(n.AConst)
	case *pgquery.Node_ColumnRef:
		return b.reference(s, n.ColumnRef)
	case *pgquery.Node_ParamRef:
		return b.param(n.ParamRef)
	case *pgquery.Node_AExpr:
		return b.operator(s, n.AExpr)
	case *pgquery.Node_BoolExpr:
		return b.logic(s, n.BoolExpr)
	case *pgquery.Node_NullTest:
		return b.nullTest(s, n.NullTest)
	case *pgquery.Node_BooleanTest:
		return b.booleanTest(s, n.BooleanTest)
	case *pgquery.Node_FuncCall:
		return b.functionCall(s, n.FuncCall)
	case *pgquery.Node_TypeCast:
		return b.cast(s, n.TypeCast)
	case *pgquery.Node_CaseExpr:
		return b.caseExpr(s, n.CaseExpr)
	case *pgquery.Node_CoalesceExpr:
		return b.coalesce(s, Coalesce, n.CoalesceExpr.Args, "COALESCE", n.CoalesceExpr.Location)
	case *pgquery.Node_MinMaxExpr:
		if n.MinMaxExpr.Op == pgquery.MinMaxOp_IS_GREATEST {
			return b.coalesce(s, Greatest, n.MinMaxExpr.Args, "GREATEST", n.MinMaxExpr.Location)
		}
		return b.coalesce(s, Least, n.MinMaxExpr.Args, "LEAST", n.MinMaxExpr.Location)
	case *pgquery.Node_SubLink:
		return b.subquery(s, n.SubLink)
	case *pgquery.Node_SqlvalueFunction:
		return b.valueFunction(n.SqlvalueFunction)
	case *pgquery.Node_CollateClause:
		e, err := b.expr(s, n.CollateClause.Arg)
		if err == nil {
			err = b.checkCollation(n.CollateClause, b.unknownAsText(e).Type)
		}
		return e, err
	case *pgquery.Node_AArrayExpr:
		return b.arrayExpr(s, n.AArrayExpr)
	case *pgquery.Node_AIndirection:
		return b.bindIndirection(s, n.AIndirection)
	case *pgquery.Node_RowExpr:
		return nil, b.unsupported(n.RowExpr, "a row as a value")
	case *pgquery.Node_CurrentOfExpr:
		return nil, b.unsupported(n.CurrentOfExpr, "WHERE CURRENT OF")
	case *pgquery.Node_SetToDefault:
		return nil, sqlstate.New(sqlstate.SyntaxError, "DEFAULT is not allowed in this context").At(b.positionOf(n.SetToDefault.Location))
	}
	return nil, b.unsupported(n, fmt.Sprintf("this expression (%s)", strings.TrimPrefix(fmt.Sprintf("%T", n.Node), "*pg_query.Node_")))
}

// constant binds a literal. The type of NULL and of a quoted literal stays unknown.
func (b *binder) constant(c *pgquery.A_Const) (*Expr, error) {
	e := &Expr{Op: Constant, At: b.positionOf(c.Location)}
	if c.Isnull {
		return e, nil
	}
	var err error
	switch v := c.Val.(type) {
	case *pgquery.A_Const_Ival:
		e.Value = value.NewInt(value.Int4, int64(v.Ival.GetIval()))
	case *pgquery.A_Const_Fval:
		// The grammar returns an integer that exceeds 32 bits as text, like a decimal.
		text := strings.ReplaceAll(v.Fval.Fval, "_", "")
		if !value.IsExact(text) {
			return numericLiteral(text, e.At), nil
		}
		for _, k := range []value.Kind{value.Int8, value.Numeric} {
			if e.Value, err = value.Parse(text, value.Type{Kind: k}); err == nil {
				break
			}
		}
		if n := e.Value; n.Kind() == value.Int8 && n.Int() == math.MinInt32 { // the literal of -2147483648 without its sign
			e.Value = value.NewInt(value.Int4, n.Int())
		}
	case *pgquery.A_Const_Boolval:
		e.Value = value.NewBool(v.Boolval.GetBoolval())
	case *pgquery.A_Const_Sval:
		e.Value = value.NewText(v.Sval.GetSval())
		return e, nil // the context determines its type
	case *pgquery.A_Const_Bsval:
		e.Value, err = value.Parse(v.Bsval.GetBsval(), value.Type{Kind: value.Bit})
	}
	e.Type.Kind = e.Value.Kind()
	return e, atPosition(err, e.At)
}

// reference binds a column reference, with or without a table name. It passes one that can mean a variable of a procedure
// to binder.variable.
func (b *binder) reference(s *scope, r *pgquery.ColumnRef) (*Expr, error) {
	if p := r.Fields[len(r.Fields)-1].GetParamRef(); p != nil {
		return b.variable(s, r, p)
	}
	at := b.positionOf(r.Location)
	names := make([]string, 0, 3)
	for _, f := range r.Fields {
		if f.GetAStar() != nil {
			return nil, b.unsupported(r, "a row as a value")
		}
		names = append(names, f.GetString_().GetSval())
	}
	b.names.begin(r)
	defer b.names.end()
	switch len(names) {
	case 3:
		return b.resolveColumn(s, schemaQualified(names[0], names[1]), names[2], at)
	case 1:
		return b.resolveColumn(s, "", names[0], at)
	case 2:
		return b.resolveColumn(s, names[0], names[1], at)
	}
	return nil, sqlstate.New(sqlstate.UndefinedTable, "missing FROM-clause entry for table %q", names[len(names)-2]).At(at)
}

// variable binds a reference that can mean a variable of a procedure, whose value is a parameter: see parse.MarkVariables. As in
// PostgreSQL, it is an error if it can mean a column too.
func (b *binder) variable(s *scope, r *pgquery.ColumnRef, p *pgquery.ParamRef) (*Expr, error) {
	column := &pgquery.ColumnRef{Fields: r.Fields[:len(r.Fields)-1], Location: r.Location}
	_, err := b.reference(s, column)
	switch sqlstate.Of(err) {
	case sqlstate.UndefinedColumn, sqlstate.UndefinedTable:
		return b.param(p)
	case "":
		name := column.Fields[len(column.Fields)-1].GetString_().GetSval()
		return nil, sqlstate.New(sqlstate.AmbiguousColumn, "column reference %q is ambiguous", name).
			With("It could refer to either a PL/pgSQL variable or a table column.", "").At(b.positionOf(r.Location))
	}
	return nil, err
}

// param binds a parameter, $1 and so on. Its type is unknown until the context determines it.
func (b *binder) param(p *pgquery.ParamRef) (*Expr, error) {
	n := int(p.Number)
	if n < 1 || n > 65_535 {
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", n).At(b.positionOf(p.Location))
	}
	if b.facts != nil && n > b.ownParams { // the parameters after ownParams are session facts
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", n).At(b.positionOf(p.Location))
	}
	for len(b.params) < n {
		b.params = append(b.params, value.Type{})
	}
	b.params[n-1] = b.currentType(b.params[n-1])
	t := b.params[n-1]
	if t.Kind == value.Null && !b.untypedParams[p] {
		if b.untypedParams == nil {
			b.untypedParams = map[*pgquery.ParamRef]bool{}
		}
		b.untypedParams[p] = true
	}
	if b.untypedParams[p] {
		t = value.Type{}
	}
	return &Expr{Op: Param, Type: t, N: n, At: b.positionOf(p.Location)}, nil
}

// builtInCall binds the call of a built-in function: a scalar function, an aggregate, a window function or a set-returning
// function.
func (b *binder) builtInCall(s *scope, f *pgquery.FuncCall) (*Expr, error) {
	name := f.Funcname[len(f.Funcname)-1].GetString_().GetSval()
	at := b.positionOf(f.Location)
	switch {
	case f.Over != nil:
		return b.bindWindowFunction(s, f, name)
	case f.AggWithinGroup && function.Aggregates(name) == nil && function.Scalars(name) == nil:
		return b.orderedSetAggregate(s, f, name)
	case function.Windows(name) != nil:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "window function %s requires an OVER clause", name).At(at)
	case function.Aggregates(name) != nil:
		return b.aggregate(s, f, name)
	case slices.Contains(seriesNames, name):
		if s.series == nil {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "set-returning functions are not allowed here").At(at)
		}
		return b.seriesColumn(s, s.series, f)
	case (f.AggDistinct || f.AggFilter != nil || len(f.AggOrder) > 0) && b.scalarFunctions(name) == nil:
		return nil, sqlstate.New(sqlstate.UndefinedFunction, "aggregate function %s does not exist", name).SuggestName(name, function.Names()).At(at)
	case f.AggDistinct || f.AggFilter != nil || len(f.AggOrder) > 0:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is not an aggregate function", name).At(at)
	case f.FuncVariadic:
		return b.variadicCall(s, f, name)
	case (name == "now" || name == "transaction_timestamp") && len(f.Args) == 0:
		return convert(&Expr{Op: Now, Type: value.Type{Kind: value.Timestamp}, At: at}, value.Type{Kind: value.TimestampTZ}), nil
	}
	if e, err := b.rowsAsDocument(s, name, f); e != nil || err != nil {
		return e, err
	}
	args, err := b.arguments(s, name, f.Args)
	if err != nil {
		return nil, err
	}
	return b.scalarCall(name, args, at)
}

// scalarCall binds the call of a built-in scalar function. Polymorphic functions, and those that expand to other
// expressions, come before the lookup in the table of overloads.
func (b *binder) scalarCall(name string, args []*Expr, at int) (*Expr, error) {
	if e, err := b.typedFunction(name, args, at); e != nil || err != nil {
		return e, err
	}
	if e, err := b.rewrittenCall(name, args, at); e != nil || err != nil {
		return e, err
	}
	if e, err := b.enumFunction(name, args, at); e != nil || err != nil {
		return e, err
	}
	if err := b.textSearchArguments(name, args); err != nil {
		return nil, err
	}
	if (name == "to_json" || name == "to_jsonb") && len(args) == 1 && isUntyped(args[0]) {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "could not determine polymorphic type because input has type unknown").At(at)
	}
	if ok, err := b.documentArguments(name, args); err != nil {
		return nil, err
	} else if !ok {
		return nil, errNoFunction(name, args, at)
	}
	if name == "array_to_json" && len(args) == 1 && isArray(args[0]) {
		name = "to_json"
	}
	if name == "row_to_json" && len(args) == 1 && isRowDocument(args[0]) {
		return args[0], nil
	}
	if name == "current_setting" && (len(args) == 1 || len(args) == 2) {
		return b.setting(args, at)
	}
	if name == "mod" && len(args) == 2 { // the operator, which also has an overload for smallint
		return b.nonComparisonOperator("%", args[0], args[1], at)
	}
	if arraySignatures[name] != nil {
		e, err := b.arrayFunction(name, args, at)
		if e == nil && err == nil {
			err = errNoFunction(name, args, at)
		}
		return e, err
	}
	if !callableName.MatchString(name) {
		return nil, errNoFunction(name, args, at)
	}
	return b.overloadedCall(name, args, at)
}

// overloadedCall rewrites the calls that have no overload of their own: length of a bytea, date_part of a date, age
// with one argument, and a relation given by name. It then resolves the overload by callFunction.
func (b *binder) overloadedCall(name string, args []*Expr, at int) (*Expr, error) {
	if name == "length" && len(args) == 1 && args[0].Kind() == value.Bytea {
		name = "octet_length"
	}
	if name == "date_part" && len(args) == 2 && args[1].Kind() == value.Date { // dates have no time zone
		args[1] = convert(args[1], value.Type{Kind: value.Timestamp})
	}
	if function.TakesClass(name) && len(args) > 0 && (isUntyped(args[0]) || args[0].Type == value.Type{Kind: value.Text}) {
		class, _ := system.Type("regclass")
		var err error
		if args[0], err = b.castRegType(args[0], class, at); err != nil {
			return nil, err
		}
	}
	if name == "age" && len(args) == 1 { // the age at midnight of today
		today := &Expr{Op: Now, Type: value.Type{Kind: value.Timestamp}, At: at}
		args = []*Expr{convert(convert(today, value.Type{Kind: value.Date}), value.Type{Kind: value.Timestamp}), args[0]}
	}
	return b.callFunction(name, args, at)
}

// callableName matches the names of functions that statements can call. Internal functions of operators and
// casts have other names.
var callableName = regexp.MustCompile(`^[a-z_][a-z0-9_]*$`)

// callFunction resolves an overload of a function by the types of the arguments, and returns the call. Functions
// that read the session get their facts as hidden arguments.
func (b *binder) callFunction(name string, args []*Expr, at int) (*Expr, error) {
	if f, ok := system.FactOf(name, len(args)); ok {
		return b.sessionValue(f, at), nil
	}
	if f := system.RequiredFact(name); f != 0 {
		args = append(args, b.sessionValue(f, at))
	}
	list := slices.DeleteFunc(slices.Clone(b.scalarFunctions(name)), func(f *function.Scalar) bool { return !f.Takes(len(args)) })
	signatures := make([]signature, len(list))
	for i, f := range list {
		signatures[i] = f.Kind
	}
	i, unique := resolveOverload(args, signatures)
	switch {
	case i < 0:
		return nil, errNoFunction(name, args, at)
	case !unique:
		return nil, errAmbiguousFunction(name, args, at)
	}
	best := list[i]
	if len(args) > 0 && best.Kind(0) == value.Null && (best.Result == value.JSON || best.Result == value.JSONB) && slices.ContainsFunc(args, func(e *Expr) bool { return isArrayOrVector(e) && !isArray(e) }) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s of arrays is not supported", name).At(at)
	}
	with, err := b.convertArguments(args, best.Kind)
	if err != nil {
		return nil, err
	}
	sees := paddedArguments[name]
	for i := sees.from; i < len(with) && i-sees.from < sees.count; i++ {
		with[i] = b.padChar(b.objectName(with[i]))
		if system.TypeOID(with[i].Type) == oidType && (best.Result == value.JSON || best.Result == value.JSONB) { // which is no number of JSON
			with[i] = convert(with[i], value.Type{Kind: value.Text})
		}
	}
	typ := value.Type{Kind: best.Result, OID: best.OID, Element: best.Element}
	if typ.Kind == value.Null {
		typ = with[0].Type
	}
	return &Expr{Op: Call, Type: typ, Func: best, Args: with, At: at}, nil
}

// oidType is the OID of the type oid.
const oidType = 26

// cast binds a CAST.
func (b *binder) cast(s *scope, c *pgquery.TypeCast) (*Expr, error) {
	if d := b.domainOf(c.TypeName); d != nil {
		e, err := b.castAs(s, c, d.Domain.Base, value.IntervalFields{})
		if err != nil {
			return nil, err
		}
		return b.checkDomain(e, d)
	}
	t, fields, err := b.typeName(c.TypeName)
	if err != nil {
		return nil, err
	}
	return b.castAs(s, c, t, fields)
}

// castAs binds the operand of a CAST and converts it to t, the resolved type. fields are those of an interval type, as
// in '1:30'::interval hour to minute.
func (b *binder) castAs(s *scope, c *pgquery.TypeCast, t value.Type, fields value.IntervalFields) (*Expr, error) {
	if x := c.Arg.GetAArrayExpr(); x != nil && t.Kind == value.Array {
		return b.castArrayItems(s, x, t)
	}
	e, err := b.expr(s, c.Arg)
	if err != nil {
		return nil, err
	}
	if fields.Last != "" && !isNull(e) {
		if !isUntyped(e) || e.Op != Constant {
			return nil, b.unsupported(c, "a cast to some fields of an interval, except of a string literal,")
		}
		p, err := value.ParseInterval(e.Value.Text(), fields)
		return &Expr{Op: Constant, Type: t, Value: value.NewInterval(p), At: e.At}, atPosition(err, e.At)
	}
	return b.castTo(e, t, b.positionOf(c.Location))
}

// castTo converts a bound expression to t by the rules of explicit casts, or returns an error if there is no such
// cast.
func (b *binder) castTo(e *Expr, t value.Type, at int) (*Expr, error) {
	if differentEnums(e.Type, t) {
		return nil, sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %s to %s", typeText(e.Type), typeText(t)).At(at)
	}
	if t == regconfigType {
		return b.castToConfiguration(e, at)
	}
	if t == jsonPathType && (isUntyped(e) || e.Kind() == value.Text) {
		return b.castToPath(e, at)
	}
	if isRegType(t) || isRegType(e.Type) && t.Kind == value.Text {
		return b.castRegType(e, t, at)
	}
	if t.Kind == value.Int8 && t.OID != 0 && e.Type.OID == 0 && !isNull(e) {
		return b.castOID(e, t, at)
	}
	if isUntyped(e) {
		plain, err := b.setType(e, value.Type{Kind: t.Kind, OID: t.OID, Element: t.Element, Enum: t.Enum}) // without the length: a cast truncates, a literal of the type would fail
		if err != nil || t.Size == 0 && !t.Varying() {
			return plain, err
		}
		e = plain
	}
	if isArray(e) || t.Kind == value.Array {
		return b.castArray(e, t, at)
	}
	if system.TypeOID(e.Type) == oidType && t.Kind == value.Int4 { // an unsigned number of 32 bits becomes a signed one
		half := &Expr{Op: Constant, Type: value.Type{Kind: value.Int4}, Value: value.NewInt(value.Int4, 32), At: e.At}
		for _, shift := range []string{"<<", ">>"} {
			var err error
			if e, err = b.callFunction(shift, []*Expr{e, half}, e.At); err != nil {
				return nil, err
			}
		}
	}
	if t.Kind == value.Bytea {
		e = b.padChar(e)
	}
	if e.Type == t {
		return e, nil
	}
	if !value.Castable(e.Kind(), t.Kind) {
		return nil, sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %s to %s", typeText(e.Type), typeText(t)).At(at)
	}
	return convert(e, t), nil
}

// caseExpr binds both forms of CASE.
func (b *binder) caseExpr(s *scope, c *pgquery.CaseExpr) (*Expr, error) {
	defer s.forbidSeries()()
	if c.Arg == nil {
		return b.caseBranches(s, c, nil)
	}
	of, err := b.expr(s, c.Arg)
	if err != nil {
		return nil, err
	}
	of = b.unknownAsText(of)
	if err := b.countCopies(of, len(c.Args)-1); err != nil {
		return nil, err
	}
	return b.computeOnce(of, func(of *Expr) (*Expr, error) { return b.caseBranches(s, c, of) })
}

// caseBranches binds the branches of a CASE. of is the operand that they are compared with, nil if they have conditions.
func (b *binder) caseBranches(s *scope, c *pgquery.CaseExpr, of *Expr) (*Expr, error) {
	at := b.positionOf(c.Location)
	var conds, results []*Expr
	for _, n := range c.Args {
		w := n.GetCaseWhen()
		var cond *Expr
		var err error
		if of == nil {
			cond, err = b.condition(s, w.Expr, "CASE/WHEN")
		} else if cond, err = b.expr(s, w.Expr); err == nil {
			cond, err = b.compare(Equal, of, cond, b.positionOf(w.Location))
		}
		if err != nil {
			return nil, err
		}
		result, err := b.expr(s, w.Result)
		if err != nil {
			return nil, err
		}
		conds, results = append(conds, cond), append(results, result)
	}
	last := &Expr{Op: Constant}
	if c.Defresult != nil {
		var err error
		if last, err = b.expr(s, c.Defresult); err != nil {
			return nil, err
		}
	}
	results = append(results, last)
	t, err := b.unify(results, "CASE")
	if err != nil {
		return nil, err
	}
	e := &Expr{Op: Case, Type: t, At: at}
	for i := range conds {
		e.Args = append(e.Args, conds[i], results[i])
	}
	e.Args = append(e.Args, results[len(conds)])
	return e, nil
}

// coalesce binds COALESCE, GREATEST and LEAST.
func (b *binder) coalesce(s *scope, op Op, list []*pgquery.Node, name string, location int32) (*Expr, error) {
	if op == Coalesce {
		defer s.forbidSeries()()
	}
	args := make([]*Expr, len(list))
	for i, n := range list {
		var err error
		if args[i], err = b.expr(s, n); err != nil {
			return nil, err
		}
	}
	t, err := b.unify(args, name)
	return &Expr{Op: op, Type: t, Args: args, At: b.positionOf(location)}, err
}

// subquery binds a subquery in an expression: scalar, EXISTS, ARRAY, and IN, ANY or ALL with a comparison. It rewrites (a,
// b) IN (SELECT ...) with EXISTS: see rowInSubquery.
func (b *binder) subquery(s *scope, l *pgquery.SubLink) (*Expr, error) {
	at := b.positionOf(l.Location)
	if l.Testexpr.GetRowExpr() != nil {
		exists, err := b.rowInSubquery(l, false)
		if err != nil {
			return nil, err
		}
		return b.expr(s, exists)
	}
	rel, out, err := b.query(s, l.Subselect.GetSelectStmt())
	if err != nil {
		return nil, err
	}
	if l.SubLinkType == pgquery.SubLinkType_EXISTS_SUBLINK {
		return &Expr{Op: Exists, Type: boolean, Sub: rel, At: at}, nil
	}
	if l.SubLinkType != pgquery.SubLinkType_EXPR_SUBLINK && l.SubLinkType != pgquery.SubLinkType_ANY_SUBLINK && l.SubLinkType != pgquery.SubLinkType_ALL_SUBLINK && l.SubLinkType != pgquery.SubLinkType_ARRAY_SUBLINK {
		return nil, b.unsupported(l, "this kind of subquery")
	}
	if len(out) != 1 {
		text := "subquery must return only one column"
		if l.SubLinkType == pgquery.SubLinkType_ANY_SUBLINK || l.SubLinkType == pgquery.SubLinkType_ALL_SUBLINK {
			text = "subquery has too many columns"
		}
		return nil, sqlstate.New(sqlstate.SyntaxError, "%s", text).At(at)
	}
	if l.SubLinkType == pgquery.SubLinkType_ARRAY_SUBLINK {
		return b.arraySubquery(rel, out[0], at)
	}
	column := &Expr{Op: Column, Type: out[0].typ, ID: out[0].id}
	if l.SubLinkType == pgquery.SubLinkType_EXPR_SUBLINK {
		return &Expr{Op: Scalar, Type: out[0].typ, Sub: rel, At: at}, nil
	}
	left, err := b.expr(s, l.Testexpr)
	if err != nil {
		return nil, err
	}
	name := "="
	if len(l.OperName) > 0 {
		name = l.OperName[len(l.OperName)-1].GetString_().GetSval()
	}
	t, ok := tests[name]
	if !ok {
		return nil, b.unsupported(l, "operator "+name+" with a subquery")
	}
	left, right, err := b.convertOperands(left, column, name, at)
	if err != nil {
		return nil, err
	}
	if right != column {
		rel = &Project{Input: rel, Columns: []Computed{{b.newID(), right}}}
	}
	op := AnyOf
	if l.SubLinkType == pgquery.SubLinkType_ALL_SUBLINK {
		op = AllOf
	}
	return &Expr{Op: op, Type: boolean, Test: t, Args: []*Expr{left}, Sub: rel, At: at}, nil
}

// clockNames has the names of the date and time functions that are called without parentheses.
var clockNames = map[pgquery.SQLValueFunctionOp]string{
	pgquery.SQLValueFunctionOp_SVFOP_CURRENT_DATE: "current_date", pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP: "current_timestamp",
	pgquery.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP: "localtimestamp",
	pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME:      "localtime", pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME_N: "localtime",
	pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP_N: "current_timestamp", pgquery.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP_N: "localtimestamp",
}

// valueFunction binds a function that is called without parentheses, such as current_date or current_user.
func (b *binder) valueFunction(f *pgquery.SQLValueFunction) (*Expr, error) {
	if name := sessionNames[f.Op]; name != "" {
		return b.callFunction(name, nil, b.positionOf(f.Location))
	}
	if clockNames[f.Op] == "" {
		return nil, b.unsupported(f, "this function")
	}
	e := &Expr{Op: Now, Type: value.Type{Kind: value.Timestamp}, At: b.positionOf(f.Location)}
	switch f.Op {
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_DATE:
		return convert(e, value.Type{Kind: value.Date}), nil
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP:
		return convert(e, value.Type{Kind: value.TimestampTZ}), nil
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP_N:
		return convert(e, value.Precise(value.TimestampTZ, min(f.Typmod, value.MaxPrecision))), nil
	case pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME:
		return convert(e, value.Type{Kind: value.Time}), nil
	case pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME_N:
		return convert(e, value.Precise(value.Time, min(f.Typmod, value.MaxPrecision))), nil
	case pgquery.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP_N:
		return convert(e, value.Precise(value.Timestamp, min(f.Typmod, value.MaxPrecision))), nil
	}
	return e, nil
}
