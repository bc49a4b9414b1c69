package regression

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// A Plan says how many pairs a gate measures, and in which order. The order only depends on the
// plan.
type Plan struct {
	Seed uint64 `json:"seed"`
	// Screen is the number of pairs of every benchmark, Confirm the number of additional pairs for
	// flagged ones.
	Screen  int `json:"screen"`
	Confirm int `json:"confirm"`
	// Again bounds how many benchmarks get additional pairs, the worst first. 0: all flagged ones.
	Again int `json:"again,omitempty"`
	// Layouts bounds the code layouts of each stage. 0: 24. 1: all pairs run the ordinary builds.
	Layouts int `json:"layouts,omitempty"`
}

// DefaultPlan returns the plan for pull requests.
func DefaultPlan() Plan { return Plan{Seed: 1, Screen: 12, Confirm: 24} }

// MaxPairs bounds the pairs of a stage. A gate that needs more should have fewer benchmarks.
const MaxPairs = 200

// Check returns an error if the plan can never reach a verdict.
func (p Plan) Check() error {
	if p.Screen < MinPairs || p.Screen > MaxPairs {
		return fmt.Errorf("%d pairs of every benchmark: expected %d to %d", p.Screen, MinPairs, MaxPairs)
	}
	if p.Confirm < minConfirm || p.Confirm > MaxPairs {
		return fmt.Errorf("%d pairs to confirm flagged results: expected %d to %d", p.Confirm, minConfirm, MaxPairs)
	}
	if p.Layouts < 0 || p.Layouts > 1 && p.Layouts < minLayouts || p.Layouts > MaxPairs {
		return fmt.Errorf("%d layouts: expected %d to %d, or 1 for the ordinary builds", p.Layouts, minLayouts, MaxPairs)
	}
	return nil
}

// minConfirm is the least number of pairs that can confirm one row. More rows take more pairs; with
// fewer, rows that are not equivalent remain unconfirmed.
const minConfirm = 9

// enoughConfirm is the number of pairs that can confirm all rows of one benchmark.
const enoughConfirm = 12

// A Stage is a part of a gate.
type Stage string

// The stages, in their order.
const (
	Screening  Stage = "screen"
	Confirming Stage = "confirm"
	// Explaining runs the regressed benchmarks with profiles.
	Explaining Stage = "explain"
)

// random returns the random source for one pair of one benchmark.
func (p Plan) random(stage Stage, pair, benchmark int) *rand.Rand {
	salt := uint64(pair)<<32 | uint64(benchmark)<<8 | uint64(stage[0])
	return rand.New(rand.NewPCG(p.Seed, salt))
}

// HeadFirst reports whether the head runs first in a pair. That is so in a random half of the pairs
// of each benchmark, so that effects of the order, such as a disk that is still busy, cancel out.
func (p Plan) HeadFirst(stage Stage, pair, benchmark int) bool {
	return p.random(stage, pair/2, benchmark).IntN(2) == pair%2
}

// Order returns the order of the benchmarks in a round with one pair of each.
func (p Plan) Order(stage Stage, pair, benchmarks int) []int {
	return p.random(stage, pair, 1<<20).Perm(benchmarks)
}

// RunSeed returns the workload seed for both runs of a pair.
func (p Plan) RunSeed(stage Stage, pair int) uint64 { return p.random(stage, pair, 1<<21).Uint64N(1e9) }

// Within adapts the number of screening pairs to the remaining time. round is the time for one pair of each benchmark.
// It reserves a third for the confirmation, and returns an error if there is not enough time for a verdict.
func (p Plan) Within(left, round time.Duration) (Plan, error) {
	pairs := int(left * 2 / 3 / max(round, 1))
	if pairs < MinPairs {
		return p, fmt.Errorf("a pair of every benchmark takes %v, and %v are left: expected %v or more, or fewer benchmarks",
			round.Round(time.Second/10), left.Round(time.Second), (2 * MinPairs * round).Round(time.Second))
	}
	p.Screen = min(pairs, MaxPairs)
	return p, nil
}

// MustStop reports whether the screen must end after that many pairs, because the remaining time is needed for the
// confirmation. reserve is the least time to leave for that, and pair the time of one pair.
func (p Plan) MustStop(pairs int, left, reserve, pair time.Duration) bool {
	return pairs >= MinPairs && left < max(reserve, (enoughConfirm+1)*pair)
}

// ConfirmWithin adapts the number of additional pairs to the remaining time. pair is the time of one pair, and flagged has
// the number of flagged rows of each benchmark. If there is not enough time for all benchmarks, the first ones get it. It
// sets Again to their number, and returns an error if the time is too short even for one.
func (p Plan) ConfirmWithin(left, pair time.Duration, flagged []int) (Plan, error) {
	rows := 0
	for _, n := range flagged {
		rows += n
	}
	for n := len(flagged); n > 0; n-- {
		pairs := min(int(left/max(pair*time.Duration(n), 1)), p.Confirm)
		if pairs >= minConfirm && (n == 1 || pairs == p.Confirm || canConfirm(min(pairs, p.independent().Confirm), rows)) {
			p.Confirm, p.Again = pairs, n
			return p, nil
		}
		rows -= flagged[n-1]
	}
	return p, fmt.Errorf("%v are left to confirm flagged results: expected %v, for %d pairs",
		max(left, 0).Round(time.Second), (minConfirm * pair).Round(time.Second), minConfirm)
}
