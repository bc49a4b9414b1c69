package search

import (
	"fmt"
	"math"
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

// A Winner is the configuration with the highest expected gain.
type Winner struct {
	Configuration []int
	Gain          float64
	// Effects has the part of Gain that each knob would lose with its current value.
	Effects []float64
	// Trials is the number of measurements. Without any there is no Configuration.
	Trials int
}

const (
	// poolSize is the number of random configurations among which the search chooses.
	poolSize = 2000
	// changeShare of the knobs differ from the user's in a random configuration.
	changeShare = 0.4
	// firstTrials measure the first configurations of the pool, for the first model.
	firstTrials = 4
	// optimism is the number of standard deviations that are added to a prediction, so that unknown regions are tried too.
	optimism = 2
	// finalModels are averaged to choose the winner.
	finalModels = 16
	// lossScale is the loss from which dampLoss shrinks it markedly.
	lossScale = 0.15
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
	m := newModel(knobs)
	for trial := range trials {
		next := pool[trial%len(pool)]
		if trial >= firstTrials {
			m.resample(random)
			next = mostPromising(pool, m)
		}
		gain, err := measure(next)
		if err != nil {
			return chooseWinner(pool, m, random), err
		}
		m.observe(next, dampLoss(gain))
	}
	return chooseWinner(pool, m, random), nil
}

// dampLoss shrinks large losses. How bad a bad value is does not matter, and its size would hide the gains of other knobs.
func dampLoss(gain float64) float64 {
	if gain >= 0 {
		return gain
	}
	return -lossScale * math.Log1p(-gain/lossScale)
}

// mostPromising returns the configuration with the highest upper confidence bound. It may have been measured before.
func mostPromising(pool [][]int, m *model) (best []int) {
	highest := math.Inf(-1)
	for _, c := range pool {
		if bound := m.upperBound(c, optimism); bound > highest {
			best, highest = c, bound
		}
	}
	return best
}

// chooseWinner goes by the model, because the best of many noisy measurements is mostly luck.
func chooseWinner(pool [][]int, m *model, random *rand.Rand) Winner {
	w := Winner{Gain: math.Inf(-1), Trials: len(m.gains)}
	if w.Trials == 0 {
		return w
	}
	var models []model
	for range finalModels {
		m.resample(random)
		models = append(models, *m)
	}
	expectedGain := func(c []int) (sum float64) {
		for i := range models {
			sum += models[i].mean(c)
		}
		return sum / finalModels
	}
	for _, c := range pool {
		if gain := expectedGain(c); gain > w.Gain {
			w.Configuration, w.Gain = c, gain
		}
	}
	for i, k := range m.knobs {
		without := slices.Clone(w.Configuration)
		without[i] = k.Current
		w.Effects = append(w.Effects, w.Gain-expectedGain(without))
	}
	return w
}
