package tune

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
	"github.com/phantomdb/phantomdb/harness/internal/paired"
	"github.com/phantomdb/phantomdb/harness/internal/tune/search"
)

const (
	// The search takes searchShare of the time that is left, at most maxSearchPairs, and at most pairsPerValue for each value to try.
	searchShare    = 0.55
	maxSearchPairs = 64
	pairsPerValue  = 4
	// A search that the budget ends before minSearchPairs tells nothing.
	minSearchPairs = 6
	// minEffect is the expected gain from which a value is judged. It is below minGain, because the model understates what it has seen rarely.
	minEffect = minGain / 3
)

// searchSettings finds the best configuration of all knobs, and then judges each of its values as a change of its own. Most of a
// winner's values make no difference, and are not recommended.
func (t *tuner) searchSettings(ctx context.Context) error {
	if len(t.copy.knobs) == 0 {
		return nil
	}
	changes, err := t.findWinner(ctx)
	if err != nil {
		return err
	}
	for _, c := range changes {
		f, err := t.judge(ctx, t.best, c)
		if err != nil {
			return err
		}
		t.add(f)
	}
	return nil
}

// settingChanges returns the changes for a value of each knob.
func settingChanges(knobs []knob, values []int) (changes configuration) {
	for i, k := range knobs {
		if values[i] != k.Current {
			changes = append(changes, k.change(values[i]))
		}
	}
	return changes
}

// findWinner searches, and returns the changes of the best configuration that seem to gain.
func (t *tuner) findWinner(ctx context.Context) (configuration, error) {
	end, err := remember(t.journal, fmt.Sprintf("end of the search by %v: %v", t.deadline, t.best), func() (time.Duration, error) {
		return t.deadline - time.Duration((1-searchShare)*float64(t.deadline-t.journal.spent())), nil
	})
	if err != nil {
		return nil, err
	}
	defer func(deadline time.Duration) { t.deadline = deadline }(t.deadline)
	t.deadline = min(end, t.deadline)

	knobs := t.copy.knobs
	var space []search.Knob
	var names []string
	values := 0
	for _, k := range knobs {
		space = append(space, search.Knob{Values: len(k.Values), Current: k.Current, Guess: k.Guess})
		names = append(names, k.Name)
		values += len(k.Values) - 1
	}
	number := 0
	t.needsNewData = true
	winner, err := search.Maximize(space, min(maxSearchPairs, pairsPerValue*values), func(values []int) (float64, error) {
		p, err := t.pair(ctx, "searching settings", number, t.best, slices.Concat(t.best, settingChanges(knobs, values)))
		number++
		return p.throughputRatio(), err
	}, rand.New(rand.NewPCG(1, 1)))
	if err != nil && !errors.Is(err, errBudget) {
		return nil, err
	}
	if err != nil && winner.Trials < minSearchPairs {
		t.add(finding{change: change{Title: "settings"}, Verdict: unmeasured, Reason: errBudget.Error()})
		return nil, nil
	}
	t.report.note("The search over settings took %d pairs, and varied %s.", winner.Trials, strings.Join(names, ", "))
	changes := promisingChanges(knobs, winner)
	if len(changes) == 0 {
		reason := "no gain: the best configuration is expected to have " + paired.FormatChange(math.Expm1(winner.Gain))
		t.add(finding{change: change{Title: "settings"}, Verdict: rejected, Reason: reason})
	}
	return changes, nil
}

// promisingChanges returns the changes of a winner that have minEffect, the largest first.
func promisingChanges(knobs []knob, winner search.Winner) configuration {
	effects := map[string]float64{}
	for i, k := range knobs {
		effects[k.Name] = winner.Effects[i]
	}
	changes := slices.DeleteFunc(settingChanges(knobs, winner.Configuration), func(c change) bool { return effects[c.setting] < minEffect })
	sorting.Stable(changes, func(a, b change) int { return cmp.Compare(effects[b.setting], effects[a.setting]) })
	return changes
}
