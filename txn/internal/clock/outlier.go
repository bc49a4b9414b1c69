package clock

import (
	"cmp"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
)

// A clockOffset is how far the clock of a peer is ahead of this node's. Node 0 is this node.
type clockOffset struct {
	node  uint64
	ahead time.Duration
}

// minOutlierOffset is the distance from the median from which a clock, and not chance, causes waits.
const minOutlierOffset = 2 * time.Millisecond

// findOutlier returns the peer whose clock is farthest from the median. It returns 0 if that is this node's clock, or if all are close.
func findOutlier(peers []clockOffset) uint64 {
	all := append(peers, clockOffset{}) //nolint:gocritic // the caller is done with peers
	slices.SortFunc(all, func(a, b clockOffset) int { return cmp.Compare(a.ahead, b.ahead) })
	first, median, last := all[0], all[len(all)/2].ahead, all[len(all)-1]
	switch behind, ahead := median-first.ahead, last.ahead-median; {
	case max(behind, ahead) < minOutlierOffset:
		return 0
	case behind > ahead:
		return first.node
	}
	return last.node
}

// endWait ends a wait for a timestamp to pass, which the node with the odd clock has caused.
func (k *Monitor) endWait(wait account.Wait) {
	if node := k.outlier.Load(); node != 0 {
		wait.EndAt(account.Clock, node)
	} else {
		wait.End(account.Clock)
	}
}
