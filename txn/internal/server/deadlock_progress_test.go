package server

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRequestThatKeepsAdvancingStillProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var debt probeDebt
		var q queueProgress
		probes := 0
		for ahead := 50; ahead > 0; ahead-- {
			for range 1000 {
				debt.addQuestion()
			}
			if q.isProbeDue(ahead, &debt) {
				probes++
			}
			time.Sleep(500 * time.Millisecond) // virtual time, until the next holder leaves
		}
		require.Equal(t, 2, probes)
	})
}
