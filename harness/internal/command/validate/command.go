package validate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/gofrs/flock"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// Command returns the command validate.
func Command(processes MeasureProcesses) *cli.Command {
	return cli.StopOnHangup(command(ownStamp(), othersShare, processes, runtime.GOOS != "windows")) // Windows lacks the signals for nodes
}

// command returns the command of a binary with a stamp. others measures the load of other programs. Without startsNodes,
// processes only measures a running cluster.
func command(own stamp, others func(context.Context) float64, processes MeasureProcesses, startsNodes bool) *cli.Command {
	return &cli.Command{
		Name: "validate", Usage: "[ADDRESS...] [flags]",
		Summary: "measure PhantomDB and judge it by its baselines",
		Help:    help,
		Run: func(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
			o, err := parseOptions(c, self, args)
			if err != nil {
				return cli.StatusOf(err)
			}
			v := &validation{console: c, options: o, own: own, others: others, names: map[benchmark]string{}}
			if startsNodes || o.isDeployed() {
				v.processes = processes
			}
			return v.run(ctx)
		},
	}
}

const help = `Validate judges eleven baselines: mean latency and throughput of cluster operations,
consensus commands, transactions and cross-shard queries, and the efficiency, the loss
per added node and the variance of load of a growing cluster. It measures the layers
with all nodes in one process, and transactions and queries also by SQL on three
processes. For the scaling it saturates a cluster of up to 50 processes, or 12 in the
quick mode, at the same time as equally many in clusters of three.

It prints the verdict, the worst measurement of each baseline, and the tightest one
with its cause. A baseline passes, misses, or is undecided for a reason that it names.
All measurements are in report.html, validation.json, and results.txt for benchstat.
It needs Go, and a C compiler for the fast SQL parser. In a clone of PhantomDB it
measures the working tree or --revision, and elsewhere the source of its own version.

The limits apply to the quick and the standard mode. The stress mode judges an
overload, and data of five times the memory. The long-running mode judges leaks and
drift, aged against fresh cost, and idle nodes. --only selects among these rows, the
end-to-end rows and the scaling.

With --hosts all rows are measured on processes of this binary: on other machines
by ssh or in pods, or on this one with local. That needs no Go.

With the SQL addresses of a running cluster, one for each node, as arguments or in
PHANTOM_TARGET, it judges the six rows that a client can measure. That needs no Go. It
creates tables named phantom_…, and drops them afterwards. With --against, a row also
misses if it has lost a fifth of its throughput.

Examples:

  {program} validate
  {program} validate --mode quick
  {program} validate --nodes 10 --clients 50 --duration 30s --out ten
  {program} validate --hosts db1,db2,db3,db4,db5,db6 --generators g1,g2
  {program} validate --hosts local --nodes 3 --latency 2ms
  {program} validate --only scaling --nodes 25
  {program} validate --only end-to-end --revision HEAD~5 --out old
  {program} validate --against old/results.txt
  {program} validate --mode long-running --duration 30m
  {program} validate --mode long-running --only age,idle
  {program} validate postgres://me@db1:5432/shop postgres://me@db2:5432/shop
  {program} validate postgres://me@db1:5432/shop --against before --out after

Exit status: 0 if all baselines pass; 1 if one misses or a benchmark fails; 2 for bad
input or hosts, or a source that does not build; 3 if none misses and one is undecided;
130 after an interrupt.
`

// A validation is one run of the command.
type validation struct {
	console  *cli.Console
	options  *options
	own      stamp
	others   func(context.Context) float64
	display  *cli.Progress
	progress *progress
	// processes is nil if nothing is measured on processes.
	processes MeasureProcesses

	out, scratch   string                     // absolute: the directory of --out, and a temporary one for the test binaries
	data           string                     // temporary: of the clusters of the suites
	source         *gorunner.Side             // the module from which the suites are built
	workspace      *gorunner.Workspace        // has the checkout of --revision; nil without
	isOwnSource    bool                       // this binary was built from exactly that source
	deployedNodes  []string                   // host and port of each address
	entries        map[string]*baseline.Entry // the baselines of the source, by name
	processEntries map[string]*baseline.Entry
	earlier        *results.Set         // of --against; nil without
	names          map[benchmark]string // of the cases, with the options
	othersBefore   float64              // share of the CPU time that other programs took before the first step
	began          time.Time
	building       time.Duration // since began
	hasPartial     bool          // this run has begun its file of results
	quota          machineload.Quota
	throttled      float64 // share of its periods in which the quota stopped the benchmarks
	onProcesses    ProcessResults
	accounts       map[benchmark]Explained
	failures       []failure
}

// path returns the path of a file in --out.
func (v *validation) path(elements ...string) string {
	return filepath.Join(append([]string{v.out}, elements...)...)
}

// run validates, prints the result, and returns the exit status.
func (v *validation) run(ctx context.Context) int {
	v.progress, v.display = newProgress(v.tasks()), cli.StartProgress(v.console, preparing)
	v.display.Follow(v.progress.line)
	r, err := v.validate(ctx)
	v.remove(v.scratch)
	v.remove(v.data)
	if v.workspace != nil {
		if err := v.workspace.Close(); err != nil {
			v.display.Remark("the checkout of --revision remains: " + err.Error())
		}
	}
	v.display.Close()
	switch {
	case ctx.Err() != nil && v.hasPartial && benchio.Exists(v.path(resultsFile+partialEnd)):
		v.console.Remark("validate", "interrupted; partial results: %s", filepath.Join(v.options.out, resultsFile+partialEnd))
		return cli.StatusInterrupted
	case ctx.Err() != nil:
		v.console.Remark("validate", "interrupted")
		return cli.StatusInterrupted
	case err != nil:
		cli.Complain(v.console, "validate", err)
		return cli.StatusBadInput
	}
	err = cli.Show(v.console, func() { r.screen(filepath.Join(v.options.out, pageFile)).Print(v.console) }, v.options.json.Of(r.writeJSON))
	return benchio.Finish(v.console, "validate", err, r.Status)
}

// validate builds, measures and judges, and writes the files.
func (v *validation) validate(ctx context.Context) (*record, error) {
	if err := v.prepare(ctx); err != nil {
		return nil, err
	}
	unlock, err := v.lockOut()
	if err != nil {
		return nil, err
	}
	defer unlock()
	if v.options.runsSuites() {
		if err := v.buildSuites(ctx); err != nil {
			return nil, err
		}
	}
	if v.processes != nil {
		v.nameProcessCases()
	}
	v.began, v.building = time.Now(), 0
	if err := v.measure(ctx); err != nil {
		return nil, err
	}
	v.progress.begin(judging, "")
	return v.conclude(time.Since(v.began) - v.building)
}

// prepare checks all input, so that a mistake does not cost a build, and finds the source and its baselines.
func (v *validation) prepare(ctx context.Context) (err error) {
	if v.options.against != "" {
		if v.earlier, err = readEarlier(v.options.against, v.options.mode); err != nil {
			return err
		}
		if hasFormerLoad(v.earlier) {
			v.display.Remark("--against: " + formerLoadCaution)
		}
	}
	if v.options.isHosted() && v.processes == nil {
		return errors.New("--hosts needs Linux or macOS")
	}
	if v.options.isDeployed() {
		if v.deployedNodes, err = reachNodes(ctx, v.options.addresses); err != nil {
			return err
		}
		v.display.Remark("validating the running cluster at " + strings.Join(v.deployedNodes, " "))
	}
	if v.out, err = filepath.Abs(v.options.out); err != nil {
		return err
	}
	if err := os.MkdirAll(v.out, 0o777); err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	if err := v.checkOut(); err != nil {
		return err
	}
	if v.processEntries, err = loadProcessBaselines(); err != nil || !v.options.needsSource() {
		v.source = &gorunner.Side{Title: cmp.Or(v.own.version, v.own.revision, "(devel)")}
		return err
	}
	if v.scratch, err = os.MkdirTemp("", "phantom-validate-"); err != nil {
		return err
	}
	if v.options.revision != "" {
		v.source, err = v.checkOutRevision(ctx)
	} else {
		v.source, v.isOwnSource, err = findSource(ctx, v.console, v.own, v.scratch)
	}
	if err != nil || !v.options.runsSuites() {
		return err
	}
	if v.data, err = v.makeDataDir(); err != nil {
		return err
	}
	v.entries, err = loadBaselines(filepath.Join(v.source.Dir, "testdata", "baselines"))
	return err
}

// checkOut returns an error if the run would replace anything in --out but the files of an earlier one.
func (v *validation) checkOut() error {
	if err := errors.Join(wholefile.CheckOwnDir(v.path(artifactsDir)), wholefile.CheckOwnDir(v.path(artifactsDir+partialEnd))); err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	if _, err := os.Stat(filepath.Dir(v.options.json.Path)); err != nil {
		return fmt.Errorf("--json: %w", err)
	}
	return wholefile.CheckDirectory("--out", v.out, map[string]wholefile.Kind{resultsFile: wholefile.BenchmarkText, pageFile: wholefile.Page, recordFile: wholefile.ReportJSON})
}

// lockOut refuses an --out that another run writes to. Each would remove the other's files.
func (v *validation) lockOut() (unlock func(), _ error) {
	lock := flock.New(v.path(resultsFile + ".lock"))
	switch isMine, err := lock.TryLock(); {
	case err != nil:
		return nil, fmt.Errorf("--out: %w", err)
	case !isMine:
		return nil, fmt.Errorf("--out %s: another validation is running in it: expected another directory", v.options.out)
	}
	return func() {
		_ = lock.Close() // first, for Windows
		v.remove(lock.Path())
	}, nil
}

// othersShare returns the share of the CPU time that other programs take in the next half second.
func othersShare(ctx context.Context) float64 {
	before := machineload.Read()
	select {
	case <-ctx.Done():
	case <-time.After(500 * time.Millisecond):
	}
	share, _ := machineload.Read().OthersSince(before) // 0 if it is unknown
	return share
}

// remove removes a temporary directory, if there is one. A failure must not cost the results of a run.
func (v *validation) remove(dir string) {
	if err := os.RemoveAll(dir); err != nil {
		v.display.Remark("a temporary directory remains: " + err.Error())
	}
}
