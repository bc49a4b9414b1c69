package exec

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
)

// A fragment for each bucket pays for itself when it saves sending rows, or has enough of them to run in parallel. For a few rows on
// this node it only multiplies the cost of the statement by the number of buckets. So such a fragment runs once, here.

// A LocalSource is a Source that can tell which rows are on this node.
type LocalSource interface {
	// ReadsDirectly reports whether single rows with keys from first to last are read without a request and without a lock.
	ReadsDirectly(first, last string) bool
	// Prefetch reads sorted, disjoint spans in one step, for later calls of Open. It returns false if they are elsewhere or have
	// more than limit rows. keys is nil, or all keys in the spans that can have a row, in order.
	Prefetch(ctx context.Context, spans []meta.Span, keys []string, limit int) (bool, error)
}

// A rangeLocker is a LocalSource whose Prefetch may also read given keys on other nodes, because it has to lock them.
type rangeLocker interface{ LocksRange(first, last string) bool }

func locksRange(source Source, list []span) bool {
	locker, ok := source.(rangeLocker)
	return ok && locker.LocksRange(list[0].start, list[len(list)-1].end)
}

const (
	// maxLocalRows is up to how many rows one run on this node is faster than fragments.
	maxLocalRows = 512
	// prefetchPause is how many runs of a program go without Prefetch after that has failed, which wastes its time.
	prefetchPause = 64
)

// readsFewLocalRows reports whether the fragment should run once on this node, because the sorted spans of its driving scan have
// few rows, all of them here. It may read these.
func (g *gatherIter) readsFewLocalRows(list []span, points int, dense intRange) (bool, error) {
	source, ok := g.input.Source.(LocalSource)
	if !ok || g.input.Report != nil || len(list) == 0 || len(list) > shortcut.LocalGather.Limit(maxLocalRows) || len(g.Sent) > 0 || g.access.search != nil {
		return false, nil
	}
	if (len(g.tables) > 1 && !g.looksUp) || !shortcut.LocalGather.On() {
		return false, nil
	}
	if points > 0 || len(g.tables) > 1 {
		locking, ok := source.(lockingSource)
		if ok && slices.ContainsFunc(g.scans, func(s compiledScan) bool { return locking.LocksScan(s.scan) }) { // each row would be a request
			return false, nil
		}
		if !source.ReadsDirectly(g.bucketCall(list[0].bucket).Start, g.bucketCall(list[len(list)-1].bucket).End) {
			return false, nil
		}
	}
	if points == len(list) {
		return true, nil
	}
	if !g.access.isNarrow() && g.input.points == nil || g.access.stopsEarly && (len(list) == 1 || g.access.table.Index != 0 && g.access.Fixed == 0) {
		return false, nil
	}
	if g.pause.Load() > 0 && dense.count == 0 {
		g.pause.Add(-1)
		return false, nil
	}
	spans := make([]meta.Span, len(list))
	for i, s := range list {
		spans[i] = meta.Span{Start: s.start, End: s.end}
	}
	done, err := source.Prefetch(g.r.ctx, spans, dense.rowKeys(g.access.table), shortcut.LocalGather.Limit(maxLocalRows))
	if !done {
		g.pause.Store(int32(shortcut.LocalGather.Limit(prefetchPause)))
	}
	return done, err
}

// isNarrow reports whether the condition restricts the first column of the key, so that the spans are not whole buckets.
func (a *accessPath) isNarrow() bool {
	return slices.ContainsFunc(a.Values, func(e *plan.Expr) bool { return !plan.IsNullConstant(e) }) || a.Fixed > 0
}

// onlyLooksUp reports whether a fragment reads all tables but one by their whole key, and so no more rows of them than of that one.
func onlyLooksUp(r plan.Rel) bool {
	driving, _ := drivingScan(r)
	var check func(r plan.Rel) bool
	check = func(r plan.Rel) bool {
		if s, ok := r.(*plan.Scan); ok {
			return s == driving || s.Given == len(s.Table.Key)
		}
		return !slices.ContainsFunc(r.Inputs(), func(in plan.Rel) bool { return !check(in) })
	}
	return check(r)
}
