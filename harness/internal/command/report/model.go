package report

import (
	"time"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// Schema is the version of the JSON form. It rises when the meaning of a field
// changes; a new field alone does not raise it.
const Schema = 1

// A Model has the content of a report.
type Model struct {
	Schema  int       `json:"schema"`
	Made    time.Time `json:"made"`
	Sources []string  `json:"sources"` // files of benchmark text
	Modes   []string  `json:"modes"`
	Verdict Verdict   `json:"verdict"`
	// Notices are problems that affect the results, printed above them.
	Notices   []Notice      `json:"notices,omitempty"`
	Baselines []Expectation `json:"baselines,omitempty"`
	// Scaling has the efficiency by the number of nodes: first what was measured on processes, then the model.
	Scaling []scalingStudy `json:"scaling,omitempty"`
	// Accounts say where the time of cases went.
	Accounts []timeAccount `json:"accounts,omitempty"`
	// Advice has the bottlenecks of cases, and Guide the questions to start with.
	Advice []Bottleneck `json:"advice,omitempty"`
	Guide  []Path       `json:"guide,omitempty"`
	// Floors has the results, grouped by subsystem (layer), such as consensus or txn.
	Floors   []Subsystem `json:"floors"`
	Machines []Machine   `json:"machines"`
	// Commits are the revisions that the artifacts name.
	Commits []string `json:"commits,omitempty"`
	Samples int      `json:"samples"`
	Cases   int      `json:"cases"`
	// Noise is a sentence about the precision of the medians.
	Noise string `json:"noise"`
	// Evidence is a sentence about the cases that have charts.
	Evidence string `json:"evidence"`

	load bool // see isLoad
}

// States of a verdict, from the best to the worst.
const (
	StateKept   = "kept"   // everything that applies is kept
	StateNone   = "none"   // nothing applies, so nothing is claimed
	StateOpen   = "open"   // something is missing or within noise
	StateMissed = "missed" // an expectation is missed
)

// A Verdict is the summary of a report.
type Verdict struct {
	State    string  `json:"state"`
	Sentence string  `json:"sentence"`
	Detail   string  `json:"detail,omitempty"`
	Counts   []Tally `json:"counts,omitempty"`
}

// A Tally is the number of baselines with a verdict.
type Tally struct {
	Verdict verdict.Limit `json:"verdict"`
	Count   int           `json:"count"`
}

// A Notice is a problem with the measurements.
type Notice struct {
	// Kind is one word: mixed, failed, incomplete, skipped, invalid, or the
	// reason of a finding such as leak.
	Kind  string `json:"kind"`
	Text  string `json:"text"`
	Where string `json:"where,omitempty"` // file and line, or a directory
}

// An Expectation is a baseline with its verdict.
type Expectation struct {
	baseline.Statement
	Case string `json:"case,omitempty"` // ID of the case that was judged
}

// A Quantity is the summary of a case's samples in one unit.
type Quantity struct {
	Unit string `json:"unit"`
	// Better is "higher" or "lower" where the results declare it of a unit that is not the harness's.
	Better string  `json:"better,omitempty"`
	N      int     `json:"n"`
	Median float64 `json:"median"`
	// Low and High are the 95 % confidence interval of the median, if there are enough samples.
	Low  *float64 `json:"low,omitempty"`
	High *float64 `json:"high,omitempty"`
}

// A Subsystem has the benchmarks of one subsystem.
type Subsystem struct {
	Name       string      `json:"name"`
	Title      string      `json:"title"`
	Benchmarks []Benchmark `json:"benchmarks"`
}

// A Benchmark has the cases of one benchmark function.
type Benchmark struct {
	Package string `json:"package"`
	Name    string `json:"name"`
	// Common are the parts of the name that all its cases share.
	Common string `json:"common,omitempty"`
	Cases  []Case `json:"cases"`
}

// A Case is one benchmark name with all its samples.
type Case struct {
	ID         string     `json:"id"`
	Name       string     `json:"name"`  // without "Benchmark" and processors
	Label      string     `json:"label"` // the part of the name that differs from the other cases
	Processors int        `json:"processors"`
	Mode       string     `json:"mode"`
	Machine    int        `json:"machine"`    // index in Model.Machines
	Samples    int        `json:"samples"`    // valid ones
	Operations int        `json:"operations"` // measured, over all samples
	Quantities []Quantity `json:"quantities"`
	Lines      []string   `json:"lines"` // file:line of the samples, the first few
	Command    string     `json:"command"`
	Invalid    string     `json:"invalid,omitempty"` // how many samples are not among the values
	Evidence   *Evidence  `json:"evidence,omitempty"`
}

// Get returns the quantity in a unit.
func (c *Case) Get(unit string) (Quantity, bool) {
	for _, q := range c.Quantities {
		if q.Unit == unit {
			return q, true
		}
	}
	return Quantity{}, false
}

// An Evidence has the artifacts of a case.
type Evidence struct {
	// Sample names the sample that the series and the heat map show.
	Sample    string    `json:"sample"`
	Start     time.Time `json:"start"`
	Seed      uint64    `json:"seed"`
	Commit    string    `json:"commit,omitempty"`
	Curve     *Curve    `json:"curve,omitempty"`
	Series    []Panel   `json:"series,omitempty"`
	Heat      *Heat     `json:"heat,omitempty"`
	Resources []Meter   `json:"resources,omitempty"`
	Profiles  []string  `json:"profiles,omitempty"`
}

// A Curve is latency by percentile, over all samples of a case.
type Curve struct {
	Count int64 `json:"count"` // number of latencies
	// Nines is -log10(1-q) of each point: 1 is 90 %, 2 is 99 %. The curve ends
	// where fewer than ten values lie beyond.
	Nines []float64 `json:"nines"`
	Nanos []float64 `json:"ns"`
}

// A Panel is a chart over time.
type Panel struct {
	Title string          `json:"title"`
	Unit  string          `json:"unit"`
	Log   bool            `json:"log,omitempty"`
	Ends  artifact.Floats `json:"ends_s"`
	Lines []Line          `json:"lines"`
}

// A Line is one quantity in a panel.
type Line struct {
	Name   string          `json:"name"`
	Values artifact.Floats `json:"values"`
}

// A Heat is a heat map: the number of operations by interval and latency.
type Heat struct {
	Ends artifact.Floats `json:"ends_s"`
	// Edges are latencies in nanoseconds; row i holds those from Edges[i] up to
	// Edges[i+1].
	Edges []float64 `json:"edges_ns"`
	// Counts is by interval, then by row.
	Counts [][]int64 `json:"counts"`
}

// A Meter is the use of one resource during the measured part.
type Meter struct {
	Name  string   `json:"name"`
	Unit  string   `json:"unit"`
	Total *float64 `json:"total,omitempty"`
	PerOp *float64 `json:"per_op,omitempty"`
	Peak  *float64 `json:"peak,omitempty"`
	From  string   `json:"source"`
}

// A Machine is a machine on which samples were measured.
type Machine struct {
	OS         string `json:"os"`
	Arch       string `json:"arch"`
	CPU        string `json:"cpu"`
	FileSystem string `json:"file_system"`
	Samples    int    `json:"samples"`
	Facts      []Fact `json:"facts,omitempty"` // from artifacts
}

// A Fact is a property of a machine.
type Fact struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}
