package bottleneck

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

func TestMain(m *testing.M) { harness.Main(m) }

// atLimit returns the evidence of ten busy clients, whose statement spends its time in a state.
func atLimit(state accounting.State) *Evidence {
	s := statementtimes.Statement{Key: statementtimes.Key{Text: "select 1"}, Example: statementtimes.Example{SQL: "select 1"}, Count: 1000, Total: 100 * time.Second}
	return &Evidence{
		Load:      Load{Clients: 10, Elapsed: 10 * time.Second, Transactions: 1000, Statements: []statementtimes.Statement{s}, IsAtLimit: true},
		Generator: accounting.Node{CPUs: 4, MachineCPUs: 4}, Plans: []Plan{{Statement: s}},
		Account: &accounting.Account{Operations: 1000, Parts: []accounting.Part{{Statement: "select 1", State: state, Node: 2, Time: s.Total}}},
	}
}

func scanOf(read, kept float64) []diagnosis.Problem {
	return []diagnosis.Problem{{Kind: diagnosis.Scan, Table: "t", Read: read, Kept: kept}}
}

func problemOf(kind diagnosis.Kind) diagnosis.Problem {
	return diagnosis.Problem{Kind: kind, Table: "t", Fixes: []diagnosis.Fix{{Analyze: true}}}
}

func TestFirstFinding(t *testing.T) {
	running, locks := accounting.Running, accounting.Locks
	for i, x := range []struct {
		want  string
		state accounting.State
		plant func(*Evidence)
	}{
		{"clients", accounting.Client, func(*Evidence) {}},
		{"generator", locks, func(e *Evidence) { e.Generator.UsedCPUs = 3.5 }},
		{"generator", running, func(e *Evidence) { e.Late, e.IsAtLimit = "late", false }},
		{"statement", running, func(e *Evidence) { e.Late, e.IsAtLimit, e.Generator.MachineUsedCPUs = "late", false, 4 }},
		{"scan", running, func(e *Evidence) { e.Plans[0].Problems = scanOf(5000, 3) }},
		{"scan", accounting.StorageRead, func(e *Evidence) { e.Plans[0].Problems, e.IsAtLimit = scanOf(5000, -1), false }},
		{"syncs", accounting.LogSync, func(e *Evidence) { e.Plans[0].Problems = scanOf(5000, 3) }},
		{"hot-row", locks, func(e *Evidence) { e.Plans[0].Problems = scanOf(5000, 3) }},
		{"statement", running, func(e *Evidence) { e.Plans[0].Problems = scanOf(5000, 1000) }},
		{"spill", running, func(e *Evidence) { e.Plans[0].Problems = append(scanOf(5000, 1), problemOf(diagnosis.Spill)) }},
		{"statistics", running, func(e *Evidence) { e.Plans[0].Problems = append(scanOf(5000, 1000), problemOf(diagnosis.Statistics)) }},
		{"scan", running, func(e *Evidence) { e.Plans[0].Problems = append(scanOf(5000, 1), problemOf(diagnosis.Statistics)) }},
		{"shard-key", accounting.OtherNodes, func(e *Evidence) { e.Plans[0].Problems = append(scanOf(10, 1), problemOf(diagnosis.ShardKey)) }},
		{"round-trips", accounting.OtherNodes, func(e *Evidence) { e.RoundTrips = map[statementtimes.Key]float64{e.Statements[0].Key: 12} }},
		{"network", accounting.OtherNodes, func(e *Evidence) { e.RoundTrips = map[statementtimes.Key]float64{e.Statements[0].Key: 2} }},
		{"retries", locks, func(e *Evidence) { e.Conflicts = 500 }},
		{"syncs", accounting.LogSync, func(e *Evidence) { e.Conflicts = 500 }},
		{"locks", locks, func(e *Evidence) { e.Waits.OtherLocks = 60 }},
		{"locks", locks, func(e *Evidence) { e.Waits.RowLocks, e.Waits.Blocker = 60, "session 7" }},
		{"cpu", running, func(e *Evidence) { e.Account.Nodes = []accounting.Node{{ID: 2, CPUs: 4, UsedCPUs: 4}} }},
		{"hot-shard", running, func(e *Evidence) {
			e.Account.Nodes = []accounting.Node{{ID: 1, CPUs: 4, UsedCPUs: 1}, {ID: 2, CPUs: 4, UsedCPUs: 4}}
		}},
		{"none", running, func(e *Evidence) { e.Account = nil }},
		{"syncs", accounting.LogSync, func(e *Evidence) { e.IsAtLimit = false }},
		{"", accounting.LogSync, func(e *Evidence) { e.IsAtLimit, e.Transactions = false, 10_000 }},
		{"clients", accounting.Client, func(e *Evidence) { e.IsAtLimit = false }},
		{"", accounting.Client, func(e *Evidence) { e.IsAtLimit, e.Account.Parts[0].Statement = false, `\sleep` }},
		{"starved", accounting.CPUWait, func(e *Evidence) {
			e.IsAtLimit, e.Transactions, e.Account.Nodes = false, 3000, []accounting.Node{{ID: 2, CPUs: 4, UsedCPUs: 0.1, MachineCPUs: 4, MachineUsedCPUs: 0.2}}
		}},
		{"", running, func(e *Evidence) { e.IsAtLimit, e.Transactions, e.Plans[0].Problems = false, 100_000, scanOf(5000, 0) }},
	} {
		e := atLimit(x.state)
		x.plant(e)
		got := ""
		if found := Judge(e); found != nil {
			got = found[0].Kind
			require.NotEmpty(t, found[0].Next)
			require.NotEmpty(t, found[0].Test.Expect)
		}
		require.Equal(t, x.want, got, "case %d", i)
	}
}

// The samples of PostgreSQL stand for the clients' time, and sessions cannot have run for longer than the server's CPU time.
func TestWaitEventsFillTheAccount(t *testing.T) {
	e := atLimit(accounting.Running)
	e.Waits = Waits{Samples: 10, Active: map[Activity]int{}}
	for event, n := range map[[2]string]int{{"", ""}: 40, {"IO", "WALSync"}: 10, {"LWLock", "WALWrite"}: 10, {"IO", "DataFileRead"}: 5, {"Lock", "tuple"}: 15} {
		for range n {
			e.Waits.count(event[0], event[1], "SELECT 2")
		}
	}
	a := &accounting.Account{Nodes: []accounting.Node{{UsedCPUs: 1}}}
	require.True(t, e.fillFromSamples(a))
	e.addClientTime(a, time.Millisecond)
	want := map[accounting.State]float64{
		accounting.Running: 0.1, accounting.CPUWait: 0.3, accounting.LogSync: 0.2, accounting.StorageRead: 0.05, accounting.Locks: 0.15, accounting.Client: 0.2,
	}
	for _, state := range accounting.States {
		require.InDelta(t, want[state], a.ShareOf(state), 1e-6, state)
	}
	require.Equal(t, "select 1", a.Parts[0].Statement, "the name is the script's")
}

// Time that the server has not seen is not the clients'.
func TestUnlistedStatementsAreInTheAccount(t *testing.T) {
	e, a := atLimit(accounting.Running), &accounting.Account{}
	require.True(t, e.fillFromNodes(a, []serverStatement{{"", 0, []accounting.Part{{State: accounting.LogSync, Node: 1, Time: 90 * time.Second}}}}))
	require.InDelta(t, 1, a.ShareOf(accounting.LogSync), 1e-9)
	require.False(t, e.fillFromNodes(&accounting.Account{}, []serverStatement{{"select $1", 333, nil}}), "one node of three")
}

func TestStatementsOfOtherProgramsAreLeftOut(t *testing.T) {
	statement := func(query string, calls float64) serverStatement {
		return serverStatement{query, calls, []accounting.Part{{State: accounting.Running, Node: 1, Time: time.Second}}}
	}
	for ours, want := range map[string]time.Duration{"select $1": time.Second, "select $1 from unrecognized": 2 * time.Second} {
		var a accounting.Account
		atLimit(accounting.Running).fillFromNodes(&a, []serverStatement{statement(ours, 1000), statement("select pg_sleep($1)", 5)})
		require.Equal(t, want, a.Total(), ours)
	}
}

func TestAPauseIsNoRoundTrip(t *testing.T) {
	e := atLimit(accounting.Client)
	e.Account.Parts[0].Statement = `\sleep`
	require.Contains(t, Judge(e)[0].Summary, "pauses of the script")
}
