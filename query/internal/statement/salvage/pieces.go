package salvage

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// final is the closed timestamp of a replica that has every committed entry of its group.
const final = hlc.Max

// A piece is a span, and the replica from which it is read.
type piece struct {
	meta.Span
	store    *mvcc.Store   // nil if no directory has the span
	closed   hlc.Timestamp // up to which it has every write, as a version or an intent
	complete hlc.Timestamp // up to which it has every commit
}

// isLost reports whether the piece is missing, or too far behind to be read together with those that have a GC threshold.
func (p *piece) isLost(threshold hlc.Timestamp) bool {
	return p.complete == 0 || p.complete < threshold
}

// pieces are sorted and disjoint.
type pieces []piece

// stored iterates over the pieces that some directory has.
func (list pieces) stored(yield func(*piece) bool) {
	for i := range list {
		if list[i].store != nil && !yield(&list[i]) {
			return
		}
	}
}

// at returns the piece with a key, or one without a store.
func (list pieces) at(key string) *piece {
	i := sort.Search(len(list), func(i int) bool { return list[i].Start > key })
	if i == 0 || !list[i-1].Contains(key) {
		return new(piece)
	}
	return &list[i-1]
}

// piecesOf returns the keys of the cluster's shards, each from its latest replica.
func piecesOf(survivors []*survivor) (list pieces) {
	view := slices.MaxFunc(survivors, func(a, b *survivor) int { return cmp.Compare(a.view.Index, b.view.Index) }).view
	var closedSpans []mvcc.ClosedSpan // the latest replica has the committed entries of all others, so their spans hold for it too
	for _, s := range survivors {
		closedSpans = append(closedSpans, s.closed...)
	}
	for _, r := range latestReplicas(survivors) {
		var members []meta.Member
		if sh, ok := view.Shard(r.Shard); ok {
			members = sh.Members
		}
		closed := max(r.store.State().Closed, mvcc.ClosedUpTo(closedSpans, &r.Header, r.store.Applied()))
		if isFinal(r, members, survivors) {
			closed = final
		}
		list = claim(list, piece{Span: r.Span, store: r.store, closed: closed, complete: closed})
	}
	for _, sh := range view.Shards() {
		if sh.ID != meta.MetaShard {
			list = claim(list, piece{Span: sh.Span})
		}
	}
	return list
}

// latestReplicas returns the latest replica of each shard. Of two with a common key the later comes first: splits and merges raise the
// generation.
func latestReplicas(survivors []*survivor) []*replica {
	latest := map[meta.ShardID]*replica{}
	for _, s := range survivors {
		for id, r := range s.replicas {
			if r.Generation > 0 && (latest[id] == nil || compareLogs(r, latest[id]) > 0) {
				latest[id] = r
			}
		}
	}
	// A deposed leader can have a split that was never committed. The shard that its replay has made never existed.
	var uncommitted []meta.ShardID
	for _, s := range survivors {
		for id, r := range s.replicas {
			if parent := s.replicas[r.Parent]; parent != nil && r.Born > 0 && parent.Generation >= r.Born && latest[r.Parent].Generation < r.Born {
				uncommitted = append(uncommitted, id)
			}
		}
	}
	for _, id := range uncommitted {
		delete(latest, id)
	}
	return slices.SortedStableFunc(maps.Values(latest), func(a, b *replica) int {
		return cmp.Or(cmp.Compare(b.Generation, a.Generation), cmp.Compare(a.Shard, b.Shard))
	})
}

// compareLogs orders two replicas of a shard as Raft's elections do. The lease stands for the term: a leader writes no row before it.
func compareLogs(a, b *replica) int {
	return cmp.Or(cmp.Compare(a.lease, b.lease), cmp.Compare(a.Generation, b.Generation), cmp.Compare(a.applied, b.applied))
}

// isFinal reports whether the latest replica of a shard has all commits of its span: each quorum has a survivor. members are those that the
// meta group knows. They count too, because the replica's last configuration may be uncommitted.
func isFinal(latest *replica, members []meta.Member, survivors []*survivor) bool {
	hasSurvived := func(voter meta.Member) bool {
		i := slices.IndexFunc(survivors, func(s *survivor) bool { return s.node == voter.Node })
		if i < 0 {
			return false
		}
		if r := survivors[i].replicas[latest.Shard]; r != nil {
			return !r.isBehind
		}
		// A member without a replica has acknowledged nothing, unless it was removed since.
		return slices.ContainsFunc(members, func(m meta.Member) bool { return m.Member == voter.Member })
	}
	absentAreQuorum := func(voters []meta.Member) bool {
		return 2*len(slices.DeleteFunc(slices.Clone(voters), hasSurvived)) > len(voters)
	}
	var voters []meta.Member
	for _, m := range members {
		if !m.Learner {
			voters = append(voters, m)
		}
	}
	isMerged := latest.Frozen != 0 && len(members) == 0 // its keys live on in another group
	return !isMerged && !latest.isBehind && !absentAreQuorum(latest.voters) && !absentAreQuorum(voters)
}

// claim adds the parts of p that a sorted list does not cover yet.
func claim(list []piece, p piece) []piece {
	var parts []piece
	rest, isCovered := p, false
	for _, taken := range list {
		if !taken.Overlaps(rest.Span) {
			continue
		}
		if rest.Start < taken.Start {
			parts = append(parts, rest)
			parts[len(parts)-1].End = taken.Start
		}
		if isCovered = taken.End == "" || rest.End != "" && taken.End >= rest.End; isCovered {
			break
		}
		rest.Start = taken.End
	}
	if !isCovered {
		parts = append(parts, rest)
	}
	list = append(list, parts...)
	slices.SortFunc(list, func(a, b piece) int { return strings.Compare(a.Start, b.Start) })
	return list
}
