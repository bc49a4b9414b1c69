package exec

import (
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// The planner keeps an equality that can fail from other rows by CASE WHEN guard THEN left = right END. A hash join takes the equality as a
// tentative key: it computes both sides ahead to find the candidates, and still tests the whole CASE for these. If a side fails for some row,
// the join goes on without such keys, so that only the CASE decides which pair raises an error.

// errTentativeKeys makes a hash join give up its tentative keys.
var errTentativeKeys = errors.New("exec: the join cannot use its tentative keys")

// mayRunAhead reports whether some calls have no effect, so that a join may repeat them.
func mayRunAhead(calls plan.Calls) bool {
	return calls&(plan.ChangesSession|plan.CallsSetter|plan.CallsLock) == 0
}

// tentativeKeys returns the tentative keys in the remaining condition of a join. guards are the conjuncts of their guards that need
// only the left row and cannot fail. A left row that does not pass them has no match.
func tentativeKeys(j *plan.Join, rest *plan.Expr) (keys []joinKey, guards []*plan.Expr) {
	if rest == nil || j.Kind == plan.Full {
		return nil, nil
	}
	for _, e := range plan.Conjuncts(rest) {
		guard, test := plan.SplitConditional(e)
		if guard == nil || plan.IsVolatile(e) || plan.ContainsSubquery(test) || !mayRunAhead(plan.CallsOf(e)) {
			continue
		}
		equal, _ := splitCondition(&plan.Join{Left: j.Left, Right: j.Right, On: test})
		if equal == nil {
			continue
		}
		keys = append(keys, equal...)
		right := plan.OutputSet(j.Right)
		for _, g := range plan.Conjuncts(guard) {
			if !plan.ExprColumns(g).Intersects(right) && !plan.CanFail(g) && !plan.ContainsSubquery(g) {
				guards = append(guards, g)
			}
		}
	}
	if keys == nil || plan.Volatile(j.Right) || !mayRunAhead(plan.CallsBelow(j.Right)) { // the right side may have to run again
		return nil, nil
	}
	return keys, guards
}

// withTentativeKeys returns a join that also has the tentative keys of its remaining condition, and p as its fallback. It returns p if there
// are none.
func (c *compiler) withTentativeKeys(p *joinOp, rest *plan.Expr) (*joinOp, error) {
	keys, guards := tentativeKeys(p.source, rest)
	if keys == nil {
		return p, nil
	}
	t := *p
	t.fallback, t.band = p, nil
	t.leftKeys, t.rightKeys = slices.Clone(p.leftKeys), slices.Clone(p.rightKeys)
	t.kinds, t.nulls, t.filters = slices.Clone(p.kinds), slices.Clone(p.nulls), slices.Clone(p.filters)
	guard := plan.Conjunction(guards)
	for _, k := range keys {
		t.leftKeyCanFail = t.leftKeyCanFail || plan.CanFail(k.left)
		if guard != nil {
			k.left = plan.Conditional(guard, k.left)
		}
		if err := c.addKey(&t, k, -1); err != nil {
			return nil, err
		}
		last := len(t.kinds) - 1
		t.leftKeys[last], t.rightKeys[last] = tentative(t.leftKeys[last]), tentative(t.rightKeys[last])
	}
	if guard == nil || p.band != nil {
		return &t, nil
	}
	// The rows that fail are often those that the guard excludes. With this key they need no pairs in the fallback either.
	isTrue := &plan.Expr{Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(true)}
	return &t, c.addKey(p, joinKey{left: guard, right: isTrue}, -1)
}

// tentative returns a key that fails with errTentativeKeys instead of an error in the data.
func tentative(key expr) expr {
	compute := key.eval
	key.eval = func(r *run, b *batch.Batch, rows []int32) (*batch.Vector, error) {
		v, err := compute(r, b, rows)
		if err != nil && isDataError(err) {
			return nil, errTentativeKeys
		}
		return v, err
	}
	return key
}

// dropTentativeKeys makes the join build its table again without tentative keys, and go on with the left batch for which they have failed.
func (b *hashJoin) dropTentativeKeys() {
	failed, rest := b.left, b.leftInput
	b.joinProbe, b.grace = newJoinProbe(b.fallback, b.r, rest), graceJoin{}
	b.setReserved(0)
	if failed != nil {
		again := func() (next *batch.Batch, _ error) {
			next, failed = failed, nil
			return next, nil
		}
		b.leftInput = chain([]cursor{again, rest})
	}
}
