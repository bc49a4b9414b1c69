package validate

import (
	"html"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/baseline"
)

// The fake model has an efficiency of 90.9 % from 5 nodes on.
func TestModelStatesItsErrorAgainstProcesses(t *testing.T) {
	const noSize = "not checked against processes, because they share no valid size above 3 nodes"
	for name, c := range map[string]struct {
		mode      string
		transfers map[string]string // the efficiency of the processes by size
		sizes     []int
		says      string
	}{
		"too optimistic": {
			"standard", map[string]string{"3": "0.2", "6": "0.95", "12": "0.2", "50": "0.6"}, []int{6, 50},
			"on 6, 50 processes, its largest error is +30.9 points: 90.9 % with 50 nodes, where the processes have 60.0 %",
		},
		"too pessimistic": {
			"standard", map[string]string{"6": "1.1", "50": "0.8"}, []int{6, 50},
			"on 6, 50 processes, its largest error is -19.1 points: 90.9 % with 6 nodes, where the processes have 110.0 %",
		},
		"an invalid size": {"standard", map[string]string{"6": "0.9", "50": "1 invalid 0.1"}, []int{6}, "on 6 processes, its largest error is +0.9 points"},
		"quick":           {"quick", map[string]string{"12": "0.9"}, []int{12}, "on 12 processes, its largest error is +0.9 points"},
		"only 3 nodes":    {"quick", map[string]string{"12": "1 invalid 0.9"}, nil, noSize},
		"no scale-out":    {"stress", nil, nil, "not checked against processes, because their scaling was not measured"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFakeCluster()
			f.scaleOut = map[string]string{}
			for nodes, efficiency := range c.transfers {
				f.scaleOut[ScaleOutCase{Tables: HashedTables, Mix: Transfers}.Name(nodes)] = efficiency + " efficiency 0 node-loss 0 load-cv"
			}
			o, rows := f.validate(t, "--mode", c.mode)
			x := rows[linearEntry]
			require.Equal(t, baseline.Pass, x.Verdict, "the processes have rows of their own")
			require.Contains(t, x.Note, c.says)
			require.Contains(t, strings.Join(strings.Fields(o.stdout), " "), "note: scaling: "+x.Note)
			require.Contains(t, html.UnescapeString(o.file(t, pageFile)), x.Note)
			if c.sizes == nil {
				require.Nil(t, x.ModelError)
				return
			}
			require.Equal(t, c.sizes, x.ModelError.Sizes)
			require.InDelta(t, 0.909, x.ModelError.Model, 0.001)
		})
	}
}

func TestUnjudgedSizeOfTheModelDecidesNoRow(t *testing.T) {
	m := &fakeMachine{processes: newFakeCluster().measure, values: func(name string) string {
		return map[string]string{studyName(12): "15000 ops/s 0.5 load-cv"}[name]
	}}
	o := m.validate(t.Context(), t, "--mode", "quick")
	require.Empty(t, o.verdicts(t))
	rows := o.record(t).Rows
	i := slices.IndexFunc(rows, func(x *row) bool { return x.Baseline == linearEntry })
	require.Equal(t, &modelError{Sizes: []int{12}, Nodes: 12, Model: 0.5, Processes: 1.5}, rows[i].ModelError)
}
