package costs_test

import (
	"cmp"
	"fmt"
	"go/version"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/budget"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
)

const budgetFile = "../../../testdata/budgets.txt"

var levels = []string{"serializable", "read committed"}

// TestBudgets checks the cost of each path at each isolation level, on one node and on three, at two sizes of the database.
//
//	go test ./query/internal/costs
//	go test ./query/internal/costs -budget.update
func TestBudgets(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // a node starts a worker for each processor
	defer func(usual func(uint64) int64) { runner.FirstRowID = usual }(runner.FirstRowID)
	runner.FirstRowID = func(uint64) int64 { return 1 << 61 } // only one node of a cluster has clients
	file := budget.Open(t, budgetFile)
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", nodes), func(t *testing.T) {
			small, large := measureCluster(t, nodes, 1), measureCluster(t, nodes, 10)
			for i, r := range small {
				if !r.changesPlan {
					file.CheckSizes(t, r.operation, r.counts, large[i].counts)
					continue
				}
				file.Check(t, r.operation, r.counts)
				file.Check(t, r.operation+"/large", large[i].counts)
				require.Less(t, large[i].counts["keys"], r.counts["keys"], "%s must not read more of a larger table", r.operation)
			}
			for _, r := range large[len(small):] {
				file.Check(t, r.operation, r.counts)
			}
		})
	}
	t.Run("aged", func(t *testing.T) { checkAged(t, file) })
	t.Run("round-trips", func(t *testing.T) { checkRoundTrips(t, file) })
	t.Run("mirrors", func(t *testing.T) {
		counts := measureWriteBesideMirrors(t)
		file.CheckSizes(t, "write-beside-mirrors", counts[0], counts[1])
	})
}

// A result is the cost of a path in one configuration.
type result struct {
	operation   string
	counts      budget.Counts
	changesPlan bool
}

// measureCluster measures all paths on a new cluster with a database of scale times the smaller size.
func measureCluster(t *testing.T, nodes, scale int) (results []result) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, nodes)
		admin := c.newClient(levels[0])
		admin.connect()
		load(admin, scale)
		c.reachSteadyState()
		measureAll := func(paths []sqlPath) {
			for _, p := range paths {
				for i, level := range levels {
					name := fmt.Sprintf("%s/nodes=%d/%s", p.name, nodes, strings.ReplaceAll(level, " ", "-"))
					results = append(results, result{name, c.measure(p, level, firstID+i*idsPerLevel), p.changesPlan})
				}
			}
		}
		measureAll(pathsWithoutStatistics)
		analyze(admin)
		measureAll(paths)
		if nodes == 1 && scale > 1 { // the planner would scan the tables of the smaller size
			results = append(results, c.measureApplication(admin)...)
			results = append(results, c.measureSearches(admin)...)
		}
		admin.close()
	})
	return results
}

const (
	// runs is large enough that some run grows no slice, map or tree.
	runs = 16
	// The runs of a path have consecutive ids of three digits, so that their messages have the same length.
	firstID, idsPerLevel = 200, 100
	// runsPerLease bounds the runs that one hash collision can spoil: see endSchemaLeases.
	runsPerLease = 4
)

// measure returns the cost of a path in a new session. id is that of its first run.
func (c *testCluster) measure(p sqlPath, level string, id int) budget.Counts {
	cl := c.newClient(level)
	cl.connect()
	defer cl.close()
	if p.prepare != nil {
		p.prepare(cl, id)
	}
	for earlier := id - idsPerLevel + 2*runs; p.appends && earlier < id; earlier++ {
		cl.send(p.exchanges(cl, earlier))
		cl.verify()
	}
	if p.appends || p.prepare != nil {
		time.Sleep(time.Millisecond) // or so many commits would put the timestamps ahead of the clock, and be announced
	}
	var exchanges []exchange
	var began time.Time
	run := 0
	return budget.Measure(budget.Operation{
		Runs: cmp.Or(p.runs, runs), Counters: c.counters(),
		Before: func() {
			if run%runsPerLease == 0 {
				c.endSchemaLeases()
			}
			exchanges = p.exchanges(cl, id+run)
			run++
			began = time.Now()
		},
		Run: func() { cl.send(exchanges) },
		After: func() {
			require.Zero(c.t, time.Since(began), "%s: the clock has moved, so background work may have been counted", p.name)
			cl.verify()
		},
	})
}

// Only the build that the file names checks allocations. So that must be a build which the module allows.
func TestBudgetsAreOfSupportedGo(t *testing.T) {
	find := func(file, pattern string) string {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		m := regexp.MustCompile(pattern).FindSubmatch(text)
		require.NotNil(t, m, "%s has no line %s", file, pattern)
		return "go" + string(m[1])
	}
	recorded, required := find(budgetFile, `(?m)^# build: go(\d+\.\d+)`), find("../../../go.mod", `(?m)^go (\d+\.\d+)`)
	require.GreaterOrEqual(t, version.Compare(recorded, required), 0,
		"the budgets are those of %s, and go.mod requires %s: delete their line \"# build:\" and use -budget.update", recorded, required)
}
