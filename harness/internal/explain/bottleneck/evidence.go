package bottleneck

import (
	"cmp"
	"time"

	"github.com/google/pprof/profile"

	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// Evidence has the measurements of a load.
type Evidence struct {
	Load
	// Account is nil if the server keeps none and gave too few samples.
	Account *accounting.Account
	// Profile is the CPU profile of the busiest nodes. It may be nil.
	Profile *profile.Profile
	Waits   Waits
	Plans   []Plan
	// RoundTrips has the mean number between PhantomDB's nodes for a call of each statement.
	RoundTrips map[statementtimes.Key]float64
	// Generator has the resources of this process, with those of the generators on this machine.
	Generator accounting.Node
}

// A Load has what the clients know.
type Load struct {
	Clients int
	Elapsed time.Duration
	// Transactions are all that ended. Conflicts are the tries that a serialization failure or a deadlock ended.
	Transactions, Conflicts int64
	Statements              []statementtimes.Statement
	// Busy is the time of all transactions. It is only needed without Statements.
	Busy time.Duration
	// Scripts are those of the statements, unless these come from a log. Client has their variables.
	Scripts []*pgbench.Script
	Client  *pgbench.Client
	// IsAtLimit says that the loop was closed, or that the server fell behind or missed a level.
	IsAtLimit, IsClosedLoop bool
	// Late says how the generator fell behind its schedule, and is empty if it did not.
	Late         string
	IsPostgreSQL bool
	// Generators are the other processes that had the clients. Without them, this one had.
	Generators []Generator
}

// A Generator is a process with a part of the clients, and the CPU time that it used.
type Generator struct {
	Name          string
	CPUs, Clients int
	CPU           time.Duration
	IsLocal       bool
}

// A Plan says how the server runs a statement.
type Plan struct {
	statementtimes.Statement
	Problems []diagnosis.Problem
}

// clientTime returns the time that clients spent in statements.
func (e *Evidence) clientTime() time.Duration {
	return max(cmp.Or(statementtimes.Sum(e.Statements), e.Busy), 1)
}

// shareOf returns a statement's share of the time of all.
func (e *Evidence) shareOf(s *statementtimes.Statement) float64 {
	return float64(s.Total) / float64(e.clientTime())
}

// latency returns the mean time that a transaction spent in statements.
func (e *Evidence) latency() time.Duration {
	return e.clientTime() / time.Duration(max(e.Transactions, 1))
}
