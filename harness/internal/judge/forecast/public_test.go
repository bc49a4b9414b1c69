package forecast

import (
	"flag"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

var publicDir = flag.String("public", "", "`directory` with data of numenta/NAB and examples of facebook/prophet")

// A tailScore describes the forecasts of held-out tails.
type tailScore struct {
	exceeded int
	// heights are the highest upper bounds over the real peaks, and widths the mean widths of the intervals over the ranges of the series.
	heights, widths []float64
}

// add forecasts the last third of the first n values of a grid, unless the rest is too short for that.
func (s *tailScore) add(g *Grid, n int) {
	history := *g
	history.Values = g.Values[:n-n/3]
	whole, tail := known(g.Values[:n]), known(g.Values[n-n/3:n])
	f, err := New(&history, n/3)
	if err != nil || len(tail) == 0 {
		return
	}
	peak, bound := slices.Max(tail), slices.Max(f.High)
	if peak > bound {
		s.exceeded++
	}
	s.heights = append(s.heights, bound/peak)
	s.widths = append(s.widths, (statistics.Mean(f.High)-statistics.Mean(f.Low))/(slices.Max(whole)-slices.Min(whole)))
}

// publicGrids returns each series of a file at its default step, and as daily peaks if that step is shorter.
func publicGrids(t *testing.T, path string) (grids []*Grid) {
	all, err := Read(path)
	require.NoError(t, err)
	for _, s := range all {
		for _, step := range []time.Duration{0, Day} {
			g, err := Regular([]Series{s}, Options{MinStep: step})
			require.NoError(t, err)
			if grids = append(grids, g); g.Step >= Day {
				break
			}
		}
	}
	return grids
}

// The highest upper bound covers the peak of nine in ten held-out tails. Each real series gives two tails: its last third, and the last
// third of the rest. The constants of the bound were chosen on every other file, so the second half tests them.
//
//	go test ./harness/internal/judge/forecast -run PublicPeaks -v -public DIRECTORY
func TestPublicPeaks(t *testing.T) {
	if *publicDir == "" {
		t.Skip("needs -public")
	}
	var halves [2]tailScore
	files := 0
	require.NoError(t, filepath.WalkDir(*publicDir, func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".csv" && !strings.HasPrefix(filepath.Base(path), "art_") { // artificial
			for _, g := range publicGrids(t, path) {
				n := len(g.Values)
				halves[files%2].add(g, n)
				halves[files%2].add(g, n-n/3)
			}
			files++
		}
		return err
	}))
	exceeded, tails := 0, 0
	for i, s := range halves {
		n := len(s.heights)
		require.NotZero(t, n, "no series")
		slices.Sort(s.heights)
		t.Logf("half %d: the peak exceeded the bound in %d of %d tails; bound over peak: median %.2f, p90 %.2f; width over range: median %.2f",
			i+1, s.exceeded, n, statistics.Median(s.heights), s.heights[n*9/10], statistics.Median(s.widths))
		exceeded, tails = exceeded+s.exceeded, tails+n
	}
	require.LessOrEqual(t, 10*exceeded, tails)
}
