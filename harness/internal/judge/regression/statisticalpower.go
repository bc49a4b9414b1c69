package regression

import (
	"math"
	"math/rand/v2"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// detectableEffect returns the smallest effect that the same number of pairs with the same noise would flag with a
// probability of 80 % (the statistical power). The interval is 1.96 standard deviations wide on each side: the
// effect must be 1.96 away from zero and reach the floor, and another 0.84 for four of five cases.
func detectableEffect(e Estimate, floor float64) Share {
	deviation := e.halfWidth() / 1.96
	return shareOf(max(1.96*deviation, floor) + 0.84*deviation)
}

// A Calibration says how reliable a gate is: how often it fails although both sides are equal, and
// which regressions it finds.
type Calibration struct {
	// Pairs is the number of pairs that the noise comes from, and Relabellings the number of
	// simulated gates.
	Pairs        int `json:"pairs"`
	Relabellings int `json:"relabellings"`
	// Equal says that the pairs are of equal sides. Otherwise their difference was subtracted, and
	// the figures are estimates.
	Equal bool `json:"equal"`
	// FixedLayout says that some times were measured with one code layout of each side. The figures then
	// exclude false alarms from code that has only moved.
	FixedLayout bool `json:"fixed_layout,omitempty"`
	// Flagged is the fraction of rows that were measured again, and False the fraction of gates
	// with a confirmed regression although the sides are equal.
	Flagged Share `json:"flagged"`
	False   Share `json:"false"`
	// Power says how often regressions are found.
	Power []Power `json:"power"`
}

// A Power is the fraction of regressions of one size that a gate finds in one class of units.
type Power struct {
	Class  Class `json:"class"`
	Effect Share `json:"effect"`
	Caught Share `json:"caught"`
}

// effects are the sizes of simulated regressions.
var effects = []float64{0.05, 0.1, 0.15, 0.2, 0.3}

// A noiseModel has the log ratios of a benchmark's rows, by pair. All rows of a pair are relabelled together,
// as disturbances affect them together. Pairs that share a layout count as one.
type noiseModel struct {
	rows   []*Row
	ratios [][]float64
	pairs  int
}

// Calibrate simulates gates with a plan: it swaps the sides of random pairs of some series, judges them, and counts the
// results. If equal is false, it first subtracts the difference between the sides. It ignores series with fewer than
// MinPairs pairs. If none remains, Pairs is 0 and the result has no figures.
func Calibrate(list []Series, p Plan, equal bool, relabellings int) Calibration {
	c := Calibration{Relabellings: relabellings, Equal: equal}
	var all []noiseModel
	rows := 0
	for i := range list {
		n := noiseOf(&list[i], equal)
		if n.pairs < MinPairs || len(n.rows) == 0 {
			continue
		}
		all, rows = append(all, n), rows+len(n.rows)
		if list[i].hasLayouts(Screening) {
			p = p.independent()
		} else if list[i].NeedsLayouts() {
			c.FixedLayout = true
		}
		if c.Pairs == 0 || n.pairs < c.Pairs {
			c.Pairs = n.pairs
		}
	}
	if rows == 0 {
		return c
	}
	random := rand.New(rand.NewPCG(p.Seed, 0))
	flagged, failed := 0, 0
	for range relabellings {
		var again []*retest
		for _, n := range all {
			again = append(again, n.simulateGate(random, p)...)
		}
		flagged += len(again)
		confirm(again, len(again))
		for _, s := range again {
			if s.row.Verdict == verdict.Regress {
				failed++
				break
			}
		}
	}
	c.Flagged, c.False = Share(float64(flagged)/float64(relabellings*rows)), Share(float64(failed)/float64(relabellings))
	c.Power = estimatePower(all, random, p)
	return c
}

// noiseOf returns the log ratios of a series. Unless equal is set, it subtracts the effect from them. It omits rows without
// noise and those that a pair lacks. A series of one binary, or with a preset verdict, has no rows.
func noiseOf(s *Series, equal bool) noiseModel {
	var n noiseModel
	if s.Same || s.Verdict != "" {
		return n
	}
	groups := s.byLayout(Screening, Confirming)
	for _, r := range s.screen() {
		if r.Unit == "" || r.Class == Exact || r.steady {
			continue // there is no noise
		}
		d := r.unit.layoutRatios(groups)
		if len(d) < len(groups) {
			continue // pairs would not be those of the other rows
		}
		if !equal {
			center := signedRankEstimate(d).Center
			for i := range d {
				d[i] -= center
			}
		}
		n.rows, n.ratios = append(n.rows, r), append(n.ratios, d)
	}
	n.pairs = len(groups)
	return n
}

// sample returns the indexes of count random pairs, each with a random sign: -1 swaps its sides. If there are enough
// pairs, it selects each at most once.
func (n *noiseModel) sample(random *rand.Rand, count int) (pairs []int, signs []float64) {
	order := random.Perm(n.pairs)
	for i := range count {
		if count <= n.pairs {
			pairs = append(pairs, order[i])
		} else {
			pairs = append(pairs, random.IntN(n.pairs))
		}
		signs = append(signs, float64(2*random.IntN(2)-1))
	}
	return pairs, signs
}

// simulateGate simulates a gate of equal sides, and returns the flagged rows.
func (n *noiseModel) simulateGate(random *rand.Rand, p Plan) []*retest {
	pairs, signs := n.sample(random, p.Screen+p.Confirm)
	var again []*retest
	for k, r := range n.rows {
		d := make([]float64, len(pairs))
		for i, pair := range pairs {
			d[i] = signs[i] * n.ratios[k][pair]
		}
		if s := r.rescreen(d, p); s != nil {
			again = append(again, s)
		}
	}
	return again
}

// rescreen runs the gate's first stage, a signed-rank test, on the first p.Screen simulated log ratios in d. If the
// effect is significant and above the row's floor, it returns a copy of the row with the remaining ratios, else nil.
func (r *Row) rescreen(d []float64, p Plan) *retest {
	first := d[:p.Screen]
	if statistics.SignedRankP(first) >= alpha {
		return nil
	}
	center := statistics.HodgesLehmann(first)
	if math.Abs(center) <= r.logFloor() {
		return nil
	}
	copied := *r
	copied.screenedEffect = center
	return &retest{row: &copied, ratios: d[p.Screen:]}
}

// trials is the number of simulated gates for one size and class.
const trials = 400

// estimatePower adds regressions of each size to the noise, and returns for each class the share that simulated gates find.
// It ignores errors/op, and omits classes without rows.
func estimatePower(all []noiseModel, random *rand.Rand, p Plan) []Power {
	var list []Power
	for _, class := range []Class{Counter, Time, Rate, Tail} {
		type place struct {
			n   *noiseModel
			row int
		}
		var places []place
		for i := range all {
			for k, r := range all[i].rows {
				if r.Class == class && r.Unit != "errors/op" {
					places = append(places, place{&all[i], k})
				}
			}
		}
		if len(places) == 0 {
			continue
		}
		for _, effect := range effects {
			caught := 0
			for t := range trials {
				at := places[t%len(places)]
				r := at.n.rows[at.row]
				pairs, signs := at.n.sample(random, p.Screen+p.Confirm)
				d := make([]float64, len(pairs))
				for i, pair := range pairs {
					d[i] = signs[i]*at.n.ratios[at.row][pair] + r.unit.worseSign()*math.Log1p(effect)
				}
				if s := r.rescreen(d, p); s != nil {
					// A slowdown usually affects all rows of a benchmark.
					if confirm([]*retest{s}, len(at.n.rows)); s.row.Verdict == verdict.Regress {
						caught++
					}
				}
			}
			list = append(list, Power{class, Share(effect), Share(float64(caught) / trials)})
		}
	}
	return list
}
