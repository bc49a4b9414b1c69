package statmix

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSinceHasOnlyTheNewCalls(t *testing.T) {
	earlier := []Statement{{Query: "idle", Calls: 5}, {Query: "reset", Calls: 90}, {Query: "busy", Calls: 10, Milliseconds: 900}}
	later := []Statement{{Query: "busy", Calls: 25, Milliseconds: 901}, {Query: "busy", Calls: 5, Milliseconds: 1}, {Query: "idle", Calls: 5}, {Query: "new", Calls: 1}, {Query: "reset", Calls: 2}}
	require.Equal(t, []Statement{{Query: "busy", Calls: 20, Milliseconds: 2}, {Query: "new", Calls: 1}, {Query: "reset", Calls: 2}}, Since(earlier, later))
}
