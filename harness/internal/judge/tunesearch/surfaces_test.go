package tunesearch

import (
	"encoding/csv"
	"encoding/json"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// A surface has the true gain of each configuration of a workload.
type surface struct {
	name string
	// draw returns the knobs, a pool and the gains for one repetition.
	draw func(random *rand.Rand) (knobs []Knob, pool [][]int, gain func([]int) float64)
}

// recordedSurfaces reads a file of testdata. Each of its workloads has the server's CPU time per transaction for all combinations of the
// recorded knobs, the last knob varying fastest. The other knobs are taken to have no effect.
func recordedSurfaces(t *testing.T, file string) (all []surface) {
	text, err := os.ReadFile(filepath.Join("testdata", file))
	require.NoError(t, err)
	var workloads []struct {
		Name  string
		Knobs []struct {
			Values         []string
			Current, Guess int
			IsRecorded     bool `json:"recorded"`
		}
		Microseconds []float64 `json:"cpu_us"`
	}
	require.NoError(t, json.Unmarshal(text, &workloads))
	for _, w := range workloads {
		var knobs []Knob
		for _, k := range w.Knobs {
			knobs = append(knobs, Knob{len(k.Values), k.Current, k.Guess})
		}
		cost := func(c []int) float64 {
			index := 0
			for i, k := range w.Knobs {
				if k.IsRecorded {
					index = index*len(k.Values) + c[i]
				}
			}
			return w.Microseconds[index]
		}
		all = append(all, surface{w.Name, func(random *rand.Rand) ([]Knob, [][]int, func([]int) float64) {
			return knobs, newPool(knobs, random), func(c []int) float64 { return math.Log(cost(currentOf(knobs)) / cost(c)) }
		}})
	}
	return all
}

// syntheticSurface has 12 knobs, and other effects in each repetition. The values of some knobs gain or lose about size, and those of some
// pairs of these knobs add as much in combination.
func syntheticSurface(name string, effective, pairs int, size float64) surface {
	return surface{name, func(random *rand.Rand) ([]Knob, [][]int, func([]int) float64) {
		knobs := make([]Knob, 12)
		for i := range knobs {
			n := 2 + random.IntN(3)
			knobs[i] = Knob{n, random.IntN(n), random.IntN(n)}
		}
		var effects [12][4]float64
		var combinations [12][4][4]float64
		for i := range effective {
			for a := range 4 {
				effects[i][a] = size * random.NormFloat64()
				for b := 0; b < 4 && i < pairs; b++ {
					combinations[i][a][b] = size * random.NormFloat64()
				}
			}
		}
		throughput := func(c []int) (sum float64) {
			for i := range effective {
				sum += effects[i][c[i]] + combinations[i][c[i]][c[i+1]]
			}
			return sum
		}
		return knobs, newPool(knobs, random), func(c []int) float64 { return throughput(c) - throughput(currentOf(knobs)) }
	}}
}

// publicSurface reads a CSV file of runs: a row number, the settings, and the throughput (tps) or the latency. Each repetition has a sample
// of the rows as its pool, and the median row as the current configuration.
func publicSurface(t *testing.T, path string) surface {
	f, err := os.Open(path)
	require.NoError(t, err)
	defer f.Close()
	rows, err := csv.NewReader(f).ReadAll()
	require.NoError(t, err)
	last, sign := len(rows[0])-1, -1.0
	if rows[0][last] == "tps" {
		sign = 1
	}
	rows = rows[1:]
	columns := make([][]float64, last+1)
	var words []string
	for _, row := range rows {
		for i, text := range row {
			number, err := strconv.ParseFloat(text, 64)
			if err != nil { // such as ON
				if !slices.Contains(words, text) {
					words = append(words, text)
				}
				number = float64(slices.Index(words, text))
			}
			columns[i] = append(columns[i], number)
		}
	}
	results := columns[last]
	median := slices.Index(results, slices.Sorted(slices.Values(results))[len(rows)/2])
	var knobs []Knob
	configurations := make([][]int, len(rows))
	for _, column := range columns[1:last] {
		const maxValues = 8 // as shared_buffers has
		distinct := slices.Compact(slices.Sorted(slices.Values(column)))
		n := min(len(distinct), maxValues)
		for row, number := range column {
			rank, _ := slices.BinarySearch(distinct, number)
			configurations[row] = append(configurations[row], rank*n/len(distinct))
		}
		knobs = append(knobs, Knob{Values: n, Current: configurations[median][len(knobs)]})
	}
	gains := map[*int]float64{} // by identity, because two rows can have the same values
	for row, c := range configurations {
		gains[&c[0]] = sign * math.Log(max(results[row], 1)/results[median])
	}
	return surface{filepath.Base(path), func(random *rand.Rand) (_ []Knob, pool [][]int, _ func([]int) float64) {
		for _, row := range random.Perm(len(rows))[:min(poolSize, len(rows))] {
			pool = append(pool, configurations[row])
		}
		return knobs, pool, func(c []int) float64 { return gains[&c[0]] }
	}}
}
