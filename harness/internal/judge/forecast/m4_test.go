package forecast

import (
	"encoding/csv"
	"flag"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var m4Dir = flag.String("m4", "", "`directory` with Hourly-train.csv and Hourly-test.csv of the M4 competition")

func readM4(t *testing.T, name string) (all [][]float64) {
	f, err := os.Open(filepath.Join(*m4Dir, name))
	require.NoError(t, err)
	defer f.Close()
	rows, err := csv.NewReader(f).ReadAll()
	require.NoError(t, err)
	for _, row := range rows[1:] {
		var values []float64
		for _, cell := range row[1:] {
			if v, err := strconv.ParseFloat(cell, 64); err == nil { // short series end with empty cells
				values = append(values, v)
			}
		}
		all = append(all, values)
	}
	return all
}

// The scores are those of the competition. They are relative to the error of "as yesterday" within the history.
//
//	go test ./harness/internal/judge/forecast -run M4 -v -m4 DIRECTORY
func TestM4Hourly(t *testing.T) {
	if *m4Dir == "" {
		t.Skip("needs -m4")
	}
	train, test := readM4(t, "Hourly-train.csv"), readM4(t, "Hourly-test.csv")
	var mase, naive, msis, inside, held, checked float64
	for s, values := range train {
		f, err := New(&Grid{Step: time.Hour, Values: values}, len(test[s]))
		require.NoError(t, err)
		scale := 0.0
		for i := 24; i < len(values); i++ {
			scale += math.Abs(values[i]-values[i-24]) / float64(len(values)-24)
		}
		share := 1 / float64(len(train)*len(test[s]))
		for i, v := range test[s] {
			outside := max(f.Low[i]-v, v-f.High[i], 0)
			naive += share * math.Abs(v-values[len(values)-24+i%24]) / scale
			mase += share * math.Abs(v-f.Values[i]) / scale
			if msis += share * (f.High[i] - f.Low[i] + 2/(1-Confidence)*outside) / scale; outside == 0 {
				inside += share
			}
		}
		held, checked = held+float64(f.Held), checked+float64(f.Checked)
	}
	t.Logf("%d series: MASE %.3f (as yesterday: %.3f), MSIS %.2f, %.1f %% inside the interval; the forecasts claim %.1f %% of their past", len(train), mase, naive, msis, 100*inside, 100*held/checked)
	require.LessOrEqual(t, mase, 0.79)
	require.LessOrEqual(t, msis, 6.2)
	require.InDelta(t, Confidence, inside, 0.02)
}
