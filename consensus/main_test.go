package consensus_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

func TestMain(m *testing.M) {
	slowtest.HoldBallast()
	harness.Main(m)
}

// isBrief reports whether random tests have their smallest size: in short tests, and with the race detector.
func isBrief() bool {
	return (testing.Short() || raceEnabled) && harness.CurrentMode() != harness.ModeStandard
}

// sized returns the size of a random test: brief, usual, or full in the standard mode.
func sized[T any](brief, usual, full T) T {
	switch {
	case harness.CurrentMode() == harness.ModeStandard:
		return full
	case isBrief():
		return brief
	}
	return usual
}
