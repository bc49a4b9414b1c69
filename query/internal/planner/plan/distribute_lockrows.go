package plan

import "github.com/phantomdb/phantomdb/query/value"

// lockFirstRows distributes a LockRows that is directly below a limit, so that it reads few more rows than it locks.
//
// With SKIP LOCKED no number of rows is known to be enough. The input is then planned for a limit that is a parameter, and runs again with
// a greater one if it must. So it can be any plan for a limit, also a top-N sort, and the second try passes many taken rows at once. A
// volatile input cannot run again, and is read in pages instead.
func (d *distributor) lockFirstRows(r *LockRows, limit *Limit) Rel {
	c, skips := *r, HasSkipLocked(r.Locks)
	isKnown := IsKeyValue(limit.Count) && (limit.Offset == nil || IsKeyValue(limit.Offset))
	likely := bigintConstant(cursorGoal)
	if isKnown {
		likely = rowsToRead(limit.Count, limit.Offset)
	}
	switch {
	case isKnown && !skips:
		c.Input = d.limit(&Limit{Input: r.Input, Count: likely})
	case ReadsWorkingTable(r.Input):
		c.Input = d.gatherRows(r.Input)
	case skips && Volatile(r.Input):
		g := d.goalOf(r.Input, likely).scaled(1, 1)
		restore := d.guessRows()
		p := d.firstRows(r.Input, g)
		restore()
		if p != nil {
			c.Input = p.source
		} else {
			c.Input = d.gatherRows(r.Input)
		}
	default:
		defer func(params, rowParams int) { d.params, d.rowParams = params, rowParams }(d.params, d.rowParams)
		d.params++
		d.rowParams++ // or the parameter of an outer column would no longer be among the last
		first := &Limit{Input: r.Input, Count: &Expr{Op: Param, Type: value.Type{Kind: value.Int8}, N: d.params}}
		g := d.goalOf(r.Input, likely)
		g.count, g.limit = first.Count, first
		c.Input, c.Rereads = d.bestPlan(r.Input, g, nil, func() Rel { return d.limitAll(first) }), true
	}
	return &c
}
