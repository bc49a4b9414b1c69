package loadresult

import (
	"fmt"
	"strconv"
	"time"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/datacheck"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/present/finding"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// A Result has everything that a load has measured and checked. It is plain data. Verdicts are derived from it, never stored.
type Result struct {
	Load   Load
	Server dbserver.Info
	// Measurements are the rows of the result. The first one of a curve is its capacity.
	Measurements []Measurement
	Skipped      []string   // phases that the run did not reach
	Stopped      *EarlyStop // nil: the run ended in its time

	// What the clients have seen. Counts include the warm-up.
	Counts           map[string]datacheck.Counts // by script
	Statements       []statementtimes.Statement
	InternalError    string // the first one that the server reported
	Retried, Retries int64  // transactions with more than one try, and their further tries
	ConnectTime      time.Duration
	Caveats          []string // lines on how a replay differs from its log
	Unreplayed       []string // what the log has, but a replay cannot read or send

	// What is observed of the database, once for all clients.
	Checks datacheck.List
	Faults faults.Report
	Growth []serverusage.GrowthReport
	Advice []finding.Finding
	// Account says where the time of the statements went. It may be nil.
	Account *accounting.Account
}

// A Load describes the load that was asked for.
type Load struct {
	Shape         Shape
	Title         string // of the workload, the scripts or the log
	BenchmarkName string
	Contents      string // the scripts with their weights, or the size of the log
	// Setup describes the nodes and the generators that the command has started, if it has.
	Setup      string
	Scripts    []string
	SQL        map[string]string // of each script that is one statement, without its values
	Clients    int
	Seed       uint64
	Levels     slo.Levels
	CheckEvery time.Duration
	// Terminals is their number, and CeilingPerMinute the mean rate of their first script if responses took no time.
	Terminals        int
	CeilingPerMinute float64
	// HasFaults says that faults are injected, so that transactions are expected to fail.
	HasFaults bool
	// AbortsOnErrors makes any error but a conflict a miss, as in pgbench.
	AbortsOnErrors bool
	// SimulatesSyncs says that the nodes were started for faults. They pass writes to the operating system at a sync, but do not sync the
	// real file. The system counts a page only when it becomes dirty, so it misses nearly all of their writes to the log.
	SimulatesSyncs bool
}

// A Shape says how the rates of a load were chosen.
type Shape int

// The shapes.
const (
	GivenRates   Shape = iota // by the user, in one phase or more
	LatencyCurve              // the capacity, and then shares of it
	CapacityOnly              // a closed loop
	ReplayedLog               // by a log
	Terminals                 // by the waits of emulated users
)

// IsCurve reports whether the load begins with the capacity, and has no rates from the user.
func (l *Load) IsCurve() bool { return l.Shape == LatencyCurve || l.Shape == CapacityOnly }

// A Measurement is the result at one load.
type Measurement struct {
	Load   string        // a requested rate, the speed of a log, a share of the capacity, or "" for the capacity itself
	Phase  string        // "" unless there are several
	Length time.Duration // that was planned
	Begin  time.Time
	Result *loadtest.Result
	CPU    serverusage.CPU
}

// An EarlyStop is the reason why a run ended before its time.
type EarlyStop struct {
	Cause StopCause
	Text  string
}

func (s *EarlyStop) Error() string { return s.Text }

// A StopCause is the kind of an EarlyStop.
type StopCause int

// The causes.
const (
	Interrupted StopCause = iota
	noSuccess             // the first transactions all failed
	MissedLevel           // with --stop-on-miss
	LostGenerator
	LostHost // of nodes that the command has started
)

// stoppedBy reports whether a cause has ended the run.
func (r *Result) stoppedBy(cause StopCause) bool {
	return r.Stopped != nil && r.Stopped.Cause == cause
}

// RowName returns the label of a measurement in tables.
func (r *Result) RowName(run Measurement) string {
	switch {
	case r.Load.Shape == ReplayedLog:
		return "speed " + run.Load
	case r.Load.Shape == Terminals:
		return textfmt.Plural(r.Load.Terminals, "terminal")
	case r.Load.Shape == GivenRates:
		return schedule.Phase{Name: run.Phase, Rate: run.Load}.String()
	case run.Load == "":
		return "capacity"
	}
	share, _ := strconv.ParseFloat(run.Load, 64)
	return fmt.Sprintf("%.0f %% of that", 100*share)
}

// Leaks returns the findings on the growth of all servers.
func (r *Result) Leaks() (all []artifact.Observation) {
	for _, g := range r.Growth {
		for _, f := range g.Findings {
			all = append(all, artifact.Observation{Reason: f.Reason, Text: g.Server + ": " + f.Text})
		}
	}
	return all
}
