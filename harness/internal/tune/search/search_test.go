package search

import (
	"encoding/csv"
	"flag"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/measure"
)

func TestMain(m *testing.M) { harness.Main(m) }

// judge returns the median over some seeds of the best value that Explore finds on a surface, and the exact median for as many random rows.
func judge(t *testing.T, surface []sample, runs, seeds int) (model, random float64) {
	var byModel, values []float64
	for seed := range uint64(seeds) {
		source := rand.New(rand.NewPCG(seed, 0))
		source.Shuffle(len(surface), func(i, j int) { surface[i], surface[j] = surface[j], surface[i] })
		var pool [][]float64
		values = nil
		for _, s := range surface {
			pool, values = append(pool, s.features), append(values, s.value)
		}
		results, err := Explore(pool, runs, func(i int) (float64, error) { return values[i], nil }, source)
		require.NoError(t, err)
		require.Len(t, results, runs)
		byModel = append(byModel, results[0].Mean())
	}
	slices.Sort(byModel)
	slices.Sort(values)
	return measure.Median(byModel), values[int(math.Pow(0.5, 1/float64(runs))*float64(len(values)))]
}

// Four of twelve settings matter, and two of these only together.
func TestModelBeatsRandomSearch(t *testing.T) {
	source := rand.New(rand.NewPCG(1, 1))
	surface := make([]sample, 500)
	for i := range surface {
		x := make([]float64, 12)
		for k := range x {
			x[k] = float64(source.IntN(4))
		}
		surface[i] = sample{x, 3*x[0] - 2*(x[1]-2)*(x[1]-2) + x[2]*x[3]}
	}
	model, random := judge(t, surface, 30, 9)
	require.Greater(t, model, random)
}

var surfaceFile = flag.String("surface", "", "CSV `file` of recorded runs: a row number, the settings, and the throughput (tps) or the latency")

// go test ./harness/internal/tune/search -run Recorded -v -surface SYSBENCH_20knob.csv
func TestRecordedSurface(t *testing.T) {
	if *surfaceFile == "" {
		t.Skip("needs -surface")
	}
	f, err := os.Open(*surfaceFile)
	require.NoError(t, err)
	defer f.Close()
	rows, err := csv.NewReader(f).ReadAll()
	require.NoError(t, err)
	last, sign := len(rows[0])-1, -1.0
	if rows[0][last] == "tps" {
		sign = 1
	}
	var surface []sample
	var names []string
	for _, row := range rows[1:] {
		numbers := make([]float64, len(row))
		for i, text := range row {
			if numbers[i], err = strconv.ParseFloat(text, 64); err != nil { // a name, such as ON
				if !slices.Contains(names, text) {
					names = append(names, text)
				}
				numbers[i] = float64(slices.Index(names, text))
			}
		}
		surface = append(surface, sample{numbers[1:last], sign * numbers[last]})
	}
	model, random := judge(t, surface, 40, 101)
	t.Logf("%s after 40 of %d rows, median of 101 repeats: %.1f with the model, %.1f at random", rows[0][last], len(surface), sign*model, sign*random)
	require.Greater(t, model, random)
}

// The first value of configuration 0 was luck.
func TestHalvingDropsALuckyWinner(t *testing.T) {
	var results []Result
	for i, v := range []float64{2, 1.5, 1.4, 1.3, 1.2, 1.1, 1, 1, 1} {
		results = append(results, Result{i, []float64{v}})
	}
	runs := 0
	best, err := Halve(results, 24, func(i int) (float64, error) {
		if runs++; i == 3 {
			return 1.3, nil
		}
		return 1, nil
	})
	require.NoError(t, err)
	require.Equal(t, 3, best.Configuration)
	require.Equal(t, 24, runs)
}
