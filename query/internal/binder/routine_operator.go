package binder

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/routine"
	"github.com/phantomdb/phantomdb/query/internal/storedsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// applyOperator binds a built-in or a created operator for the operation x, which can apply several, as IN does. left is nil for a prefix
// operator.
func (b *binder) applyOperator(s *scope, x *pgquery.A_Expr, name string, left, right *plan.Expr) (*plan.Expr, error) {
	o := operation{binder: b, scope: s, node: x, at: b.positionOf(x.Location)}
	if len(x.Name) == 1 && (b.isStored(x.Location) || len(b.schema.Overloads(name))+len(b.schema.Overloads(routine.CastName)) == 0) {
		return b.binaryOperator(name, left, right, o.at)
	}
	o.reference, _ = storedsql.ReferenceOf(x)
	o.reference.Name = name
	e, err := o.resolve(left, right)
	if !isUnresolved(err) {
		if len(x.Name) > 1 && o.reference.Namespace != system.Catalog && b.operators[x] == nil {
			b.rebound = append(b.rebound, x)
		}
		return e, err
	}
	for args := range b.withImplicitCasts(operandsOf(left, right)) {
		if left != nil {
			left = args[0]
		}
		if e, err := o.resolve(left, args[len(args)-1]); err == nil {
			return e, nil
		}
	}
	return nil, err
}

// applyTest is applyOperator for a result that must be a boolean.
func (b *binder) applyTest(s *scope, x *pgquery.A_Expr, name string, left, right *plan.Expr) (*plan.Expr, error) {
	e, err := b.applyOperator(s, x, name, left, right)
	if err != nil || e.Kind() == value.Bool {
		return e, err
	}
	return b.coerce(e, plan.Boolean, "the result of operator "+name)
}

// An operation is the use of an operator that may be a created one.
type operation struct {
	*binder
	scope     *scope
	node      *pgquery.A_Expr
	reference storedsql.Reference
	at        int
}

// resolve chooses between the built-in operator and the created ones. As in PostgreSQL, the one with more exact matches wins.
func (o *operation) resolve(left, right *plan.Expr) (*plan.Expr, error) {
	name := o.reference.Name
	// 1. A schema or a pin excludes the built-in operator.
	errSchema := o.checkBuiltInSchema("operator", o.node.Name, o.node.Location, sqlstate.UndefinedFunction)
	if errSchema != nil || o.reference.Pin != 0 {
		if c := o.choose(left, right); c != nil {
			return o.call(c, left, right)
		}
		return nil, cmp.Or(errSchema, errNoOperator(name, left, right, o.at))
	}
	// 2. So does a created type that a created operator takes. Extensions win in no other way.
	var created *candidate
	isUsers := func(f *catalog.Function) bool { return f.Extension == "" }
	if hasCreatedType(right) || (left != nil && hasCreatedType(left)) || slices.ContainsFunc(o.schema.Overloads(name), isUsers) {
		created = o.choose(left, right)
	}
	if created != nil && created.takesCreatedType(operandsOf(left, right)) {
		return o.call(created, left, right)
	}
	// 3. Otherwise the built-in one wins, unless it needs a conversion and the created one does not.
	forget := o.rememberParameters(left, right)
	e, err := o.binaryOperator(name, left, right, o.at)
	switch {
	case isUnresolved(err):
		created = o.choose(left, right)
	case err != nil || created == nil || !created.matchesExactly(operandsOf(left, right)):
		return e, err
	case isExactBuiltIn(left, right) && !o.precedesBuiltIns(created.function):
		return e, nil
	}
	if created == nil {
		return nil, err
	}
	forget()
	return o.call(created, left, right)
}

// isExactBuiltIn reports whether PostgreSQL's operator has exactly the types of its operands, if there is a built-in one for them.
func isExactBuiltIn(left, right *plan.Expr) bool {
	if left == nil {
		return true
	}
	l, r := left.Kind(), right.Kind()
	switch {
	case l == value.Array:
		return false
	case l.Number() && r.Number():
		return l.Layout() == r.Layout()
	}
	return isDocument(left) || plan.IsString(left.Type) == plan.IsString(right.Type)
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

// choose returns the best created operator, nil if there is none. An operand of unknown type is first assumed to have that of the other.
func (o *operation) choose(left, right *plan.Expr) *candidate {
	list := slices.DeleteFunc(o.schema.VisibleFunctions(o.reference.Namespace, o.reference.Name), func(f *catalog.Function) bool {
		return f.Form != routine.Operator || (o.reference.Pin != 0 && f.Number != o.reference.Pin)
	})
	args := operandsOf(left, right)
	f := o.asCall(len(args))
	if i := slices.IndexFunc(args, isUntyped); i >= 0 && left != nil {
		assumed := []*plan.Expr{args[1-i], args[1-i]}
		if c, _ := chooseOverload(list, f, assumed, 0); c != nil && c.matchesExactly(assumed) {
			return c
		}
	}
	c, _ := chooseOverload(list, f, args, 0)
	return c
}

func (o *operation) asCall(operands int) *pgquery.FuncCall {
	return &pgquery.FuncCall{Funcname: o.node.Name, Args: make([]*pgquery.Node, operands), Location: o.node.Location}
}

func (o *operation) call(c *candidate, left, right *plan.Expr) (*plan.Expr, error) {
	if o.operators == nil {
		o.operators = map[*pgquery.A_Expr][]*catalog.Function{}
	}
	o.operators[o.node] = append(o.operators[o.node], c.function)
	return o.callCandidate(o.scope, o.asCall(len(c.wanted)), c, operandsOf(left, right))
}

// pinOperation rewrites an operation that has applied some created operators to its stored form. The syntax of IN and BETWEEN cannot name
// them, so these become single comparisons. It reports false if only some of them have created operators.
func pinOperation(n *pgquery.Node, applied []*catalog.Function) bool {
	x := n.GetAExpr()
	name := func(i int) []*pgquery.Node {
		r := storedsql.Reference{Pin: applied[i].Number, Namespace: applied[i].SchemaName()}
		return []*pgquery.Node{pgquery.MakeStrNode(r.Qualifier()), pgquery.MakeStrNode(applied[i].Name)}
	}
	items, keywords := x.Rexpr.GetList().GetItems(), x.Name[0].GetString_().GetSval()
	if items == nil {
		if x.Kind == pgquery.A_Expr_Kind_AEXPR_LIKE || x.Kind == pgquery.A_Expr_Kind_AEXPR_ILIKE || x.Kind == pgquery.A_Expr_Kind_AEXPR_SIMILAR {
			x.Kind = pgquery.A_Expr_Kind_AEXPR_OP
		}
		x.Name = name(0)
		return true
	}
	if strings.HasSuffix(keywords, "SYMMETRIC") {
		items = []*pgquery.Node{items[0], items[1], items[1], items[0]}
	}
	if len(applied) != len(items) {
		return false
	}
	kind := pgquery.A_Expr_Kind_AEXPR_OP
	if x.Kind == pgquery.A_Expr_Kind_AEXPR_IN && x.Lexpr.GetColumnRef() == nil && applied[0].Extension != "" && len(slices.Compact(slices.Clone(applied))) == 1 {
		array := &pgquery.A_ArrayExpr{Location: -1} // with which the left operand is computed once
		for _, item := range items {
			array.Elements = append(array.Elements, withCast(item, applied[0].Args[1].SQL))
		}
		kind, items = pgquery.A_Expr_Kind_AEXPR_OP_ANY, []*pgquery.Node{{Node: &pgquery.Node_AArrayExpr{AArrayExpr: array}}}
	}
	var terms []*pgquery.Node
	for i, item := range items {
		term := pgquery.MakeAExprNode(kind, name(i), x.Lexpr, item, -1)
		if x.Kind != pgquery.A_Expr_Kind_AEXPR_IN && i%2 == 1 {
			terms[i/2] = logicNode(pgquery.BoolExprType_AND_EXPR, -1, terms[i/2], term)
		} else {
			terms = append(terms, term)
		}
	}
	result := terms[0]
	if len(terms) > 1 {
		result = logicNode(pgquery.BoolExprType_OR_EXPR, -1, terms...)
	}
	if keywords == "<>" || strings.HasPrefix(keywords, "NOT") {
		result = logicNode(pgquery.BoolExprType_NOT_EXPR, -1, result)
	}
	n.Node = result.Node
	return true
}

// anyByQuery returns ANY or ALL of a test over the elements of an array, as a subquery. item is the column by which the test reads them.
func (b *binder) anyByQuery(test, item, array *plan.Expr, all bool) (*plan.Expr, error) {
	return b.computeOnce(array, func(array *plan.Expr) (*plan.Expr, error) {
		elements := seriesCollector{series: &plan.ProjectSet{Number: b.newID(), Runs: []plan.SetFunction{{ID: item.ID, Type: item.Type, List: array}}}}
		e := &plan.Expr{Op: plan.AnyOf, Type: plan.Boolean, Test: plan.Equal, Args: []*plan.Expr{{Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(true)}}}
		e.Sub = &plan.Project{Input: elements.addSeries(nil), Columns: []plan.Computed{{ID: b.newID(), Expr: test}}}
		if all {
			e.Op = plan.AllOf
		}
		return nullIfAnyNull(e, []*plan.Expr{array}, true), nil
	})
}

// isPlain reports whether an expression consists of operators that plan.Expr.Apply computes.
func isPlain(e *plan.Expr) bool {
	plain := []plan.Op{plan.Constant, plan.Column, plan.Call, plan.Cast, plan.Assign, plan.Compare, plan.Calculate, plan.Negate, plan.Not}
	return slices.Contains(plain, e.Op) && !slices.ContainsFunc(e.Args, func(a *plan.Expr) bool { return !isPlain(a) })
}
