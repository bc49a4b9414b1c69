package advice

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/pprof/profile"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

const module = "github.com/phantomdb/phantomdb"

const head = "phantom-mode: quick\nphantom-fs: ext4\ngoos: linux\ngoarch: amd64\ncpu: c\npkg: " + module + "/consensus\n"

// read returns the case of the first of some benchmark lines.
func read(t *testing.T, lines ...string) *Case {
	t.Helper()
	set := results.Read("x", strings.NewReader(head+"Benchmark"+strings.Join(lines, "\nBenchmark")+"\nPASS\n"))
	require.Empty(t, set.Problems)
	rows := set.Rows()
	return &Case{Row: rows[0], Rows: rows, Seconds: 10, Profiles: map[string]*Profile{}}
}

func machine(cores int) *artifact.Environment { return &artifact.Environment{Cores: cores} }

func addAccount(t *testing.T, c *Case, largest accounting.State, usedCPUs, machineUsedCPUs float64) {
	t.Helper()
	a, dir := accounting.Account{
		Elapsed: time.Second, Operations: 1000,
		Parts: []accounting.Part{{State: largest, Time: 8 * time.Second}, {State: accounting.Client, Time: 2 * time.Second}},
		Nodes: []accounting.Node{{CPUs: 2, UsedCPUs: usedCPUs, MachineCPUs: 2, MachineUsedCPUs: machineUsedCPUs}},
	}, t.TempDir()
	require.NoError(t, a.Write(dir))
	require.NoError(t, c.ReadAccount(dir))
}

func meters(totals map[string]float64) *artifact.Meters {
	m := &artifact.Meters{}
	for _, name := range slices.Sorted(maps.Keys(totals)) {
		v := totals[name]
		m.Meters = append(m.Meters, artifact.Meter{Name: name, Kind: artifact.Counter, Delta: &v})
	}
	return m
}

// Each rule fires if its evidence is present, and not if a part of it is missing or contradicts the rule.
func TestRules(t *testing.T) {
	none := func(*Case) {}
	// mostly gives an account in which a state has 80 % of the time, and the process has used some of its two CPUs.
	mostly := func(state accounting.State, used float64) func(*Case) {
		return func(c *Case) { addAccount(t, c, state, used, used) }
	}
	crowded := func(c *Case) { addAccount(t, c, accounting.CPUWait, 0.5, 2) }
	collector := func(share float64, samples int64) func(*Case) {
		return func(c *Case) {
			c.Profiles["cpu.pprof"] = &Profile{Total: 1e9, Samples: samples, Top: []Function{{"f", 0.5}}, Collector: share}
		}
	}
	for _, x := range []struct {
		rule, why string
		lines     []string
		with      func(*Case)
		test      string // unit, from and to; "" where the rule is silent
		command   string // a part of it
	}{
		{"cpu", "both CPUs", []string{"X-2 1 100000 ops/s 19000 cpu-ns/op"}, none, "ops/s 100000 50000", "-cpu=1"},
		{"cpu", "more to be had", []string{"X-2 1 100000 ops/s 19000 cpu-ns/op"}, func(c *Case) { c.Machine = machine(8) }, "ops/s 100000 200000", "-cpu=4"},
		{"cpu", "half of them", []string{"X-2 1 100000 ops/s 10000 cpu-ns/op"}, none, "", ""},
		{"cpu", "not measured", []string{"X-2 1 100000 ops/s"}, none, "", ""},
		{"cpu", "one alone", []string{"X 1 100000 ops/s 9900 cpu-ns/op"}, none, "", ""},

		{"cpu", "by the account", []string{"X-2 1 1000 ops/s"}, mostly(accounting.CPUWait, 1.9), "ops/s 1000 500", "-cpu=1"},
		{"cpu", "the account has a larger part", []string{"X-2 1 100000 ops/s 19000 cpu-ns/op"}, mostly(accounting.LogSync, 1.9), "", ""},
		{"neighbours", "they take the CPUs", []string{"X-2 1 1000 ops/s"}, crowded, "ops/s 1000 1000", "X"},
		{"neighbours", "it takes them itself", []string{"X-2 1 1000 ops/s"}, mostly(accounting.CPUWait, 1.9), "", ""},

		{"sync", "most of it", []string{"X/disk=sync-2 1 900 ops/s"}, mostly(accounting.LogSync, 0.5), "ops/s 900 1500", "PHANTOM_DISK=none"},
		{"sync", "few CPUs are left", []string{"X/disk=sync-2 1 900 ops/s"}, mostly(accounting.LogSync, 1.8), "ops/s 900 1000", "PHANTOM_DISK=none"},
		{"sync", "no account", []string{"X/disk=sync-2 1 900 ops/s 500000 p50-ns 3 fsyncs/op"}, none, "", ""},
		{"storage", "most of it", []string{"X-2 1 900 ops/s"}, mostly(accounting.StorageRead, 0.5), "ops/s 900 900", "X"},
		{"storage", "another part", []string{"X-2 1 900 ops/s"}, mostly(accounting.LogSync, 0.5), "", ""},
		{"locks", "most of it", []string{"X/clients=8-2 1 1000 ops/s"}, mostly(accounting.Locks, 0.5), "ops/s 1000 1000", "PHANTOM_CLIENTS=4"},
		{"locks", "another part", []string{"X/clients=8-2 1 1000 ops/s"}, mostly(accounting.Admission, 0.5), "", ""},
		{"admission", "most of it", []string{"X/clients=8-2 1 1000 ops/s"}, mostly(accounting.Admission, 0.5), "ops/s 1000 1000", "PHANTOM_CLIENTS=4"},
		{"admission", "another part", []string{"X/clients=8-2 1 1000 ops/s"}, mostly(accounting.Locks, 0.5), "", ""},
		{"clock", "most of it", []string{"X-2 1 900 ops/s"}, mostly(accounting.Clock, 0.5), "ops/s 900 900", "X"},
		{"clock", "another part", []string{"X-2 1 900 ops/s"}, mostly(accounting.Locks, 0.5), "", ""},

		{"conflict", "fewer clients", []string{"X/clients=21-2 1 1000 ops/s 0.4 retries/op 0.5 aborts/op 2000 wait-ns"}, none, "retries/op 0.4 0.18", "PHANTOM_CLIENTS=10"},
		{"conflict", "other rows", []string{"X/theta=0.99-2 1 1000 ops/s 0.4 retries/op"}, none, "ops/s 1000 1400", "^theta=0$"},
		{"conflict", "nothing to change", []string{"X/theta=0-2 1 1000 ops/s 0.4 retries/op"}, none, "", ""},
		{"conflict", "rare", []string{"X/clients=21-2 1 1000 ops/s 0.01 retries/op"}, none, "", ""},

		{"network", "sockets", []string{"X/net=tcp-2 1 900 ops/s"}, mostly(accounting.OtherNodes, 0.5), "ops/s 900 1500", "PHANTOM_NET=sim"},
		{"network", "another part", []string{"X/net=tcp-2 1 900 ops/s"}, mostly(accounting.LogSync, 0.5), "", ""},

		{"queue", "a quarter does as much", []string{"X/clients=64-2 1 10000 ops/s 6400000 avg-ns", "X/clients=32-2 1 10100 ops/s 3200000 avg-ns", "X/clients=16-2 1 9500 ops/s 1700000 avg-ns", "X/clients=1-2 1 2000 ops/s 500000 avg-ns"}, none, "ops/s 10000 10000", "PHANTOM_CLIENTS=16"},
		{"queue", "fewer do less", []string{"X/clients=64-2 1 10000 ops/s 6400000 avg-ns 4000 min-ns", "X/clients=16-2 1 8000 ops/s 2000000 avg-ns"}, none, "", ""},
		{"queue", "no case with fewer clients", []string{"X/clients=64-2 1 10000 ops/s 6400000 avg-ns 4000 min-ns", "X/clients=256-2 1 10000 ops/s 25600000 avg-ns"}, none, "", ""},
		{"queue", "a run of a few operations", []string{"X/clients=64-2 1 3 ops/s 275000000 avg-ns", "X/clients=1-2 1 76 ops/s 13200000 avg-ns"}, none, "", ""},
		{"queue", "an open loop", []string{"X/clients=64-2 1 10000 ops/s 640000 avg-ns", "X/clients=16-2 1 10000 ops/s 640000 avg-ns"}, none, "", ""},

		{"garbage", "a third", []string{"X-2 1 1000 cpu-ns/op 5 B/op"}, collector(0.32, 1000), "cpu-ns/op 1000 760", "GOGC=400"},
		{"garbage", "a third of a few samples", []string{"X-2 1 1000 cpu-ns/op 5 B/op"}, collector(0.32, 10), "", ""},
		{"garbage", "no profile", []string{"X-2 1 1000 cpu-ns/op 5 B/op"}, none, "", ""},

		{"spread", "uneven", []string{"X/groups=10-2 1 1000 ops/s 0.4 load-cv"}, none, "load-cv 0.4 0.2", "PHANTOM_GROUPS=40"},
		{"spread", "even", []string{"X/groups=10-2 1 1000 ops/s 0.04 load-cv"}, none, "", ""},

		{"election", "one", []string{"X/clients=8-2 1 1000 ops/s 1 elections 2000000000 max-ns"}, none, "elections 1 0", "PHANTOM_CLIENTS=2"},
		{"election", "none", []string{"X/clients=8-2 1 1000 ops/s 0 elections 2000000000 max-ns"}, none, "", ""},
	} {
		t.Run(x.rule+"/"+strings.ReplaceAll(x.why, " ", "_"), func(t *testing.T) {
			c := read(t, x.lines...)
			x.with(c)
			list := Judge(c)
			i := slices.IndexFunc(list, func(a *Advice) bool { return a.Rule == x.rule })
			if x.test == "" {
				require.Negative(t, i)
				return
			}
			require.GreaterOrEqual(t, i, 0)
			a := list[i]
			require.Equal(t, x.test, fmt.Sprintf("%s %.6g %.6g", a.Test.Unit, a.Test.From, a.Test.To))
			require.Contains(t, a.Command, x.command)
			require.NotEmpty(t, a.Evidence, "never advice without a number")
			require.NotZero(t, a.Gain.From)
			require.NotEmpty(t, a.Gain.How)
			require.Empty(t, a.Against)
		})
	}
}

// Every rule must have a case above in which it fires, and one in which it does not.
func TestRulesAreComplete(t *testing.T) {
	text, err := os.ReadFile("advice_test.go")
	require.NoError(t, err)
	for _, r := range Rules() {
		require.NotEmpty(t, r.Title)
		require.NotEmpty(t, r.Premise)
		require.NotEmpty(t, r.Remedy)
		require.GreaterOrEqual(t, strings.Count(string(text), "\t{\""+r.Name+"\", "), 2, r.Name)
	}
}

func TestNoGainExceedsTheCPUs(t *testing.T) {
	c := read(t, "X/groups=10/clients=8-2 1 1000 ops/s 1940000 cpu-ns/op 0.4 load-cv 1 elections 2000000000 max-ns")
	addAccount(t, c, accounting.Locks, 1.94, 1.94)
	list := Judge(c)
	require.Len(t, list, 3)
	for _, a := range list {
		require.InDelta(t, 2/1.94, a.Size(), 1e-9, a.Rule)
	}
}

func TestDamagedAccountIsAnError(t *testing.T) {
	c, dir := read(t, "X-2 1 1000 ops/s"), t.TempDir()
	require.NoError(t, c.ReadAccount(dir), "none is no error")
	for _, text := range []string{`{"parts":`, `{"parts":[{"state":"asleep","time_ns":1}]}`, `{"parts":[{"state":"locks","time_ns":0}]}`} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "account.json"), []byte(text), 0o600))
		require.ErrorContains(t, c.ReadAccount(dir), "account.json", text)
	}
}

// Evidence against a rule is shown next to it.
func TestContradictionsAreShown(t *testing.T) {
	c := read(t, "X/clients=64-2 1 10000 ops/s 6400000 avg-ns", "X/clients=256-2 1 30000 ops/s", "X/clients=16-2 1 9500 ops/s 1700000 avg-ns")
	c.Machine, c.Meters = machine(2), meters(map[string]float64{"machine-cpu": 2e10, "cpu-user": 3e9, "cpu-system": 2e9})
	a := Judge(c)[0]
	require.Equal(t, []Fact{
		{"throughput with clients=256", 30000, "ops/s"}, {"of 2 CPUs, used by other programs", 1.5, "1"},
	}, a.Against)
}

// Invalid samples do not support any advice.
func TestInvalidSamplesAreNoEvidence(t *testing.T) {
	require.Empty(t, Judge(read(t, "X-2 1 100000 ops/s 19000 cpu-ns/op 1 invalid")))
}

func TestProfiles(t *testing.T) {
	stack := func(names ...string) []*profile.Location {
		var list []*profile.Location
		for _, n := range names {
			list = append(list, &profile.Location{Line: []profile.Line{{Function: &profile.Function{Name: n}}}})
		}
		return list
	}
	p := &profile.Profile{SampleType: []*profile.ValueType{{Type: "samples"}, {Type: "cpu", Unit: "nanoseconds"}}, Sample: []*profile.Sample{
		{Value: []int64{6, 60}, Location: stack("runtime.memmove", module+"/consensus.(*Host[go.shape.[]int]).Propose", "main")},
		{Value: []int64{2, 20}, Location: stack("runtime.scanobject", "runtime.gcBgMarkWorker")},
		{Value: []int64{1, 10}, Location: stack("runtime.scanobject", "runtime.gcDrainMarkWorkerIdle", "runtime.gcBgMarkWorker")},
		{Value: []int64{2, 20}, Location: stack(module + "/harness.(*clientPool).drain")},
	}}
	require.Equal(t, &Profile{Total: 100, Samples: 10, Collector: 0.2, Top: []Function{
		{"consensus.(*Host).Propose", 0.6}, {"harness.(*clientPool).drain", 0.2}, {"runtime.gcBgMarkWorker", 0.2},
	}}, summarize(p))
	p.SampleType[1].Type = "delay"
	require.InDelta(t, 80, summarize(p).Total, 0, "the harness waits for the run to end")
	require.Nil(t, summarize(&profile.Profile{}))

	path := filepath.Join(t.TempDir(), "cpu.pprof")
	_, _, err := ReadProfile(path)
	require.ErrorIs(t, err, os.ErrNotExist)
	require.NoError(t, os.WriteFile(path, []byte("no profile"), 0o600))
	_, _, err = ReadProfile(path)
	require.ErrorContains(t, err, path)
}

func TestGuide(t *testing.T) {
	c := read(t,
		"X/clients=4-2 1 1000 ops/s 4000000 avg-ns 1000 p50-ns 9000 p99-ns 1000000 cpu-ns/op",
		"X/clients=8-2 1 1500 ops/s 5000000 avg-ns 1000 p50-ns 2000 p99-ns 100000 cpu-ns/op",
		"X/clients=32-2 1 1600 ops/s 20000000 avg-ns 1000 p50-ns 3000 p99-ns 900000 cpu-ns/op")
	cases := make([]*Case, len(c.Rows))
	for i, r := range c.Rows {
		cases[i] = &Case{Row: r, Rows: c.Rows}
	}
	names := func() (list []string) {
		for _, p := range Guide(cases) {
			list = append(list, p.Case.Row.Name)
		}
		return list
	}
	require.Equal(t, []string{"X/clients=4", "X/clients=8", "X/clients=32"}, names(), "longest tail, most idle, least gained")
	require.Equal(t, []Step{
		{"clients=4", 1000, 1, 4e6}, {"clients=8", 1500, 1.5, 5e6}, {"clients=32", 1600, 1.6, 2e7},
	}, Guide(cases)[2].Steps)
	cases[1].Meters = meters(nil)
	require.Equal(t, "X/clients=8", names()[0], "what has artifacts comes before what has none")
	cases[1].Missed = []string{"p99-ns"}
	cases[2].Missed = []string{"ops/s"}
	require.Equal(t, []string{"X/clients=8", "X/clients=32", "X/clients=32"}, names(), "what misses an expectation comes first")
	require.Empty(t, Guide(nil))
	require.Empty(t, Guide([]*Case{read(t, "X-2 1 5 ns/op")}), "nothing to say")
}
