package history

import (
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/measure"
)

const (
	// byOthers is Series.By for values that are normalized by the other benchmarks of their runs.
	byOthers = "other benchmarks"
	// minWitnesses is the least number of benchmarks whose median ignores a change of one.
	minWitnesses = 3
	// minWitnessNoise is the least noise of a series that follows the machine. A load at a fixed rate has less.
	minWitnessNoise = 0.01
	// maxSharedNoiseRatio is the largest fraction of a series' noise that may remain for the rest to count as shared.
	maxSharedNoiseRatio = 0.6
	// minNormalizedEffect is the least change of a normalized series, in standard deviations. A second search is a second chance of a false
	// alarm, and those are smaller.
	minNormalizedEffect = 2.5
)

// A machineSpeed says how slow a machine was in each run, judged by all benchmarks of the run.
type machineSpeed struct {
	// slowness is the logarithm of the factor by which a run was slower than the others of its level. A lasting shift of most benchmarks
	// begins a new level and is not part of it: the code may be the cause.
	slowness map[string]float64
	// shifts has the first run of each such level, and the earliest and the latest run at which it may have begun.
	shifts    map[string][2]string
	witnesses []*Series
}

// slowSign returns 1 if the values rise on a slower machine, -1 if they fall, and 0 if they do not follow it.
func (s *Series) slowSign() float64 {
	switch {
	case spansCPUModels(s.Unit) || len(s.Points) < LeastPoints || s.Noise < minWitnessNoise || slices.Min(s.values()) <= 0:
		return 0
	case isRate(s.Unit):
		return -1
	case measure.Timed(s.Unit):
		return 1
	}
	return -float64(s.better)
}

// machineSpeeds returns the speed of each machine that has enough benchmarks.
func machineSpeeds(all []*Series) map[string]*machineSpeed {
	witnesses := map[string][]*Series{}
	for _, s := range all {
		if s.slowSign() != 0 {
			raw := *s // changesAt may normalize s
			witnesses[s.Machine] = append(witnesses[s.Machine], &raw)
		}
	}
	speeds := map[string]*machineSpeed{}
	for machine, list := range witnesses {
		m := &machineSpeed{runEffects(list), map[string][2]string{}, list}
		runs, xs := m.sorted()
		if len(runs) < LeastPoints {
			continue
		}
		may := slices.Repeat([]bool{true}, len(xs))
		edges := confirmedEdges(xs, findEdges(machine, xs, may, innerEnds), 0)
		for i, from := range edges[:len(edges)-1] {
			level := statistics.Median(xs[from:edges[i+1]])
			for _, run := range runs[from:edges[i+1]] {
				m.slowness[run] -= level
			}
			if i > 0 {
				early, late := plausibleSpan(xs, edges[i-1:i+2], may)
				m.shifts[runs[from]] = [2]string{runs[early], runs[late]}
			}
		}
		speeds[machine] = m
	}
	return speeds
}

// runEffects splits the logarithms of the values into an effect of the series and one of the run, by median polish (Tukey, Exploratory
// Data Analysis, 1977), and returns the latter. A benchmark has one vote, however many units it has: they change together.
func runEffects(list []*Series) (effects map[string]float64) {
	const sweeps = 3
	for range sweeps {
		votes := map[string]map[[2]string][]float64{}
		for _, s := range list {
			sign, benchmark := s.slowSign(), [2]string{s.Package, s.Benchmark}
			var rest []float64
			for _, p := range s.Points {
				rest = append(rest, sign*math.Log(p.Value)-effects[p.Run])
			}
			level := statistics.Median(rest)
			for i, p := range s.Points {
				if votes[p.Run] == nil {
					votes[p.Run] = map[[2]string][]float64{}
				}
				votes[p.Run][benchmark] = append(votes[p.Run][benchmark], rest[i]+effects[p.Run]-level)
			}
		}
		effects = map[string]float64{}
		for run, benchmarks := range votes {
			var medians []float64
			for _, units := range benchmarks {
				medians = append(medians, statistics.Median(units))
			}
			if len(medians) >= minWitnesses {
				effects[run] = statistics.Median(medians)
			}
		}
	}
	return effects
}

// normalize returns a series at the machine's usual speed, without the runs whose speed is unknown. It returns nil unless that removes
// much of the noise.
func (m *machineSpeed) normalize(s *Series) *Series {
	sign := s.slowSign()
	if m == nil || sign == 0 {
		return nil
	}
	normal := *s
	normal.Points = nil
	for _, p := range s.Points {
		if slowness, ok := m.slowness[p.Run]; ok {
			p.Value *= math.Exp(-sign * slowness)
			normal.Points = append(normal.Points, p)
		}
	}
	if normal.Noise = relativeNoise(normal.values()); len(normal.Points) < LeastPoints || normal.Noise > maxSharedNoiseRatio*s.Noise {
		return nil
	}
	return &normal
}

// reconsider reports whether a change that only a normalized series has is its own. slowdown is the logarithm of its factor. Perhaps the
// other benchmarks moved the other way: if most become faster, one that does not is no slower. If the raw values hint at that, and a third
// of the series share the change, it becomes a suspect.
func (m *machineSpeed) reconsider(c *Change, slowdown float64) bool {
	runs, xs := m.sorted()
	at, _ := slices.BinarySearch(runs, c.From)
	shift, standardError := shiftAt(xs, at)
	switch share := -shift / slowdown; {
	case share < 0.5:
		return true
	case math.Abs(shift) > 2*standardError:
		return false
	}
	alike := 0
	for _, s := range m.witnesses {
		if normal := m.normalize(s); normal != nil {
			xs := normal.values()
			for i, x := range xs {
				xs[i] = s.slowSign() * math.Log(x)
			}
			if shift, _ := shiftAt(xs, normal.position(c.From)); shift/slowdown >= 0.5 {
				alike++
			}
		}
	}
	if c.New() && 3*alike >= len(m.witnesses) {
		c.State = stateSuspect
	}
	return true
}

// shiftAt returns the difference between the medians after and before an index, and its standard error.
func shiftAt(xs []float64, at int) (shift, standardError float64) {
	const medianError = 1.25 // relative to the standard error of a mean
	before, after := xs[max(at-maxBasePoints, 0):at], xs[at:min(at+maxBasePoints, len(xs))]
	if len(before) == 0 || len(after) == 0 {
		return 0, 0
	}
	return statistics.Median(after) - statistics.Median(before), medianError * robustStdDev(xs) * math.Sqrt(1/float64(len(before))+1/float64(len(after)))
}

// sorted returns the runs in the order of time, and the slowness of each.
func (m *machineSpeed) sorted() (runs []string, slowness []float64) {
	runs = slices.Sorted(maps.Keys(m.slowness))
	for _, run := range runs {
		slowness = append(slowness, m.slowness[run])
	}
	return runs, slowness
}

// changesAt returns the changes of a series that annotations do not cover, on a machine whose speed may be nil. Those of the normalized
// series add to those of the values as they are, or replace them. If no other remains, the series becomes the normalized one.
func (s *Series) changesAt(m *machineSpeed, annotated []Change) []Change {
	list, normal := s.unannotatedChanges(annotated), m.normalize(s)
	if normal == nil {
		return list
	}
	by := strings.TrimPrefix(s.By+" and "+byOthers, " and ")
	for _, c := range normal.unannotatedChanges(annotated) {
		c.By = by
		same := slices.IndexFunc(list, func(raw Change) bool { return raw.By != by && s.isSameChange(&raw, &c) })
		switch span, isShared := m.shifts[c.From]; {
		case isShared:
			// Normalizing has sharpened a shift of most benchmarks, which is only as certain as in the raw values.
			if same < 0 && c.isOpen() {
				c.State, c.Good, c.Bad = stateSuspect, s.Points[max(s.position(span[0])-1, 0)].Commit, s.Points[min(s.position(span[1]), len(s.Points)-1)].Commit
				list = append(list, c)
			}
		case math.Abs(c.Effect) < minNormalizedEffect*normal.Noise:
		case same < 0:
			if m.reconsider(&c, s.slowSign()*math.Log1p(c.Effect)) {
				list = append(list, c)
			}
		case c.New() || !list[same].isOpen():
			list[same] = c
		}
	}
	if len(normal.Points) == len(s.Points) && !slices.ContainsFunc(list, func(c Change) bool { return c.By != by }) {
		s.Points, s.Noise, s.By = normal.Points, normal.Noise, by
	}
	return list
}

// isSameChange reports whether a change of the normalized series is near one of the raw values, and explains most of it. Noise moves a
// change point by a few runs.
func (s *Series) isSameChange(raw, normal *Change) bool {
	const reach = 2 * minLevelPoints
	isNear := s.position(raw.From) <= s.position(normal.To)+reach && s.position(normal.From) <= s.position(raw.To)+reach
	return isNear && normal.Effect/raw.Effect >= 0.5
}
