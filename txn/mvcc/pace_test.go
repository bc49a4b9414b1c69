package mvcc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A compaction yields while processors are contended. It runs at full speed otherwise, or when it
// has fallen behind.
func TestCompactionsYield(t *testing.T) {
	for _, c := range []struct{ contended, behind, yields bool }{{false, false, false}, {true, false, true}, {true, true, false}} {
		now, rested := time.Unix(1, 0), time.Duration(0)
		p := &pacer{
			contended: func() bool { return c.contended }, behind: func() bool { return c.behind },
			now:   func() time.Time { return now },
			sleep: func(d time.Duration) { now, rested = now.Add(d), rested+d },
		}
		const writes, each = 10_000, 100 * time.Microsecond
		for range writes {
			now = now.Add(each)
			p.pauseIfDue()
		}
		if c.yields {
			require.InDelta(t, pacePause, rested.Seconds()/(writes*each).Seconds(), 0.1)
		} else {
			require.Zero(t, rested)
		}
	}
}
