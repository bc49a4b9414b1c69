package results

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A change overrides the parameter that was set, the key in the name, or the number of
// processors.
func TestAgainWithChanges(t *testing.T) {
	row := &Row{Package: module + "/txn", Name: "X/theta=0.9/clients=8", Mode: "quick", Procs: 2, Samples: []*Sample{{Given: []Key{{"clients", "8"}, {"size", "64"}}}}}
	require.Equal(t, "PHANTOM_SIZE=64 PHANTOM_CLIENTS=4 GOGC=400 go test -run='^$' -bench='^BenchmarkX$/^theta=0$/^clients=4$' -cpu=1 ./txn",
		row.RerunCommand("", Key{"clients", "4"}, Key{"theta", "0"}, Key{"cpu", "1"}, Key{"GOGC", "400"}).String())
}
