package consensus_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// byMode returns the size of a random test: quick, or full in the standard mode.
func byMode[T any](quick, full T) T {
	if harness.CurrentMode() == harness.ModeStandard {
		return full
	}
	return quick
}
