package forecast

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func read(t *testing.T, text string, o Options) (*Grid, error) {
	path := filepath.Join(t.TempDir(), "history")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	all, err := Read(path)
	if err != nil {
		return nil, err
	}
	return Regular(all, o)
}

func TestSeveralSeriesNeedAChoice(t *testing.T) {
	const long = "time,host,tps\n2026-05-04,db1,1\n2026-05-04,db2,20\n2026-05-05,db1,3\n2026-05-05,db2,40\n"
	_, err := read(t, long, Options{})
	require.ErrorIs(t, err, ErrAmbiguous)
	for choice, want := range map[string][]float64{"sum": {21, 43}, "db2": {20, 40}} {
		g, err := read(t, long, Options{Select: choice})
		require.NoError(t, err)
		require.Equal(t, want, g.Values)
	}
}

// Two nodes count statements, and one restarts. The daily peaks of their sum show neither the restart nor the incomplete last day.
func TestCountersOfTwoNodes(t *testing.T) {
	var series []string
	for node := range 2 {
		var values []string
		for hour, count := 0, 0; hour < 3*24+5; hour++ {
			if node == 1 && hour == 30 {
				count = 0
			}
			values = append(values, fmt.Sprintf(`[%d,"%d"]`, 1777852800+3600*hour, count))
			count += 3600 * (hour%24 + 100*(hour/24))
		}
		series = append(series, fmt.Sprintf(`{"metric":{"__name__":"x_total","instance":"db%d"},"values":[%s]}`, node, strings.Join(values, ",")))
	}
	text := "[" + strings.Join(series, ",") + "]"
	g, err := read(t, text, Options{Select: "sum", MinStep: Day})
	require.NoError(t, err)
	require.Equal(t, []float64{46, 246, 446}, g.Values)
	require.Equal(t, 1, g.Restarts)

	g, err = read(t, text, Options{Select: "db1"})
	require.NoError(t, err)
	require.Equal(t, time.Hour, g.Step)
	require.True(t, math.IsNaN(g.Values[29]))
}
