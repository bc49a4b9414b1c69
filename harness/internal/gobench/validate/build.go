package validate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// build builds the test binaries of the suites, and finds out what their cases are called with the options.
func (v *validation) build(ctx context.Context) error {
	if v.names = map[benchmark]string{}; !v.options.runsSuites() {
		return nil
	}
	var all []benchmark
	for _, s := range v.options.suites() {
		all = append(all, s.cases...)
	}
	for _, b := range all {
		v.source.AddBenchmark(module, b.dir, b.function())
	}
	warn := func(err error) {
		v.display.Remark("the benchmarks did not build without the tests, which took more time: " + textfmt.LastLines(err.Error(), 3))
	}
	if err := v.source.CompileAtOnce(ctx, v.console, v.scratch, warn); err != nil {
		return fmt.Errorf("the suites in %s do not build: %w", v.source.Dir, err)
	}
	listed := map[string][]string{} // by the directory of the package
	for _, b := range all {
		if listed[b.dir] == nil {
			var err error
			// The harness then also checks its variables.
			if listed[b.dir], err = v.source.Binaries[b.importPath()].ListBenchmarks(ctx, v.console, ".", v.options.environment()); err != nil {
				return fmt.Errorf("the benchmarks of %s do not start: %w", b.dir, err)
			}
		}
		if v.names[b] = v.options.nameOf(b, listed[b.dir]); v.names[b] == "" {
			return fmt.Errorf("%s has no Benchmark%s in %s: expected the source of this binary's version", v.source.Dir, b.function(), b.dir)
		}
	}
	return nil
}

// nameOf returns the listed case that shares most parts with b's name, "" if its function has none. Parameters are
// parts of names, and a benchmark may derive others from them or bound them. Of equally close cases it takes the last,
// because benchmarks list their standard case after its variations.
func (o *options) nameOf(b benchmark, listed []string) (best string) {
	if b.role == study {
		return b.name
	}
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
