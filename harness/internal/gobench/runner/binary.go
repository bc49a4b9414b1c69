package runner

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/benchio"
	"github.com/phantomdb/phantomdb/harness/results"
)

// A Binary is the test binary of a package.
type Binary struct {
	File, dir   string // dir is its working directory
	Pkg, Module string
	goVersion   string // "" if it is unknown
	Fingerprint string // equal for binaries from equal sources
	// Sources are the checksums of the source files by their names in the module. They are unknown for a binary that
	// the user has built.
	Sources map[string]string

	Skipped []string // benchmarks that skipped themselves when they were listed
	// WhyNoHooks says why it can neither take turns nor be counted, "" if it can.
	WhyNoHooks string
	linkArgs   []string // the linker's arguments; nil if they are unknown
	benchmarks []string // the functions that CompileAtOnce must keep

	mu        sync.Mutex       // one binary can be both sides
	layouts   map[int64]string // guarded by mu; the files that are kept, by seed
	latest    [2]int64         // guarded by mu; as base and as head, the seed of a file for which there is no room
	countable string           // guarded by mu
}

// skipLine finds the benchmarks that have skipped themselves.
var skipLine = regexp.MustCompile(`(?m)^\s*--- SKIP: Benchmark(\S+)`)

// ListBenchmarks runs a test binary to list its benchmarks that match bench, and sets b.skipped. The names lack "Benchmark" and
// the processors.
func (b *Binary) ListBenchmarks(ctx context.Context, c *cli.Console, bench string, env []string) ([]string, error) {
	args := []string{"-test.run=^$", "-test.bench=" + bench, "-test.benchtime=1x", "-test.v"} // only -v prints skips
	cases, status, text, err := listCases(ctx, c.Program(b.dir, b.File), args, env)
	if err == nil && status != 0 {
		err = fmt.Errorf("status %d:\n%s", status, textfmt.LastLines(text, 20))
	}
	var names []string
	for _, x := range cases {
		// The name of a benchmark without the harness ends in the number of processors.
		name := strings.TrimSuffix(x.Name, benchio.ProcessorSuffix())
		names = append(names, strings.TrimPrefix(name, "Benchmark"))
	}
	b.Skipped = nil
	for _, f := range skipLine.FindAllStringSubmatch(text, -1) {
		b.Skipped = append(b.Skipped, strings.TrimSuffix(f[1], benchio.ProcessorSuffix()))
	}
	return names, err
}

// An Invocation is one process of a test binary, which measures one benchmark.
type Invocation struct {
	Benchmark  string
	Flags, Env []string
	// OnlyAncestors skips the benchmark itself, to show what else its process does. No pattern can exclude the functions whose
	// names begin its name, and one with b.Loop runs for its full length. It requires CanSkip.
	OnlyAncestors bool
	// File has the binary in another layout. Default: the ordinary build.
	File string
	// Timeout fails the run. Package testing has none for benchmarks. Default: none.
	Timeout time.Duration
	// Wrapper is a program that runs the binary, with its arguments. Default: none.
	Wrapper []string
	// CPU, if set, receives the CPU time of the process.
	CPU *time.Duration
}

// Run returns the output of a benchmark, also that of a failed process. An error means that ctx has ended, or that the process
// did not start or was killed.
func (b *Binary) Run(ctx context.Context, c *cli.Console, in Invocation) (text string, failed bool, err error) {
	within, cancel := context.WithTimeout(ctx, cmp.Or(in.Timeout, math.MaxInt64))
	defer cancel()
	pattern := Pattern(in.Benchmark)
	args := append([]string{"-test.run=^$", "-test.bench=" + pattern}, in.Flags...)
	if in.OnlyAncestors {
		args = append(args, "-test.skip="+pattern)
	} else if b.CanSkip() {
		args = append(args, "-test.skip="+pattern+"/.*") // b.Run("a/b") is below b.Run("a") by its name
	}
	var out cli.TimedOutput
	args = slices.Concat(in.Wrapper, []string{cmp.Or(in.File, b.File)}, args)
	status, err := c.Program(b.dir, args[0])(within, args[1:], in.Env, &out)
	if in.CPU != nil {
		*in.CPU = out.CPU
	}
	// A test binary lacks the last line of go test, by which readers know whether its results are complete.
	why := fmt.Sprint("status ", status)
	switch {
	case ctx.Err() != nil:
		return "", true, ctx.Err()
	case err != nil:
		why = err.Error()
	case within.Err() != nil:
		why = fmt.Sprint("more than ", in.Timeout)
	case status == 0:
		return fmt.Sprintf("%sok  \t%s\n", &out, b.Pkg), false, nil
	}
	return fmt.Sprintf("%s\nFAIL\t%s\t%s\n", &out, b.Pkg, why), true, err
}

// Pattern returns the -bench pattern for some benchmarks. Every character of a name stands for itself. Package testing also runs all
// benchmarks below these names.
func Pattern(names ...string) string {
	var list []string
	for _, name := range names {
		list = append(list, "^Benchmark"+strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^")+"$")
	}
	// The first alternative that matches counts, so a/b before a would take a for a mere parent.
	sorting.Ordered(list)
	return strings.Join(slices.Compact(list), "|")
}

// CanSkip reports whether the binary has the flag -test.skip.
func (b *Binary) CanSkip() bool { return !isOlder(b.goVersion, skipSince) }

// ParseOutput returns the values of a benchmark from the output of a run. why is the reason if the run is invalid.
func ParseOutput(text, name string) (v gate.Values, why string) {
	set := results.Read(name, strings.NewReader(text))
	for _, p := range set.Problems {
		// An empty output is handled below.
		if !p.Kind.IsForeign() && p.Kind != results.Empty {
			return nil, p.Text
		}
	}
	for _, s := range set.Samples {
		if s.Name != name && s.Printed() != PrintedName(name) {
			continue // a kind of a mix
		}
		if s.Invalid && len(set.Skips) > 0 {
			return nil, set.Skips[0].Why // there is one benchmark in a process
		}
		if s.Invalid {
			return nil, "the harness reports its results as invalid"
		}
		v = gate.Values{}
		for _, x := range s.Values {
			v[x.Unit] = x.Value
		}
		return v, ""
	}
	for _, s := range set.Skips {
		return nil, "skipped: " + s.Why
	}
	return nil, "no result"
}

// PrintedName returns the name that package testing prints for a benchmark without the harness, in a process
// like this one.
func PrintedName(name string) string { return name + benchio.ProcessorSuffix() }
