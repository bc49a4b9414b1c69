package planning

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/program"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/capacity"
	"github.com/phantomdb/phantomdb/harness/internal/judge/forecast"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// Command returns the plan command. load is the command that --verify runs.
func Command(load *cli.Command) *cli.Command {
	return &cli.Command{
		Name: "plan", Usage: "RESULTS... [flags] [--verify -- ARGUMENTS OF LOAD]",
		Run: func(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
			return runPlan(ctx, c, self, args, load)
		},
		Summary: "forecast when a load reaches the capacity, and how many nodes it needs",
		Help: `Plan reads the capacity, the highest load within a service level, from the --out of load or from benchmark
results. It reports the headroom at a load, the date on which a growing load loses the level, and how many nodes hold
it while one of them is down. It prints its assumptions too.

Examples:

  {program} load order.sql db1:5432 --out curve.txt
  {program} plan curve.txt --p99 20ms --history load.csv --page plan.html
  {program} plan curve.txt --p99 20ms --machines 3 --scaling scale.txt --target 50000
  {program} plan curve.txt --p99 20ms --history load.csv --verify -- order.sql db1:5432
  {program} plan --forecast cpu.json --horizon 48h --csv
  {program} plan --forecast size.csv --step 1d --limit 500GB

A history is a CSV file with a time and a value on each line, such as 2026-05-04,1200, or the JSON of a range query of
Prometheus. A forecast needs 8 values, knows daily and weekly cycles, recurring peaks and level shifts, and reaches
half the length of the history ahead. It says how often the intervals of its earlier forecasts held.

A number of nodes needs a measured scaling curve: the results of scale, or of load with --metrics on clusters of
several sizes. --verify runs load at --target or at the forecast load, and says whether the prediction held.

BenchmarkCapacity searches the load itself. For other benchmarks --p99 selects the highest throughput of a closed loop
that meets the level.

Exit status: 0 if the capacity or --limit is not reached; 1 if --load, the history or the forecast reaches it, the nodes
do not hold, or --verify refutes the prediction; 2 for bad input; 3 if it is possibly reached, or not judged: the
results are incomplete or have no capacity, the history is too short or too erratic, no measurement supports the nodes
for --target or --nodes, or the load of --verify has no result.
`,
	}
}

// A planSpec has the flags and arguments of the plan command.
type planSpec struct {
	forecastFlags
	load, target, use float64
	machines, nodes   int
	p99               time.Duration
	bench             *regexp.Regexp
	verifies          bool
	isIncomplete      bool // a file lacks results, or has malformed ones
	json              cli.Format
	page              string
	files, scaling    []string

	loadCommand *cli.Command
	loadArgs    []string
	curve       *nodeCurve // without --scaling it has only the size of --machines
}

// parsePlan parses and validates the arguments of the plan command. It prints the error that it returns.
func parsePlan(c *cli.Console, self *cli.Command, args []string) (*planSpec, error) {
	s, bench := &planSpec{}, ""
	fs := flag.NewFlagSet("plan", flag.ContinueOnError)
	fs.Float64Var(&s.load, "load", 0, "`operations` per second of the current load")
	fs.Float64Var(&s.target, "target", 0, "`operations` per second to find the number of nodes for")
	fs.Float64Var(&s.use, "use", 0.8, "largest `share` of its capacity that a node may use")
	fs.IntVar(&s.machines, "machines", 1, "`number` of machines that the results were measured on")
	fs.IntVar(&s.nodes, "nodes", 0, "`number` of nodes to plan for; default: the fewest that hold the load")
	fs.Func("scaling", "`files` with results at several numbers of nodes, separated by commas", cli.List(&s.scaling))
	fs.DurationVar(&s.p99, "p99", 0, "maximum p99 `latency`, for results of load and benchmarks that do not search their capacity")
	fs.StringVar(&bench, "bench", "", "use benchmarks whose names match this `regexp`")
	s.json.DefineJSON(fs)
	fs.StringVar(&s.page, "page", "", "`file` for a page with a chart of the forecast")
	fs.BoolVar(&s.verifies, "verify", false, "run the predicted load, with the arguments of load that follow --")
	s.forecastFlags.define(fs)
	if i := slices.Index(args, "--"); i >= 0 && slices.ContainsFunc(args[:i], func(arg string) bool { return strings.TrimLeft(arg, "-") == "verify" }) {
		args, s.loadArgs = args[:i], args[i+1:]
	}
	var err error
	if s.files, err = self.Parse(c, fs, args); err != nil {
		return nil, err
	}
	if s.bench, err = regexp.Compile(bench); err != nil {
		err = fmt.Errorf("--bench %q: %w", bench, err)
	}
	if err = cmp.Or(err, s.forecastFlags.check(), s.check()); err != nil {
		cli.Complain(c, "plan", err)
	}
	return s, err
}

// check validates the flags.
func (s *planSpec) check() error {
	switch {
	case s.metric != "" && (len(s.files) > 0 || s.verifies):
		return errors.New("--forecast takes no results: expected --history for a plan")
	case s.metric == "" && len(s.files) == 0:
		return errors.New("no files: expected benchmark text such as capacity.txt; " + program.Name() + " plan -h explains")
	case !(s.load >= 0) || !(s.target >= 0) || math.IsInf(s.load+s.target, 0):
		return fmt.Errorf("--load %v, --target %v: expected operations per second", s.load, s.target)
	case !(s.use > 0 && s.use <= 1):
		return fmt.Errorf("--use %v: expected a share above 0 and at most 1", s.use)
	case s.machines < 1 || s.p99 < 0:
		return fmt.Errorf("--machines %d, --p99 %v: expected at least one machine and a time of 0 or more", s.machines, s.p99)
	case s.nodes != 0 && s.nodes < slo.MinNodes:
		return fmt.Errorf("--nodes %d: expected at least %d, so that one can be down", s.nodes, slo.MinNodes)
	case s.verifies && len(s.loadArgs) == 0:
		return errors.New("--verify: expected -- and the arguments of load, such as -- order.sql db1:5432")
	case slices.ContainsFunc(s.loadArgs, regexp.MustCompile(`^--?(pgbench|json|rate)(=|$)`).MatchString):
		return errors.New("--verify chooses the rate and reads the results itself: expected the arguments of load without --pgbench, --rate and --json")
	case s.page != "" && s.history == "" && s.metric == "":
		return errors.New("--page needs --history or --forecast")
	}
	if err := wholefile.CheckOutputs(slices.Concat(s.files, s.scaling, []string{s.history, s.metric}), wholefile.Output{Flag: "--page", Path: s.page, Kind: wholefile.Page}); err != nil {
		return err
	}
	return nil
}

// staleAge is that of a history from which the user is told where it ends.
const staleAge = 14 * forecast.Day

// runPlan prints a forecast, or a capacity plan for each selected benchmark in the result files, and returns the exit status.
func runPlan(ctx context.Context, c *cli.Console, self *cli.Command, args []string, load *cli.Command) int {
	s, err := parsePlan(c, self, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	history, err := s.read()
	if s.loadCommand = load; err != nil {
		cli.Complain(c, "plan", err)
		return cli.StatusBadInput
	}
	var capacities []capacity.Capacity
	if s.metric == "" {
		reading := *c
		if !s.verifies { // the answer is the first line, unless the user has to wait for it
			caveats := new(strings.Builder)
			reading.Err = caveats
			defer func() { fmt.Fprint(c.Err, caveats) }()
		}
		var status int
		if capacities, status = s.readCapacities(&reading); status != cli.StatusOK {
			return status
		}
	}
	var f *forecast.Forecast
	asked := s.limitOf(history)
	if history != nil {
		if f, err = s.predict(history, asked != nil && asked.isFloor); err != nil {
			cli.Complain(c, "plan", fmt.Errorf("%v: %w", notJudged, err))
			return notJudged.status()
		}
		if history.IsRate && s.options.Kind == forecast.AnyKind {
			c.Remark("plan", "the values count upwards, so their increase per second is forecast; --counter=false forecasts them as they are")
		}
		if last := len(history.Values) - 1; time.Since(history.At(last)) > staleAge+history.Step {
			c.Remark("plan", "the history ends on %s, and the forecast begins there", history.Format(last))
		}
	}
	if s.metric != "" {
		return s.reportMetric(c, f, asked)
	}
	return s.report(ctx, c, capacities, f)
}

// readCapacities reads the results and the scaling curve. It prints why it returns another status than StatusOK.
func (s *planSpec) readCapacities(c *cli.Console) ([]capacity.Capacity, int) {
	set, read := benchio.ReadResults(c, "plan", s.files...)
	if read == cli.StatusBadInput {
		if slices.ContainsFunc(s.files, func(name string) bool { return strings.HasSuffix(name, ".csv") || strings.HasSuffix(name, ".json") }) {
			c.Remark("plan", "results are the --out of load; a history goes after --history or --forecast")
		}
		return nil, read
	}
	s.isIncomplete = read == cli.StatusMissing
	list := slices.DeleteFunc(capacity.Capacities(set, s.p99), func(x capacity.Capacity) bool { return !s.bench.MatchString(x.Name) })
	vain := s.failedSearches(set)
	for _, skip := range set.Skips {
		if strings.HasPrefix(skip.Name, "Load/") && !strings.HasPrefix(skip.Why, "overloaded") {
			c.Remark("plan", "%s has no result, so the capacity may be too low: %s", skip.Name, skip.Why)
		}
	}
	switch {
	case len(list) == 0:
		cli.Complain(c, "plan", fmt.Errorf("no capacity in the results: %w", cmp.Or(vain, s.noCapacityReason(set))))
		return nil, cli.StatusMissing
	case len(list) > 1 && (s.verifies || s.page != ""):
		cli.Complain(c, "plan", fmt.Errorf("%d capacities: --verify and --page need one; choose it with --bench", len(list)))
		return nil, cli.StatusBadInput
	case vain != nil:
		cli.Complain(c, "plan", vain)
	}
	if s.curve = (&nodeCurve{work: map[int]float64{s.machines: 1}}); len(s.scaling) == 0 {
		return list, cli.StatusOK
	}
	if !slices.Equal(s.scaling, s.files) { // validate's results have both, and their problems are printed already
		if set, read = benchio.ReadResults(c, "plan", s.scaling...); read == cli.StatusBadInput {
			return nil, read
		}
		s.isIncomplete = s.isIncomplete || read == cli.StatusMissing
	}
	var err error
	if s.curve, err = findNodeCurve(set); err != nil {
		cli.Complain(c, "plan", fmt.Errorf("--scaling: %w", err))
		return nil, cli.StatusMissing
	}
	return list, cli.StatusOK
}

// failedSearches returns an error with the benchmarks whose capacity searches all failed, nil if there are
// none.
func (s *planSpec) failedSearches(set *results.Set) error {
	var names []string
	for _, row := range set.Rows() {
		if s.bench.MatchString(row.Name) && row.Median("steps") > 0 && len(row.Values("capacity-ops/s")) == 0 {
			names = append(names, row.Name)
		}
	}
	if names == nil {
		return nil
	}
	return fmt.Errorf("%s missed its service level at every load; see the lines with # capacity", strings.Join(names, ", "))
}

// noCapacityReason explains why the results have no capacity, unless a search has failed.
func (s *planSpec) noCapacityReason(set *results.Set) error {
	if slices.ContainsFunc(set.Samples, func(s *results.Sample) bool { return s.Base == "Load" }) {
		return errors.New("no load held: expected the --out of phantom load with a curve or --rate, in which a load meets --p99; its table shows the latencies")
	}
	for _, row := range set.Rows() {
		for _, skip := range set.Skips {
			if s.bench.MatchString(row.Name) && row.Invalid() == len(row.Samples) && strings.TrimPrefix(skip.Name, "Benchmark") == row.Name {
				return fmt.Errorf("%s: %s: expected a machine that is not busy with anything else", row.Name, skip.Why)
			}
		}
	}
	if !slices.ContainsFunc(set.Samples, func(s *results.Sample) bool { return s.Mode != "" }) {
		return errors.New("a time per operation does not show the capacity at a latency limit: expected benchmarks that run through harness.Run, which measures that")
	}
	return errors.New("expected BenchmarkCapacity in the stress mode, or --p99 and cases that meet that latency limit")
}
