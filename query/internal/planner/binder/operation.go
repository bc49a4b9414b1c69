package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/extension"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// An operation is a construct that applies operators, such as a + b, IN, NULLIF or USING. Each gets its operators and their conversions
// from operation.apply, so a name means the same in all syntax.
type operation struct {
	binder *binder
	scope  *scope
	// node is the syntax for which pins.operators records the created operators. It is nil if stored SQL has no form for them.
	node any
	// qualifier is what the statement has before the operator's symbol.
	qualifier []*pgquery.Node
	location  int32
	at        int
	// isImplied is true if the syntax names no operator. It then stays as it is for the comparisons of an extension, which are built in.
	isImplied bool

	// count is the number of operators that it has applied, and created the last of them unless that is built in.
	count   int
	created *candidate
	// implied, unless it is nil, gets the comparisons of extensions that are applied as built-in ones, by their positions.
	implied map[int]*catalog.Function
	// usesCreatedCast is true if an operand has needed one.
	usesCreatedCast bool
}

// newOperation begins to bind node, whose operator has the qualified name. That is nil if the syntax names none.
func (b *binder) newOperation(s *scope, node any, name []*pgquery.Node, location int32) operation {
	o := operation{binder: b, scope: s, node: node, qualifier: name[:max(len(name)-1, 0)], location: location, at: b.positionOf(location), isImplied: name == nil}
	o.restart()
	return o
}

// restart forgets the operators that have been applied.
func (o *operation) restart() {
	o.count = 0
	delete(o.binder.operators, o.node)
}

// operand binds an operand.
func (o *operation) operand(n *pgquery.Node) (*plan.Expr, error) {
	e, err := o.binder.wholeExpr(o.scope, n)
	if err != nil {
		return nil, err
	}
	return keepingDomain(e), nil
}

// keepingDomain is asOperand, but keeps a domain: there can be an operator for it, and || passes it on.
func keepingDomain(e *plan.Expr) *plan.Expr {
	if e.Type.Domain != 0 {
		return e
	}
	return asOperand(e)
}

// apply resolves an operator, and applies it to the converted operands. left is nil for a prefix operator.
func (o *operation) apply(name string, left, right *plan.Expr) (*plan.Expr, error) {
	o.count++
	o.created = nil
	// In stored SQL a name without a schema means a built-in operator.
	if len(o.qualifier) == 0 && (o.binder.isStored(o.location) || len(o.binder.schema.Overloads(name))+len(o.binder.schema.Overloads(routine.CastName)) == 0) {
		return o.applyBuiltIn(name, left, right)
	}
	e, err := o.resolve(name, left, right)
	if !isUnresolved(err) {
		if x, ok := o.node.(*pgquery.A_Expr); ok && len(x.Name) > 1 && o.created == nil && x.Name[len(x.Name)-2].GetString_().GetSval() != system.Catalog {
			o.binder.rebound = append(o.binder.rebound, x)
		}
		return e, err
	}
	retry := *o // the iterator would move each operation to the heap
	if e := retry.applyByCasts(name, left, right); e != nil {
		o.created, o.usesCreatedCast = retry.created, true
		return e, nil
	}
	return nil, err
}

// applyByCasts is apply for operands that need a created implicit cast. It returns nil if none helps.
func (o *operation) applyByCasts(name string, left, right *plan.Expr) *plan.Expr {
	for args := range o.binder.withImplicitCasts(operandsOf(left, right)) {
		if left != nil {
			left = args[0]
		}
		if e, err := o.resolve(name, left, args[len(args)-1]); err == nil {
			return e
		}
	}
	return nil
}

// test is apply for a result that must be a boolean.
func (o *operation) test(name string, left, right *plan.Expr) (*plan.Expr, error) {
	e, err := o.apply(name, left, right)
	if err != nil || e.Kind() == value.Bool {
		return e, err
	}
	return o.binder.coerce(e, plan.Boolean, "the result of operator "+name)
}

// isComparison reports whether e, the last result of apply, is a built-in comparison of the converted operands.
func (o *operation) isComparison(e *plan.Expr) bool {
	return e.Op == plan.Compare && (o.created == nil || isBuiltInComparison(o.created.function))
}

// isBuiltInComparison reports whether a created operator is the member of an extension that stands for the built-in one of its name.
func isBuiltInComparison(f *catalog.Function) bool {
	m := extension.FindMember(f.Extension, f.Body)
	return m != nil && m.Comparison == f.Name
}

func (o *operation) applyBuiltIn(name string, left, right *plan.Expr) (*plan.Expr, error) {
	if left == nil {
		return o.binder.binaryOperator(name, nil, asOperand(right), o.at)
	}
	e, err := o.binder.binaryOperator(name, asOperand(left), asOperand(right), o.at)
	if err == nil && name == "||" && isArray(e) {
		return o.binder.withElementDomain(e, "AA", []*plan.Expr{left, right}), nil
	}
	return e, err
}

// resolve is apply without created casts.
func (o *operation) resolve(name string, left, right *plan.Expr) (*plan.Expr, error) {
	args := operandsOf(left, right)
	f := &pgquery.FuncCall{Funcname: append(slices.Clip(o.qualifier), pgquery.MakeStrNode(name)), Args: make([]*pgquery.Node, len(args)), Location: o.location}
	r := storedsql.OperatorNamed(f.Funcname)
	list := slices.DeleteFunc(o.binder.schema.VisibleFunctions(r.Namespace, name), func(f *catalog.Function) bool {
		return f.Form != routine.Operator || (r.Pin != 0 && f.Number != r.Pin)
	})
	rivals, failure := withBuiltIns, o.binder.checkBuiltInSchema("operator", f.Funcname, o.location, sqlstate.UndefinedFunction)
	if failure != nil || r.Pin != 0 {
		rivals = createdOnly
	}
	c, err := o.binder.chooseOverload(list, rivals, f, args)
	if c == nil && err == nil {
		forget := o.binder.rememberParameters(left, right)
		var e *plan.Expr
		if e, failure = o.applyBuiltIn(name, left, right); sqlstate.Of(failure) != sqlstate.UndefinedFunction {
			return e, failure
		}
		forget()
		c, err = o.binder.chooseOverload(list, createdOnly, f, args) // PhantomDB may lack the built-in one
	}
	switch {
	case sqlstate.Of(err) == sqlstate.AmbiguousFunction:
		return nil, errAmbiguousOperator(name, left, right, o.at)
	case err != nil:
		return nil, cmp.Or(failure, errNoOperator(name, left, right, o.at))
	case o.isImplied && isBuiltInComparison(c.function):
		if o.implied != nil {
			o.implied[o.count-1] = c.function
		}
		return o.applyBuiltIn(name, left, right)
	}
	o.record(c)
	e, err := o.binder.callCandidate(o.scope, f, c, args)
	for i := 0; err == nil && i < len(args); i++ {
		o.binder.inferDomain(args[i], c.wanted[i].Type)
	}
	return e, err
}

// inferDomain gives an operand that is an untyped parameter the domain of the type that its operator takes. A part of the statement that
// is bound again with the inferred types then finds the same operator.
func (b *binder) inferDomain(operand *plan.Expr, wanted value.Type) {
	if operand.Op == plan.Param && isUntyped(operand) && wanted.Domain != 0 && b.params[operand.N-1].Kind == wanted.Kind {
		b.params[operand.N-1].Domain = wanted.Domain
	}
}

// record notes that the current operator is a created one.
func (o *operation) record(c *candidate) {
	o.created = c
	if o.node == nil {
		o.binder.unstorable = "a created operator between a row and a star or a subquery"
		return
	}
	if o.binder.operators == nil {
		o.binder.operators = map[any][]*catalog.Function{}
	}
	applied := o.binder.operators[o.node]
	for len(applied) < o.count {
		applied = append(applied, nil)
	}
	applied[o.count-1] = c.function
	o.binder.operators[o.node] = applied
}

// rememberParameters returns a function that undoes the types that the operands get as parameters.
func (b *binder) rememberParameters(left, right *plan.Expr) (forget func()) {
	var untyped [2]int
	for i, e := range [...]*plan.Expr{left, right} {
		if e != nil && e.Op == plan.Param && isUntyped(e) && b.params[e.N-1].Kind == value.Null {
			untyped[i] = e.N
		}
	}
	return func() {
		for _, n := range untyped {
			if n > 0 {
				b.params[n-1] = value.Type{}
			}
		}
	}
}

// refuseVolatileCopy notes that stored SQL cannot have the construct if it has applied a created operator to a volatile operand. The stored
// form repeats the operand.
func (o *operation) refuseVolatileCopy(operand *plan.Expr) {
	if o.binder.operators[o.node] != nil && plan.IsVolatile(operand) {
		o.binder.unstorable = "a volatile operand of a created operator in CASE, NULLIF, IS DISTINCT FROM or an inequality of rows"
	}
}
