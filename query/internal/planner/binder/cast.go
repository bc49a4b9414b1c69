package binder

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// oidType is the OID of the type oid.
const oidType = 26

// cast binds a CAST.
func (b *binder) cast(s *scope, c *pgquery.TypeCast) (*plan.Expr, error) {
	if d := b.domainOf(c.TypeName); d != nil {
		t := domainType(d, c.TypeName.ArrayBounds != nil)
		e, err := b.castAs(s, c, t.Base())
		if err == nil {
			e, err = b.checkDomain(e, d)
		}
		if err != nil {
			return nil, err
		}
		return retyped(e, t), nil
	}
	t, err := b.typeName(c.TypeName)
	if err != nil {
		return nil, err
	}
	if b.formerTypes && t == plan.Bpchar && !strings.HasSuffix(c.Arg.GetAConst().GetSval().GetSval(), " ") {
		t.Kind = value.Text
	}
	return b.castAs(s, c, t)
}

// castAs binds the operand of a CAST and converts it to t, the resolved type.
func (b *binder) castAs(s *scope, c *pgquery.TypeCast, t value.Type) (*plan.Expr, error) {
	if x := c.Arg.GetAArrayExpr(); x != nil && t.Kind == value.Array {
		return b.castArrayItems(s, x, t)
	}
	e, err := b.expr(s, c.Arg)
	if err != nil {
		return nil, err
	}
	if t.Kind == value.Interval && t.Size != 0 && !plan.IsNullConstant(e) {
		if isUntyped(e) && e.Op == plan.Constant {
			if e, err = b.resolveLiteral(e, t); err != nil {
				return nil, err
			}
		}
		return b.castToIntervalFields(e, t.Bare(), t.IntervalFields())
	}
	if converted, err := b.explicitCreatedCast(s, c, e, t); converted != nil || err != nil {
		return converted, err
	}
	return b.castTo(e, t, b.positionOf(c.Location))
}

// castToIntervalFields converts an expression to the interval type t with some fields, such as DAY TO MINUTE.
func (b *binder) castToIntervalFields(e *plan.Expr, t value.Type, fields value.IntervalFields) (_ *plan.Expr, err error) {
	if literal := isUntyped(e) && e.Op == plan.Constant; literal && !value.DependsOnIntervalStyle(e.Value.Text()) {
		p, err := value.ParseInterval(e.Value.Text(), fields)
		return &plan.Expr{Op: plan.Constant, Type: t, Value: value.NewInterval(p), At: e.At}, atPosition(err, e.At)
	} else if literal {
		e = plan.TextConstant(e.Value.Text())
	} else if e, err = b.castTo(e, t, e.At); err != nil { // the fields give units only to the numbers of a literal
		return nil, err
	}
	args := []*plan.Expr{e}
	for _, v := range []value.Value{value.NewText(fields.Last), value.NewBool(fields.MinuteToSecond), value.NewInt(value.Int4, int64(fields.Size)), value.NewText("")} {
		args = append(args, &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: v.Kind()}, Value: v})
	}
	return b.callFunction(function.IntervalWithFields, args, e.At)
}

// castTo converts a bound expression to t by the rules of explicit casts, or returns an error if there is no such
// cast.
//
// An explicit cast is the most permissive of PostgreSQL's three contexts. It alone converts from text to other types, and
// it truncates a string to varchar(n) where an assignment fails.
func (b *binder) castTo(e *plan.Expr, t value.Type, at int) (*plan.Expr, error) {
	if !plan.IsString(t) && e.Kind() == value.Char { // the casts below take texts
		e = plan.WithBlanks(e)
	}
	if t.OfRecords() && !isUntyped(e) {
		return b.castRecord(e, t, at)
	}
	if differentEnums(e.Type, t) {
		return nil, sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %s to %s", typeText(e.Type), typeText(t)).At(at)
	}
	if t == regconfigType {
		return b.castToConfiguration(e, at)
	}
	if t == jsonPathType && (isUntyped(e) || e.Kind() == value.Text) {
		return b.castToPath(e, at)
	}
	if isRegType(t) || isRegType(e.Type) && plan.IsString(t) {
		return b.castRegType(e, t, at)
	}
	if t.Kind == value.Int8 && t.OID != 0 && e.Type.OID == 0 && !plan.IsNullConstant(e) {
		return b.castOID(e, t, at)
	}
	if e.Op == plan.Constant && e.Value.Kind() == value.Text {
		if now := clockLiteral(e, t); now != nil && !isUntyped(e) { // 'now'::text is converted at each use, also in a definition
			return b.castTo(now, t, at)
		}
	}
	if isUntyped(e) {
		typed, err := b.setType(e, value.Type{Kind: t.Kind, OID: t.OID, Element: t.Element, Definition: t.Definition}) // without the length: a cast truncates, a literal of the type would fail
		if err != nil || t.Size == 0 && !plan.ScalarType(t).Varying() {
			return typed, err
		}
		e = typed
	}
	if isArray(e) || t.Kind == value.Array {
		return b.castArray(e, t, at)
	}
	if system.TypeOID(e.Type) == oidType && t.Kind == value.Int4 { // an unsigned number of 32 bits becomes a signed one
		shiftBits := &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.Int4}, Value: value.NewInt(value.Int4, 32), At: e.At}
		for _, shift := range []string{"<<", ">>"} {
			var err error
			if e, err = b.callFunction(shift, []*plan.Expr{e, shiftBits}, e.At); err != nil {
				return nil, err
			}
		}
	}
	if e.Type == t {
		return e, nil
	}
	if !value.Castable(e.Kind(), t.Kind) {
		return nil, sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %s to %s", typeText(e.Type), typeText(t)).At(at)
	}
	return plan.Convert(e, t), nil
}
