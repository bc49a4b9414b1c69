package validate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// ProcessScaleOut compares saturated clusters of processes with as many processes in clusters of three.
const ProcessScaleOut = benchtext.ProcessScaleOut

// LargestCluster is the number of nodes up to which the baselines ask for linear scaling.
const LargestCluster = 50

// The units of the scaling. Package measure describes them.
const (
	EfficiencyUnit        = "efficiency"
	MeanEfficiencyUnit    = "mean-efficiency"
	OwnEfficiencyUnit     = "self-efficiency"
	OwnMeanEfficiencyUnit = "self-mean-efficiency"
	SaturationUnit        = "saturation"
	RateUnit              = "rate-efficiency"
	NodeLossUnit          = "node-loss"
	CallsUnit             = "calls/op"
	ReferenceCallsUnit    = "reference-calls/op"
	CommandsUnit          = "commands/op"
	LeaderChangesUnit     = "leader-changes"
)

// Tables says how the table of a case is sharded.
type Tables string

// The kinds of tables.
const (
	HashedTables  Tables = "hashed"  // with two shards for each node
	DefaultTables Tables = "default" // without SHARD BY, and with data for two to four shards on each node
)

// AllTables are the kinds of tables that each cluster has.
var AllTables = []Tables{HashedTables, DefaultTables}

// A Load says which rows the clients of a case draw.
type Load string

// The loads of the scaling.
const (
	// Tenants are rows that the client's node leads. A tenth of the transactions involves another tenant.
	Tenants Load = "tenants"
	// RandomKeys are any rows. The clients of the reference draw as few rows of their own node as those of the cluster.
	RandomKeys Load = "random"
	// RawRandomKeys are any rows in the reference too, where a third of them needs no call. No baseline judges that step.
	RawRandomKeys Load = "raw"
)

// A Mix is what the clients of a case do.
type Mix string

// The mixes of the scaling.
const (
	Reads     Mix = "reads"
	Updates   Mix = "updates"
	Transfers Mix = "transfers"
)

// AllMixes are in the order of their measurement. The cheapest are first, because the cleanup after writes goes on for a while.
var AllMixes = []Mix{Reads, Updates, Transfers}

// A ScaleOutCase is measured at each size.
type ScaleOutCase struct {
	Tables Tables
	Load   Load
	Mix    Mix
}

// ScaleOutCases returns all cases in their order. The raw figure does not depend on the kind of table.
func ScaleOutCases() (all []ScaleOutCase) {
	for _, mix := range AllMixes {
		for _, tables := range AllTables {
			all = append(all, ScaleOutCase{tables, Tenants, mix}, ScaleOutCase{tables, RandomKeys, mix})
			if tables == HashedTables {
				all = append(all, ScaleOutCase{tables, RawRandomKeys, mix})
			}
		}
	}
	return all
}

// Name returns that of the case at a size.
func (c ScaleOutCase) Name(nodes int) string {
	if c.Load == RawRandomKeys {
		return fmt.Sprintf("%s/tables=%s/mix=%s/nodes=%d", benchtext.ProcessRandomKeys, c.Tables, c.Mix, nodes)
	}
	return fmt.Sprintf("%s/tables=%s/load=%s/mix=%s/nodes=%d", ProcessScaleOut, c.Tables, c.Load, c.Mix, nodes)
}

// caseOf returns the case and the size of a sample of the scaling.
func caseOf(s *results.Sample) (c ScaleOutCase, nodes int) {
	key := func(name string) string {
		value, _ := s.Key(name)
		return value
	}
	nodes, _ = strconv.Atoi(key("nodes")) // Name has written it
	return ScaleOutCase{Tables(key("tables")), cmp.Or(Load(key("load")), RawRandomKeys), Mix(key("mix"))}, nodes
}

func (c ScaleOutCase) String() string {
	rows := map[Load]string{Tenants: "tenants", RandomKeys: "random keys", RawRandomKeys: "random keys (raw)"}[c.Load]
	return fmt.Sprintf("%s of %s in %s tables", c.Mix, rows, c.Tables)
}

// A ScaleOutPlan says what the scaling measures. The zero value is none.
type ScaleOutPlan struct {
	Sizes []int // ascending
	// Length is that of a sample of updates, before Crowding.
	Length time.Duration
	// Spare is the time at each size for further samples of the cases near a limit.
	Spare time.Duration
	// Patience is how long the shards of new tables may take to spread, before Crowding.
	Patience time.Duration
}

var scaleOutPlans = map[benchmode.Mode]ScaleOutPlan{
	benchmode.Quick:    {Sizes: []int{12}, Length: 400 * time.Millisecond, Spare: 30 * time.Second, Patience: 12 * time.Second},
	benchmode.Standard: {Sizes: []int{12, 25, LargestCluster}, Length: 400 * time.Millisecond, Spare: 25 * time.Second, Patience: 20 * time.Second},
}

// leastScaleOut is the least size whose reference can be compared with itself.
const leastScaleOut = 6

// scaleOutPlan returns the plan for the options. With --hosts or --only, --nodes is the largest size.
func (o *options) scaleOutPlan() ScaleOutPlan {
	p := scaleOutPlans[o.mode]
	if p.Sizes == nil || o.isDeployed() || (len(o.only) > 0 && !slices.Contains(o.only, ProcessScaleOut)) {
		return ScaleOutPlan{}
	}
	if largest := max(o.nodes, leastScaleOut); o.isHosted() && o.nodes > 0 {
		p.Sizes = append(slices.DeleteFunc(slices.Clone(p.Sizes), func(nodes int) bool { return nodes >= largest }), largest)
	}
	if o.duration > 0 { // all cases of a size share it
		length := max(o.duration/time.Duration(len(ScaleOutCases())), p.Length/8)
		p.Length, p.Spare = length, p.Spare/p.Length*length
	}
	return p
}

// SamplesOf returns the least number of samples of a case. Six have a confidence interval.
func (ScaleOutPlan) SamplesOf(c ScaleOutCase) int {
	if c.Load == RawRandomKeys {
		return results.MinSamples / 2
	}
	return results.MinSamples
}

// LengthOf returns the length of a sample of a case. Each node needs some dozen operations, or chance would decide which is the busiest.
func (p ScaleOutPlan) LengthOf(c ScaleOutCase) time.Duration {
	return p.Length * map[Mix]time.Duration{Reads: 3, Updates: 4, Transfers: 8}[c.Mix] / 4
}

// Crowding returns the factor by which samples are longer where more than twelve processes share a CPU.
func Crowding(processes, cpus int) float64 { return max(float64(processes)/float64(12*cpus), 1) }

// length guesses the time of the samples on some CPUs, and that of the work between them.
func (p ScaleOutPlan) length(cpus int) (measured, work time.Duration) {
	for _, nodes := range p.Sizes {
		work += time.Duration(nodes)*time.Second + p.Patience/3 + p.Spare/2
		for _, c := range ScaleOutCases() {
			measured += time.Duration(float64(p.LengthOf(c)) * (float64(p.SamplesOf(c)) + 0.5) * Crowding(2*nodes, cpus))
		}
	}
	return measured, work
}

var scaleOut = onProcesses(ProcessScaleOut, timed)

// scalingCriteria each apply to all cases and sizes.
var scalingCriteria = []criterion{
	{"scaling", "efficiency of the busiest node", "scaling-linear", scaleOut},
	{"scaling", "efficiency of all nodes", "scaling-mean", scaleOut},
	{"scaling", "loss per added node", "scaling-loss", scaleOut},
	{"scaling", "variance of load", "scaling-variance", scaleOut},
}

// scaleOutRows returns the cases of a benchmark of the scaling.
func scaleOutRows(set *results.Set, function string) []*results.Row {
	return slices.DeleteFunc(set.Rows(), func(r *results.Row) bool { return r.Package != ProcessPackage || r.Samples[0].Base != function })
}

// The shares of the reference's CPU time and operations per node, below which a cluster counts as waiting. Crowded CPUs are divided about evenly.
const leastSaturation, leastRate = 0.7, 0.9

// isWaiting reports whether the cluster of a case has left CPU time unused that its reference has used.
func isWaiting(r *results.Row) bool {
	isBelow := func(unit string, least float64) bool { return len(r.Values(unit)) > 0 && r.Median(unit) < least }
	return isBelow(SaturationUnit, leastSaturation) || (isBelow(RateUnit, leastRate) && isBelow(SaturationUnit, leastRate))
}

// amendScaleOut withdraws any verdict but a miss unless all sizes were measured, at full load and on disks.
func (v *validation) amendScaleOut(f *baseline.Outcome, set *results.Set) {
	waiting := slices.DeleteFunc(scaleOutRows(set, ProcessScaleOut), func(r *results.Row) bool { return !isWaiting(r) })
	switch err := errors.Join(v.onProcesses.Failure, v.onProcesses.ScaleOutFailure); {
	case f.Verdict == verdict.Miss:
	case v.names[processCases[transactions]] == "":
		f.Verdict, f.Note = verdict.Missing, "its processes need Linux or macOS"
	case errors.Is(err, ErrNotMeasured):
		f.Verdict, f.Note = verdict.Missing, err.Error()
	case err != nil:
		f.Verdict, f.Note = verdict.Missing, "its benchmark failed"
	case v.onProcesses.LeftOut != "":
		f.Verdict, f.Note = verdict.Missing, v.onProcesses.LeftOut+": use a larger machine, or --only scaling with fewer --nodes"
	case len(waiting) > 0: // a wait that grows with the cluster takes no CPU time
		c, nodes := caseOf(waiting[0].Samples[0])
		f.Verdict, f.Note = verdict.Missing, fmt.Sprintf("with %d nodes, %s used only %s of the reference's CPU time per node: find what they wait for by phantom load",
			nodes, c, percent(waiting[0].Median(SaturationUnit)))
	case v.onProcesses.NotDurable != nil:
		f.Verdict, f.Note = verdict.Missing, v.notDurableNote()
	}
}

// diagnoseScaleOut tells one busy node from a cost that all nodes have. at is the worst case of the row.
func diagnoseScaleOut(x *row, at *results.Row) diagnosis {
	c, nodes := caseOf(at.Samples[0])
	d := diagnosis{cause: fmt.Sprintf("With %d nodes, %s take %.2f times the reference's CPU time, with %.3g calls against its %.3g. The busiest node has %.2f times the mean.",
		nodes, c, 1/at.Median(MeanEfficiencyUnit), at.Median(CallsUnit), at.Median(ReferenceCallsUnit), at.Median("load-max"))}
	if changes := at.Median(LeaderChangesUnit); changes > 0 {
		d.cause += fmt.Sprintf(" Leaders changed %s.", textfmt.Plural(int(changes), "time"))
	}
	if x.Verdict == verdict.Miss {
		d.recommendations = []recommendation{{
			Action:   "Compare phantomdb_calls_served_total of the nodes under a load: it names the service that grows with the cluster.",
			Evidence: []string{strings.TrimSuffix(d.cause, ".")},
		}}
	}
	return d
}
