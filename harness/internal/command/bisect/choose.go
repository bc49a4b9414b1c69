package bisect

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/unitname"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/bisectsearch"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/threshold"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// allocationResolution is the difference in allocations per operation that makes a step, even if it is below the gate's
// threshold of 1 %. Twice as much counts between the ends, which is still less than one allocation.
const allocationResolution = 0.4

// chooseQuantities judges the pairs of the ends so far. It adds the quantities that may have regressed to the record, in the order
// in which to search them, and updates the benchmarks that are waiting or could not be compared.
func (b *bisection) chooseQuantities() error {
	m, r := b.ends, b.record
	r.screened, r.compared, r.Uncompared, b.waiting = true, 0, nil, nil
	var all []threshold.Quantity
	slowdown := map[int]float64{}
	for i := range m.Cases {
		s := b.endsOf(i)
		if s.Verdict != "" || len(s.Screen) == 0 {
			if m.NeedsPairs(i) {
				b.waiting = append(b.waiting, i)
			}
			b.noteUnmeasured(&s)
			continue
		}
		units := m.ReportedUnits(m.Cases[i])
		for _, unit := range units {
			all = append(all, threshold.Quantity{Package: s.Package, Benchmark: s.Benchmark, Unit: unit, Reported: units})
		}
		if worst, waits := b.chooseUnits(s, b.turnsRow(i)); waits {
			b.waiting, slowdown[i] = append(b.waiting, i), worst
			r.Uncompared = append(r.Uncompared, fmt.Sprintf("%s %s: too few pairs so far", benchio.ShortPackage(s.Package), s.Benchmark))
		}
	}
	slices.SortStableFunc(b.waiting, func(i, j int) int { return cmp.Compare(slowdown[j], slowdown[i]) })
	slices.SortStableFunc(r.Quantities, func(x, y *bisectedQuantity) int {
		return cmp.Or(x.searchGroup()-y.searchGroup(), cmp.Compare(y.certainty, x.certainty))
	})
	if len(all) == 0 {
		return nil
	}
	if b.spec.unit != "" && r.compared == 0 && len(b.waiting) == 0 {
		return unknownUnitError(b.spec.unit, all)
	}
	return m.CheckThresholds(&b.spec.Thresholds, all)
}

// endsOf returns the pairs of case i. The series is left out while they are too few for times.
func (b *bisection) endsOf(i int) regression.Series {
	s := b.ends.SeriesAt(i)
	if len(s.Screen) < regression.MinPairs && b.ends.NeedsPairs(i) {
		s.LeftOut = "not measured yet"
	}
	return s
}

// chooseUnits adds the units of a benchmark that may have regressed to the record. It reports whether others need more pairs, and
// how much worse the worst of these is.
func (b *bisection) chooseUnits(s regression.Series, ofTurns *regression.Row) (worst float64, waits bool) {
	rows := b.rowsOf(s)
	if ofTurns != nil {
		rows = append(rows, ofTurns)
	}
	for _, r := range rows {
		if r.Verdict == verdict.Gone || r.Verdict == verdict.Invalid && b.spec.unit == "" {
			b.record.Uncompared = append(b.record.Uncompared, fmt.Sprintf("%s %s: %s", benchio.ShortPackage(s.Package), s.Benchmark, cmp.Or(r.Note, "BAD lacks "+r.Unit)))
		}
		if r.Unit == "" || r.Verdict == verdict.New || r.Verdict == verdict.Gone {
			continue
		}
		b.record.compared++
		switch q, key := b.newQuantity(r), [3]string{r.Package, r.Benchmark, r.Unit}; {
		case b.chosen[key]:
		case r.LeftOut || s.LeftOut != "" && r.Unconfirmed && !isAlwaysWorse(s, r):
			_, center, _ := worsening(r)
			worst, waits = max(worst, center), true
		case b.mayHaveRegressed(r, q.options):
			b.chosen[key], b.record.Quantities = true, append(b.record.Quantities, q)
		}
	}
	return worst, waits
}

// isAlwaysWorse reports whether every run of the head has a higher count than every run of the base.
func isAlwaysWorse(s regression.Series, r *regression.Row) bool {
	base, head := math.Inf(-1), math.Inf(1)
	for _, p := range s.Screen {
		base, head = max(base, p.Base[r.Unit]), min(head, p.Head[r.Unit])
	}
	return head > base
}

// hasWorseCounter reports whether a counter of case i is worse in its pairs so far.
func (b *bisection) hasWorseCounter(i int) bool {
	return slices.ContainsFunc(b.rowsOf(b.endsOf(i)), func(r *regression.Row) bool {
		return r.Class.IsCount() && b.mayHaveRegressed(r, b.newQuantity(r).options)
	})
}

// noteUnmeasured records why a benchmark has no pairs. One that is new or the same binary has not regressed; any other may have.
func (b *bisection) noteUnmeasured(s *regression.Series) {
	switch name := benchio.ShortPackage(s.Package) + " " + s.Benchmark; {
	case s.Same:
		b.record.compared++
	case s.Verdict == verdict.New:
		b.Remark("%s is not compared: GOOD lacks it", name)
	default:
		b.record.Uncompared = append(b.record.Uncompared, name+": "+cmp.Or(s.Note, s.LeftOut, "BAD lacks it"))
	}
}

func unknownUnitError(unit string, all []threshold.Quantity) error {
	units := map[string]bool{}
	for _, q := range all {
		units[q.Unit] = true
	}
	return fmt.Errorf("--unit %s: expected a unit that both ends report, and whose better direction is known: they have %s", unit, strings.Join(slices.Sorted(maps.Keys(units)), ", "))
}

// rowsOf returns the gate's rows for a benchmark, or the row of --unit.
func (b *bisection) rowsOf(s regression.Series) []*regression.Row {
	if b.spec.unit == "" {
		return regression.Judge([]regression.Series{s})
	}
	return []*regression.Row{judgeOneUnit(s, b.spec.unit)}
}

// judgeOneUnit judges a unit even if the gate prefers another one. The row has no unit if that is not possible.
func judgeOneUnit(s regression.Series, unit string) *regression.Row {
	only := func(v regression.Values) regression.Values {
		if value, ok := v[unit]; ok {
			return regression.Values{unit: value}
		}
		return nil
	}
	s.Screen = slices.Clone(s.Screen)
	for i, p := range s.Screen {
		s.Screen[i].Base, s.Screen[i].Head = only(p.Base), only(p.Head)
	}
	r := regression.Judge([]regression.Series{s})[0]
	if way := new(results.Set).Better(unit); r.Unit == "" && way != 0 {
		s.Better = map[string]int{unit: way}
		r = regression.Judge([]regression.Series{s})[0]
	}
	return r
}

// newQuantity returns the quantity of a row, with the options of its search.
func (b *bisection) newQuantity(r *regression.Row) *bisectedQuantity {
	o := bisectsearch.Options{Counter: r.Class.IsCount(), HigherIsBetter: r.Class == regression.Rate, Threshold: float64(r.Floor)}
	if share, ok := b.spec.Thresholds.Lookup(b.ends.QuantityOf(r)); ok {
		o.Threshold = share
	} else if r.Unit == "allocs/op" || r.Unit == "mallocs/op" {
		o.Resolution = allocationResolution
	}
	least, _, _ := worsening(r)
	return &bisectedQuantity{Package: r.Package, Benchmark: r.Benchmark, Unit: r.Unit, Verdict: verdict.Inconclusive, options: o, certainty: least - o.Threshold}
}

// worsening returns by how much the head of a row is worse: the bounds of the interval, and its center.
func worsening(r *regression.Row) (least, center, most float64) {
	if r.Class != regression.Rate {
		return float64(r.Low), float64(r.Effect), float64(r.High)
	}
	inverse := func(s regression.Share) float64 {
		if math.IsInf(float64(s), 0) {
			return -float64(s)
		}
		return 1/(1+float64(s)) - 1
	}
	return inverse(r.High), inverse(r.Effect), inverse(r.Low)
}

// mayHaveRegressed reports whether a row is worth a search, which begins by judging the ends with as many pairs as it takes.
// A benchmark that the user has named gets the benefit of the doubt.
func (b *bisection) mayHaveRegressed(r *regression.Row, o bisectsearch.Options) bool {
	_, center, most := worsening(r)
	switch named := b.spec.Bench != ""; {
	case named && b.spec.unit != "", center > o.Threshold:
		return true
	case o.Counter:
		return o.Resolution > 0 && r.Head-r.Base > 2*o.Resolution
	default:
		return named && r.Class != regression.Tail && most > o.Threshold
	}
}

// searchGroup orders the searches. Counters need few runs, and their steps are the first suspects for times. Allocated
// bytes come last, because they mostly restate allocations.
func (q *bisectedQuantity) searchGroup() int {
	switch {
	case q.Unit == "B/op":
		return 3
	case q.options.Counter:
		return 0
	case q.Unit == unitname.TurnCPU:
		return 1
	}
	return 2
}

// restates reports whether q is a time or rate whose change another one of its benchmark has explained. CPU time does not explain a wait.
func (q *bisectedQuantity) restates(other *bisectedQuantity) bool {
	if q.options.Counter || other.options.Counter || other.Verdict != verdict.Regress {
		return false
	}
	return other.Unit != unitname.TurnCPU || other.Whole == nil || q.certainty <= float64(other.Whole.High)
}
