package query

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlySessionsWithoutPausesYield(t *testing.T) {
	for pause, want := range map[time.Duration]int{time.Microsecond: 33, 50 * time.Microsecond: 0} {
		var turn cpuTurn
		now, yields := time.UnixMicro(60_000), 0
		for range 100 {
			if turn.isOver(now) {
				yields++
			}
			now = now.Add(200 * time.Microsecond)
			turn.noteEnd(now)
			now = now.Add(pause)
		}
		require.Equal(t, want, yields, "with pauses of %v", pause)
	}
}
