package tunesearch

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// A Knob is a setting with two or more values, which are numbered from 0 in the order of their size.
type Knob struct {
	Values int
	// Current is the user's value, and Guess that of the usual advice.
	Current, Guess int
}

// A Measure returns the gain of a configuration, which has a value for each knob: the logarithm of the ratio of its throughput to that of
// the current configuration.
type Measure func(configuration []int) (gain float64, err error)

// A Winner is the best configuration.
type Winner struct {
	Configuration []int
	// Gain is the mean of its measurements.
	Gain float64
	// Effects has, for each knob, the mean gain of the configurations that moved it the same way.
	Effects []float64
	// Tried is the number of measured configurations. Without any there is no winner.
	Tried int
}

const (
	// poolSize is the number of random configurations among which the search chooses.
	poolSize = 2000
	// changeShare of the knobs differ from the user's in a random configuration.
	changeShare = 0.4
	// exploreShare of the trials go to new configurations.
	exploreShare = 0.625
)

// Maximize searches the values of one or more knobs with a number of measurements. After an error it returns the winner so far.
func Maximize(knobs []Knob, trials int, measure Measure, random *rand.Rand) (Winner, error) {
	return maximizeAmong(newPool(knobs, random), knobs, trials, measure, random)
}

// newPool returns distinct configurations other than the current one: the usual advice, and then random ones.
func newPool(knobs []Knob, random *rand.Rand) (pool [][]int) {
	current, next := currentOf(knobs), make([]int, len(knobs))
	for i, k := range knobs {
		next[i] = k.Guess
	}
	isKnown := map[string]bool{fmt.Sprint(current): true}
	for range poolSize {
		if key := fmt.Sprint(next); !isKnown[key] {
			isKnown[key] = true
			pool = append(pool, next)
		}
		next = slices.Clone(current)
		for i, k := range knobs {
			if random.Float64() < changeShare {
				next[i] = (k.Current + 1 + random.IntN(k.Values-1)) % k.Values
			}
		}
	}
	return pool
}

func currentOf(knobs []Knob) (configuration []int) {
	for _, k := range knobs {
		configuration = append(configuration, k.Current)
	}
	return configuration
}

// maximizeAmong is Maximize for the configurations of a pool.
func maximizeAmong(pool [][]int, knobs []Knob, trials int, measure Measure, random *rand.Rand) (Winner, error) {
	features := make([][]float64, len(pool))
	for i, c := range pool {
		for _, value := range c {
			features[i] = append(features[i], float64(value))
		}
	}
	byIndex := func(i int) (float64, error) { return measure(pool[i]) }
	results, err := explore(features, int(exploreShare*float64(trials)), byIndex, random)
	if len(results) == 0 {
		return Winner{}, err
	}
	best := results[0]
	if err == nil {
		best, err = halve(results, trials-len(results), byIndex)
	}
	w := Winner{Configuration: pool[best.configuration], Gain: best.mean(), Tried: len(results)}
	for i, k := range knobs {
		sum, n := 0.0, 0.0
		for _, r := range results {
			if (pool[r.configuration][i]-k.Current)*(w.Configuration[i]-k.Current) > 0 {
				sum += r.mean()
				n++
			}
		}
		w.Effects = append(w.Effects, sum/max(n, 1))
	}
	return w, err
}
