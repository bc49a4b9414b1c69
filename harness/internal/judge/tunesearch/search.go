package tunesearch

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// A measureIndex returns the value of the configuration with an index. Higher is better.
type measureIndex func(configuration int) (float64, error)

// A result has the values of a configuration.
type result struct {
	configuration int
	values        []float64
}

func (r result) mean() float64 { return statistics.Mean(r.values) }

func sortBestFirst(results []result) {
	slices.SortStableFunc(results, func(a, b result) int { return cmp.Compare(b.mean(), a.mean()) })
}

const (
	// startShare of the runs measure the first configurations of the pool, for the first model.
	startShare = 0.25
	// optimism is the number of standard deviations that are added to a prediction, so that unknown regions are tried too.
	optimism = 0.5
)

// explore measures up to runs configurations of a pool, which has the features of each, and returns the results, the best first. It
// begins with the first ones: these should be good guesses, followed by random ones. After an error it returns the results so far.
func explore(pool [][]float64, runs int, measure measureIndex, random *rand.Rand) (results []result, err error) {
	defer func() { sortBestFirst(results) }()
	var samples []sample
	isMeasured := make([]bool, len(pool))
	for next := range min(runs, len(pool)) {
		if float64(next) >= max(startShare*float64(runs), minSplit) {
			next = mostPromising(pool, isMeasured, newForest(samples, random))
		}
		value, err := measure(next)
		if err != nil {
			return results, err
		}
		isMeasured[next], samples, results = true, append(samples, sample{pool[next], value}), append(results, result{next, []float64{value}})
	}
	return results, nil
}

// mostPromising returns the unmeasured configuration with the highest optimistic prediction.
func mostPromising(pool [][]float64, isMeasured []bool, f forest) (best int) {
	highest := math.Inf(-1)
	for i, features := range pool {
		if mean, deviation := f.predict(features); !isMeasured[i] && mean+optimism*deviation > highest {
			best, highest = i, mean+optimism*deviation
		}
	}
	return best
}

// halve measures the best of some results again, drops the worse half, and repeats that with twice the runs for each until one is left.
// It uses at most runs measurements. After an error it returns the best so far. results must not be empty.
func halve(results []result, runs int, measure measureIndex) (result, error) {
	n := 1
	for rounds := 1; 2*n <= len(results) && 2*n*rounds <= runs; rounds++ { // each round has as many runs as the first
		n *= 2
	}
	results = slices.Clone(results[:n])
	for repeats := 1; len(results) > 1; repeats *= 2 {
		for range repeats {
			for i := range results {
				value, err := measure(results[i].configuration)
				if err != nil {
					sortBestFirst(results)
					return results[0], err
				}
				results[i].values = append(slices.Clip(results[i].values), value)
			}
		}
		sortBestFirst(results)
		results = results[:len(results)/2]
	}
	return results[0], nil
}
