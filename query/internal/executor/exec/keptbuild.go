package exec

import (
	"bytes"

	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
)

// A broadcast join sends the same rows to each bucket, and a reference table the same rows with each statement. So a join keeps the
// build side of its last run, and uses it again if it receives the same bytes.

// maxKeptInputBytes bounds the encoded rows whose build side is kept.
const maxKeptInputBytes = 256 << 10

// isColumnKey reports whether a key of the build side is a column, and so does not depend on parameters.
func isColumnKey(k joinKey) bool { return k.right.Op == plan.Column || integralColumn(k.right) != nil }

// keepableInput returns the encoded rows that alone determine the build side. It returns nil if there are none, if they are too many,
// or if a report must count them.
func (b *hashJoin) keepableInput() []byte {
	in := b.r.input
	if b.inputIndex < 0 || !b.columnKeys || b.grace.leftStream != nil || in.local != nil || in.Report != nil ||
		b.inputIndex >= len(in.received) || len(in.received[b.inputIndex]) > shortcut.KeptBuild.LimitBytes(maxKeptInputBytes) {
		return nil
	}
	return in.received[b.inputIndex]
}

// useKeptBuild uses the build side of the last run, and sets its min/max filters. It returns false if that is of other rows, or does
// not fit in memory.
func (b *hashJoin) useKeptBuild() bool {
	if b.spareTable == nil || len(b.builtFrom) == 0 || !shortcut.KeptBuild.Take(bytes.Equal(b.builtFrom, b.keepableInput())) {
		return false
	}
	if b.table = b.spareTable; !b.tryGrowTo(b.bytes()) {
		b.table = nil
		return false
	}
	b.spareTable = nil
	b.setFilters()
	return true
}
