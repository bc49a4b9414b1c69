package saga

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A run that waits may still have a record to store when its orchestrator closes.
func TestClosingRunTakesOnlyAFreeSlot(t *testing.T) {
	for range 64 { // select chooses at random between a free slot and the stop
		o := &Orchestrator{stop: make(chan struct{}), slots: make(chan struct{}, 1), waiting: make(chan struct{}, 2)}
		close(o.stop)
		o.waiting <- struct{}{}
		o.waiting <- struct{}{}
		require.True(t, (&run{o: o, waits: true}).acquireSlot())
		require.False(t, (&run{o: o, waits: true}).acquireSlot())
		require.Len(t, o.waiting, 1)
	}
}
