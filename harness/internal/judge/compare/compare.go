package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/judge/threshold"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// Schema is the version of the JSON form.
const Schema = 1

// Options configures a comparison.
type Options struct {
	// Alpha is the significance level for each quantity. Default: 0.05, as in benchstat.
	Alpha      float64
	Thresholds threshold.Rules
	// FailOn selects the rows that decide the status. Default: all.
	FailOn threshold.FailOn
}

// A Comparison is the result of comparing two files.
type Comparison struct {
	Schema int `json:"schema"`
	// Status is the exit status of the command, and Sentence explains it.
	Status   int    `json:"status"`
	Sentence string `json:"sentence"`
	Old      string `json:"old"` // the names of the files
	New      string `json:"new"`
	Machine  string `json:"machine,omitempty"`
	// Notices are warnings about the files.
	Notices []string `json:"notices,omitempty"`
	// Rows are in the order of the files. Changes are the changed rows, worst first.
	Rows     []*Row    `json:"rows"`
	Changes  []*Row    `json:"-"`
	Geomeans []Geomean `json:"geomeans,omitempty"`
	// OnlyOld and OnlyNew are benchmarks that only one file has. OnlyOld also has those that lack a unit of package testing in
	// the new file.
	OnlyOld []string `json:"only_old,omitempty"`
	OnlyNew []string `json:"only_new,omitempty"`
	// Caution is a warning about the reliability of the comparison, and Gate a command that compares both versions
	// reliably. It is empty if the regression gate can run none of the benchmarks.
	Caution string `json:"caution"`
	Gate    string `json:"gate"`
}

// A Row compares one quantity of one benchmark.
type Row struct {
	Package    string `json:"package"`
	Benchmark  string `json:"benchmark"`
	Processors int    `json:"processors"`
	Unit       string `json:"unit"`
	// Better is "higher" or "lower", "" if unknown.
	Better  string         `json:"better,omitempty"`
	Verdict verdict.Change `json:"verdict"`
	Old     Side           `json:"old"`
	New     Side           `json:"new"`
	// Effect is the relative change from old to new. It is absent if old is 0.
	Effect *float64 `json:"effect,omitempty"`
	// Delta is the effect as benchstat prints it, "~" if it is not significant.
	Delta string `json:"delta"`
	// P is the p-value of the difference.
	P         float64 `json:"p"`
	Threshold float64 `json:"threshold"`
	// Doubt is set if the row may have regressed, but its samples are too few or too noisy for a significant difference.
	Doubt bool `json:"doubt,omitempty"`
	// NotJudged says why no verdict was possible whatever the values: otherMachine or tooFewSamples.
	NotJudged string `json:"not_judged,omitempty"`
	counter   bool   // the unit counts events, and is no time or rate
	// Changed is set for a significant change of a unit whose better direction is unknown.
	Changed  bool    `json:"changed,omitempty"`
	ruledOut float64 // for the median latency of a whole load: the rise at which its interval ends, as a factor; else 0
	restates bool    // the row is the Restated of another
	Note     string  `json:"note,omitempty"`
	// Restated is the row of the same change in another unit: MB/s for ns/op. It is not among the Changes.
	Restated *Row `json:"-"`
}

// The reasons for which a row is not judged.
const (
	otherMachine  = "another machine"
	tooFewSamples = "too few samples"
)

// HasMoved reports whether the row has changed, or may have regressed.
func (r *Row) HasMoved() bool {
	return r.Verdict == verdict.Regress || r.Verdict == verdict.Improve || r.Doubt || r.Changed
}

// A Geomean is the geometric mean of a package's medians in a unit.
type Geomean struct {
	Package    string  `json:"package"`
	Unit       string  `json:"unit"`
	Benchmarks int     `json:"benchmarks"`
	Old        float64 `json:"old"`
	New        float64 `json:"new"`
	Effect     float64 `json:"effect"`
}

// Exit statuses.
const (
	statusRegressed = 1
	statusMissing   = 3
)

// A key identifies a row in both files.
type key struct {
	pkg, name, mode string
	procs           int
}

func keyOf(r *results.TableRow) key { return key{r.Package, r.Name, r.Mode, r.Procs} }

// Build compares two sets of results, each from one machine. names are the names of their files.
func Build(names [2]string, before, after *results.Set, o Options) (*Comparison, error) {
	old, fresh := before.Table(), after.Table()
	old.File, fresh.File = names[0], names[1]
	return Tables(old, fresh, o)
}

// Tables compares the results of two files, each from one machine. It may change the packages of their rows.
func Tables(before, after *results.Table, o Options) (*Comparison, error) {
	o.Alpha = cmp.Or(o.Alpha, 0.05)
	c := &Comparison{Schema: Schema, Old: before.File, New: after.File, Rows: []*Row{}, Machine: after.Machine.String()}
	c.Notices = followMoves(before.Rows, after.Rows)
	if err := matchPackages(before.Rows, after.Rows); err != nil {
		return nil, err
	}
	if slices.EqualFunc(before.Rows, after.Rows, equalRows) {
		c.Notices = append(c.Notices, "Both files hold the same results: expected an old and a new version.")
	}
	files := [2]*results.Table{before, after}
	before, after, batches := useBatches(before, after, o.Alpha)
	j := &comparer{files: files, batches: batches, before: before, after: after, options: o, otherMachine: c.differentMachines(before.Machine, after.Machine), units: map[string]unitFacts{}}
	j.hasRules = o.Thresholds.String() != ""
	unmatched := make(map[key]*results.TableRow, len(before.Rows))
	for _, r := range before.Rows {
		unmatched[keyOf(r)] = r
	}
	for _, r := range after.Rows {
		if was := unmatched[keyOf(r)]; was != nil {
			delete(unmatched, keyOf(r))
			c.Rows = append(c.Rows, j.compareBenchmark(was, r)...)
			for _, unit := range j.lostUnits(was, r) {
				c.OnlyOld = append(c.OnlyOld, title(r)+" "+unit)
			}
		} else {
			c.OnlyNew = append(c.OnlyNew, title(r))
		}
	}
	if err := o.Thresholds.Check(j.compared); err != nil {
		return nil, err
	}
	for _, r := range before.Rows {
		if unmatched[keyOf(r)] != nil {
			c.OnlyOld = append(c.OnlyOld, title(r))
		}
	}
	c.collectChanges()
	c.addGeomeans()
	incomplete := false
	for _, t := range slices.Compact([]*results.Table{before, after}) {
		for _, p := range t.Problems {
			if p.Kind.Partial() {
				c.Notices, incomplete = append(c.Notices, p.String()), true
			}
		}
	}
	c.summarize(o.FailOn, incomplete)
	c.addCaution(after.Rows)
	if len(after.Rows) > 0 && !slices.ContainsFunc(after.Rows, func(r *results.TableRow) bool { return r.Package != benchtext.LoadPackage }) {
		c.addLoadCaution(batches.quantities > 0)
	}
	return c, nil
}

// equalRows reports whether two rows have the same name and samples.
func equalRows(a, b *results.TableRow) bool {
	return keyOf(a) == keyOf(b) && a.MinIterations() == b.MinIterations() && slices.Equal(a.Units(), b.Units()) &&
		!slices.ContainsFunc(a.Units(), func(unit string) bool { return !slices.Equal(a.Values(unit), b.Values(unit)) })
}

// title returns the name of a benchmark with its package.
func title(r *results.TableRow) string {
	return strings.TrimSpace(r.Package + " " + (&Row{Benchmark: r.Name, Processors: r.Procs}).Title())
}

// differentMachines reports whether the files are from different machines, and adds a notice.
func (c *Comparison) differentMachines(old, fresh results.Machine) bool {
	differs := func(a, b string) bool { return a != b && a != "" && b != "" }
	if !differs(old.OS, fresh.OS) && !differs(old.Arch, fresh.Arch) && !differs(old.CPU, fresh.CPU) && !differs(old.FileSystem, fresh.FileSystem) {
		return false
	}
	c.Notices = append(c.Notices, fmt.Sprintf("The files come from different machines (%v; %v): only counters are compared.", old, fresh))
	return true
}

// collectChanges fills c.Changes with the changed rows: regressions, possible ones, then the rest, each by the size of
// the change.
func (c *Comparison) collectChanges() {
	rank := func(r *Row) int {
		switch {
		case r.Verdict == verdict.Regress:
			return 0
		case r.Doubt:
			return 1
		case r.Changed:
			return 2
		}
		return 3
	}
	for _, r := range c.Rows {
		if r.HasMoved() && !r.restates {
			c.Changes = append(c.Changes, r)
		}
	}
	slices.SortStableFunc(c.Changes, func(a, b *Row) int {
		return cmp.Or(rank(a)-rank(b), -cmp.Compare(math.Abs(a.LogRatio()), math.Abs(b.LogRatio())))
	})
}

// WorstFirst returns all rows in a new order for a reader: changed, inconclusive, then equivalent ones.
func (c *Comparison) WorstFirst() []*Row {
	list, same := make([]*Row, 0, len(c.Rows)), []*Row{}
	for _, r := range c.Changes {
		if list = append(list, r); r.Restated != nil {
			list = append(list, r.Restated)
		}
	}
	for _, r := range c.Rows {
		switch {
		case r.HasMoved():
		case r.Verdict == verdict.Equivalent:
			same = append(same, r)
		default:
			list = append(list, r)
		}
	}
	return append(list, same...)
}

// addGeomeans computes the geometric means of units that several benchmarks of a package have.
func (c *Comparison) addGeomeans() {
	type id struct{ pkg, unit string }
	index := map[id]int{}
	for _, r := range c.Rows {
		if r.NotJudged == otherMachine {
			continue
		}
		k := id{r.Package, r.Unit}
		i, ok := index[k]
		if !ok {
			i = len(c.Geomeans)
			index[k] = i
			c.Geomeans = append(c.Geomeans, Geomean{Package: r.Package, Unit: r.Unit})
		}
		g := &c.Geomeans[i]
		g.Benchmarks++
		g.Old, g.New = g.Old+math.Log(r.Old.Median), g.New+math.Log(r.New.Median)
	}
	c.Geomeans = slices.DeleteFunc(c.Geomeans, func(g Geomean) bool {
		return g.Benchmarks < 2 || math.IsInf(g.Old+g.New, 0) || math.IsNaN(g.Old+g.New) // a geometric mean with a 0 is undefined
	})
	for i := range c.Geomeans {
		g := &c.Geomeans[i]
		g.Old, g.New = math.Exp(g.Old/float64(g.Benchmarks)), math.Exp(g.New/float64(g.Benchmarks))
		g.Effect = g.New/g.Old - 1
	}
}
