package regression

import (
	"fmt"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// Values are the measurements of one run, by unit.
type Values map[string]float64

// A Pair has one run of each side, directly one after the other.
type Pair struct{ Base, Head Values }

// A Series has the measurements of one benchmark.
type Series struct {
	Package, Benchmark string
	// Screen are the pairs that every benchmark has. Confirm are additional pairs for the
	// benchmarks that Screen flagged.
	Screen, Confirm []Pair
	// Layouts has the code layout of each pair of a stage, as Plan.Layout numbers it. Consecutive pairs of one
	// layout are a single sample of times and rates. Pairs of the ordinary builds (0, or no entry) count singly.
	Layouts map[Stage][]int
	// Same says that both sides are the same binary, so there is nothing to measure.
	Same bool
	// Verdict is New, Gone or Invalid if there is a reason for the lack of pairs, and Note is the
	// reason.
	Verdict verdict.Change
	Note    string
	// LeftOut says why the benchmark has too few pairs for its times, or none. One pair is enough
	// for counters that do not differ.
	LeftOut string
	// Floors are thresholds that the user has set, as fractions by unit. They replace all others.
	Floors map[string]float64
	// Bands are the known deviations of counters, as fractions by unit. A band that is wider than
	// the floor replaces it, and so does the deviation of the base itself: a counter that depends
	// on timing says little about the code.
	Bands map[string]float64
	// Better has the better direction of units that only this benchmark has: 1 if higher is better,
	// -1 if lower is. They are judged too.
	Better map[string]int
}

// A Row is the result for one quantity.
type Row struct {
	Package   string         `json:"package"`
	Benchmark string         `json:"benchmark"`
	Unit      string         `json:"unit,omitempty"` // "" if the verdict is on all of the benchmark
	Class     Class          `json:"class,omitempty"`
	Verdict   verdict.Change `json:"verdict"`
	// Base and Head are the values of a typical pair. They differ by Effect.
	Base float64 `json:"base"`
	Head float64 `json:"head"`
	// Effect is the relative difference of head to base. Low and High bound it with Confidence. It
	// is based on Pairs pairs. If a row was measured again, these exclude the pairs that flagged
	// it, since they were selected for their effect.
	Effect Share `json:"effect"`
	Low    Share `json:"low"`
	High   Share `json:"high"`
	Pairs  int   `json:"pairs"`
	// Layouts is the number of code layouts of these pairs, and so of independent samples. It is 0 if
	// the layout was not varied, and for counters.
	Layouts int `json:"layouts,omitempty"`
	// P is the probability of a rank sum at least this extreme if both sides are equal.
	P float64 `json:"p"`
	// Floor is the smallest effect that counts. Detectable is the smallest effect that the screen
	// flags with a probability of 80 %.
	Floor      Share `json:"floor"`
	Detectable Share `json:"detectable"`
	// Confirmed rows were flagged, and measured again with the same result. Unconfirmed rows may
	// have regressed: they were not measured again, or not often enough, or an exact counter
	// varies.
	Confirmed   bool   `json:"confirmed,omitempty"`
	Unconfirmed bool   `json:"unconfirmed,omitempty"`
	Note        string `json:"note,omitempty"`
	// Accepted is the reason for which a regression is wanted. The row fails no gate then.
	Accepted string `json:"accepted,omitempty"`
	// LeftOut says that the row is inconclusive because it was not measured, or not often enough for a test.
	LeftOut bool `json:"left_out,omitempty"`
	// Warning says that the row is a time or rate that would fail the gate, but only other rows may.
	Warning bool `json:"warning,omitempty"`
	// Undecided says that the row fails the gate because no CPU cost of its benchmark has a verdict.
	Undecided bool `json:"undecided,omitempty"`

	unit           unit
	flagged        bool    // by the first pairs
	screenedEffect float64 // the effect in the first pairs
	steady         bool    // a count that is the same in every run of a side
}

// NeedsConfirmation reports whether the row must be measured again: the screen flagged it, and its pairs are
// not enough to confirm it.
func (r *Row) NeedsConfirmation() bool { return r.flagged && r.Class != Exact && !r.Confirmed }

// Worse returns how much worse the head was in the screen, as the logarithm of a ratio. It is negative if the
// head was better.
func (r *Row) Worse() float64 { return r.screenedEffect * r.unit.worseSign() }

// alpha is the probability that the screen flags one row of equal sides. confirmAlpha is the
// probability that any row of equal sides is confirmed.
const (
	alpha        = 0.05
	confirmAlpha = 0.005
)

// Judge returns the results for some series, in their order. A flagged row is inconclusive until
// its series has pairs to confirm it.
func Judge(list []Series) []*Row {
	var rows []*Row
	var again []*retest
	for i := range list {
		s := &list[i]
		for _, r := range s.screen() {
			rows = append(rows, r)
			switch {
			case !r.flagged || r.Class == Exact || r.Confirmed:
			case len(s.Confirm) == 0:
				r.Verdict, r.Unconfirmed, r.Note = verdict.Inconclusive, r.Worse() > 0, "may differ, and there was no time to measure it again"
			default:
				x := &retest{row: r, ratios: s.logRatios(r.unit, Confirming)}
				r.Base, r.Head = r.unit.adjustedMedians(s.Confirm, signedRankEstimate(x.ratios).Center)
				r.countPairs(s, Confirming)
				again = append(again, x)
			}
		}
	}
	confirm(again, len(again))
	return rows
}

// Settled reports whether further pairs are pointless: the benchmark counts exact steps, and two
// pairs have shown no variation. A twin is settled when its counts have verdicts.
func (s *Series) Settled() bool {
	if s.IsTwin() {
		return s.isTwinSettled()
	}
	if len(s.Screen) < 2 {
		return false
	}
	units := s.units()
	if len(units) == 0 || units[0].class != Exact {
		return false
	}
	return !slices.ContainsFunc(units, func(u unit) bool {
		first := s.Screen[0]
		return slices.ContainsFunc(s.Screen, func(p Pair) bool {
			return p.Base[u.name] != first.Base[u.name] || p.Head[u.name] != first.Head[u.name]
		})
	})
}

// screen judges the Screen pairs of a series, and returns a row for each judged unit. It returns a single row for the whole
// benchmark if both sides are the same binary, if the series already has a verdict, or if it has no pairs or no judged unit.
func (s *Series) screen() []*Row {
	whole := &Row{Package: s.Package, Benchmark: s.Benchmark, Verdict: s.Verdict, Note: s.Note}
	switch {
	case s.Same:
		whole.Verdict, whole.Note = verdict.Equivalent, "the same binary on both sides"
		return []*Row{whole}
	case s.Verdict != "":
		return []*Row{whole}
	case len(s.Screen) == 0 && s.LeftOut != "":
		whole.Verdict, whole.LeftOut, whole.Note = verdict.Inconclusive, true, s.LeftOut
		return []*Row{whole}
	case len(s.Screen) == 0:
		whole.Verdict, whole.Note = verdict.Invalid, "no pairs"
		return []*Row{whole}
	}
	var rows []*Row
	for _, u := range s.units() {
		rows = append(rows, s.judgeUnit(u))
	}
	if len(rows) == 0 {
		whole.Verdict, whole.Note = verdict.Invalid, "no unit that the gate judges"
		rows = append(rows, whole)
	}
	return rows
}

// base and head select a side of a pair.
func base(p Pair) Values { return p.Base }
func head(p Pair) Values { return p.Head }

// hasUnit reports whether a side has a unit in any of the Screen pairs.
func (s *Series) hasUnit(name string, side func(Pair) Values) bool {
	return slices.ContainsFunc(s.Screen, func(p Pair) bool { _, ok := side(p)[name]; return ok })
}

// judgeUnit judges one unit by the Screen pairs. The row is New or Gone if only one side has the unit. Exact counters and
// constant counts are compared directly. Other units are flagged for confirmation if the signed-rank test finds an effect
// above the floor.
func (s *Series) judgeUnit(u unit) *Row {
	r := &Row{
		Package: s.Package, Benchmark: s.Benchmark, Unit: u.name, Class: u.class, unit: u,
		Base: u.median(s.Screen, base), Head: u.median(s.Screen, head), Floor: s.floor(u),
	}
	switch {
	case !s.hasUnit(u.name, base):
		r.Verdict = verdict.New
		return r
	case !s.hasUnit(u.name, head):
		r.Verdict = verdict.Gone
		return r
	}
	d := s.logRatios(u, Screening)
	r.countPairs(s, Screening)
	if s.IsTwin() && len(d) > 0 {
		r.judgeTwinCount(d)
		return r
	}
	if u.class == Exact {
		r.judgeExactCounter(d, s.Screen)
		return r
	}
	if s.hasConstantCount(u) && len(d) > 1 {
		r.judgeConstantCount(d[0])
		return r
	}
	if s.LeftOut != "" && len(d) > 0 {
		r.judgeFewPairs(d, s.LeftOut)
		return r
	}
	e := signedRankEstimate(d)
	r.setEstimate(e)
	r.Base, r.Head = u.adjustedMedians(s.Screen, e.Center)
	r.Detectable = detectableEffect(e, r.logFloor())
	r.flagged = e.P < alpha && math.Abs(e.Center) > r.logFloor()
	r.screenedEffect = e.Center
	r.setUnflaggedVerdict(e)
	return r
}

// hasConstantCount reports whether u is allocs/op or B/op and has the same value in every run of each side. Any
// difference is then real, without statistics.
func (s *Series) hasConstantCount(u unit) bool {
	if !slices.Contains(memory, u) {
		return false
	}
	first := s.Screen[0]
	return !slices.ContainsFunc(s.Screen, func(p Pair) bool {
		return p.Base[u.name] != first.Base[u.name] || p.Head[u.name] != first.Head[u.name]
	})
}

// judgeConstantCount judges a count that does not vary within a side, by the log ratio of the sides. Within the floor the
// row is equivalent; beyond it, it is a confirmed regression or improvement.
func (r *Row) judgeConstantCount(ratio float64) {
	r.setEstimate(Estimate{Center: ratio, Low: ratio, High: ratio, P: 1})
	r.Detectable, r.steady = r.Floor, true
	if r.Verdict = verdict.Equivalent; r.exceedsFloor(ratio) {
		r.P, r.flagged, r.Confirmed, r.screenedEffect = 0, true, true, ratio
		r.Verdict = r.direction(ratio)
	}
}

// floor returns the threshold of a unit: the smallest effect of practical significance. Unless the user has set it, for a
// counter it is at least its band and the variation of the base.
func (s *Series) floor(u unit) Share {
	if share, ok := s.Floors[u.name]; ok {
		return Share(share)
	}
	if u.class != Counter || s.IsTwin() {
		return Share(floors[u.class])
	}
	var off []float64
	middle := u.median(s.Screen, base)
	for _, p := range s.Screen {
		if v, ok := p.Base[u.name]; ok {
			off = append(off, math.Abs(u.logRatio(middle, v)))
		}
	}
	slices.Sort(off)
	own := 0.0
	if len(off) > 1 {
		own = math.Expm1(off[len(off)-2]) // the largest deviation may be an outlier
	}
	return Share(max(floors[Counter], s.Bands[u.name], own))
}

// logFloor returns the row's floor as the logarithm of a ratio.
func (r *Row) logFloor() float64 { return math.Log1p(float64(r.Floor)) }

// exceedsFloor reports whether a log ratio of counts is beyond the floor. Counts can meet it exactly, so it allows for rounding.
func (r *Row) exceedsFloor(ratio float64) bool { return math.Abs(ratio) > r.logFloor()*(1+1e-9) }

// setEstimate copies an estimate to the row.
func (r *Row) setEstimate(e Estimate) {
	r.Effect, r.Low, r.High, r.P = shareOf(e.Center), shareOf(e.Low), shareOf(e.High), e.P
}

// setUnflaggedVerdict sets the verdict by the confidence interval: Invalid with too few pairs, Equivalent within the
// floor, Unstable if the interval is too wide to decide, and Inconclusive otherwise.
func (r *Row) setUnflaggedVerdict(e Estimate) {
	switch floor := r.logFloor(); {
	case e.N < MinPairs:
		r.Verdict, r.Note = verdict.Invalid, fmt.Sprintf("%s with both sides: expected at least %d", textfmt.Plural(e.N, "pair"), MinPairs)
	case -floor <= e.Low && e.High <= floor:
		r.Verdict = verdict.Equivalent
	case e.halfWidth() > 2*floor:
		r.Verdict = verdict.Unstable // four times the pairs make the interval half as wide
	default:
		r.Verdict = verdict.Inconclusive
	}
}

// judgeExactCounter judges a counter that must not vary, so any difference between the sides counts. d has the log
// ratios of the pairs. If the counter varies, the row is unstable, or a regression if every run of the head is worse
// than every run of the base.
func (r *Row) judgeExactCounter(d []float64, pairs []Pair) {
	r.setEstimate(Estimate{N: len(d), Center: d[0], Low: d[0], High: d[0], P: 1})
	steady, gap := true, math.Inf(1) // gap: how much worse the best head is than the worst base
	for _, p := range pairs {
		steady = steady && p.Base[r.Unit] == r.Base && p.Head[r.Unit] == r.Head
		for _, q := range pairs {
			gap = min(gap, (q.Head[r.Unit]-p.Base[r.Unit])*r.unit.worseSign())
		}
	}
	if !steady {
		r.Verdict, r.Unconfirmed, r.Note = verdict.Unstable, true, "deviates from run to run, which an exact counter must not"
		r.Effect = shareOf(r.unit.logRatio(r.Base, r.Head))
		r.Low, r.High = shareOf(slices.Min(d)), shareOf(slices.Max(d))
		if gap > 0 && r.exceedsFloor(r.unit.logRatio(r.Base, r.Head)) {
			r.Verdict, r.Unconfirmed, r.Confirmed, r.flagged, r.P = verdict.Regress, false, true, true, 0
		}
		return
	}
	if !r.exceedsFloor(d[0]) {
		r.Verdict = verdict.Equivalent
		return
	}
	r.P, r.flagged, r.Confirmed = 0, true, true
	r.Verdict = r.direction(d[0])
}

// direction returns Regress if a log ratio is in the unit's worse direction, and Improve otherwise.
func (r *Row) direction(effect float64) verdict.Change {
	if effect*r.unit.worseSign() > 0 {
		return verdict.Regress
	}
	return verdict.Improve
}
