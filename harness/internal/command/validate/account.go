package validate

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/google/pprof/profile"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// Explained says where the operations of a benchmark have spent their time, and which functions have used the CPUs. Either may be nil.
type Explained struct {
	Account *accounting.Account
	Profile *profile.Profile
}

// accountOf returns the account of a row's benchmark, zero if there is none. Rows of the same benchmark share it.
func (v *validation) accountOf(x *row) Explained { return v.accounts[x.benchmark] }

// A benchmarkAccount is an account as validation.json has it, with its largest part.
type benchmarkAccount struct {
	Subject   string `json:"subject"`
	Benchmark string `json:"benchmark"`
	// Bottleneck has Share of the time, nearly all of it on Nodes, and most of it in Statement.
	Bottleneck accounting.Kind `json:"bottleneck"`
	Share      float64         `json:"share"`
	Nodes      []uint64        `json:"nodes,omitempty"`
	Statement  string          `json:"statement,omitempty"`
	// Gain is the factor by which half of that time would raise the throughput.
	Gain    float64             `json:"gain,omitempty"`
	Account *accounting.Account `json:"account"`
	// Profile is the path of the CPU profile in --out.
	Profile string `json:"profile,omitempty"`
}

const cpuProfileFile = "cpu.pprof"

// addAccounts finds the account and the CPU profile of each row's benchmark, and adds them to the record.
func (v *validation) addAccounts(r *record) (err error) {
	profiled := &artifact.Tree{}
	if dir := v.path(artifactsDir, profilesDir); benchio.Exists(dir) {
		if profiled, err = artifact.Load(dir); err != nil {
			return err
		}
	}
	v.accounts = map[benchmark]Explained{}
	for _, x := range r.Rows {
		if _, isKnown := v.accounts[x.benchmark]; isKnown {
			continue
		}
		var e Explained
		dir := v.path(artifactsDir, profilesDir, x.benchmark.name)
		if x.benchmark.isOnProcesses() {
			e = v.onProcesses.Accounts[x.benchmark.name]
			err = e.write(dir)
		} else if f := lastValidFolder(profiled, x.Benchmark); f != nil {
			dir = f.Dir
			e, err = readExplained(f)
		}
		if err != nil {
			return err
		}
		if e.Account == nil || len(e.Account.Parts) == 0 {
			continue
		}
		v.accounts[x.benchmark] = e
		b := e.Account.Judge()
		one := benchmarkAccount{x.Subject, x.Benchmark, b.Kind, b.Share, b.Nodes, b.Statement, b.Gain, e.Account, ""}
		if e.Profile != nil {
			if one.Profile, err = filepath.Rel(v.out, filepath.Join(dir, cpuProfileFile)); err != nil {
				return err
			}
		}
		r.Accounts = append(r.Accounts, one)
	}
	return nil
}

// lastValidFolder returns the artifacts of a case, nil if it has no valid sample.
func lastValidFolder(t *artifact.Tree, name string) *artifact.Folder {
	for _, f := range slices.Backward(t.Folders) {
		if f.Sample.Name == "Benchmark"+name && f.Sample.Invalid == "" {
			return f
		}
	}
	return nil
}

func readExplained(f *artifact.Folder) (e Explained, err error) {
	if e.Account, err = accounting.Read(f.Dir); err != nil || !f.Has(cpuProfileFile) {
		return e, err
	}
	path := filepath.Join(f.Dir, cpuProfileFile)
	text, err := os.ReadFile(path)
	if err != nil {
		return e, err
	}
	if e.Profile, err = profile.ParseData(text); err != nil {
		return e, fmt.Errorf("%s: %w", path, err)
	}
	return e, nil
}

// write writes the files that a profiled Go benchmark has, if there is an account.
func (e Explained) write(dir string) error {
	if e.Account == nil {
		return nil
	}
	err := os.MkdirAll(dir, 0o777)
	if err == nil && e.Profile != nil {
		err = wholefile.Write(filepath.Join(dir, cpuProfileFile), e.Profile.Write)
	}
	return errors.Join(err, e.Account.Write(dir))
}

// diagnoseByAccount explains a row by the largest part of its account. measured has the samples of the row.
func (v *validation) diagnoseByAccount(x *row, measured *results.Row) diagnosis {
	a := v.accountOf(x).Account
	if a == nil {
		return diagnosis{cause: "Nothing says where the time went: this version or server keeps no account, or its extra run gave too few samples."}
	}
	b := a.Judge()
	f := b.Finding(true)
	one := recommendation{Cause: f.Summary, Action: f.Next, Evidence: f.Evidence, Gain: f.Gain}
	quota, throttled := v.quota.CPUs, v.throttled
	if x.benchmark.isOnProcesses() {
		quota, throttled = measured.Median(QuotaUnit), measured.Median(ThrottledUnit)
	} else {
		one.Command = v.inSource(measured.RerunCommand(""))
	}
	switch lacksCPUs := b.Kind == accounting.KindCPU || b.Kind == accounting.KindStarved; {
	case lacksCPUs && throttled >= machineload.Busy: // a node cannot see that it shares its quota
		one.Action, one.Evidence = "Raise the CPU quota, or remove it.", append(one.Evidence, quotaCause(quota, throttled))
	case b.Kind == accounting.KindCPU:
		one.topic = x.benchmark
	case b.Kind == accounting.KindNetwork && x.benchmark.isOnProcesses() && v.options.layout.Latency > 0:
		one.Evidence = append(one.Evidence, fmt.Sprintf("--latency adds %v to each round trip", v.options.layout.Latency))
	}
	isUsual := slices.Contains([]accounting.Kind{accounting.KindCPU, accounting.KindOtherPrograms, accounting.KindNone}, b.Kind)
	if b.Kind == accounting.KindNetwork && b.Limit != "" && b.Gain < leastFaultGain { // the other nodes are short of CPUs
		isUsual = true
	}
	return diagnosis{cause: one.Cause, evidence: one.Evidence, recommendations: []recommendation{one}, isFault: !isUsual || b.IsHotNode()}
}

// leastFaultGain is the gain below which a wait is no fault: the CPUs are so busy that they would limit the benchmark anyway.
const leastFaultGain = 1.25

func quotaCause(cpus, throttled float64) string {
	return fmt.Sprintf("a CPU quota of %.2g CPUs stopped the processes in %s of its periods", cpus, percent(throttled))
}
