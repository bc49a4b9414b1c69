package scaling

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/program"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/scale"
)

// Command returns the command scale.
func Command() *cli.Command {
	return &cli.Command{
		Name: "scale", Usage: "RESULTS... | --virtual | --nodes|--shards|--clients|--cpu SIZES [packages]", Run: runScale,
		Summary: "measure how throughput grows with nodes, shards, clients and CPUs",
		Help: `Scale compares a benchmark with itself at several sizes: the speedup, the
efficiency per node or client and its loss with each one added, how evenly nodes
share the work, and which resource is the bottleneck. With 6
sizes or more it fits the Universal Scalability Law, with intervals of 95 %.

It reads benchmark text, or measures: a flag with sizes runs the benchmarks of
packages once for each, in rounds, so that what disturbs the machine for a while
disturbs all sizes.

Examples:

  {program} scale results.txt
  {program} scale --virtual
  {program} scale --nodes 3,5,10,20,35,50 --count 6
  {program} scale --clients 1,2,4,8,16,32 --bench 'Propose/disk=sync/net=tcp' ./consensus
  {program} scale --cpu 1,2 --bench 'Read/mode=index' ./consensus
  {program} scale results.txt --predict 100

All nodes of a benchmark share the CPUs of this machine. More nodes add no
throughput there, so operations per CPU-second are compared instead: the throughput
with a CPU for each node, if there is no other bottleneck.

With --virtual each node has a machine of its own, in virtual time: the code is the same,
and CPUs, disks and links follow a cost model. For sizes that this machine
can also run in real time, the model's error is printed.

Exit status: 0; that of go test if it failed; 2 for bad arguments or invalid
input; 3 if no benchmark was measured at two sizes, or a run is not complete;
130 after an interrupt.
`,
	}
}

// sweeps lists the flags that set the sizes to measure. They become parameters of the harness, except for cpu, which
// is a flag of go test.
var sweeps = []struct {
	flag string
	axis scale.Axis
	help string
}{
	{"nodes", scale.Nodes, "measure with these `numbers` of nodes, such as 3,5,10"},
	{"shards", scale.Shards, "measure with these `numbers` of shards (groups=); needs --bench"},
	{"clients", scale.Clients, "measure with these `numbers` of clients"},
	{"cpu", scale.Processors, "measure with these `numbers` of CPUs"},
}

// A scaleSpec has the flags and arguments of the scale command.
type scaleSpec struct {
	run            gorunner.GoTest // options of the measurement, if there is one
	out            string
	virtual        bool
	axis           scale.Axis
	sizes          []int // empty to read files
	files          []string
	measured       *results.Set // the results of a measurement
	match          *regexp.Regexp
	predict        int
	markdown, json cli.Format
}

// parseScale parses and validates the arguments of the scale command, and selects the benchmarks or the result files. It prints
// the error that it returns.
func parseScale(c *cli.Console, self *cli.Command, args []string) (*scaleSpec, error) {
	s := &scaleSpec{}
	fs := flag.NewFlagSet("scale", flag.ContinueOnError)
	for _, w := range sweeps {
		fs.Func(w.flag, w.help, func(text string) error {
			if s.axis != "" {
				return errors.New("expected one kind of sizes at a time")
			}
			s.axis = w.axis
			return s.parseSizes(text)
		})
	}
	fs.BoolVar(&s.virtual, "virtual", false, "measure a cluster of 3 to 50 nodes in virtual time")
	fs.StringVar(&s.run.Mode, "mode", "", "`mode` of the runs; default: PHANTOM_MODE, else quick, and standard with --virtual")
	fs.Var((*gorunner.BenchPattern)(&s.run.Bench), "bench", "measure benchmarks that match this `regexp`; default: Transactions of ./txn")
	fs.Var((*gorunner.RunLength)(&s.run.Benchtime), "benchtime", "`length` of every case, such as 1s or 100x; default: the mode's")
	fs.IntVar(&s.run.Count, "count", 3, "`samples` of every size; with --virtual, where they hardly differ, the default is 1")
	fs.StringVar(&s.out, "out", "", "`file` for the benchmark text; default: a new one in _artifacts/"+program.Name())
	fs.StringVar(&s.run.Artifacts, "artifacts", "", "`directory` of the run's artifacts, for the utilization of disks and mutexes")
	match := fs.String("match", "", "show only curves whose package and name match this `regexp`")
	fs.IntVar(&s.predict, "predict", 0, "predict the throughput at this `size`, if the points support it")
	s.markdown.Define(fs, "markdown", "Markdown", wholefile.Markdown)
	s.json.DefineJSON(fs)
	rest, err := self.Parse(c, fs, args)
	if err != nil {
		return nil, err
	}
	counted := false
	fs.Visit(func(f *flag.Flag) { counted = counted || f.Name == "count" })
	if s.virtual && !counted {
		s.run.Count = 1
	}
	if s.match, err = regexp.Compile(*match); err != nil {
		err = fmt.Errorf("--match %q: %w: expected a regular expression", *match, err)
	}
	switch err = cmp.Or(err, s.run.Check(c)); {
	case err != nil:
	case s.predict < 0:
		err = fmt.Errorf("--predict %d: expected 1 or more", s.predict)
	case s.virtual && (len(rest) > 0 || s.run.Bench != "" || s.axis != "" && s.axis != scale.Nodes):
		err = errors.New("--virtual chooses packages and benchmarks: expected no others, and no sizes but --nodes")
	case s.axis == "" && !s.virtual:
		if s.files = rest; len(rest) == 0 {
			err = errors.New("no files and no sizes: expected benchmark text such as results.txt, or --nodes 3,5,10; " + program.Name() + " scale -h explains")
		}
	default:
		err = s.selectBenchmarks(c, rest)
	}
	if err != nil {
		cli.Complain(c, "scale", err)
	}
	return s, err
}

// parseSizes parses two or more different positive numbers, separated by commas, into s.sizes, and sorts them.
func (s *scaleSpec) parseSizes(text string) error {
	for word := range strings.SplitSeq(text, ",") {
		n, err := strconv.Atoi(word)
		if err != nil || n < 1 || slices.Contains(s.sizes, n) {
			return fmt.Errorf("size %q: expected different numbers of 1 or more, such as 1,2,4", word)
		}
		s.sizes = append(s.sizes, n)
	}
	if len(s.sizes) < 2 {
		return fmt.Errorf("%d size: expected two or more, such as 1,2,4", len(s.sizes))
	}
	slices.Sort(s.sizes)
	return nil
}

// selectBenchmarks sets the packages and benchmarks of s.run and the output file, with defaults for those not given. With
// --virtual it also chooses the mode and the sizes. It fails if the output file exists.
func (s *scaleSpec) selectBenchmarks(c *cli.Console, packages []string) error {
	r := &s.run
	switch {
	case s.virtual:
		r.Bench, packages = "^BenchmarkScaling$", []string{benchio.Module + "/harness/scale"}
		if r.Mode == "" && c.Getenv("PHANTOM_MODE") == "" {
			r.Mode = "standard"
		}
		if s.axis == "" {
			r.Bench, s.sizes = "^Benchmark(Scaling|Model)$", []int{0} // the benchmark has its own sizes
		}
	case len(packages) == 0 && r.Bench == "" && s.axis == scale.Shards:
		return errors.New("--shards: expected --bench too, such as --bench 'Propose/disk=shared' ./consensus: the standard transactions have no groups= in their names")
	case len(packages) == 0 && r.Bench == "":
		r.Bench, packages = "^BenchmarkTransactions$", []string{benchio.Module + "/txn"}
	case len(packages) == 0:
		packages = []string{"./..."}
	case r.Bench == "":
		r.Bench = "."
	}
	r.Packages = packages
	if s.out == "" {
		s.out = filepath.Join("_artifacts", program.Name(), "scale-"+r.ModeName(c)+time.Now().UTC().Format("-20060102T150405Z")+".txt")
		return nil
	}
	return gorunner.CheckNewFile(s.out)
}

// runScale runs the benchmarks at each size, if sizes are given, and prints the scaling curves. It returns the exit status.
func runScale(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
	s, err := parseScale(c, self, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	status := cli.StatusOK
	if len(s.sizes) > 0 {
		if s.run.Artifacts == "" {
			// Temporary artifacts, to find the busiest resources.
			dir, err := os.MkdirTemp("", "phantom-scale")
			if err != nil {
				cli.Complain(c, "scale", err)
				return cli.StatusBadInput
			}
			defer func() { _ = os.RemoveAll(dir) }()
			s.run.Artifacts = dir
		}
		if status, err = s.sweep(ctx, c); err != nil {
			cli.Complain(c, "scale", err)
			return cli.StatusBadInput
		}
	}
	printStatus, err := s.printCurves(c)
	return benchio.Finish(c, "scale", err, cmp.Or(status, printStatus))
}

// sweep runs go test for each size, in rounds, with every other round in reverse order. It writes the output to a file,
// stores the results in s.measured, and returns the highest exit status. It fails after the first round if fewer than two of
// the given sizes had a benchmark.
func (s *scaleSpec) sweep(ctx context.Context, c *cli.Console) (status int, err error) {
	args, err := s.run.MeasureArgs()
	if err != nil {
		return 0, err
	}
	args[slices.Index(args, "-count="+strconv.Itoa(s.run.Count))] = "-count=1"
	p := &gorunner.Progress{Progress: cli.StartProgress(c, "")}
	defer p.Close()
	r := &gorunner.Recorder{Progress: p, Context: ctx}
	if err := r.Open(s.out); err != nil {
		return 0, err
	}
	w := &cli.LineWriter{Line: func(text string) {
		r.WriteLine(text)
		if name, _, _ := strings.Cut(text, " "); s.axis == "" && strings.HasPrefix(name, "Benchmark") {
			p.SetText("virtual time, done with " + name)
		}
	}}
	measured := 0 // sizes that had a benchmark
	for i := range s.run.Count * len(s.sizes) {
		round, at := i/len(s.sizes), i%len(s.sizes)
		if round%2 == 1 {
			at = len(s.sizes) - 1 - at
		}
		left := ""
		if i > 0 {
			left = fmt.Sprintf(", about %s to go", cli.Clock(time.Since(p.Start)/time.Duration(i)*time.Duration(s.run.Count*len(s.sizes)-i)))
		}
		p.SetText(fmt.Sprintf("[%d/%d] %s%s, after", i+1, s.run.Count*len(s.sizes), s.describeSize(s.sizes[at]), left))
		before, _ := p.Counts()
		one, err := c.GoTest(ctx, s.argsOf(args, s.sizes[at]), s.envOf(s.sizes[at]), w)
		switch {
		case err != nil:
			r.MarkIncomplete("%v", err)
			_, closing := r.Close()
			return 0, errors.Join(err, closing)
		case ctx.Err() != nil:
			r.MarkIncomplete("interrupted after %d of %s", i, textfmt.Plural(s.run.Count*len(s.sizes), "run"))
			status = cli.StatusInterrupted
		default:
			status = max(status, one)
		}
		if status == cli.StatusInterrupted {
			break
		}
		if after, _ := p.Counts(); after > before {
			measured++
		}
		if s.axis != "" && i == len(s.sizes)-1 && measured < 2 && status == cli.StatusOK {
			r.MarkIncomplete("%d of %s with a benchmark", measured, textfmt.Plural(len(s.sizes), "size"))
			_, closing := r.Close()
			return 0, errors.Join(fmt.Errorf("--bench: %d of %s with a benchmark that matches: expected a regexp without the value of %s", measured, textfmt.Plural(len(s.sizes), "size"), s.axis), closing)
		}
	}
	file, err := r.Close()
	s.files, s.measured = []string{file}, r.ReadBack(file)
	return status, err
}

// describeSize describes a run in progress messages.
func (s *scaleSpec) describeSize(size int) string {
	if s.axis == "" {
		return "virtual time"
	}
	return fmt.Sprintf("%s=%d", s.axis, size)
}

// argsOf returns the arguments of go test for a size.
func (s *scaleSpec) argsOf(args []string, size int) []string {
	if s.axis != scale.Processors {
		return args
	}
	return slices.Insert(slices.Clone(args), 1, "-cpu="+strconv.Itoa(size))
}

// envOf returns the additional environment variables of go test for a size.
func (s *scaleSpec) envOf(size int) []string {
	if s.axis == scale.Processors || s.axis == "" {
		return s.run.Env()
	}
	return append(s.run.Env(), fmt.Sprintf("PHANTOM_%s=%d", strings.ToUpper(string(s.axis)), size))
}

// printCurves prints the scaling curves of the sweep or of the result files, as text, Markdown or JSON. It returns
// the exit status.
func (s *scaleSpec) printCurves(c *cli.Console) (status int, err error) {
	set := s.measured
	if set == nil {
		set, status = benchio.ReadResults(c, "scale", s.files...)
	} else {
		status = benchio.PrintProblems(c, "scale", set)
	}
	if status == cli.StatusBadInput {
		return status, nil
	}
	var tree *artifact.Tree
	if s.run.Artifacts != "" {
		if tree, err = artifact.Load(s.run.Artifacts); err != nil {
			return 0, fmt.Errorf("--artifacts: %w", err)
		}
	}
	curves := slices.DeleteFunc(scale.Curves(set, tree), func(v *scale.Curve) bool { return !s.match.MatchString(benchio.ShortPackage(v.Package) + " " + v.Name) })
	models := scale.Models(set, tree)
	if len(curves) == 0 {
		c.Remark("scale", "no benchmark at two sizes: expected lines that differ in nodes=, groups=, clients= or the number of CPUs")
		status = cli.StatusMissing
	}
	d := scaleDocument(curves, models, s.predict, status)
	err = cli.Show(c, func() { d.Print(c) },
		s.json.Of(func(w io.Writer) error { return writeCurvesJSON(w, curves, models, s.predict, status) }),
		s.markdown.Of(d.WriteMarkdown))
	if len(s.sizes) > 0 {
		fmt.Fprintf(c.Err, "the output is in %s\n", s.files[0])
	}
	return status, err
}
