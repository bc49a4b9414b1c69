package plan

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// A LockRows locks only the rows that the statement takes from it. These rules find out which:
//
//   - Conditions above it pass below it, as in PostgreSQL.
//   - A limit further above is repeated directly above it, so that it can lock that many rows in one request.
//   - Where the number is unknown, it locks one row at a time.

// push tests conditions before the rows are locked, except those with a subquery.
func (r *LockRows) push(ctx context.Context, conds []*Expr) Rel {
	var below, above []*Expr
	for _, c := range conds {
		if ContainsSubquery(c) {
			above = append(above, c)
		} else {
			below = append(below, c)
		}
	}
	c := *r
	c.Input = push(ctx, r.Input, below, nil)
	return addFilter(&c, above)
}

// A lockDemand says how many rows of an operator its consumer takes. The zero value says that it may stop after any row.
type lockDemand struct {
	all   bool
	count *Expr // it takes this many, if there are enough; may be nil
}

// passDemand tells each LockRows of a plan how many of its rows are taken.
func (o *optimizer) passDemand(r Rel, wanted lockDemand) Rel {
	below := lockDemand{all: wanted.all}
	switch r := r.(type) {
	case *LockRows:
		c := *r
		c.Input, c.Drained = o.passDemand(r.Input, below), wanted != lockDemand{}
		if wanted.count != nil {
			return &Limit{Input: &c, Count: wanted.count}
		}
		return &c
	case *Limit:
		if l, ok := r.Input.(*LockRows); ok && wanted.all { // it learns the bounds from the run of the limit, so they may be volatile
			c := *l
			c.Input, c.Drained = o.passDemand(l.Input, lockDemand{all: r.Count == nil}), true
			return rebuild(r, func(Rel) Rel { return &c }, o.passDemandToSubqueries)
		}
		below = r.demandOfInput(wanted)
	case *Project:
		below = wanted
	case *With:
		in := o.passDemand(r.Input, wanted) // first, for its readers
		return r.of(in, o.passDemand(r.Query, lockDemand{all: o.drained.Has(r.ID) || r.AmongPlans != 0}))
	case *Shared:
		if wanted.all {
			o.drained.Add(r.From)
		}
	case *Sort:
		if j := sortBeforeLocks(r); j != nil && !wanted.all {
			return o.passDemand(j, wanted)
		}
		below.all = true
	case *Aggregate:
		below.all = true
	case *Join:
		c := *r
		c.Left = o.passDemand(r.Left, below)
		c.Right = o.passDemand(r.Right, lockDemand{all: wanted.all || r.Kind == Semi || r.Kind == Anti})
		c.Sequenced = r.Sequenced || (r.Lateral && r.Kind == Inner && LocksOnDemand(c.Right)) // then it pulls no more matches than it needs
		if r.On != nil {
			c.On = o.passDemandToSubqueries(r.On)
		}
		return &c
	}
	return rebuild(r, func(in Rel) Rel { return o.passDemand(in, below) }, o.passDemandToSubqueries)
}

// sortBeforeLocks returns the sorted input of a sort as a lateral join of sorted rows, which can end before it has locked the matches of
// all. It is nil unless the right side of such a join locks rows, and the keys need only its left side.
func sortBeforeLocks(r *Sort) Rel {
	j, ok := r.Input.(*Join)
	if !ok || !j.Lateral || !locksRows(j.Right) {
		return nil
	}
	left := OutputSet(j.Left)
	if slices.ContainsFunc(r.Keys, func(k Key) bool { return k.Expr.Op != Column || !left.Has(k.Expr.ID) }) {
		return nil
	}
	return withInput(j, &Sort{j.Left, r.Keys})
}

// demandOfInput returns what a limit takes from its input, if its consumer takes wanted.
func (r *Limit) demandOfInput(wanted lockDemand) lockDemand {
	count := wanted.count
	switch {
	case wanted == lockDemand{}:
		return wanted
	case r.Count == nil || r.isBarrier():
		if wanted.all {
			return wanted
		}
	case !IsKeyValue(r.Count):
		return lockDemand{}
	case wanted.all:
		count = r.Count
	default:
		count = &Expr{Op: Least, Type: count.Type, Args: []*Expr{count, r.Count}}
	}
	switch {
	case r.Offset == nil:
		return lockDemand{count: count}
	case IsKeyValue(r.Offset):
		offset := &Expr{Op: Coalesce, Type: value.Type{Kind: value.Int8}, Args: []*Expr{r.Offset, bigintConstant(0)}}
		return lockDemand{count: rowsToRead(count, offset)}
	}
	return lockDemand{}
}

// passDemandToSubqueries is passDemand for the subqueries of an expression. A correlated ANY or ALL ends at the row that decides it. EXISTS
// has a limit by now.
func (o *optimizer) passDemandToSubqueries(e *Expr) *Expr {
	return e.Rewrite(func(e *Expr) *Expr {
		if e.Sub == nil {
			return e
		}
		c := *e
		c.Sub = o.passDemand(e.Sub, lockDemand{all: e.Op == Scalar || e.Op == Exists || !isCorrelated(e.Sub)})
		c.Args = MapExprs(e.Args, o.passDemandToSubqueries)
		return &c
	})
}

// searchByLockedRows lets a statement find its rows by the result of an uncorrelated subquery that locks rows, as a worker of a queue does.
// Otherwise that condition is volatile, and is tested for each row of the table. It applies only to the filters that run once:
//
//   - A value that is compared with the row, as in id = (SELECT ...) or id = ANY (ARRAY(SELECT ...)), becomes a parameter. So does the record
//     of (a, b) = (SELECT ...), which a Let computes.
//   - IN and EXISTS may become a semi join, and NOT EXISTS an anti join: see o.joinable.
func (o *optimizer) searchByLockedRows(root Rel) Rel {
	if CallsBelow(root)&ChangesSettings != 0 { // the subquery may depend on a setting that is set before it runs
		return root
	}
	var values []*Expr
	operand := func(e *Expr) *Expr {
		if !isLockedValue(e) {
			return e
		}
		values, o.params = append(values, e), append(slices.Clip(o.params), e.Type)
		return &Expr{Op: Param, Type: e.Type, N: len(o.params), At: e.At}
	}
	condition := func(e *Expr) *Expr {
		switch {
		case equatesRow(e):
			c := *e
			c.Args = MapExprs(e.Args, operand)
			return &c
		case e.Op == Let && isLockedValue(e.Args[0]):
			with := func(v *Expr) *Expr { return Substitute(e.Args[1], map[ID]*Expr{e.ID: v}) }
			if slices.ContainsFunc(Conjuncts(with(e.Args[0])), equatesRow) {
				return with(operand(e.Args[0]))
			}
		case e.Op == Not && e.Args[0].Op == Exists:
			c := *e
			c.Args = []*Expr{o.offerToJoin(e.Args[0])}
			return &c
		case e.Op == AnyOf, e.Op == Exists:
			return o.offerToJoin(e)
		}
		return e
	}
	var search func(r Rel) Rel
	search = func(r Rel) Rel {
		switch r := r.(type) {
		case *Filter:
			return &Filter{search(r.Input), Conjunction(MapExprs(Conjuncts(r.Cond), condition))}
		case *Join:
			if r.Lateral {
				return withInput(r, search(r.Left))
			}
		case *With:
			return r.of(search(r.Input), r.Query)
		case *Project, *Aggregate, *Sort, *Limit, *LockRows:
		default:
			return r
		}
		return rebuild(r, search, func(e *Expr) *Expr { return e })
	}
	rest := search(root)
	if values == nil {
		return rest
	}
	return &WithParams{rest, values}
}

// isLockedValue reports whether an expression locks rows, and can be computed before the rest of its statement.
func isLockedValue(e *Expr) bool {
	return CallsOf(e)&CallsLock != 0 && !readsRow(e) && !hasCall(e, isVolatileCall) && !slices.ContainsFunc(subqueries(e), readsSharedRows)
}

// equatesRow reports whether a condition is = or = ANY, and refers to a column.
func equatesRow(e *Expr) bool {
	return ((e.Op == Compare && e.Test == Equal) || (e.Op == Call && e.Func.Name == anyEqual)) && readsRow(e)
}

// offerToJoin adds the subquery of an ANY or EXISTS to o.joinable if it belongs there, and returns the expression with that subquery. As in
// PostgreSQL, the conditions of a joined EXISTS on the outer row stay above the locks of its FROM clause.
func (o *optimizer) offerToJoin(e *Expr) *Expr {
	c := *e
	if f := o.unpushed[e.Sub]; f != nil && !effectsAreUncorrelated(e.Sub) && effectsAreUncorrelated(f) && !ContainsSubquery(f.Cond) {
		own, correlated := splitConditions(Conjuncts(f.Cond), func(refs ColumnSet) bool { return refs.isSubsetOf(OutputSet(f)) })
		c.Sub = addFilter(o.unnestAndPush(addFilter(f.Input, own), false), correlated)
	}
	if !locksRows(c.Sub) || !effectsAreUncorrelated(c.Sub) || slices.ContainsFunc(e.Args, IsVolatile) {
		return e
	}
	o.joinable = append(o.joinable, c.Sub)
	return &c
}

// effectsAreUncorrelated reports whether the locks and volatile calls of a subquery are all in parts that refer to no outer row.
// Decorrelation leaves those parts as they are.
func effectsAreUncorrelated(r Rel) bool {
	if !isCorrelated(r) || (!HasEffect(r) && CallsBelow(r)&ChangesSession == 0) {
		return true
	}
	switch r.(type) {
	case *Filter, *Project, *Join:
		return !callsVolatile(r) && OwnCalls(r)&(ChangesSession|CallsLock) == 0 &&
			!slices.ContainsFunc(r.Inputs(), func(in Rel) bool { return !effectsAreUncorrelated(in) })
	}
	return false
}

func readsSharedRows(r Rel) (reads bool) {
	eachReader(r, func(*Shared) { reads = true })
	return reads
}

func isVolatileCall(e *Expr) bool { return e.Func.Volatile }

// CallsVolatileFunction is Volatile for a caller to which locks do not matter.
func CallsVolatileFunction(r Rel) (found bool) {
	EachExpr(r, func(e *Expr) {
		found = found || hasCall(e, isVolatileCall) || slices.ContainsFunc(subqueries(e), CallsVolatileFunction)
	})
	return found || slices.ContainsFunc(r.Inputs(), CallsVolatileFunction)
}
