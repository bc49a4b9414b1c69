package plan

import (
	"slices"
	"strings"
)

// JoinOptions controls how distributed joins are executed. It does not affect results. The zero value chooses the
// cheapest method.
type JoinOptions struct {
	Strategy Strategy
	// Unsifted disables runtime Bloom filters: see BloomBuild.
	Unsifted bool
	// Local is true if all rows are on the node that runs the query. Broadcast rows are then passed in memory,
	// and all fragments share one hash table.
	Local bool
}

// A Strategy restricts the methods for distributed joins.
type Strategy byte

// The strategies. All but Cheapest prefer a co-located join to their own method. If neither is possible, both sides are
// gathered.
const (
	Cheapest    Strategy = iota
	Gathered             // send both sides to the node that runs the query
	Broadcast            // send one side to all buckets of the other
	Repartition          // partition the rows by the join key
)

var strategies = []string{"auto", "gather", "broadcast", "repartition"}

func (s Strategy) String() string { return strategies[s] }

// ParseStrategy parses the name of a strategy. It returns false if there is none.
func ParseStrategy(text string) (Strategy, bool) {
	i := slices.Index(strategies, strings.ToLower(text))
	return Strategy(max(i, 0)), i >= 0
}
