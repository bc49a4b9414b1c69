package consensus_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
)

// Loops that start at any time wake together, and one that woke just before a pulse does not wake for it again.
func TestUntilPulse(t *testing.T) {
	const interval = 80 * time.Millisecond
	for after, want := range map[time.Duration]time.Duration{
		0:                           interval,
		time.Millisecond:            interval - time.Millisecond,
		interval / 2:                interval / 2,
		interval - time.Millisecond: interval + time.Millisecond,
	} {
		synctest.Test(t, func(t *testing.T) { // its clock starts at a multiple of the interval
			time.Sleep(after) // virtual time
			require.Equal(t, want, consensus.UntilPulse(interval), "%v after a pulse", after)
		})
	}
}
