package validate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgmock"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// A fakeCluster has the figures of processes. They meet all baselines until a test changes them.
type fakeCluster struct {
	rates     map[string]float64 // by benchmark
	resources string
	overload  string              // the figures of a spike
	soak      string              // the figures of a long run
	storage   map[string]float64  // by baseline: its value over its limit, or 0 for no value
	scaleOut  map[string][]string // by the name of a case: the figures of its samples, in turn
	half      Resources           // of the vertical scaling
	memory    float64             // of a node, in bytes
	ending    ProcessResults
	plan      *ProcessPlan
}

const steadySoak = "0 heap-growth 0 goroutine-growth 0 file-growth 0 memory-share 0 cost-growth 0 wait-growth"

func newFakeCluster() *fakeCluster {
	return &fakeCluster{
		rates:     map[string]float64{ProcessClusterOps: 20_000, ProcessCommands: 9000, ProcessTransactions: 2000, ProcessQueries: 5000, ProcessCrossShard: 3000},
		resources: "0.3 cpu-busy 0.05 load-cv 1.05 load-max",
		half:      HalfMemory, memory: 1e9,
		overload: "0.9 peak-share 2e9 excess-recover-ns", soak: steadySoak,
	}
}

func (f *fakeCluster) measure(_ context.Context, _ *cli.Console, p *ProcessPlan) (*ProcessResults, error) {
	f.plan = p
	if p.HasSQLLoad() {
		p.Begin(ClusterPart, ProcessResults{})
	}
	var text strings.Builder
	fmt.Fprintf(&text, "# phantom: mode data!=%d\nphantom-mode: %s\npkg: %s\n", p.DataBytes, p.Mode, ProcessPackage)
	for range max(p.Samples, 2) {
		for _, name := range slices.Sorted(maps.Keys(f.rates)) {
			fmt.Fprintf(&text, "Benchmark%s 5000 %g ops/s %g avg-ns 2e6 cpu-ns/op %s\n", p.CaseName(name), f.rates[name], 20e9/f.rates[name], f.resources)
		}
	}
	if p.Mode == harness.ModeStress {
		fmt.Fprintf(&text, "Benchmark%s 5000 900 ops/s %s\n", p.CaseName(ProcessOverload), f.overload)
	}
	if p.Soak > 0 {
		fmt.Fprintf(&text, "Benchmark%s 60 %s\n", p.CaseName(ProcessSoak), f.soak)
	}
	for size, rate := range map[Resources]int{AllResources: 2000, f.half: 1500} {
		fmt.Fprintf(&text, "Benchmark%s 5000 %d ops/s 1e7 avg-ns 3e8 rss-B %g memory-limit-B\n", VerticalName("transactions", size), rate, f.memory)
	}
	fmt.Fprintf(&text, "Benchmark%s 100 1e5 p50-ns\n", StageName(WireStage))
	f.writeScaleOut(&text, p)
	err := f.writeStorage(&text, p)
	r := f.ending
	r.Text = text.String() + "PASS\n"
	return &r, err
}

func (f *fakeCluster) validate(t *testing.T, args ...string) (outcome, map[string]*row) {
	t.Helper()
	o := (&fakeMachine{processes: f.measure}).validate(t.Context(), t, args...)
	rows := map[string]*row{}
	for _, x := range o.record(t).Rows {
		rows[x.Baseline] = x
	}
	return o, rows
}

func TestProcessBaselinesHaveTheSameLimits(t *testing.T) {
	embedded, err := loadProcessBaselines()
	require.NoError(t, err)
	source, err := loadBaselines("../../../../testdata/baselines")
	require.NoError(t, err)
	for _, c := range slices.Concat(slices.Collect(maps.Values(modeCriteria))...) {
		delete(embedded, c.entry)
	}
	for i, c := range scalingCriteria {
		require.Equal(t, []string{">= 0.9", ">= 0.9", "< 0.1", "< 0.2"}[i], fmt.Sprint(embedded[c.entry].Limit.Op, " ", embedded[c.entry].Limit.Value), c.entry)
		delete(embedded, c.entry)
	}
	require.Len(t, embedded, len(criteria))
	for name, e := range embedded {
		s := source[name]
		require.Equal(t, fmt.Sprint(s.Limit, s.Known, s.Unit, s.Law, s.From, s.To), fmt.Sprint(e.Limit, e.Known, e.Unit, e.Law, e.From, e.To), name)
	}
}

func TestStressModeJudgesOverload(t *testing.T) {
	for figures, missed := range map[string]string{
		"0.9 peak-share 22e9 recover-ns 2e9 excess-recover-ns":  "",
		"0.7 peak-share 3e9 recover-ns 2e9 excess-recover-ns":   "overload-goodput",
		"0.9 peak-share 16e9 recover-ns 15e9 excess-recover-ns": "overload-recovery",
	} {
		f := newFakeCluster()
		f.overload = figures
		f.ending.Evidence = map[string]string{GoodputUnit: "measured:overload-goodput", ExcessRecoveryUnit: "measured:overload-recovery"}
		o, rows := f.validate(t, "--hosts", "a,b,c,d", "--mode", "stress")
		for _, c := range modeCriteria[harness.ModeStress] {
			require.Equal(t, map[bool]verdict.Limit{false: verdict.Pass, true: verdict.Miss}[c.entry == missed], rows[c.entry].Verdict, o.stdout)
		}
		require.Equal(t, missed != "", o.status == cli.StatusMiss, o.stdout)
		if missed != "" {
			require.Contains(t, o.stdout, "measured:"+missed)
		}
	}
}

func TestOverloadOnABusyMachineIsUndecided(t *testing.T) {
	f := newFakeCluster()
	f.overload = "0.7 peak-share 15e9 excess-recover-ns 0.7 other-cpu"
	o, rows := f.validate(t, "--mode", "stress", "--only", "overload")
	require.Equal(t, cli.StatusMissing, o.status, o.stdout)
	require.Equal(t, verdict.Undecided, rows["overload-goodput"].Verdict)
	require.Equal(t, verdict.Undecided, rows["overload-recovery"].Verdict)
	require.NotContains(t, o.stdout, "set for the default parameters")
}

func TestHostsNeedNoGo(t *testing.T) {
	t.Setenv("PATH", "")
	t.Chdir(t.TempDir())
	f := newFakeCluster()
	o, rows := f.validate(t, "--hosts", "a,b,c,d", "--generators", "g", "--latency", "2ms")
	require.Equal(t, cli.StatusOK, o.status, o.stdout)
	require.Len(t, rows, len(criteria)+len(scalingCriteria))
	require.Equal(t, "ProcessQueries/nodes=4/clients=20/rtt=2ms", rows["queries-latency"].Benchmark)
	require.Empty(t, f.plan.Program)
	require.Contains(t, o.stdout, "11 of 11 baselines pass")
}

func TestFailureOnProcesses(t *testing.T) {
	f := newFakeCluster()
	f.ending.Failure = errors.New("it had grown by 7, expected 0")
	o, rows := f.validate(t, "--hosts", "local")
	require.Equal(t, cli.StatusMiss, o.status)
	require.Contains(t, o.stdout, "it had grown by 7")
	require.Equal(t, verdict.Undecided, rows["transactions-latency"].Verdict)
}

func TestWhatIsNotTheDatabasesFaultGetsNoVerdict(t *testing.T) {
	lost := fmt.Errorf("%w: generator 2 is lost", ErrNotMeasured)
	slow := func(f *fakeCluster, unit string) {
		f.rates[ProcessTransactions], f.resources = 300, f.resources+" 0.9 "+unit
	}
	for _, x := range []struct {
		plant        func(*fakeCluster)
		transactions verdict.Limit
		says         string
	}{
		{func(f *fakeCluster) { f.ending.Failure, f.rates[ProcessTransactions] = lost, 300 }, verdict.Undecided, "generator 2 is lost"},
		{func(f *fakeCluster) { f.ending.ScaleOutFailure = lost }, verdict.Pass, "nodes: not measured"},
		{func(f *fakeCluster) { f.ending.NotDurable = errors.New("a is tmpfs") }, verdict.Undecided, "tmpfs"},
		{func(f *fakeCluster) { slow(f, ClientsUnit) }, verdict.Undecided, "--generators"},
		{func(f *fakeCluster) { slow(f, machineload.Unit) }, verdict.Undecided, "other programs took 90 %"},
	} {
		f := newFakeCluster()
		x.plant(f)
		o, rows := f.validate(t, "--hosts", "local")
		require.Equal(t, cli.StatusMissing, o.status, o.stdout)
		require.Equal(t, x.transactions, rows["transactions-throughput"].Verdict, x.says)
		require.Contains(t, o.stdout, x.says)
	}
}

func TestProcessesThatDoNotStartLeaveTheOtherRows(t *testing.T) {
	o := (&fakeMachine{processes: func(context.Context, *cli.Console, *ProcessPlan) (*ProcessResults, error) {
		return nil, errors.New("no ports")
	}}).validate(t.Context(), t)
	require.Equal(t, cli.StatusMissing, o.status, o.stdout)
	require.Contains(t, o.stdout, "7 of 11 baselines are undecided")
	require.Contains(t, o.stdout, "no ports")
}

func TestEndToEndRows(t *testing.T) {
	for rate, want := range map[float64]verdict.Limit{1500: verdict.Pass, 990: verdict.Miss} {
		f := newFakeCluster()
		f.rates[ProcessTransactions] = rate
		o, rows := f.validate(t)
		require.Len(t, rows, 20)
		require.Equal(t, want, rows["end-to-end-transactions-throughput"].Verdict)
		require.Equal(t, verdict.Pass, rows["transactions-throughput"].Verdict)
		require.True(t, f.plan.OnlySQL)
		require.Contains(t, o.record(t).Coverage, "three local processes")
		require.Equal(t, want == verdict.Miss, strings.Contains(o.stdout, "1 of 11 baselines misses (transactions, throughput)"), o.stdout)
	}
}

func TestParametersReachTheProcesses(t *testing.T) {
	f := newFakeCluster()
	for _, target := range [][]string{nil, {"--hosts", "local"}} {
		f.validate(t, append(target, "--duration", "1h", "--data-size", "5MB")...)
		require.Equal(t, []any{10 * time.Minute, 5_000_000}, []any{f.plan.Length, f.plan.DataBytes})
	}
}

func TestLongRunningModeJudgesGrowth(t *testing.T) {
	for _, unit := range []string{"none", HeapGrowthUnit, GoroutineGrowthUnit, FileGrowthUnit, MemoryShareUnit, CostGrowthUnit, WaitGrowthUnit} {
		f := newFakeCluster()
		f.soak, f.ending.Growth = strings.Replace(steadySoak, "0 "+unit, "2 "+unit, 1), map[string]string{unit: "node 2 has it"}
		o, _ := f.validate(t, "--mode", "long-running", "--duration", "30m", "--queries", "100")
		require.Equal(t, []any{30 * time.Minute, 0}, []any{f.plan.Soak, f.plan.Queries})
		if unit == "none" {
			require.Equal(t, cli.StatusOK, o.status, o.stdout)
			continue
		}
		require.Equal(t, cli.StatusMiss, o.status, o.stdout)
		require.Contains(t, o.record(t).Bottleneck.Cause, "node 2 has it")
	}
	for duration, status := range map[string]int{"5m": cli.StatusMissing, "15m": cli.StatusMiss} {
		f := newFakeCluster()
		f.soak = strings.Replace(steadySoak, "0 ", "0.15 ", 1)
		o, _ := f.validate(t, "--mode", "long-running", "--duration", duration)
		require.Equal(t, status, o.status, "the history fills in the first minutes")
	}
	f := newFakeCluster()
	f.soak, f.resources = strings.Replace(steadySoak, "0 wait", "2 wait", 1), f.resources+" 0.9 other-cpu"
	_, rows := f.validate(t, "--mode", "long-running")
	require.Equal(t, verdict.Undecided, rows["drift-latency"].Verdict)
}

func TestVerticalScalingIsShown(t *testing.T) {
	o, _ := newFakeCluster().validate(t, "--only", "end-to-end")
	require.Regexp(t, `all resources +half the memory\ntransactions +2,000/s +75 %\n\n`, o.stdout)
	require.Contains(t, o.file(t, pageFile), "half the memory")
	require.InDelta(t, 0.75, o.record(t).Vertical[0].Steps[1].Factor, 1e-9)

	f := newFakeCluster()
	f.half, f.memory = HalfCPUs, 12.6e9
	o, _ = f.validate(t, "--only", "end-to-end")
	require.Regexp(t, `half the CPUs\ntransactions +2,000/s +75 %\n\nHalf the memory would be no limit: a node uses 300 ?MB of its 12.6 ?GB`, o.stdout)
}

func TestCheckAfterDeployment(t *testing.T) {
	address := pgmock.ListenAnswering(t, nil)
	before, _ := newFakeCluster().validate(t, address)
	for _, x := range []struct {
		rate   float64
		data   string
		status int
		says   string
	}{
		{1900, "1MB", cli.StatusOK, "6 of 6 baselines pass"},
		{1400, "1MB", cli.StatusMiss, "it has lost 30 %"},
		{2000, "2MB", cli.StatusMissing, "other parameters"},
	} {
		f := newFakeCluster()
		f.rates[ProcessTransactions] = x.rate
		o, _ := f.validate(t, address, "--against", before.dir, "--data-size", x.data)
		require.Equal(t, x.status, o.status, o.stdout)
		require.Contains(t, o.words(), x.says)
		require.Contains(t, o.file(t, pageFile), " ADDRESS --against", "an address can have a password")
	}
}

func TestBusyRunBeforeDeploymentIsNoBase(t *testing.T) {
	address := pgmock.ListenAnswering(t, nil)
	before := (&fakeMachine{processes: newFakeCluster().measure, others: 0.6}).validate(t.Context(), t, address)
	after, _ := newFakeCluster().validate(t, address, "--against", before.dir)
	require.Equal(t, cli.StatusMissing, after.status, after.stdout)
}

func TestWorstRowAndErrorsAreNamed(t *testing.T) {
	f := newFakeCluster()
	f.rates[ProcessQueries], f.rates[ProcessCrossShard] = 1500, 500
	f.ending.Errors = map[string]string{ProcessCrossShard + "/nodes=4/clients=20": "9 of SQLSTATE 53200"}
	o, _ := f.validate(t, "--hosts", "a,b,c,d")
	require.Regexp(t, `> 2,000/s +500/s +miss`, o.stdout)
	require.Contains(t, o.words(), "Operations failed: 9 of SQLSTATE 53200")
}

func TestPageHasOneCountOfCases(t *testing.T) {
	o, _ := newFakeCluster().validate(t, "--hosts", "local")
	page, err := os.ReadFile(filepath.Join(o.dir, "report.html"))
	require.NoError(t, err)
	require.Len(t, slices.Compact(regexp.MustCompile(`\d+ cases`).FindAllString(string(page), 2)), 1)
}
