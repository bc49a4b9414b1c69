package tune

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/paired"

	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
	"github.com/phantomdb/phantomdb/harness/internal/tune/search"
)

const (
	// poolSize is the number of random configurations among which the search chooses.
	poolSize = 2000
	// changeShare of the settings differ from the user's in a random configuration.
	changeShare = 0.4
	// The search takes searchShare of the time that is left, and at most maxSearchPairs. exploreShare of these go to new configurations.
	searchShare    = 0.55
	maxSearchPairs = 64
	exploreShare   = 0.625
	// With fewer knobs or pairs than these, each value is judged by itself.
	minSearchKnobs, minSearchPairs = 4, 6
)

// searchSettings finds the best configuration of all knobs, and then judges each of its values as a change of its own. Most of a
// winner's values make no difference, and are not recommended.
func (t *tuner) searchSettings(ctx context.Context) error {
	knobs := t.copy.knobs
	pairs, err := remember(t.journal, fmt.Sprintf("pairs for settings by %v: %v", t.deadline, t.best), func() (int, error) {
		each := max(t.lastPair, 2*t.trials.RunLength())
		return min(int(searchShare*float64(t.deadline-t.journal.spent())/float64(each)), maxSearchPairs), nil
	})
	var changes configuration
	switch {
	case err != nil:
		return err
	case len(knobs) < minSearchKnobs:
		for _, k := range knobs {
			for value := range k.Values {
				changes = append(changes, t.settingChanges([]knob{k}, []float64{float64(value)})...)
			}
		}
	case pairs < minSearchPairs:
		t.add(finding{change: change{Title: "settings"}, Verdict: unmeasured, Reason: errBudget.Error()})
	default:
		if changes, err = t.findWinner(ctx, knobs, pairs); err != nil {
			return err
		}
	}
	for _, c := range changes {
		if slices.ContainsFunc(t.best, func(known change) bool { return known.setting == c.setting }) {
			continue
		}
		f, err := t.judge(ctx, t.best, c)
		if err != nil {
			return err
		}
		t.add(f)
	}
	return nil
}

// settingChanges returns the changes for a value of each knob.
func (t *tuner) settingChanges(knobs []knob, values []float64) (changes configuration) {
	for i, k := range knobs {
		if value := int(values[i]); value != k.Current {
			changes = append(changes, k.change(value))
		}
	}
	return changes
}

// newPool returns distinct configurations, as the index of a value for each knob: the usual advice, and then random ones.
func newPool(knobs []knob, random *rand.Rand) (pool [][]float64) {
	var current, guess []float64
	for _, k := range knobs {
		current, guess = append(current, float64(k.Current)), append(guess, float64(k.Guess))
	}
	isKnown := map[string]bool{fmt.Sprint(current): true}
	for values := guess; len(isKnown) <= poolSize; {
		if key := fmt.Sprint(values); !isKnown[key] {
			isKnown[key], pool = true, append(pool, values)
		} else {
			isKnown[fmt.Sprint(len(isKnown))] = true // a small space has fewer configurations
		}
		values = slices.Clone(current)
		for i, k := range knobs {
			if random.Float64() < changeShare {
				values[i] = float64((k.Current + 1 + random.IntN(len(k.Values)-1)) % len(k.Values))
			}
		}
	}
	return pool
}

// findWinner searches with a number of pairs, and returns the changes of the best configuration if it seems to gain. Those that made
// most difference in the search come first.
func (t *tuner) findWinner(ctx context.Context, knobs []knob, pairs int) (configuration, error) {
	random := rand.New(rand.NewPCG(1, 1))
	pool, number := newPool(knobs, random), 0
	t.needsNewData = true
	measure := func(i int) (float64, error) {
		p, err := t.pair(ctx, "searching settings", number, t.best, slices.Concat(t.best, t.settingChanges(knobs, pool[i])))
		number++
		return p.throughputRatio(), err
	}
	results, err := search.Explore(pool, int(exploreShare*float64(pairs)), measure, random)
	if err != nil && !errors.Is(err, errBudget) {
		return nil, err
	}
	if len(results) == 0 {
		t.add(finding{change: change{Title: "settings"}, Verdict: unmeasured, Reason: errBudget.Error()})
		return nil, nil
	}
	winner, err := search.Halve(results, pairs-len(results), measure)
	if err != nil && !errors.Is(err, errBudget) {
		return nil, err
	}
	tried := fmt.Sprintf("%d configurations of %d settings", len(results), len(knobs))
	if gain := math.Expm1(winner.Mean()); gain < minGain {
		t.add(finding{change: change{Title: tried}, Verdict: rejected, Reason: "no gain: the best had " + paired.FormatChange(gain)})
		return nil, nil
	}
	t.report.note("The values of settings are those of the best of %s, each judged by itself.", tried)
	return t.byEffect(knobs, pool, results, pool[winner.Configuration]), nil
}

// byEffect returns the changes of a winner, ordered by the mean result of the configurations that moved a knob the same way.
func (t *tuner) byEffect(knobs []knob, pool [][]float64, results []search.Result, winner []float64) configuration {
	effects := map[string]float64{}
	for i, k := range knobs {
		sum, n := 0.0, 0.0
		for _, r := range results {
			if (pool[r.Configuration][i]-float64(k.Current))*(winner[i]-float64(k.Current)) > 0 {
				sum, n = sum+r.Mean(), n+1
			}
		}
		effects[k.Name] = sum / max(n, 1)
	}
	return sorting.Collect(slices.Values(t.settingChanges(knobs, winner)), func(a, b change) int { return cmp.Compare(effects[b.setting], effects[a.setting]) })
}
