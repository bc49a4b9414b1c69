package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/threshold"
	"github.com/phantomdb/phantomdb/harness/results"
)

// Schema is the version of the JSON form.
const Schema = 1

// Options configures a comparison.
type Options struct {
	// Alpha is the significance level for each quantity. Default: 0.05, as in benchstat.
	Alpha      float64
	Thresholds threshold.Rules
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
	// OnlyOld and OnlyNew are benchmarks that only one file has.
	OnlyOld []string `json:"only_old,omitempty"`
	OnlyNew []string `json:"only_new,omitempty"`
	// Caution is a warning about the reliability of the comparison, and Gate a command that compares both versions
	// reliably.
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
	Better  string       `json:"better,omitempty"`
	Verdict gate.Verdict `json:"verdict"`
	Old     Side         `json:"old"`
	New     Side         `json:"new"`
	// Effect is the relative change from old to new. It is absent if old is 0.
	Effect *float64 `json:"effect,omitempty"`
	// Delta is the effect as benchstat prints it, "~" if it is not significant.
	Delta string `json:"delta"`
	// P is the p-value of the difference.
	P         float64 `json:"p"`
	Threshold float64 `json:"threshold"`
	// Doubt is set if the row may have regressed, but has too few samples for a significant difference.
	Doubt bool `json:"doubt,omitempty"`
	// Changed is set for a significant change of a unit whose better direction is unknown.
	Changed bool   `json:"changed,omitempty"`
	Note    string `json:"note,omitempty"`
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

func keyOf(r *results.Row) key { return key{r.Package, r.Name, r.Mode, r.Procs} }

// Build compares the results of two files, each from one machine. names are the names of the files.
func Build(names [2]string, before, after *results.Set, o Options) (*Comparison, error) {
	if o.Alpha == 0 {
		o.Alpha = 0.05
	}
	c := &Comparison{Schema: Schema, Old: names[0], New: names[1], Rows: []*Row{}, Machine: after.Samples[0].Machine.String()}
	old, fresh := before.Rows(), after.Rows()
	if err := matchPackages(old, fresh); err != nil {
		return nil, err
	}
	if equalSamples(before, after) {
		c.Notices = append(c.Notices, "Both files hold the same results: expected an old and a new version.")
	}
	other := c.differentMachines(before.Samples[0].Machine, after.Samples[0].Machine)
	index := map[key]*results.Row{}
	for _, r := range old {
		index[keyOf(r)] = r
	}
	shared := map[key]bool{}
	var compared []threshold.Quantity
	for _, r := range fresh {
		k := keyOf(r)
		was := index[k]
		if was == nil {
			c.OnlyNew = append(c.OnlyNew, title(r))
			continue
		}
		shared[k] = true
		for _, unit := range r.ComparableUnits() {
			if row := c.compareUnit(was, r, unit, before, after, o); row != nil {
				if other && !isAllocationUnit(unit) && !after.Exact(unit) {
					row.Verdict, row.Doubt, row.Changed, row.Note = gate.Inconclusive, false, false, "another machine"
				}
				c.Rows = append(c.Rows, row)
				compared = append(compared, quantityOf(r, unit))
			}
		}
	}
	if err := o.Thresholds.Check(compared); err != nil {
		return nil, err
	}
	for _, r := range old {
		if !shared[keyOf(r)] {
			c.OnlyOld = append(c.OnlyOld, title(r))
		}
	}
	c.collectChanges()
	c.addGeomeans()
	c.summarize()
	c.addCaution(fresh)
	return c, nil
}

// equalSamples reports whether all samples of two files are equal.
func equalSamples(before, after *results.Set) bool {
	return slices.EqualFunc(before.Samples, after.Samples, func(a, b *results.Sample) bool {
		return a.Printed() == b.Printed() && a.Iterations == b.Iterations && slices.Equal(a.Values, b.Values)
	})
}

// title returns the name of a benchmark with its package.
func title(r *results.Row) string {
	return strings.TrimSpace(r.Package + " " + r.Samples[0].Printed())
}

// matchPackages returns an error if the files have no benchmark in common. If one file names no packages, as with
// copied lines, it sets the package and mode of its rows from the same benchmarks in the other file.
func matchPackages(old, fresh []*results.Row) error {
	index := map[key]bool{}
	for _, r := range old {
		index[keyOf(r)] = true
	}
	if slices.ContainsFunc(fresh, func(r *results.Row) bool { return index[keyOf(r)] }) {
		return nil
	}
	bare := func(r *results.Row) key { return key{name: r.Name, procs: r.Procs} }
	named := func(r *results.Row) bool { return r.Package != "" }
	oldLost, freshLost := !slices.ContainsFunc(old, named), !slices.ContainsFunc(fresh, named)
	same, procs := 0, [2]int{}
	packages, other := map[key][]*results.Row{}, map[key]int{}
	for _, r := range old {
		packages[bare(r)] = append(packages[bare(r)], r)
		other[key{pkg: r.Package, name: r.Name}] = r.Procs
	}
	for _, r := range fresh {
		list := packages[bare(r)]
		if len(list) == 1 {
			same++
			if oldLost {
				list[0].Package, list[0].Mode = r.Package, r.Mode
			} else if freshLost {
				r.Package, r.Mode = list[0].Package, list[0].Mode
			}
		}
		if was := other[key{pkg: r.Package, name: r.Name}]; was > 0 {
			procs = [2]int{was, r.Procs}
		}
	}
	switch {
	case same > 0 && (oldLost || freshLost):
		return nil
	case same > 0:
		return fmt.Errorf("the old results are of package %s, the new ones of %s: expected the same benchmarks in both", old[0].Package, fresh[0].Package)
	case procs[0] > 0:
		return fmt.Errorf("the old results are of %d processors, the new ones of %d: expected the same in both, as -cpu sets it", procs[0], procs[1])
	}
	return fmt.Errorf("no benchmark in common: the old file has %s, the new one %s: expected two versions of the same", title(old[0]), title(fresh[0]))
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

// compareUnit compares one unit of a benchmark. It returns nil if one side does not have it.
func (c *Comparison) compareUnit(was, is *results.Row, unit string, before, after *results.Set, o Options) *Row {
	a, b := samplesOf(was, unit), samplesOf(is, unit)
	if len(a.values) == 0 || len(b.values) == 0 {
		return nil
	}
	better := after.Better(unit)
	if !after.Declares(unit) {
		better = before.Better(unit)
	}
	r := &Row{Package: is.Package, Benchmark: is.Name, Processors: is.Procs, Unit: unit}
	var set bool
	if r.Threshold, set = o.Thresholds.Lookup(quantityOf(is, unit)); !set {
		r.Threshold = defaultThreshold(unit)
	}
	r.Better = map[int]string{1: "higher", -1: "lower"}[better]
	r.judge(a, b, before.Exact(unit) || after.Exact(unit), better, o.Alpha)
	return r
}

// quantityOf names a unit of a row for the rules of thresholds.
func quantityOf(r *results.Row, unit string) threshold.Quantity {
	q := threshold.Quantity{Package: r.Package, Benchmark: r.Name, Processors: r.Procs, Unit: unit}
	for _, v := range r.Samples[0].Values {
		q.Reported = append(q.Reported, v.Unit)
	}
	return q
}

// samplesOf returns the values of a row in a unit, and the number of operations of its shortest sample.
func samplesOf(r *results.Row, unit string) samples {
	s := samples{values: r.Values(unit), minOperations: math.MaxInt}
	for _, one := range r.Samples {
		s.minOperations = min(s.minOperations, one.Iterations)
	}
	return s
}

// collectChanges fills c.Changes with the changed rows: regressions, possible ones, then the rest, each by the size of
// the change.
func (c *Comparison) collectChanges() {
	rank := func(r *Row) int {
		switch {
		case r.Verdict == gate.Regress:
			return 0
		case r.Doubt:
			return 1
		case r.Changed:
			return 2
		}
		return 3
	}
	for _, r := range c.Rows {
		if r.Verdict == gate.Improve || rank(r) < 3 {
			c.Changes = append(c.Changes, r)
		}
	}
	slices.SortStableFunc(c.Changes, func(a, b *Row) int {
		return cmp.Or(rank(a)-rank(b), -cmp.Compare(math.Abs(a.logRatio()), math.Abs(b.logRatio())))
	})
}

// WorstFirst returns all rows in a new order for a reader: changed, inconclusive, then equivalent ones.
func (c *Comparison) WorstFirst() []*Row {
	list, same := slices.Clone(c.Changes), []*Row{}
	for _, r := range c.Rows {
		switch {
		case slices.Contains(c.Changes, r):
		case r.Verdict == gate.Equivalent:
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
		if r.Note == "another machine" {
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
