package validate

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/base/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/results"
)

// ProcessScaleOut compares clusters of local processes with as many processes in clusters of three.
const ProcessScaleOut = benchtext.ProcessScaleOut

// The units of the scale-out. Package measure describes them.
const (
	EfficiencyUnit  = "efficiency"
	NodeLossUnit    = "node-loss"
	CallsUnit       = "calls/op"
	CommandsUnit    = "commands/op"
	WakeupsUnit     = "wakeups/op"
	CPURatioUnit    = "cpu-ratio"
	WakeupRatioUnit = "wakeup-ratio"
	ReferenceUnit   = "reference-busy"
)

// Tables says how the tables of a case are sharded.
type Tables string

// The kinds of tables.
const (
	HashedTables  Tables = "hashed"  // with two shards for each node
	DefaultTables Tables = "default" // without SHARD BY, and with data for two shards on each node
)

// A Mix is what the clients of a case do.
type Mix string

// The mixes of the scale-out.
const (
	Transfers  Mix = "transfers"
	Reads      Mix = "reads"
	CrossShard Mix = "cross-shard"
)

// A ScaleOutCase is measured once at each size.
type ScaleOutCase struct {
	Tables      Tables
	Mix         Mix
	RatePerNode float64 // operations per second
	Length      time.Duration
}

// Name returns that of the case at a size.
func (c ScaleOutCase) Name(nodes string) string {
	return fmt.Sprintf("%s/tables=%s/mix=%s/nodes=%s", ProcessScaleOut, c.Tables, c.Mix, nodes)
}

// A ScaleOutPlan says what the scale-out measures. The zero value is none.
type ScaleOutPlan struct {
	Sizes []int // ascending
	Cases []ScaleOutCase
	// LoadWindow is the --load-window of the nodes, and Patience how long the shards of a new table may take to spread.
	LoadWindow, Patience time.Duration
}

// scaleOutPlans have the rates at which the largest size and its reference stay below the capacity of two CPUs.
var scaleOutPlans = map[benchmode.Mode]ScaleOutPlan{
	benchmode.Quick: {Sizes: []int{3, 12}, LoadWindow: time.Second, Patience: 6 * time.Second, Cases: []ScaleOutCase{
		{HashedTables, Transfers, 4, 3 * time.Second},
		{HashedTables, Reads, 40, 2 * time.Second},
	}},
	benchmode.Standard: {Sizes: []int{3, 6, 12, 25, LargestCluster}, LoadWindow: 5 * time.Second, Patience: 90 * time.Second, Cases: []ScaleOutCase{
		{HashedTables, Transfers, 0.4, 20 * time.Second},
		{HashedTables, Reads, 4, 10 * time.Second},
		{HashedTables, CrossShard, 0.4, 5 * time.Second},
		{DefaultTables, Transfers, 0.4, 20 * time.Second},
		{DefaultTables, Reads, 4, 10 * time.Second},
		{DefaultTables, CrossShard, 0.4, 5 * time.Second},
	}},
}

// scaleOutPlan returns the plan for the options. With --only, --nodes is the largest size.
func (o *options) scaleOutPlan() ScaleOutPlan {
	isSelected := slices.Contains(o.only, ProcessScaleOut)
	if !o.runsSuites() && !isSelected {
		return ScaleOutPlan{}
	}
	p := scaleOutPlans[o.mode]
	if isSelected && o.nodes > 0 {
		p.Sizes = append(slices.DeleteFunc(slices.Clone(p.Sizes), func(nodes int) bool { return nodes >= o.nodes }), o.nodes)
	}
	return p
}

// length guesses the time of the measurements, and that of the work between them.
func (p ScaleOutPlan) length() (measured, work time.Duration) {
	kinds := time.Duration(len(slices.CompactFunc(slices.Clone(p.Cases), func(a, b ScaleOutCase) bool { return a.Tables == b.Tables })))
	for _, nodes := range p.Sizes {
		work += kinds * time.Duration(nodes) * 400 * time.Millisecond
		for _, c := range p.Cases {
			measured += c.Length
			work += time.Duration(2 / c.RatePerNode * float64(time.Second))
		}
		work += kinds * p.Patience / 3
	}
	return measured, work
}

// criteria returns the three rows of each case with transfers or reads. The cost of a cross-shard query grows with the shards that it visits.
func (p ScaleOutPlan) criteria() (all []criterion) {
	for _, c := range p.Cases {
		if c.Mix != Transfers && c.Mix != Reads {
			continue
		}
		subject, entry := fmt.Sprintf("scaling of %s on %s tables", c.Mix, c.Tables), fmt.Sprintf("scale-out-%s-%s-", c.Tables, c.Mix)
		b := onProcesses(c.Name("*"), timed)
		all = append(all,
			criterion{subject, "lowest efficiency", entry + "linear", b},
			criterion{subject, "loss per added node", entry + "loss", b},
			criterion{subject, "variance of load", entry + "variance", b})
	}
	return all
}

func (b benchmark) isOfScaleOut() bool { return b.function() == ProcessScaleOut }

// crowdedShare is the share of the CPUs from which the reference leaves too little room for an equal cluster and the clients.
const crowdedShare = 0.3

// toleratedErrors is the share of failed operations that package baseline allows.
const toleratedErrors = 0.01

// excuseCrowdedSizes turns the misses of sizes that the machine was too slow for into Busy. The cluster's own CPU time excuses nothing,
// and as in package baseline a busy machine does not excuse failed operations.
func excuseCrowdedSizes(findings []baseline.Finding, set *results.Set) {
	for _, r := range set.Rows() {
		share := r.Median(ReferenceUnit)
		if share < crowdedShare || r.Median("errors/op") > toleratedErrors {
			continue
		}
		_, nodes, _ := strings.Cut(r.Name, "/nodes=")
		for i := range findings {
			if f := &findings[i]; f.Row == r.Name && f.Verdict == baseline.Miss {
				f.Verdict = baseline.Busy
				f.Note = fmt.Sprintf("with %s nodes the reference alone took %s of the CPUs: measure on a faster machine", nodes, percent(share))
			}
		}
	}
}

// amendScaleOut explains a miss, and withdraws any other verdict if the measurements did not reach their end.
func (v *validation) amendScaleOut(f *baseline.Finding, set *results.Set) {
	_, nodes, _ := strings.Cut(f.Row, "/nodes=")
	if f.Stale { // an open limit is sometimes met by chance
		f.Stale, f.Note = false, ""
	}
	switch err := errors.Join(v.onProcesses.Failure, v.onProcesses.ScaleOutFailure); {
	case f.Verdict == baseline.Miss && f.Note == "":
		f.Note = "the worst size is " + nodes + " nodes"
	case f.Verdict == baseline.Miss:
	case errors.Is(err, ErrNotMeasured):
		f.Verdict, f.Note = baseline.Missing, err.Error()
	case err != nil:
		f.Verdict, f.Note = baseline.Missing, "its benchmark failed"
	case !slices.ContainsFunc(scaleOutOf(set), func(line scaleOutLine) bool { return line.Nodes != "3" }):
		f.Verdict, f.Note = baseline.Missing, "it needs more than three nodes"
	case f.Verdict == baseline.Known:
		f.Note = "an open limit: " + f.Entry.Reason
	}
}

// A scaleOutLine is a case at one size, as validation.json has it.
type scaleOutLine struct {
	Tables string             `json:"tables"`
	Mix    string             `json:"mix"`
	Nodes  string             `json:"nodes"`
	Values map[string]float64 `json:"values"` // by unit
}

type scaleOut []scaleOutLine

// scaleOutOf returns the lines of a set: the sizes of each case together.
func scaleOutOf(set *results.Set) (all scaleOut) {
	for _, s := range set.Samples {
		if s.Base != ProcessScaleOut {
			continue
		}
		line := scaleOutLine{Values: map[string]float64{}}
		line.Tables, _ = s.Key("tables")
		line.Mix, _ = s.Key("mix")
		line.Nodes, _ = s.Key("nodes")
		for _, v := range s.Values {
			line.Values[v.Unit] = v.Value
		}
		at := len(all)
		for i, earlier := range all {
			if earlier.Tables == line.Tables && earlier.Mix == line.Mix {
				at = i + 1
			}
		}
		all = slices.Insert(all, at, line)
	}
	return all
}

// scaleOutColumns are the values of the table. The counts are per operation.
var scaleOutColumns = []struct{ title, unit, format string }{
	{"efficiency", EfficiencyUnit, "share"}, {"busiest node", "load-max", "load-max"}, {"CPU time", "cpu-ns/op", "ns"}, {"calls", CallsUnit, "1"},
	{"commands", CommandsUnit, "1"}, {"syncs", "fsyncs/op", "1"}, {"wake-ups", WakeupsUnit, "1"},
	{"new leaders", "elections", "1"}, {"p99", "p99-ns", "ns"},
}

func (all scaleOut) table() *cli.Table {
	t := &cli.Table{Head: []string{"scale-out", "nodes"}, Right: []bool{false, true}}
	for _, c := range scaleOutColumns {
		t.Head, t.Right = append(t.Head, c.title), append(t.Right, true)
	}
	for _, line := range all {
		cells := []cli.Cell{{Text: line.Mix + ", " + line.Tables}, {Text: line.Nodes}}
		for _, c := range scaleOutColumns {
			text := "-"
			if v, ok := line.Values[c.unit]; ok {
				text = format(v, c.format)
			} else if slowest, ok := line.Values["max-ns"]; ok && c.unit == "p99-ns" { // there were too few operations
				text = "< " + format(slowest, c.format)
			}
			cells = append(cells, cli.Cell{Text: text})
		}
		t.Add(cells...)
	}
	return t
}

func (all scaleOut) writeTable(c *cli.Console) {
	if len(all) > 0 {
		all.table().Write(c, c.Out)
		fmt.Fprint(c.Out, "Efficiency compares with the reference: as many nodes in clusters of three. The busiest node's CPU\n"+
			"time is a multiple of the mean. CPU time and counts are per operation. A p99 with < is the maximum.\n\n")
	}
}

// diagnoseScaleOut tells one busy node from a cost that all nodes have. rows are those of the scale-out.
func diagnoseScaleOut(x *row, rows []*results.Row) diagnosis {
	family, nodes, _ := strings.Cut(x.Benchmark, "/nodes=")
	rows = slices.DeleteFunc(rows, func(r *results.Row) bool { return !strings.HasPrefix(r.Name, family+"/") })
	i := slices.IndexFunc(rows, func(r *results.Row) bool { return r.Name == x.Benchmark })
	if i < 0 {
		return diagnosis{cause: "The machine was too busy for the rate."}
	}
	at := rows[i]
	d := diagnosis{cause: fmt.Sprintf("With %s nodes the busiest takes %.2g times the mean CPU time, and an operation needs %.3g calls; with 3 it needs %.3g.",
		nodes, at.Median("load-max"), at.Median(CallsUnit), rows[0].Median(CallsUnit))}
	if wakeups := at.Median(WakeupRatioUnit); wakeups > 0 {
		d.cause += fmt.Sprintf(" It takes %.2f times the CPU time of the reference, and %.2f times its wake-ups.", at.Median(CPURatioUnit), wakeups)
	}
	if x.Verdict == baseline.Miss {
		d.recommendations = []recommendation{{
			Action:   "Compare phantomdb_calls_served_total of the nodes under a load: it names the service that grows with the cluster.",
			Evidence: []string{strings.TrimSuffix(d.cause, ".")},
		}}
	}
	return d
}
