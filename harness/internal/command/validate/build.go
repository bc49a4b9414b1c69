package validate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
)

// buildSuites builds the test binaries of the suites, and finds out what their cases are called with the options.
func (v *validation) buildSuites(ctx context.Context) error {
	defer v.beginBuild(buildingSuites)()
	cases := v.options.cases()
	for _, b := range cases {
		v.source.AddBenchmark(module, b.dir, b.function())
	}
	if err := v.compile(ctx); err != nil {
		return err
	}
	return v.nameCases(ctx, cases)
}

// compile builds the binaries of the added benchmarks that are not built yet.
func (v *validation) compile(ctx context.Context) error {
	warn := func(err error) {
		v.display.Remark("the benchmarks did not build without the tests, which took more time: " + textfmt.LastLines(err.Error(), 3))
	}
	if err := v.source.CompileAtOnce(ctx, v.console, v.scratch, warn); err != nil {
		return fmt.Errorf("the suites in %s do not build: %w", v.source.Dir, err)
	}
	return nil
}

// nameCases asks the test binaries what some cases are called with the options.
func (v *validation) nameCases(ctx context.Context, cases []benchmark) error {
	listed := map[string][]string{} // by the directory of the package
	for _, b := range cases {
		if listed[b.dir] == nil {
			// The harness then also checks its variables.
			l, err := v.source.Binaries[b.importPath()].List(ctx, v.console, gorunner.ListRequest{Bench: ".", Env: v.options.environment()})
			if failed := slices.Sorted(maps.Keys(l.Failed)); err == nil && len(failed) > 0 {
				err = errors.New(l.Failed[failed[0]])
			}
			if err != nil {
				return fmt.Errorf("the benchmarks of %s do not start: %w", b.dir, err)
			}
			listed[b.dir] = l.Names
		}
		if v.names[b] = v.options.nameOf(b, listed[b.dir]); v.names[b] == "" {
			return fmt.Errorf("%s has no Benchmark%s in %s: expected the source of this binary's version", v.source.Dir, b.function(), b.dir)
		}
	}
	return nil
}

// buildNodes returns the program of the nodes, "" for this binary. It only builds one if it finds none of the source.
func (v *validation) buildNodes(ctx context.Context) (string, error) {
	if !v.options.needsSource() || (v.isOwnSource && v.own.hasCgo) { // the suites have the fast parser too
		return "", nil
	}
	defer v.beginBuild(buildingNodes)()
	self, _ := os.Executable() // "" is no candidate
	file, err := v.source.Program(ctx, v.console, path.Join(module, processDir), self, v.scratch)
	if err != nil {
		return "", fmt.Errorf("phantom does not build in %s: %w", v.source.Dir, err)
	}
	return file, nil
}

// beginBuild begins a phase whose time does not count as that of the run. It returns the function that ends it.
func (v *validation) beginBuild(phase string) (end func()) {
	v.progress.begin(phase, "")
	start := time.Now()
	return func() { v.building += time.Since(start) }
}

// nameOf returns the listed case that shares most parts with b's name, "" if its function has none. Parameters are
// parts of names, and a benchmark may derive others from them or bound them. Of equally close cases it takes the last,
// because benchmarks list their standard case after its variations.
func (o *options) nameOf(b benchmark, listed []string) (best string) {
	wanted := strings.Split(b.name, "/")
	if b == commands && o.nodes > 0 {
		wanted[slices.Index(wanted, "groups=60")] = fmt.Sprintf("groups=%d", 3*o.nodes)
	}
	most := 0
	for _, name := range listed {
		parts := strings.Split(name, "/")
		if parts[0] != wanted[0] {
			continue
		}
		if shared := len(slices.DeleteFunc(parts, func(p string) bool { return !slices.Contains(wanted, p) })); shared >= most {
			best, most = name, shared
		}
	}
	return best
}
