package plan

import (
	"context"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/value"
)

// Cardinality estimation follows System R (Selinger et al., 1979): an operator returns its input rows times the
// selectivity of its conditions.
//
//   - A comparison of a column with a constant uses the most common values and the histogram that ANALYZE collected.
//   - Another condition on one column is evaluated on those values, as on a sample.
//   - An equijoin has the selectivity 1/max(distinct left, distinct right). That assumes uniform values, and that the
//     smaller set of values is contained in the larger.
//   - Conjunctions are damped instead of treated as independent: see conjunctionSelectivity.
//
// Estimating an operator also records the statistics of the columns that it defines. So an input must be estimated before
// any expression on its columns.

// An OptimizerInput has the statistics and parameter values by which the optimizer estimates costs. It affects
// the plan, but never the result.
type OptimizerInput struct {
	// Tables are the statistics of tables by their ID. Other tables have default statistics.
	Tables map[uint32]*catalog.Statistics
	// Params are the parameters of the first execution, and Now is roughly its time. Null means unknown.
	Params []value.Value
	Now    value.Value
	// Local is JoinOptions.Local.
	Local bool
	// Divided is catalog.AllStatistics.Divided.
	Divided map[uint32][]uint32
}

// A fragment that needs all rows of a bucket runs on the client's node if they are in several shards, one bucket after the other. So plans
// for such tables do without co-location.
type dividedGroups = map[uint32][]uint32

// hasWholeBuckets reports whether each bucket of a table's group is in one shard.
func hasWholeBuckets(divided dividedGroups, t *catalog.Table) bool { return divided[t.Group.ID] == nil }

// hasEntriesWithRows reports whether the entries of an index are in the shards of their rows.
func hasEntriesWithRows(divided dividedGroups, t *catalog.Table, x *catalog.Index) bool {
	return t.HasEntriesWithRows(x) && !slices.Contains(divided[t.Group.ID], t.ID)
}

// Defaults without statistics. defaultDistinct and defaultRange are PostgreSQL's, so that plans are similar.
const (
	defaultRows     = 1_000
	defaultDistinct = 200
	defaultRange    = 1.0 / 3
	defaultMatch    = 0.05 // LIKE and other functions
	// defaultSearch is for a condition that isSearch, if no sampled value passes it. Then it hardly finds more than one row in a hundred,
	// and lookups for these cost no more than a few scans. So this estimate errs towards them.
	defaultSearch = 0.0005
)

// An Estimator estimates the cardinality of operators. It is not safe for concurrent use.
type Estimator struct {
	ctx   context.Context //nolint:containedctx // of the statement that is being planned; may be nil
	input *OptimizerInput
	rows  map[Rel]float64
	// stats are the statistics of columns by their ID.
	stats []columnStats
}

// columnStats are the statistics of a column.
type columnStats struct {
	distinct     float64 // number of distinct values, 0 if unknown
	nulls        float64 // fraction of nulls
	distribution *catalog.Distribution
	mayBeHidden  bool // a policy may hide the values of the distribution
}

// NewEstimator returns an Estimator. k may be nil.
func NewEstimator(k *OptimizerInput) *Estimator {
	if k == nil {
		k = new(OptimizerInput)
	}
	return &Estimator{input: k, rows: map[Rel]float64{}}
}

// columnStats returns the statistics recorded for a column, or defaults.
func (e *Estimator) columnStats(id ID) columnStats {
	if int(id) < len(e.stats) && e.stats[id].distinct > 0 {
		return e.stats[id]
	}
	return columnStats{distinct: defaultDistinct}
}

// setStats records the statistics of a column, with at least one distinct value.
func (e *Estimator) setStats(id ID, f columnStats) {
	if int(id) >= len(e.stats) {
		e.stats = append(e.stats, make([]columnStats, int(id)+64-len(e.stats))...)
	}
	f.distinct = max(f.distinct, 1)
	e.stats[id] = f
}

// Rows returns the estimated number of rows of an operator. For a subquery or the right side of a lateral join
// it is the number for one outer row.
func (e *Estimator) Rows(r Rel) float64 {
	if n, ok := e.rows[r]; ok {
		return n
	}
	interrupt.Check(e.ctx)
	n := e.estimate(r)
	e.rows[r] = n
	return n
}

// estimate computes the cardinality of an operator's result, and records the statistics of the columns that
// it computes.
func (e *Estimator) estimate(r Rel) float64 {
	switch r := r.(type) {
	case *Scan:
		return e.rowsPerLookup(r, e.scan(r))
	case *Filter:
		in := e.Rows(r.Input)
		return max(in*e.conjunctionSelectivity(Conjuncts(r.Cond)), min(in, 1))
	case *Project:
		in := e.Rows(r.Input)
		if chunk, ok := r.Input.(*Chunk); ok && chunk.entries != nil { // it has the columns of the table, which keep their statistics
			return in
		}
		for _, c := range r.Columns {
			if c.Expr.Op != Column || c.Expr.ID != c.ID {
				e.setStats(c.ID, e.statsOf(c.Expr, in))
			}
		}
		return in
	case *Join:
		return e.join(r)
	case *Lookup:
		return e.lookup(r)
	case *Aggregate:
		return e.aggregate(r)
	case *Expand:
		return e.expand(r)
	case *Partial:
		return e.aggregate(&r.Aggregate)
	case *Final:
		return e.aggregate(&r.Aggregate)
	case *Gather:
		for _, in := range r.receivedBelow(r.Input) {
			e.rows[in] = e.Rows(r.Sent[in.N])
		}
		return e.Rows(r.Input)
	case *BloomBuild:
		return e.Rows(r.Input)
	case *Probe:
		return min(e.Rows(r.Input), max(r.rows, 1))
	case *BloomProbe:
		return e.Rows(r.Input) * r.Share
	case *Window:
		return e.window(r)
	case *ProjectSet:
		return e.Rows(r.Input) * e.projectSetFanout(r)
	case *Sort, *WithParams, *Pages, *While, *Fallback, *With, *LockRows:
		return e.Rows(r.Inputs()[0])
	case *Chunks:
		return e.Rows(r.Input) * e.Rows(r.Small) / r.rows
	case *Chunk:
		return r.rows
	case *Merge:
		return e.setOperation(&r.Set)
	case *Limit:
		return e.limit(r)
	case *Set:
		return e.setOperation(r)
	case *Recursive:
		return e.recursive(r)
	case *WorkingTable:
		return e.workingTable(r)
	case *Shared:
		return e.shared(r)
	case *SystemScan:
		return e.systemScan(r)
	case *Values:
		for _, id := range r.Columns {
			e.setStats(id, columnStats{distinct: float64(len(r.Rows))})
		}
		return float64(len(r.Rows))
	}
	return defaultRows
}

// window returns the rows of a window, and records the statistics of its functions. Ranks begin again in each partition.
func (e *Estimator) window(r *Window) float64 {
	in, partitions := e.Rows(r.Input), 1.0
	for _, by := range r.By {
		partitions = min(partitions*e.statsOf(by, in).distinct, max(in, 1))
	}
	for i := range r.Funcs {
		distinct := in
		if r.Funcs[i].isRanking() {
			distinct /= partitions
		}
		e.setStats(r.Funcs[i].ID, columnStats{distinct: distinct})
	}
	return in
}

// limit estimates the rows after OFFSET and LIMIT, as far as their values are known.
func (e *Estimator) limit(r *Limit) float64 {
	in := e.Rows(r.Input)
	for _, x := range []*Expr{r.Offset, r.Count} {
		if x == nil {
			continue
		}
		n := foldDeep(e.withParams(x))
		switch {
		case n.Op != Constant || n.Value.IsNull():
		case x == r.Offset:
			in = max(in-float64(n.Value.Int()), 0)
		default:
			in = min(in, float64(n.Value.Int()))
		}
	}
	return in
}

// setOperation returns the upper bound of the cardinality of UNION, INTERSECT or EXCEPT, and records the statistics of its
// columns.
func (e *Estimator) setOperation(r *Set) float64 {
	left, right := e.Rows(r.Left), e.Rows(r.Right)
	ls, rs := r.Left.Outputs(), r.Right.Outputs()
	for i, id := range r.Columns {
		e.setStats(id, columnStats{distinct: max(e.columnStats(ls[i]).distinct, e.columnStats(rs[i]).distinct)})
	}
	switch r.Kind {
	case Union:
		return left + right
	case Intersect:
		return min(left, right)
	}
	return left
}

// scan returns the number of rows of a table, and records the statistics of its columns.
func (e *Estimator) scan(r *Scan) float64 {
	s := e.input.Tables[r.Table.ID]
	if s == nil || len(s.Columns) > len(r.Columns) {
		for i, id := range r.Columns {
			if id != 0 && len(r.Table.Key) == 1 && r.Table.Key[0] == i {
				e.setStats(id, columnStats{distinct: defaultRows})
			}
		}
		return defaultRows
	}
	for i, id := range r.Columns[:len(s.Columns)] { // the others were added since
		if id != 0 {
			d := &s.Columns[i]
			e.setStats(id, columnStats{distinct: float64(d.Distinct), nulls: d.Nulls, distribution: d, mayBeHidden: r.Table.HasRowSecurity() || r.Table.Inheritance != nil})
		}
	}
	return float64(s.Rows)
}

// statsOf estimates the statistics of an expression that is computed for some rows.
func (e *Estimator) statsOf(x *Expr, rows float64) columnStats {
	switch x.Op {
	case Constant, Param, Now:
		return columnStats{distinct: 1}
	case Column:
		return e.columnStats(x.ID)
	case Cast, Assign, Negate:
		f := e.statsOf(x.Args[0], rows)
		f.distribution = nil // the distribution has unconverted values
		return f
	}
	n := 1.0
	for _, a := range x.Args {
		n *= e.statsOf(a, rows).distinct
	}
	if x.Op == Calculate && value.Op(x.N) == value.Mod {
		if divisor := e.withParams(x.Args[1]); divisor.Op == Constant && divisor.Kind().Integer() && !divisor.Value.IsNull() && divisor.Value.Int() != 0 {
			n = min(n, math.Abs(float64(divisor.Value.Int()))) // assumes that all operands have the same sign
		}
	}
	return columnStats{distinct: max(min(n, rows), 1)}
}

// aggregate estimates the number of groups, and records the statistics of the aggregates' columns.
//
// The estimate is the product of the grouping columns' distinct counts, at most the number of input rows.
func (e *Estimator) aggregate(r *Aggregate) float64 {
	in := e.Rows(r.Input)
	n := 1.0
	for _, id := range r.Group {
		n = min(n*e.columnStats(id).distinct, in)
	}
	if r.One {
		n = 1
	}
	if sets, ok := r.Input.(*Expand); ok {
		n = e.groupsOfSets(sets, r.Group)
	}
	for i := range r.Aggs {
		e.setStats(r.Aggs[i].ID, columnStats{distinct: n})
	}
	return n
}

// join estimates the cardinality of a join from the selectivity of its conditions.
func (e *Estimator) join(r *Join) float64 {
	left, right := e.Rows(r.Left), e.Rows(r.Right)
	var on []*Expr
	if r.On != nil {
		on = Conjuncts(r.On)
	}
	switch r.Kind {
	case Semi, Anti:
		// The fraction of values with a match is the ratio of the distinct values of both sides.
		matched, leftColumns := 1.0, OutputSet(r.Left)
		for _, c := range on {
			if a, b, ok := equalColumns(c); ok {
				if leftColumns.Has(b.ID) {
					a, b = b, a
				}
				matched *= min(1, min(e.columnStats(b.ID).distinct, right)/min(e.columnStats(a.ID).distinct, max(left, 1)))
			}
		}
		if right < 1 {
			matched = right
		}
		// The containment assumption often predicts that every row has a match. An estimate of no rows would make
		// everything above look free.
		if r.Kind == Anti {
			matched = max(1-matched, 0.1)
		}
		return left * matched
	}
	n := left * right
	if !r.Lateral {
		n *= max(e.joinSelectivity(on, left, right), e.keySelectivity(r.Left, r.Right, on), e.keySelectivity(r.Right, r.Left, on))
	}
	if r.Kind == Inner && !r.Lateral && slices.ContainsFunc(on, func(c *Expr) bool { return c.Op == Or }) {
		n = min(n/e.impliedSelectivity(on, r.Left, r.Right), left*right)
	}
	switch r.Kind {
	case Left:
		n = max(n, left)
	case Full:
		n = max(n, left, right)
	}
	return n
}

// impliedSelectivity returns the selectivity of the conditions that pushdown has derived from the ORs of a join for its sides. Their
// estimates include these, which would otherwise count twice.
func (e *Estimator) impliedSelectivity(on []*Expr, left, right Rel) float64 {
	selectivity := 1.0
	for _, implied := range impliedByDisjunction(on, OutputSet(left), OutputSet(right)) {
		if conds := Conjuncts(implied); hasFilter(left, conds[0]) || hasFilter(right, conds[0]) {
			selectivity *= e.conjunctionSelectivity(conds)
		}
	}
	return max(selectivity, minRange*minRange)
}

// hasFilter reports whether an operator or one below it tests a condition.
func hasFilter(r Rel, c *Expr) bool {
	f, ok := r.(*Filter)
	return ok && containsSame(Conjuncts(f.Cond), c) || slices.ContainsFunc(r.Inputs(), func(in Rel) bool { return hasFilter(in, c) })
}

// keySelectivity returns the selectivity of a join that fixes a whole composite key of a table, 0 for other
// joins. Key columns are rarely independent, so the product of their selectivities would be too small.
func (e *Estimator) keySelectivity(from, r Rel, on []*Expr) float64 {
	switch r := r.(type) {
	case *Scan:
		if len(r.Table.Key) > 1 && r.isUniqueOn(determinedColumns(OutputSet(from), on, newColumnSet(r.Columns)), false) {
			return 1 / max(e.Rows(r), 1)
		}
	case *Filter:
		return e.keySelectivity(from, r.Input, on)
	case *Join:
		return max(e.keySelectivity(from, r.Left, on), e.keySelectivity(from, r.Right, on))
	}
	return 0
}

// joinSelectivity returns the fraction of row pairs for which all join conditions are true.
func (e *Estimator) joinSelectivity(on []*Expr, left, right float64) float64 {
	selectivity := 1.0
	var rest []*Expr
	for _, c := range on {
		if c.Op == Compare && c.Test == Equal {
			a, b := e.statsOf(c.Args[0], left).distinct, e.statsOf(c.Args[1], right).distinct
			selectivity /= max(min(a, max(left, right)), min(b, max(left, right)), 1)
		} else {
			rest = append(rest, c)
		}
	}
	return selectivity * e.dampedSelectivity(rest, true)
}
