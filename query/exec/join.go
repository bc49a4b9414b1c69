package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// A joinKey is an equality between an expression of the left side and one of the right.
type joinKey struct {
	left, right *plan.Expr
	nulls       bool // IS NOT DISTINCT FROM: null equals null
}

// splitCondition splits the condition of a join into the equalities that a hash table can use, and the
// rest, nil if there is none.
func splitCondition(j *plan.Join) (list []joinKey, rest *plan.Expr) {
	if j.On == nil {
		return nil, nil
	}
	side := func(r plan.Rel) func(*plan.Expr) (some, others bool) {
		ids := r.Outputs()
		return func(e *plan.Expr) (some, others bool) {
			e.ReferencedColumns(func(id plan.ID) {
				here := slices.Contains(ids, id)
				some, others = some || here, others || !here
			})
			return some, others
		}
	}
	left, right := side(j.Left), side(j.Right)
	var others []*plan.Expr
	for _, e := range plan.Conjuncts(j.On) {
		m := joinKey{}
		switch {
		case e.Volatile(): // tested for each pair
			others = append(others, e)
			continue
		case e.Op == plan.Compare && e.Test == plan.Equal:
			m = joinKey{left: e.Args[0], right: e.Args[1]}
		case e.Op == plan.Not && e.Args[0].Op == plan.Distinct:
			m = joinKey{e.Args[0].Args[0], e.Args[0].Args[1], true}
		default:
			others = append(others, e)
			continue
		}
		if ofRight, _ := right(m.left); ofRight {
			m.left, m.right = m.right, m.left
		}
		ofLeft, mixed := left(m.left)
		ofRight, mixedToo := right(m.right)
		if ofLeft && ofRight && !mixed && !mixedToo {
			list = append(list, m)
		} else {
			others = append(others, e)
		}
	}
	return list, plan.Conjunction(others)
}

// join compiles a hash join, whose build side is the right one. Without an equality it is a nested-loop
// join over the rows of the right side.
func (c *compiler) join(j *plan.Join, need needs) (operator, layout, error) {
	if j.Lateral {
		return c.lateral(j, need)
	}
	at := len(c.rels) - 1
	equal, rest := splitCondition(j)
	below := need.with(j.On)
	p := joinOp{kind: j.Kind, inputIndex: sharedBuildInput(j), columnKeys: hasColumnKeys(equal)}
	for _, m := range equal {
		at := -1
		if (j.Kind == plan.Inner || j.Kind == plan.Semi) && !m.nulls {
			at = c.addMinMaxFilter(m.left)
		}
		p.filters = append(p.filters, at)
	}
	left, ofLeft, err := c.rel(j.Left, below)
	if err != nil {
		return nil, ofLeft, err
	}
	c.filteredColumns = nil
	right, ofRight, err := c.rel(j.Right, below)
	if err != nil {
		return nil, ofRight, err
	}
	for _, m := range equal {
		l, err := c.expr(m.left, &ofLeft)
		if err != nil {
			return nil, ofLeft, err
		}
		r, err := c.expr(m.right, &ofRight)
		if err != nil {
			return nil, ofLeft, err
		}
		p.leftKeys, p.rightKeys, p.nulls = append(p.leftKeys, l), append(p.rightKeys, r), append(p.nulls, m.nulls)
		p.kinds = append(p.kinds, r.kind)
	}
	l, err := c.compilePairs(&p, rest, need, &ofLeft, &ofRight)
	spare := c.addReusable()
	return func(r *run) cursor {
		b := reuse[hashJoin](r, spare)
		if b.nextFunc == nil {
			b.nextFunc, b.joinProbe = b.next, newJoinProbe(&p, r, nil)
		}
		b.reset(r, left(r))
		b.spiller, b.right, b.grace = spiller{reservation: reservation{r: r}, reportIndex: at}, right, graceJoin{}
		return b.nextFunc
	}, l, err
}

// A joinOp is a join of any kind and method.
type joinOp struct {
	kind plan.JoinKind
	// The keys of both sides, their kinds, and which of them match null with null.
	leftKeys, rightKeys []expr
	kinds               []value.Kind
	nulls               []bool
	inputIndex          int   // which input of the fragment the right side is; -1: none
	columnKeys          bool  // see hasColumnKeys
	filters             []int // by key: the min-max filter that the build side sets for the left side; -1: none
	// condition is the remaining condition. unconditional says that there is none.
	condition     predicate
	unconditional bool
	// The columns of a joined pair, by their indexes in the left and the right side. buildLayout has those of
	// the right side: the hash join stores them.
	leftColumns, rightColumns []int
	pairLayout, buildLayout   layout
	leftLayout, rightLayout   layout // all columns of the two sides
}

// compilePairs sets in p the columns of a joined pair (those that the operators above or the remaining condition need)
// and the compiled remaining condition. It returns the layout of the join's rows.
func (c *compiler) compilePairs(p *joinOp, rest *plan.Expr, need needs, left, right *layout) (layout, error) {
	semi := p.kind == plan.Semi || p.kind == plan.Anti
	named := needs{}.with(rest)
	add := func(l *layout, from *[]int, wanted func(plan.ID) bool) {
		for i, id := range l.ids {
			if wanted(id) {
				p.pairLayout.add(id, l.kinds[i])
				*from = append(*from, i)
			}
		}
	}
	add(left, &p.leftColumns, func(id plan.ID) bool { return need[id] || named[id] })
	add(right, &p.rightColumns, func(id plan.ID) bool { return need[id] && !semi || named[id] })
	p.buildLayout = layout{p.pairLayout.ids[len(p.leftColumns):], p.pairLayout.kinds[len(p.leftColumns):]}
	p.unconditional, p.leftLayout, p.rightLayout = rest == nil, *left, *right
	var err error
	p.condition, err = c.predicate(rest, &p.pairLayout)
	if semi {
		return *left, err
	}
	return p.pairLayout, err
}

// A joinProbe joins the rows of the left side with the build side, which is in memory.
type joinProbe struct {
	*joinOp
	r             *run
	leftInput     cursor
	lateral       func(*batch.Batch) error // lateral join: computes the right side for a batch of the left
	lateralMemory reservation              // lateral join: memory of the right side

	store  *columnStore
	table  *hashTable
	shared bool // store, table and rowChains belong to a sharedBuild, and must not change
	rowChains
	buildMatched []bool          // full join: rows of the build side that have matched
	keys         []*batch.Vector // buffer of evalKeys
	numbers      []int32

	left          *batch.Batch // current batch of the left side
	rows          []int32      // its rows from the current one on
	candidate     int32        // next candidate on the build side for the current row; -1: none
	matched       []bool       // rows of left that have matched
	leftDone      bool         // the left side has ended
	nextUnmatched int          // full join: where to look for the next unmatched row of the build side
	// If the build side is read in chunks: matchedMarks has the rows of the whole left side that have matched
	// so far, batchIndex is the index of the next batch in it, and moreChunks says that another chunk follows.
	matchedMarks []bool
	batchIndex   int
	moreChunks   bool

	pairLeft, pairRight []int32 // current pairs
	out                 batch.Batch
	inPlace             batch.Batch // the result of joinInPlace
	spareTable          *hashTable  // hash table of the last run, for its buffers
	builtFrom           []byte      // the received rows of the last build side, if that can be used again: see useKeptBuild
}

func newJoinProbe(p *joinOp, r *run, from cursor) joinProbe {
	return joinProbe{joinOp: p, r: r, leftInput: from, store: newColumnStore(&p.buildLayout), out: batch.Batch{Columns: newVectors(&p.pairLayout)}}
}

// reset prepares the probe for another run, and keeps its buffers and its build side.
func (p *joinProbe) reset(r *run, from cursor) {
	old := *p
	if old.shared {
		old.store, old.rowChains = nil, rowChains{}
	}
	if old.store == nil {
		old.store, old.builtFrom = newColumnStore(&p.buildLayout), nil
	}
	*p = joinProbe{
		joinOp: p.joinOp, r: r, leftInput: from, store: old.store, spareTable: old.spareTable, out: old.out, inPlace: old.inPlace,
		rowChains: old.rowChains, builtFrom: old.builtFrom, keys: old.keys, numbers: old.numbers, matched: old.matched[:0],
		pairLeft: old.pairLeft, pairRight: old.pairRight,
	}
}

// evalKeys computes the join keys of rows. keyed are the rows that can match: those without a null in a
// key, unless null matches null.
func (p *joinProbe) evalKeys(b *batch.Batch, rows []int32, by []expr) (keys []*batch.Vector, keyed []int32, err error) {
	if keys, err = appendEvaluated(p.keys[:0], by, p.r, b, rows); err != nil {
		return nil, nil, err
	}
	p.keys, keyed = keys, rows
	for i, v := range keys {
		if !p.nulls[i] {
			keyed = nonNull(keyed, v)
		}
	}
	return keys, keyed, nil
}

// lookupKeys computes the join keys of rows and looks them up in the hash table; with add it inserts new ones. numbers
// has each key's number in the table by the row's index, -1 for none. keyed are the rows that can match.
func (p *joinProbe) lookupKeys(b *batch.Batch, rows []int32, by []expr, add bool) (numbers, keyed []int32, err error) {
	if len(p.numbers) < b.Rows {
		p.numbers = make([]int32, max(b.Rows, batch.Size))
	}
	keys, keyed, err := p.evalKeys(b, rows, by)
	if err != nil {
		return nil, nil, err
	}
	if len(keyed) < len(rows) {
		for _, i := range rows {
			p.numbers[i] = -1
		}
	}
	if p.table.count == 0 && !add {
		for _, i := range rows {
			p.numbers[i] = -1
		}
		return p.numbers, keyed, nil
	}
	p.table.lookup(keys, keyed, p.numbers, add)
	return p.numbers, keyed, nil
}

// next returns the next joined rows.
func (p *joinProbe) next() (*batch.Batch, error) {
	for {
		if p.left == nil {
			if p.leftDone {
				return p.unmatchedRight(), nil
			}
			b, err := p.leftInput()
			if err != nil {
				return nil, err
			}
			if b == nil {
				p.leftDone = true
				continue
			}
			if b.Len() == 0 {
				continue
			}
			if err := p.startBatch(b); err != nil {
				return nil, err
			}
			if p.unconditional && p.matchedMarks == nil && (p.kind == plan.Semi || p.kind == plan.Anti) {
				return p.semiRows(func(i int32) bool { return p.numbers[i] >= 0 }), nil
			}
			if p.kind == plan.Inner && p.lateral == nil && !p.several {
				return p.joinInPlace()
			}
		}
		if len(p.rows) == 0 {
			if b := p.finishLeft(); b != nil {
				return b, nil
			}
			continue
		}
		b, err := p.nextPairs()
		if err != nil || b != nil {
			return b, err
		}
	}
}

// startBatch makes b the current batch of the left side, and looks up its keys. In a lateral join it computes the right
// side instead.
func (p *joinProbe) startBatch(b *batch.Batch) error {
	p.left, p.rows = b, b.SelectedRows()
	if p.lateral != nil {
		if err := p.lateral(b); err != nil {
			return err
		}
	} else if _, _, err := p.lookupKeys(b, p.rows, p.leftKeys, false); err != nil {
		return err
	}
	p.candidate = p.firstMatch(p.rows[0])
	if p.matchedMarks != nil {
		p.matched = p.matchedMarks[p.batchIndex : p.batchIndex+b.Rows]
		p.batchIndex += b.Rows
	} else if p.kind != plan.Inner {
		p.matched = append(p.matched[:0], make([]bool, b.Rows)...)
	}
	return nil
}

// firstMatch returns the first row of the build side with the key of a left row, -1 if there is none.
func (p *joinProbe) firstMatch(row int32) int32 {
	if g := p.numbers[row]; g >= 0 && len(p.first) > 0 { // first is empty if no columns of the build side are needed
		return p.first[g]
	}
	return -1
}

// nextPairs tests the next batch of candidate pairs, returns those for which the remaining condition is true, and marks their
// rows as matched. It returns nil if none passes, although more candidates may follow. A semi or anti join only marks them.
func (p *joinProbe) nextPairs() (*batch.Batch, error) {
	if err := p.r.ctx.Err(); err != nil {
		return nil, err
	}
	p.pairLeft, p.pairRight = p.pairLeft[:0], p.pairRight[:0]
	for len(p.pairLeft) < batch.Size && len(p.rows) > 0 {
		if p.candidate < 0 {
			if p.rows = p.rows[1:]; len(p.rows) > 0 {
				p.candidate = p.firstMatch(p.rows[0])
			}
			continue
		}
		p.pairLeft, p.pairRight = append(p.pairLeft, p.rows[0]), append(p.pairRight, p.candidate)
		if p.candidate = -1; len(p.chain) > 0 {
			p.candidate = p.chain[p.pairRight[len(p.pairRight)-1]]
		}
	}
	n := len(p.pairLeft)
	if n == 0 {
		return nil, nil
	}
	p.fillPairs(p.pairLeft, p.pairRight)
	rows := batch.All(n)
	if !p.unconditional {
		var err error
		if rows, err = p.condition(p.r, &p.out, rows); err != nil {
			return nil, err
		}
	}
	if p.kind != plan.Inner {
		for _, i := range rows {
			p.matched[p.pairLeft[i]] = true
			if p.buildMatched != nil {
				p.buildMatched[p.pairRight[i]] = true
			}
		}
	}
	if len(rows) == 0 || p.kind == plan.Semi || p.kind == plan.Anti {
		return nil, nil
	}
	p.out.Some, p.out.Pick = len(rows) < n, rows
	return &p.out, nil
}

// joinInPlace adds the columns of the build side to the batch of the left side, which is not copied. It
// returns the matching rows that pass the remaining condition, and ends the batch. It works for an inner join in which each
// row has at most one match.
func (p *joinProbe) joinInPlace() (*batch.Batch, error) {
	p.pairLeft = withNumber(p.rows, p.numbers, p.pairLeft)
	if len(p.rightColumns) > 0 {
		p.pairRight = slices.Grow(p.pairRight[:0], len(p.pairLeft))[:len(p.pairLeft)]
		for n, i := range p.pairLeft {
			p.pairRight[n] = p.first[p.numbers[i]]
		}
	}
	out := &p.inPlace
	if out.Columns == nil {
		out.Columns = make([]*batch.Vector, len(p.out.Columns))
	}
	out.Rows, out.Some, out.Pick = p.left.Rows, true, p.pairLeft
	copy(out.Columns[len(p.leftColumns):], p.out.Columns[len(p.leftColumns):])
	for i, at := range p.leftColumns {
		out.Columns[i] = p.left.Columns[at]
	}
	p.left = nil
	if len(p.pairLeft) == 0 {
		return out, nil
	}
	for i, v := range out.Columns[len(p.leftColumns):] {
		v.Scatter(p.store.columns[i], p.pairRight, p.pairLeft, out.Rows)
	}
	var err error
	if !p.unconditional {
		out.Pick, err = p.condition(p.r, out, out.Pick)
	}
	return out, err
}

// withNumber returns the rows whose key is in the hash table: their number is not negative. It reuses buffer.
func withNumber(rows, numbers, buffer []int32) []int32 {
	buffer = slices.Grow(buffer[:0], len(rows))[:len(rows)]
	n := 0
	for _, i := range rows { // no branch: matches cannot be predicted
		buffer[n] = i
		n += int(uint32(^numbers[i]) >> 31)
	}
	return buffer[:n]
}

// fillPairs copies the columns of pairs to out. The index -1 gives nulls.
func (p *joinProbe) fillPairs(left, right []int32) {
	for i, v := range p.out.Columns {
		v.Reset(p.pairLayout.kinds[i], 0)
		if i < len(p.leftColumns) {
			v.Append(p.left.Columns[p.leftColumns[i]], left)
		} else {
			v.Append(p.store.columns[i-len(p.leftColumns)], right)
		}
	}
	p.out.Rows, p.out.Some = len(left), false
}

// semiRows returns the rows of the left side that a semi or anti join keeps.
func (p *joinProbe) semiRows(found func(int32) bool) *batch.Batch {
	b := p.left
	p.left = nil
	out := batch.Batch{Rows: b.Rows, Some: true, Columns: b.Columns}
	for _, i := range b.SelectedRows() {
		if found(i) == (p.kind == plan.Semi) {
			out.Pick = append(out.Pick, i)
		}
	}
	return &out
}

// finishLeft ends the current batch of the left side. It returns the rows that remain: those of a semi
// or anti join, or the unmatched ones of an outer join. It returns nil if there are none, or if more chunks of the build
// side follow.
func (p *joinProbe) finishLeft() *batch.Batch {
	if p.moreChunks {
		p.left = nil
		return nil
	}
	switch p.kind {
	case plan.Semi, plan.Anti:
		return p.semiRows(func(i int32) bool { return p.matched[i] })
	case plan.Left, plan.Full:
		p.pairLeft = p.pairLeft[:0]
		for _, i := range p.left.SelectedRows() {
			if !p.matched[i] {
				p.pairLeft = append(p.pairLeft, i)
			}
		}
		if len(p.pairLeft) > 0 {
			p.fillPairs(p.pairLeft, slices.Repeat([]int32{-1}, len(p.pairLeft)))
			p.left = nil
			return &p.out
		}
	}
	p.left = nil
	return nil
}

// unmatchedRight returns the next rows of the build side that have not matched, for a full join.
func (p *joinProbe) unmatchedRight() *batch.Batch {
	p.pairRight = p.pairRight[:0]
	for ; p.nextUnmatched < len(p.buildMatched) && len(p.pairRight) < batch.Size; p.nextUnmatched++ {
		if !p.buildMatched[p.nextUnmatched] {
			p.pairRight = append(p.pairRight, int32(p.nextUnmatched))
		}
	}
	if len(p.pairRight) == 0 {
		return nil
	}
	none := slices.Repeat([]int32{-1}, len(p.pairRight))
	for i, v := range p.out.Columns {
		v.Reset(p.pairLayout.kinds[i], 0)
		if i < len(p.leftColumns) {
			v.Append(&batch.Vector{Kind: p.pairLayout.kinds[i]}, none)
		} else {
			v.Append(p.store.columns[i-len(p.leftColumns)], p.pairRight)
		}
	}
	p.out.Rows, p.out.Some = len(none), false
	return &p.out
}
