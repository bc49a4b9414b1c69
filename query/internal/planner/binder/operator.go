package binder

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// PostgreSQL looks operators up in pg_operator (manual, 10.2, "Operators"). Here operation.apply decides whether a built-in one applies.
// That is then dispatched by the types of its operands: comparisons convert both to a common type, arithmetic asks value.Result, and most
// others are functions with the operator's name.

// tests has the comparison operators.
var tests = map[string]plan.Test{"=": plan.Equal, "<>": plan.NotEqual, "!=": plan.NotEqual, "<": plan.Less, "<=": plan.LessEqual, ">": plan.Greater, ">=": plan.GreaterEqual}

// operator binds a binary or unary operator, and the constructs that the grammar represents like one: IN, BETWEEN, LIKE,
// IS DISTINCT FROM, SIMILAR TO, NULLIF, ANY and ALL. It binds a comparison of rows as comparisons of their columns.
func (b *binder) operator(s *scope, x *pgquery.A_Expr) (*plan.Expr, error) {
	name, o := x.Name[len(x.Name)-1].GetString_().GetSval(), b.newOperation(s, x, x.Name, x.Location)
	if comparesRows(x) {
		return o.rowOperator(x, name)
	}
	switch x.Kind {
	case pgquery.A_Expr_Kind_AEXPR_IN:
		return o.in(x, name)
	case pgquery.A_Expr_Kind_AEXPR_BETWEEN, pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN, pgquery.A_Expr_Kind_AEXPR_BETWEEN_SYM, pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM:
		return o.between(x)
	case pgquery.A_Expr_Kind_AEXPR_OP_ANY, pgquery.A_Expr_Kind_AEXPR_OP_ALL:
		return o.anyOfArray(x, name)
	}
	var left *plan.Expr
	if x.Lexpr != nil {
		var err error
		if left, err = o.operand(x.Lexpr); err != nil {
			return nil, err
		}
	}
	right, err := o.operand(x.Rexpr)
	if err != nil {
		return nil, err
	}
	switch x.Kind {
	case pgquery.A_Expr_Kind_AEXPR_DISTINCT, pgquery.A_Expr_Kind_AEXPR_NOT_DISTINCT:
		o.isImplied = true
		e, err := o.distinct(left, right)
		if err == nil && x.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_DISTINCT {
			e = plan.Negation(e)
		}
		return e, err
	case pgquery.A_Expr_Kind_AEXPR_SIMILAR:
		delete(b.bound, x.Rexpr) // the text has no such call, so the printer must leave it alone
		if right, err = foldSimilar(right); err != nil {
			return nil, err
		}
	case pgquery.A_Expr_Kind_AEXPR_NULLIF:
		o.isImplied = true
		e, err := b.computeOnce(left, func(left *plan.Expr) (*plan.Expr, error) { return o.nullIf(left, right) })
		o.refuseVolatileCopy(left)
		return e, err
	}
	return o.apply(name, left, right)
}

// distinct binds IS DISTINCT FROM, which applies = unless an operand is null.
func (o *operation) distinct(left, right *plan.Expr) (*plan.Expr, error) {
	isNull := func(e *plan.Expr) *plan.Expr {
		return &plan.Expr{Op: plan.IsNull, Type: plan.Boolean, Args: []*plan.Expr{o.binder.unknownAsText(asOperand(e))}, At: o.at}
	}
	for _, pair := range [][2]*plan.Expr{{left, right}, {right, left}} {
		if isUntyped(pair[0]) && plan.IsNullConstant(pair[0]) { // as in PostgreSQL, this needs no operator
			return plan.Negation(isNull(pair[1])), nil
		}
	}
	e, err := o.equality(left, right, "IS DISTINCT FROM")
	if err != nil {
		return nil, err
	}
	if o.isComparison(e) {
		e.Op = plan.Distinct
		return e, nil
	}
	o.refuseVolatileCopy(left)
	o.refuseVolatileCopy(right)
	return o.binder.computeOnce(left, func(left *plan.Expr) (*plan.Expr, error) {
		return o.binder.computeOnce(right, func(right *plan.Expr) (*plan.Expr, error) {
			o.count-- // the same operator again
			equal, err := o.test("=", left, right)
			if err != nil {
				return nil, err
			}
			yes := &plan.Expr{Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(true)}
			branches := []*plan.Expr{isNull(left), plan.Negation(isNull(right)), isNull(right), yes, plan.Negation(equal)}
			return &plan.Expr{Op: plan.Case, Type: plan.Boolean, Args: branches, At: o.at}, cmp.Or(o.binder.countCopies(left, 1), o.binder.countCopies(right, 2))
		})
	})
}

// equality applies = for a construct that does not convert its result.
func (o *operation) equality(left, right *plan.Expr, construct string) (*plan.Expr, error) {
	e, err := o.apply("=", left, right)
	if err == nil && e.Kind() != value.Bool {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "%s requires = operator to yield boolean", construct).At(o.at)
	}
	return e, err
}

// binaryOperator binds a built-in operator by its name. left is nil for a prefix operator.
func (b *binder) binaryOperator(name string, left, right *plan.Expr, at int) (*plan.Expr, error) {
	if err := refusePageRange(name, left, right, at); err != nil {
		return nil, err
	}
	if likes[name] != "" && left != nil {
		return b.like(name, left, right, at)
	}
	if t, ok := tests[name]; ok && left != nil && !left.Kind().Info().Unordered && !right.Kind().Info().Unordered {
		return b.compare(t, left, right, at)
	}
	return b.nonComparisonOperator(name, left, right, at)
}

// nullIf binds NULLIF.
//
// NULLIF(a, b) is CASE WHEN a = b THEN NULL ELSE a END.
func (o *operation) nullIf(left, right *plan.Expr) (*plan.Expr, error) {
	equality, err := o.equality(left, right, "NULLIF")
	if err == nil {
		err = o.binder.countCopies(left, 1)
	}
	if err != nil {
		return nil, err
	}
	left = asOperand(left)
	t, domain := left.Type, uint32(0)
	switch {
	case o.created != nil:
		t, err = o.binder.typeInCall(o.created.elements, o.created.wanted[0])
		domain = t.Domain
		t = t.Base()
	case equality.Op != plan.Compare:
	case o.binder.formerTypes && !isUntyped(left):
		if t.Kind.Number() && !equality.Args[0].Kind().Integer() {
			t = equality.Args[0].Type.Bare()
		}
	default:
		t = nullIfType(left, asOperand(right), equality.Args[0].Type)
	}
	switch {
	case err != nil:
	case isUntyped(left):
		left, err = o.binder.setType(left, t)
	case o.created != nil || o.usesCreatedCast:
		left, err = o.binder.coerce(left, t, "argument of NULLIF")
	case t != left.Type:
		left = plan.Convert(left, t)
	}
	if err != nil {
		return nil, err
	}
	e := &plan.Expr{Op: plan.Case, Type: left.Type, Args: []*plan.Expr{equality, {Op: plan.Constant, Type: left.Type}, left}, At: o.at}
	return withDomain(e, domain), nil
}

// nullIfType returns the type of NULLIF, which is that of the left operand of PostgreSQL's operator =. compared is the type in which the
// operands are compared here. PostgreSQL has operators for mixed integers, floats and times, and none for varchar and cidr.
func nullIfType(left, right *plan.Expr, compared value.Type) value.Type {
	_, asChar := comparedAsChar(left, right)
	switch k := left.Kind(); {
	case asChar && !plan.IsChar(left.Type):
		return plan.Bpchar
	case !asChar && (plan.IsChar(left.Type) || left.Type.Varying()):
		return value.Type{Kind: value.Text}
	case compared.Kind == value.CIDR, compared.Kind == value.Inet:
		return value.Type{Kind: value.Inet}
	case k == value.Bit && right.Kind() == value.VarBit:
		return value.Type{Kind: value.VarBit}
	case k == value.Null, k.Number() && k != value.Float4 && k != compared.Kind && !compared.Kind.Integer():
		return compared.Bare()
	}
	return left.Type
}

// compare binds a comparison.
func (b *binder) compare(t plan.Test, left, right *plan.Expr, at int) (*plan.Expr, error) {
	l, r, err := b.convertOperands(left, right, t.String(), at)
	if err == nil && l.Kind() == value.TSQuery && t != plan.Equal && t != plan.NotEqual {
		l, r, err = b.compareQueries(l, r, at)
	}
	if err != nil {
		return nil, err
	}
	return &plan.Expr{Op: plan.Compare, Type: plan.Boolean, Test: t, Args: []*plan.Expr{equalityOperand(l), equalityOperand(r)}, At: at}, nil
}

// nonComparisonOperator binds an operator that is neither a comparison nor LIKE: arithmetic, concatenation, and those
// of bits, JSON, arrays and addresses. left is nil for a prefix operator.
func (b *binder) nonComparisonOperator(name string, left, right *plan.Expr, at int) (*plan.Expr, error) {
	if name == "||" && left != nil {
		return b.concatenate(left, right, at)
	}
	if isOperatorFunction(name, left, right) {
		return b.operatorFunction(name, left, right, at)
	}
	if left == nil && name == "~" && right.Kind().Integer() {
		return b.bitwiseOperator("#", right, &plan.Expr{Op: plan.Constant, Type: right.Type.Bare(), Value: value.NewInt(right.Kind(), -1), At: at}, at)
	}
	if left == nil {
		return unaryOperator(name, right, at)
	}
	if name == "-" && left.Type == walPositionType {
		return b.callFunction(system.WALDistance, []*plan.Expr{left, right}, at)
	}
	if isDocument(left) || isDocument(right) {
		return b.documentOperator(name, left, right, at)
	}
	if e, err := b.arrayOperator(name, left, right, at); e != nil || err != nil {
		return e, err
	}
	if len(name) == 1 && strings.Contains("+-*/%^", name) {
		return b.arithmetic(name, left, right, at)
	}
	if function.Scalars(name) == nil {
		return nil, errNoOperator(name, left, right, at)
	}
	return b.bitwiseOperator(name, left, right, at)
}

// isOperatorFunction reports whether an operator is an overload of the function with its name. left is nil for a prefix operator.
func isOperatorFunction(name string, left, right *plan.Expr) bool {
	switch {
	case left == nil:
		return right.Kind().Info().Overloads || (name != "+" && name != "-" && name != "~")
	case name == "@@":
		return !isDocument(left)
	}
	return left.Kind().Info().Overloads || right.Kind().Info().Overloads
}

// operatorFunction binds an operator as a call of the function with its name. As in PostgreSQL, an operand of unknown type is first
// assumed to have that of the other.
func (b *binder) operatorFunction(name string, left, right *plan.Expr, at int) (e *plan.Expr, err error) {
	args := operandsOf(left, right)
	if i := slices.IndexFunc(args, isUntyped); i >= 0 && left != nil {
		k := args[1-i].Kind()
		if k.Info().Overloads && slices.ContainsFunc(function.Scalars(name), func(f *function.Scalar) bool { return slices.Equal(f.Args, []value.Kind{k, k}) }) {
			if args[i], err = b.setType(args[i], value.Type{Kind: k}); err != nil {
				return nil, err
			}
		}
	}
	e, err = b.callFunction(name, args, at)
	if isUnresolved(err) {
		return nil, errNoOperator(name, left, right, at)
	}
	return e, err
}

func operandsOf(left, right *plan.Expr) []*plan.Expr {
	if left == nil {
		return []*plan.Expr{right}
	}
	return []*plan.Expr{left, right}
}

// isUnresolved reports whether an error says that no function or operator, or more than one, takes some arguments.
func isUnresolved(err error) bool {
	return err != nil && (sqlstate.Of(err) == sqlstate.UndefinedFunction || sqlstate.Of(err) == sqlstate.AmbiguousFunction)
}

// unaryOperator binds a prefix + or -.
func unaryOperator(name string, right *plan.Expr, at int) (*plan.Expr, error) {
	switch {
	case name == "+" && right.Kind().Number():
		return right, nil
	case name == "-" && right.Op == plan.Constant && right.Kind().Number():
		if v, err := value.Negate(right.Value); err == nil {
			return &plan.Expr{Op: plan.Constant, Type: right.Type, Value: v, At: at}, nil
		}
		fallthrough // a null, or an overflow, which is only an error if it is computed
	case name == "-" && (right.Kind().Number() || right.Kind() == value.Interval):
		return &plan.Expr{Op: plan.Negate, Type: value.Type{Kind: right.Kind()}, Args: []*plan.Expr{right}, At: at}, nil
	}
	if isUntyped(right) && (name == "-" || name == "+") {
		return nil, errAmbiguousOperator(name, nil, right, at)
	}
	return nil, errNoOperator(name, nil, right, at)
}

// arithmetic binds one of the binary operators + - * / % ^. An operand of unknown type gets its type from the other one.
func (b *binder) arithmetic(name string, left, right *plan.Expr, at int) (*plan.Expr, error) {
	var err error
	switch {
	case isUntyped(left) && isUntyped(right) && name == "^": // only defined for double precision and numeric
		if left, err = b.setType(left, value.Type{Kind: value.Float8}); err == nil {
			right, err = b.setType(right, value.Type{Kind: value.Float8})
		}
	case isUntyped(left) && isUntyped(right), name == "+" && left.Kind() == value.Time && right.Kind() == value.Time:
		err = errAmbiguousOperator(name, left, right, at)
	case isUntyped(left):
		left, err = b.inferOperandType(left, right, name, errAmbiguousOperator(name, left, right, at))
	case isUntyped(right):
		right, err = b.inferOperandType(right, left, name, errAmbiguousOperator(name, left, right, at))
	}
	if err != nil {
		return nil, err
	}
	l, r, result, ok := value.Result(value.Op(name[0]), left.Kind(), right.Kind())
	if !ok {
		return nil, errNoOperator(name, left, right, at)
	}
	args := []*plan.Expr{left, right}
	for i, k := range []value.Kind{l, r} {
		if args[i].Kind() != k {
			args[i] = plan.Convert(args[i], value.Type{Kind: k})
		}
	}
	return &plan.Expr{Op: plan.Calculate, Type: value.Type{Kind: result}, N: int(name[0]), Args: args, At: at}, nil
}

// bitwiseOperator binds an operator that is implemented by a function of the same name, such as the bitwise operators. They
// exist for integer and bigint. A smallint is widened, and the result truncated to 16 bits.
func (b *binder) bitwiseOperator(name string, left, right *plan.Expr, at int) (*plan.Expr, error) {
	shift := name == "<<" || name == ">>"
	small := func(e *plan.Expr) bool { return e.Kind() == value.Int2 }
	smallResult := small(left) && (shift || small(right) || isUntyped(right)) || small(right) && isUntyped(left) && !shift
	args := []*plan.Expr{left, right}
	if smallResult {
		for i := range args {
			var err error
			if args[i], err = b.coerce(args[i], value.Type{Kind: value.Int4}, "operand"); err != nil {
				return nil, errNoOperator(name, left, right, at)
			}
		}
	}
	e, err := b.callFunction(name, args, at)
	if err == nil && smallResult && shift {
		shiftBits := &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.Int4}, Value: value.NewInt(value.Int4, 16), At: at}
		for _, back := range []string{"<<", ">>"} { // drop the bits beyond 16
			if e, err = b.callFunction(back, []*plan.Expr{e, shiftBits}, at); err != nil {
				return nil, err
			}
		}
	}
	switch sqlstate.Of(err) {
	case sqlstate.UndefinedFunction:
		return nil, errNoOperator(name, left, right, at)
	case sqlstate.AmbiguousFunction:
		return nil, errAmbiguousOperator(name, left, right, at)
	}
	if err == nil && smallResult {
		e = plan.Convert(e, value.Type{Kind: value.Int2})
	}
	return e, err
}

func errAmbiguousOperator(name string, left, right *plan.Expr, at int) error {
	text := name + " " + right.Kind().String()
	if left != nil {
		text = left.Kind().String() + " " + text
	}
	return sqlstate.New(sqlstate.AmbiguousFunction, "operator is not unique: %s", text).
		With("", "Could not choose a best candidate operator. You might need to add explicit type casts.").At(at)
}

// inferOperandType gives an unknown operand a type that the operator accepts with the other operand. It prefers
// the type of that one. errAmbiguous is the error if several types are possible.
//
// PostgreSQL also first assumes that both operands have the same type. So date - '2024-01-01' subtracts a date, whereas
// date + '1' is ambiguous.
func (b *binder) inferOperandType(e, known *plan.Expr, name string, errAmbiguous error) (*plan.Expr, error) {
	k := known.Kind()
	if _, _, _, ok := value.Result(value.Op(name[0]), k, k); !ok {
		switch {
		case k == value.Date && name == "+":
			return nil, errAmbiguous
		case k.Day():
			k = value.Interval
		case k == value.Interval:
			k = value.Float8
		}
		if _, _, _, ok := value.Result(value.Op(name[0]), k, known.Kind()); !ok {
			if _, _, _, ok := value.Result(value.Op(name[0]), known.Kind(), k); !ok {
				return nil, errNoOperator(name, e, known, e.At)
			}
		}
	}
	return b.setType(e, value.Type{Kind: k})
}

// concatenate binds ||. As in PostgreSQL, an overload that takes both operands wins. Otherwise one operand must be a string, and the other
// is converted to text.
func (b *binder) concatenate(left, right *plan.Expr, at int) (*plan.Expr, error) {
	if isArrayOrVector(left) || isArrayOrVector(right) {
		return b.concatArrays(left, right, at)
	}
	args := []*plan.Expr{left, right}
	takesBoth := func(f *function.Scalar) bool { return f.Result != value.Text && accepts(args, signatureOf(f)) }
	isString := func(e *plan.Expr) bool { return plan.IsString(e.Type) || e.Kind() == value.CIText || isUntyped(e) }
	switch {
	case isString(left) && isString(right):
	case slices.ContainsFunc(function.Scalars("||"), takesBoth):
		return b.callFunction("||", args, at)
	case !isString(left) && !isString(right):
		return nil, errNoOperator("||", left, right, at)
	}
	for i, a := range args {
		if a.Kind() == value.Bytea {
			b.laterForm = "|| of a string and bytea"
		}
		if args[i] = b.unknownAsText(b.objectName(a)); args[i].Kind() != value.Text {
			args[i] = plan.Convert(a, value.Type{Kind: value.Text})
		}
	}
	return b.callFunction("||", args, at)
}

// logic binds AND, OR and NOT.
func (b *binder) logic(s *scope, x *pgquery.BoolExpr) (*plan.Expr, error) {
	op, name := plan.And, "AND"
	switch x.Boolop {
	case pgquery.BoolExprType_OR_EXPR:
		op, name = plan.Or, "OR"
	case pgquery.BoolExprType_NOT_EXPR:
		op, name = plan.Not, "NOT"
	}
	e := &plan.Expr{Op: op, Type: plan.Boolean, At: b.positionOf(x.Location)}
	for _, n := range x.Args {
		a, err := b.condition(s, n, name)
		if err != nil {
			return nil, err
		}
		if op == plan.And && len(b.params) > 0 {
			a = guardParamCasts(a, e.Args)
		}
		e.Args = append(e.Args, a)
	}
	return e, nil
}

// guardParamCasts rewrites each cast of a text parameter in the conjunct e, so that it is null if an earlier conjunct that tests
// only parameters, this one among them, is false. An example is length($1) > 0 AND id = $1::uuid. PostgreSQL folds such a
// condition first. Here the cast would be computed first, for the key of a lookup, and could fail.
func guardParamCasts(e *plan.Expr, earlier []*plan.Expr) *plan.Expr {
	return e.Rewrite(func(e *plan.Expr) *plan.Expr {
		if e.Op != plan.Cast || e.Args[0].Op != plan.Param || e.Args[0].Kind() != value.Text || e.Kind() == value.Text {
			return e
		}
		for _, guard := range earlier {
			if testsParam(guard, e.Args[0].N) {
				return &plan.Expr{Op: plan.Case, Type: e.Type, Args: []*plan.Expr{plan.Negation(guard), {Op: plan.Constant, Type: e.Type}, e}, At: e.At}
			}
		}
		return e
	})
}

// testsParam reports whether a condition depends on parameter n, and on nothing but parameters.
func testsParam(condition *plan.Expr, n int) (named bool) {
	onlyParams := !plan.IsVolatile(condition) && !plan.ContainsSubquery(condition)
	condition.Walk(func(e *plan.Expr) bool {
		named, onlyParams = named || e.Op == plan.Param && e.N == n, onlyParams && e.Op != plan.Column
		return onlyParams
	})
	return named && onlyParams
}

// nullTest binds IS NULL and IS NOT NULL.
func (b *binder) nullTest(s *scope, x *pgquery.NullTest) (*plan.Expr, error) {
	a, err := b.expr(s, x.Arg)
	if err != nil {
		return nil, err
	}
	if isRecord(a) {
		return b.recordNullTest(a, x.Nulltesttype == pgquery.NullTestType_IS_NULL, b.positionOf(x.Location))
	}
	e := &plan.Expr{Op: plan.IsNull, Type: plan.Boolean, Args: []*plan.Expr{b.unknownAsText(a)}, At: b.positionOf(x.Location)}
	if x.Nulltesttype == pgquery.NullTestType_IS_NOT_NULL {
		return plan.Negation(e), nil
	}
	return e, nil
}

// booleanTest binds IS TRUE, IS FALSE, IS UNKNOWN and their negations, which are never null.
//
// Each becomes IS [NOT] DISTINCT FROM a constant.
func (b *binder) booleanTest(s *scope, x *pgquery.BooleanTest) (*plan.Expr, error) {
	a, err := b.condition(s, x.Arg, "IS")
	if err != nil {
		return nil, err
	}
	at := b.positionOf(x.Location)
	isValue := func(v value.Value) *plan.Expr {
		return plan.Negation(&plan.Expr{Op: plan.Distinct, Type: plan.Boolean, Args: []*plan.Expr{a, {Op: plan.Constant, Type: plan.Boolean, Value: v}}, At: at})
	}
	switch x.Booltesttype {
	case pgquery.BoolTestType_IS_TRUE:
		return isValue(value.NewBool(true)), nil
	case pgquery.BoolTestType_IS_NOT_TRUE:
		return plan.Negation(isValue(value.NewBool(true))), nil
	case pgquery.BoolTestType_IS_FALSE:
		return isValue(value.NewBool(false)), nil
	case pgquery.BoolTestType_IS_NOT_FALSE:
		return plan.Negation(isValue(value.NewBool(false))), nil
	case pgquery.BoolTestType_IS_UNKNOWN:
		return isValue(value.Value{}), nil
	}
	return plan.Negation(isValue(value.Value{})), nil
}
