package plan

import "math"

// The cost model. The unit is the cost of one row that passes through a join. The search for the join order and
// the choice of each join's method share it.
const (
	costBuild     = 2     // insert a row of the build side into a hash table
	costMove      = 3     // send a row to another node
	costPartition = 1     // hash a row to find its target bucket
	costLookup    = 100   // look up the matches of a row by key
	costRead      = 0.2   // read a row of a table
	costKeyRange  = 2     // read a row in a range of keys, which is not stored by column
	costWait      = 1_000 // a round trip to other nodes
	costSort      = 0.2   // compare two rows
	costPairTest  = 0.5   // test a pair of rows in a nested loop
)

// A JoinMethod is how a distributed join brings the matching rows of its two sides together.
type JoinMethod byte

// The methods. The right side is the build side.
const (
	anyMethod      JoinMethod = iota
	Colocated                 // matching rows are in the same bucket already
	GatherBoth                // both sides are sent to the node that runs the query
	BroadcastRight            // the right side is sent to all buckets of the left side
	BroadcastLeft
	RouteRight // each row of the right side is sent to the bucket of the left side that has its matches
	RouteLeft
	RepartitionBoth // rows of both sides are sent to the bucket given by the hash of the join key
	LookupRight     // matches in the right side are looked up by key for each row of the left side
	LookupLeft
)

func (w JoinMethod) String() string {
	return [...]string{
		"", "co-located", "gather", "broadcast right", "broadcast left", "route right", "route left", "repartition", "lookup right", "lookup left",
	}[w]
}

// MarshalText implements encoding.TextMarshaler.
func (w JoinMethod) MarshalText() ([]byte, error) { return []byte(w.String()), nil }

// An Alternative is a way to execute a join, with the estimated cost of the join and of all operators below it.
type Alternative struct {
	Way  JoinMethod `json:"way"`
	Cost float64    `json:"cost"`
}

// A joinCostSide has the estimates for one side of a join on which the cost depends.
type joinCostSide struct {
	rows float64
	// buckets is the number of buckets that the rows are partitioned over, 0 if they are in one place.
	buckets float64
	cost    float64 // of producing the rows
}

// movedRows returns how many rows are sent if the side is gathered: all, unless they are in one place already.
func (s *joinCostSide) movedRows() float64 {
	if s.buckets == 0 {
		return 0
	}
	return s.rows
}

// joinCosts has the estimates for both sides of a join and for its result.
type joinCosts struct {
	left, right joinCostSide
	result      float64 // rows
	local       bool    // see JoinOptions.Local
	allPairs    bool    // see TestsAllPairs
}

// cost returns the cost of a join by a method other than a lookup. It does not include sending the result.
//
// The cost approximates elapsed time. So work that the buckets share is divided by their number, but every row that is
// sent counts in full.
func (j *joinCosts) cost(w JoinMethod) float64 {
	l, r := &j.left, &j.right
	probe, build, below := l.rows, costBuild*r.rows, l.cost+r.cost
	if j.allPairs {
		below += costPairTest * l.rows * r.rows
	}
	var moved, partitioned, work float64
	if j.local && (w == BroadcastRight || w == BroadcastLeft) {
		return below + j.localBroadcastCost(w)
	}
	switch w {
	case Colocated:
		work = (probe + build + j.result) / l.buckets
	case BroadcastRight: // each bucket builds its own hash table
		moved, work = r.movedRows()+r.rows*l.buckets, build+(probe+j.result)/l.buckets
	case BroadcastLeft:
		moved, work = l.movedRows()+l.rows*r.buckets, probe+(build+j.result)/r.buckets
	case RouteRight:
		moved, partitioned, work = r.movedRows()+r.rows, r.rows, (probe+build+j.result)/l.buckets
	case RouteLeft:
		moved, partitioned, work = l.movedRows()+l.rows, l.rows, (probe+build+j.result)/r.buckets
	case RepartitionBoth:
		partitioned = l.rows + r.rows
		moved, work = l.movedRows()+r.movedRows()+partitioned, (probe+build+j.result)/j.larger().buckets
	default:
		moved, work = l.movedRows()+r.movedRows(), probe+build+j.result
	}
	return below + costMove*moved + costPartition*partitioned + work
}

// localBroadcastCost returns the cost of a broadcast on a single node. If the build side is broadcast, all
// fragments probe one shared hash table. If the probe side is broadcast, each fragment builds a hash table of
// its part.
func (j *joinCosts) localBroadcastCost(w JoinMethod) float64 {
	l, r := &j.left, &j.right
	if w == BroadcastRight {
		return costMove*r.movedRows() + costBuild*r.rows + (l.rows+j.result)/min(l.buckets, localWorkers)
	}
	return costMove*l.movedRows() + (l.rows*r.buckets+costBuild*r.rows+j.result)/min(r.buckets, localWorkers)
}

// localWorkers is the assumed number of fragments that a node runs in parallel. It is a constant so that plans
// do not depend on the number of cores.
const localWorkers = 4

// larger returns the side with more rows among those in several buckets, nil if there is none.
func (j *joinCosts) larger() *joinCostSide {
	l, r := &j.left, &j.right
	if l.buckets > 1 && (r.buckets <= 1 || l.rows >= r.rows) {
		return l
	}
	if r.buckets > 1 {
		return r
	}
	return nil
}

// lookupCost returns the cost of a lookup join that looks up the matches of each row of outer in a table with the given
// number of buckets. Each lookup searches bucketsPerLookup buckets, and pairs rows match in total. The result is sent to the node
// that runs the query.
func lookupCost(outer joinCostSide, pairs, bucketsPerLookup, buckets float64) float64 {
	lookups := outer.rows * bucketsPerLookup
	work := costLookup*lookups/max(min(lookups, buckets), 1) + pairs
	return outer.cost + costMove*(outer.movedRows()+lookups+pairs) + work + costWait*math.Floor(outer.rows/lookupRows)
}

// lookupRows is about how many rows package exec looks up in one batch.
const lookupRows = 1_000

// PairedLookupRows is the size of a batch if the join TestsAllPairs, which takes time in proportion to it for each row that is found.
const PairedLookupRows = 64

// sortCost returns the cost of sorting rows. If limit is not 0, only the first limit rows are kept.
func sortCost(rows, limit float64) float64 {
	if limit > 0 {
		limit = min(limit, rows)
	} else {
		limit = rows
	}
	return costSort * rows * math.Log2(max(limit, 2))
}

// readCost returns the cost of reading a table. If a filter fixes the key, only the matching rows are read. If it fixes
// a prefix, all rows with that prefix are read, unless an index serves. Otherwise all buckets are scanned in parallel.
func readCost(r Rel, s *Scan, rows func(Rel) float64) float64 {
	if f, ok := r.(*Filter); ok && isKeyLookup(f, nil) {
		conds := Conjuncts(f.Cond)
		if used := s.rangesOf(s.Table.Key, conds).Conds; len(used) > 0 && !isUniqueLookup(f) && !s.hasIndexFor(conds) {
			return costKeyRange * rows(addFilter(s, used))
		}
		return costRead * rows(r)
	}
	return costRead * rows(s) / float64(max(s.Table.Group.Buckets, 1))
}
