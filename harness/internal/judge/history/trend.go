package history

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/base/unitname"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A Trend is the analysis of a history.
type Trend struct {
	Schema int `json:"schema"`
	// Runs is the number of runs, from First to Last.
	Runs  int       `json:"runs"`
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
	// Judged is the number of series with enough points to find a change.
	Judged  int      `json:"judged"`
	Changes []Change `json:"changes"`
	// Series are all series, including those with too few points.
	Series []*Series `json:"series,omitempty"`
}

// A State says whether a change needs attention. Besides the constants there is "suspect": a worse level that is not
// confirmed yet.
type State string

const (
	// StateRegressed is a worse level that still holds and has no annotation.
	StateRegressed State = "regressed"
	// StateDrift is a gradual change, without a single responsible commit. If it is Worse, it is a regression.
	StateDrift State = "drift"
	// StateMachine is a change that the reference shows as well.
	StateMachine State = "machine"
	// StateImproved is a better level.
	StateImproved State = "improved"
	// StateChanged is another level of a unit whose better direction is unknown. A line such as
	// "Unit hit-ratio better=higher" in the results declares it.
	StateChanged State = "changed"
	// StateRecovered was a regression that has ended.
	StateRecovered State = "recovered"
	// StateGone was a regression, and the last LeastPoints commits or days do not have the series: the case or
	// the machine is gone.
	StateGone State = "gone"
	// StateAccepted is a level that an annotation accepts.
	StateAccepted State = "accepted"
	// StateFixed is a level that an annotation marks as fixed.
	StateFixed State = "fixed"
	// stateSuspect is a worse level that too few runs confirm so far.
	stateSuspect State = "suspect"
)

// states is the order of states in lists.
var states = []State{StateRegressed, StateDrift, stateSuspect, StateMachine, StateChanged, StateImproved, StateRecovered, StateGone, StateAccepted, StateFixed}

// A Change is a change point of a series.
type Change struct {
	// ID identifies the change in annotations. It is stable as long as the change point is.
	ID string `json:"id"`
	Key
	Label   string `json:"label,omitempty"` // as in Series
	Machine string `json:"machine"`
	By      string `json:"by,omitempty"` // as in Series
	State   State  `json:"state"`
	// Before and After are the levels. Effect is the relative change; if Before is 0, it is 1 or
	// -1.
	Before float64 `json:"before"`
	After  float64 `json:"after"`
	Effect float64 `json:"effect"`
	Worse  bool    `json:"worse"`
	// Good is the last commit that certainly has the old level, and Bad the first one that
	// certainly has the new one: the change came after Good, and with Bad at the latest.
	Good string    `json:"good"`
	Bad  string    `json:"bad"`
	Time time.Time `json:"time"` // of the first run of the new level
	// Also lists other differences since then.
	Also   []string `json:"also,omitempty"`
	Reason string   `json:"reason,omitempty"` // of an annotation
	// From and To are the runs in which the change begins and ends. They are the same except for a
	// drift.
	From string `json:"from"`
	To   string `json:"to"`

	otherLanguage bool // as in Series
}

// New reports whether the change is a regression, sudden or gradual, that still holds and has no annotation.
func (c *Change) New() bool { return c.State == StateRegressed || c.State == StateDrift && c.Worse }

// isOpen reports whether the change is a regression or may become one.
func (c *Change) isOpen() bool { return c.New() || c.State == stateSuspect }

// maxCauses bounds the commands that Causes returns.
const maxCauses = 5

// Causes returns commands that find the causes of the regressions and suspects, by comparing the commits around them. There is
// one for each Go benchmark and for each part of phantom validate, and at most maxCauses in all.
func (t *Trend) Causes() (list []string) {
	for i := range t.Changes {
		c := &t.Changes[i]
		if !c.isOpen() || c.otherLanguage || len(list) == maxCauses {
			continue
		}
		if text := c.causeCommand(); text != "" && !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}

// causeCommand returns the command that compares the commits around the change, "" if there is none.
func (c *Change) causeCommand() string {
	benchmark := c.Benchmark
	if function, _, _ := strings.Cut(benchmark, "/"); benchtext.IsOfValidate(c.Package, function) {
		return validateCommand(c)
	}
	if at := strings.LastIndex(benchmark, "/base="); at >= 0 && unitname.IsRelative(c.Unit) {
		benchmark = benchmark[:at]
	}
	return results.Gate(committed(c.Good), committed(c.Bad), c.Package, benchmark, c.Mode).String()
}

// committed returns a commit without the mark of uncommitted changes, which no command can check out.
func committed(commit string) string { return strings.TrimSuffix(commit, "+") }

// LeastPoints is the least number of points in which a change can be found. With fewer, more than
// one in a thousand random orders split as clearly as the clearest one.
const LeastPoints = 14

// Analyse finds the changes in runs, which are sorted by time. The result is deterministic.
func Analyse(runs []Stored, notes []Annotation, choice Choice) *Trend {
	runs = withoutReimports(runs)
	t := &Trend{Schema: Schema, Runs: len(runs), Changes: []Change{}, Series: gatherSeries(runs, choice)}
	if len(runs) > 0 {
		t.First, t.Last = runs[0].Environment.Start, runs[len(runs)-1].Environment.Start
	}
	recent := firstRecentRun(runs)
	listed := map[string]bool{} // annotations that are listed already, for another machine
	for _, s := range t.Series {
		s.scaleByReference()
	}
	speeds := machineSpeeds(t.Series)
	for _, s := range t.Series {
		if len(s.Points) >= LeastPoints {
			t.Judged++
		}
		var about []Change
		for i := range notes {
			if c, ok := notes[i].changeOf(s.Key); ok && c.From >= runs[0].ID {
				about = append(about, c)
				if id := fmt.Sprint(i, s.Key); !listed[id] {
					listed[id] = true
					t.Changes = append(t.Changes, c)
				}
			}
		}
		for _, c := range s.changesAt(speeds[s.Machine], about) {
			if c.isOpen() && s.Points[len(s.Points)-1].Run < recent {
				c.State = StateGone
			}
			t.Changes = append(t.Changes, c)
		}
	}
	t.setLabels()
	slices.SortStableFunc(t.Changes, func(a, b Change) int {
		return cmp.Or(slices.Index(states, a.State)-slices.Index(states, b.State), b.Time.Compare(a.Time))
	})
	return t
}

// firstRecentRun returns the ID of the first run of the last LeastPoints occasions. The runs of one commit on one day are
// one occasion, because each suite or machine has a run of its own.
func firstRecentRun(runs []Stored) string {
	seen := map[[2]string]bool{}
	for i, r := range slices.Backward(runs) {
		if seen[[2]string{r.Commit(), r.Environment.Start.UTC().Format(time.DateOnly)}] = true; len(seen) > LeastPoints {
			return runs[i+1].ID
		}
	}
	return ""
}

// unannotatedChanges finds the changes of a series that annotations do not cover.
func (s *Series) unannotatedChanges(annotated []Change) (list []Change) {
	part := *s
	part.Points = nil
	for _, p := range s.Points {
		excluded, cut := false, false
		for _, c := range annotated {
			excluded = excluded || c.From <= p.Run && p.Run < c.To // until a fix, or during a drift
			cut = cut || c.State == StateAccepted && p.Run >= c.To && len(part.Points) > 0 && part.Points[len(part.Points)-1].Run < c.To
		}
		if cut && !excluded {
			list = append(list, part.findChanges(false)...)
			part.Points = nil
		}
		if !excluded {
			part.Points = append(part.Points, p)
		}
	}
	return append(list, part.findChanges(true)...)
}

// findChanges returns the steps, the drifts and the suspect of a series that has the points between two annotations. today
// says whether these include the latest points.
func (s *Series) findChanges(today bool) (list []Change) {
	n := len(s.Points)
	may := make([]bool, n)
	for i := 1; i < n; i++ {
		may[i] = s.Points[i].Commit != s.Points[i-1].Commit
	}
	if n >= LeastPoints {
		list = s.confirmedChanges(may, today)
	}
	c, ok := s.suspect(may, list)
	isEndOfDrift := func(d Change) bool { return d.New() && d.To > c.From && math.Abs(d.Effect) > math.Abs(c.Effect) }
	if ok && today && !slices.ContainsFunc(list, isEndOfDrift) {
		list = append(list, c)
	}
	return list
}

// confirmedChanges returns the changes that the tests of significance find, in the order of time.
func (s *Series) confirmedChanges(may []bool, today bool) (list []Change) {
	xs := s.values()
	edges := findEdges(fmt.Sprintf("%+v %s", s.Key, s.Machine), xs, may, s.ends())
	if n := len(xs); len(edges) == 2 && slices.Contains(may, true) && isSteadyClimb(xs, classOf(s.Unit).floor()) {
		edges = []int{0, n / 2, n} // no split of a short ramp is much clearer than a random one
	}
	var now []float64 // the level that holds today
	if today {
		now = xs[edges[len(edges)-2]:]
	}
	rises := func(i int) bool {
		return statistics.Median(xs[edges[i]:edges[i+1]]) > statistics.Median(xs[edges[i-1]:edges[i]])
	}
	from := 0
	for i := 1; i < len(edges)-1; {
		// Several changes in the same direction may be one drift.
		next := i + 1
		for next < len(edges)-1 && rises(next) == rises(i) {
			next++
		}
		if c, ok := s.drift(xs, edges[i-1:next+1], now); ok {
			list = append(append(list, s.stepChanges(xs, edges[from:i+1], may, now)...), c)
			from, next = next, next+1
		}
		i = next
	}
	return append(list, s.stepChanges(xs, edges[from:], may, now)...)
}

// stepChanges returns a classified change for each edge that confirmedEdges keeps. Level i has the values xs from
// edges[i] up to edges[i+1]. may[i] says that point i has a new commit, so that a level can begin there. now is as
// in classify.
func (s *Series) stepChanges(xs []float64, edges []int, may []bool, now []float64) (list []Change) {
	edges = confirmedEdges(xs, slices.Clone(edges), classOf(s.Unit).floor())
	level := func(i int) float64 { return statistics.Median(xs[edges[i]:edges[i+1]]) }
	for i := 1; i < len(edges)-1; i++ {
		early, late := plausibleSpan(xs, edges[i-1:i+2], may)
		c := s.newChange(level(i-1), level(i), edges[i], early, late)
		c.State = s.classify(&c, edges[i-1:i+2], now, classOf(s.Unit).floor())
		list = append(list, c)
	}
	return list
}

// drift returns a single change for all levels between the edges, if a straight line fits the points better than these
// levels, or the points climb steadily.
func (s *Series) drift(xs []float64, edges []int, now []float64) (Change, bool) {
	floor := classOf(s.Unit).floor()
	last := edges[len(edges)-1] - 1
	isSteady := isSteadyClimb(xs[edges[0]:last+1], floor)
	if !isSteady && !isDrift(xs, edges, floor) {
		return Change{}, false
	}
	before, after := outerLevels(xs, edges)
	c := s.newChange(statistics.Median(before), statistics.Median(after), edges[1], edges[0]+1, last)
	c.To = s.Points[last].Run
	// The medians of its levels understate a drift, so it may be less than the floor.
	switch c.State = s.classify(&c, edges, now, min(floor, math.Abs(c.Effect)/2)); {
	case c.State == StateRegressed && !isSteady && slopeZScore(xs[edges[0]:last+1]) < minSlopeZ:
		c.State = stateSuspect // a machine that is slow for days also draws a line
	case c.State == StateRegressed, c.State == StateImproved:
		c.State = StateDrift
	}
	return c, true
}

// outerLevels returns the first and the last level between edges.
func outerLevels[T any](xs []T, edges []int) (before, after []T) {
	return xs[edges[0]:edges[1]], xs[edges[len(edges)-2]:edges[len(edges)-1]]
}

// newChange returns the change at a point. It may also have occurred at any point from early to late.
func (s *Series) newChange(before, after float64, at, early, late int) Change {
	p := s.Points[at]
	c := Change{
		Key: s.Key, Machine: s.Machine, By: s.By, Before: before, After: after, Effect: effect(before, after),
		Worse: s.better != 0 && (after < before) == (s.better > 0),
		Good:  s.Points[early-1].Commit, Bad: s.Points[late].Commit, Time: p.run.Environment.Start, From: p.Run, To: p.Run,
		Also: environmentDifferences(&s.Points[at-1].run.Environment, &p.run.Environment),
	}
	c.ID = "t" + checksum(fmt.Appendf(nil, "%+v %s %s", s.Key, s.Machine, p.Run))[:7]
	return c
}

// classify decides whether the change from the first to the last level between edges is due to the machine, an
// improvement, a regression, or a regression that has ended. now are the points of the current
// level; it is empty if another level was accepted since. A regression has ended if less than floor remains.
func (s *Series) classify(c *Change, edges []int, now []float64, floor float64) State {
	if s.mayFollowCPUModel(edges) {
		return StateMachine
	}
	for _, part := range s.references() {
		if before, after := outerLevels(s.referenceTimes(part), edges); rankZScore(before, after) < minRankZ {
			continue
		}
		// The reference changed as well. Compare the values with and without division by it: if the
		// change is less than half as large in one of them, the machine is the cause.
		other := s.scaledBy(part)
		if s.By == part {
			other = s.measuredValues()
		}
		before, after := outerLevels(other, edges)
		if e := effect(statistics.Median(before), statistics.Median(after)); e*c.Effect <= 0 || math.Abs(e) < math.Abs(c.Effect)/2 {
			return StateMachine
		}
	}
	if s.better == 0 {
		return StateChanged
	}
	if !c.Worse {
		return StateImproved
	}
	if len(now) == 0 || effect(c.Before, statistics.Median(now))*math.Copysign(1, c.Effect) < floor {
		return StateRecovered
	}
	return StateRegressed
}

// mayFollowCPUModel reports whether another CPU model can explain the change between the outer levels: no model has both
// levels, and the counter depends on timing, as the size of a batch does.
func (s *Series) mayFollowCPUModel(edges []int) bool {
	before, after := outerLevels(s.Points, edges)
	unsteady := 0
	for _, p := range before {
		if slices.ContainsFunc(after, func(q Point) bool { return q.cpu == p.cpu }) {
			return false
		}
		if !p.steady {
			unsteady++
		}
	}
	return 2*unsteady > len(before)
}

// confirmedEdges removes the least certain edge until the levels on both sides of each remaining one
// differ significantly in a rank test, and their medians by at least the fraction floor. It modifies
// edges.
func confirmedEdges(xs []float64, edges []int, floor float64) []int {
	for {
		weakest, least := 0, minRankZ
		for i := 1; i < len(edges)-1; i++ {
			before, after := xs[edges[i-1]:edges[i]], xs[edges[i]:edges[i+1]]
			sure := rankZScore(before, after)
			if math.Abs(effect(statistics.Median(before), statistics.Median(after))) < floor {
				sure = 0
			}
			if sure < least {
				weakest, least = i, sure
			}
		}
		if weakest == 0 {
			return edges
		}
		edges = slices.Delete(edges, weakest, weakest+1)
	}
}

// isDrift reports whether a line fits the points better than the levels between edges, and rises or
// falls by more than the floor. It compares them by the Bayesian information criterion (Schwarz
// 1978) with absolute instead of squared errors: each level has two parameters, a line has two in
// all.
func isDrift(xs []float64, edges []int, floor float64) bool {
	ys := xs[edges[0]:edges[len(edges)-1]]
	steps := 0.0
	for i := 1; i < len(edges); i++ {
		steps += absoluteDeviations(xs[edges[i-1]:edges[i]])
	}
	at := make([]float64, len(ys))
	for i := range at {
		at[i] = float64(i)
	}
	line, ok := measure.TheilSen(at, ys, 0.99)
	n := float64(len(ys))
	if !ok || line.Low*line.High <= 0 || math.Abs(line.Slope)*n < floor*math.Abs(statistics.Median(ys)) {
		return false
	}
	rest := make([]float64, len(ys))
	for i := range rest {
		rest[i] = ys[i] - line.Slope*at[i]
	}
	price := math.Log(n) * float64(2*(len(edges)-1)-1-2)
	return 2*n*math.Log(absoluteDeviations(rest)/steps) < price
}

// plausibleLoss bounds the difference in log-likelihood, times two, between the best change point and others
// that are still plausible. 95 % of the true ones are within it.
const plausibleLoss = 6

// plausibleSpan returns the first and the last position at which the middle one of three edges would fit xs nearly
// as well: see plausibleLoss. It only considers positions for which may is true.
func plausibleSpan(xs []float64, edges []int, may []bool) (early, late int) {
	a, at, b := edges[0], edges[1], edges[2]
	n, best := float64(b-a), absoluteDeviations(xs[a:at])+absoluteDeviations(xs[at:b])
	early, late = at, at
	for i := a + 1; i < b; i++ {
		if may[i] && 2*n*math.Log((absoluteDeviations(xs[a:i])+absoluteDeviations(xs[i:b]))/best) <= plausibleLoss {
			early, late = min(early, i), max(late, i)
		}
	}
	return early, late
}
