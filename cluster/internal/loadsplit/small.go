package loadsplit

import (
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
)

const (
	// coldWindows is for how long a shard must be cold before it is merged for its size.
	coldWindows = 6
	// mergedEighths bounds a merged shard, in eighths of the size limit. A shard splits from six eighths on, and reported sizes can be 15 %
	// too low. So neither the result of a merge splits, nor do the results of a split merge, unless their data changes.
	mergedEighths = 5
	// A shard of up to 1/emptyDivisor of the size limit may be merged at any rate of reads: scans for the first row of a queue keep passing
	// through the shards that it has left. If the load needs the boundary, a Trial brings it back, and then the Journal keeps it.
	emptyDivisor = 64
)

// IsCold reports whether a shard has too little load to stay for it. The rate is that of mergeIdle.
func (o Options) IsCold(sh Shard) bool { return sh.Rate < o.Rate/40 }

// MaxColdEntries returns by how many entries per window the log of a shard that is only read may grow. Leases take a few.
func (o Options) MaxColdEntries() uint64 { return 2 + uint64(o.Rate/200*o.Window.Seconds()) }

// SmallShards finds the neighbours that are worth merging for their size, whatever has divided them. The zero value has observed nothing.
type SmallShards struct {
	cold map[meta.ShardID]int // consecutive windows
}

// A Pair is two consecutive shards. There may be keys without a shard between them.
type Pair struct{ Left, Right Shard }

// Step ends a window, and returns the pairs that are small enough for a size limit, in order. Each of their shards is cold or tiny: the
// caller must omit the tiny ones that are written. Step leaves the boundaries of the Journal to the Machine.
func (s *SmallShards) Step(options Options, j *Journal, o *Observation, limitBytes int64) (pairs []Pair) {
	cold := make(map[meta.ShardID]int, len(o.Shards))
	for i, right := range o.Shards {
		// Without a leader's report, no load and no size mean nothing.
		if right.Leader != 0 && (options.IsCold(right) || right.Bytes <= limitBytes/emptyDivisor) {
			cold[right.ID] = s.cold[right.ID] + 1
		}
		if i == 0 {
			continue
		}
		left := o.Shards[i-1]
		isSettled := min(cold[left.ID], cold[right.ID]) >= coldWindows && !left.Moving && !right.Moving
		if isSettled && fits(left.Bytes+right.Bytes, limitBytes) && !slices.Contains(j.Keys, right.Span.Start) {
			pairs = append(pairs, Pair{left, right})
		}
	}
	s.cold = cold
	return pairs
}

func fits(bytes, limitBytes int64) bool { return bytes <= limitBytes/8*mergedEighths }

// Pack returns those of the ordered pairs that can all be merged, from the left, without a result that is too large.
func Pack(pairs []Pair, limitBytes int64) (packed []Pair) {
	var bytes int64 // of the shard that the last packed pair ends in
	for _, p := range pairs {
		if len(packed) == 0 || packed[len(packed)-1].Right.ID != p.Left.ID {
			bytes = p.Left.Bytes
		}
		bytes += p.Right.Bytes
		if fits(bytes, limitBytes) {
			packed = append(packed, p)
		}
	}
	return packed
}
