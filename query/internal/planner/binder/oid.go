package binder

import (
	"math"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// An OID is an unsigned integer of 32 bits, which is held in a bigint here. As in PostgreSQL, a cast from integer
// reinterprets the bits, so -1 becomes 4294967295, whereas a bigint out of range is an error.

// nameType and charType are the types name and "char" of the system catalog.
var nameType, charType = mustType("name"), mustType("char")

var regclassType = mustType("regclass")

// walPositionType is pg_lsn, which monitoring tools subtract.
var walPositionType = mustType("pg_lsn")

// mustType returns the built-in type of that name, and panics if there is none.
func mustType(name string) value.Type {
	t, ok := system.Type(name)
	if !ok {
		panic("no type " + name)
	}
	return t
}

// isOIDType reports whether a type is oid, or another unsigned integer of the system catalog such as regclass.
func isOIDType(t value.Type) bool { return t.Kind == value.Int8 && t.OID != 0 }

// isRegParameter reports whether t is the type of a parameter that clients see as a regclass or the like. Its value is a string with a name or
// a number, since only the statement can resolve a name.
func isRegParameter(t value.Type) bool { return t.Kind == value.Text && system.Casts[t.OID][0] != "" }

// letterOfName binds a subscript of a name, which is an array of letters that begins at 0.
func (b *binder) letterOfName(s *scope, name *plan.Expr, index *pgquery.Node) (*plan.Expr, error) {
	n, err := b.expr(s, index)
	if err != nil {
		return nil, err
	}
	one := &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.Int4}, Value: value.NewInt(value.Int4, 1), At: name.At}
	if n, err = b.nonComparisonOperator("+", n, one, name.At); err != nil {
		return nil, err
	}
	letter, err := b.callFunction("substr", []*plan.Expr{plan.Convert(name, value.Type{Kind: value.Text}), n, one}, name.At)
	if err != nil {
		return nil, err
	}
	return plan.Convert(letter, charType), nil
}

// castOID casts an expression to oid, which is an unsigned integer of 32 bits.
func (b *binder) castOID(e *plan.Expr, t value.Type, at int) (*plan.Expr, error) {
	switch {
	case isUntyped(e) && e.Op == plan.Param:
		param, err := b.setType(e, t)
		if err != nil {
			return nil, err
		}
		e = plan.Convert(param, value.Type{Kind: value.Text}) // like a literal, it may be negative
	case isUntyped(e), e.Kind() == value.Text:
		var err error
		if e, err = b.coerce(b.unknownAsText(e), value.Type{Kind: value.Text}, "argument"); err != nil {
			return nil, err
		}
	case !e.Kind().Integer():
		return nil, sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %v to %s", e.Kind(), system.NameOf(t)).At(at)
	case e.Kind() != value.Int8:
		return b.castToUnsigned(e, t)
	}
	return &plan.Expr{Op: plan.Call, Type: t, Func: function.OID, Args: []*plan.Expr{e}, At: at}, nil
}

// castToUnsigned reinterprets a signed integer of at most 32 bits as an unsigned one of type t.
func (b *binder) castToUnsigned(e *plan.Expr, t value.Type) (*plan.Expr, error) {
	long := value.Type{Kind: value.Int8}
	mask := &plan.Expr{Op: plan.Constant, Type: long, Value: value.NewInt(value.Int8, math.MaxUint32), At: e.At}
	n, err := b.callFunction("&", []*plan.Expr{plan.Convert(e, long), mask}, e.At)
	if err == nil {
		n.Type = t
	}
	return n, err
}
