package gorunner

import (
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// The files that package testing gets, so that its benchmarks can take turns and measure their process.
var (
	//go:embed turnhooks.go.txt
	turnHooks []byte
	//go:embed processhooks.go.txt
	processHooks []byte
	//go:embed cputime_unix.go.txt
	unixCPUTime []byte
	//go:embed cputime_windows.go.txt
	windowsCPUTime []byte
)

// hookCalls are the statements with which some functions of package testing begin. The hooks for turns are the nearest to the timed code.
var hookCalls = []struct{ function, forTurns, forProcess string }{
	{"func (b *B) StartTimer() {", "defer b.afterTimerEvent(false);", "defer b.processAfterTimerEvent(false);"},
	{"func (b *B) ResetTimer() {", "defer b.afterTimerEvent(true);", "defer b.processAfterTimerEvent(true);"},
	{"func (b *B) StopTimer() {", "b.beforeStopTimer();", "b.processBeforeStopTimer();"},
	{"func (b *B) runN(n int) {", "defer b.afterRun();", "b.processBeforeRun(); defer b.processAfterRun();"},
	{"func (b *B) RunParallel(body func(*PB)) {", "", "b.processBeforeParallel();"},
}

// The requests to the hooks, as variables of a process.
const (
	// MeasureCPU adds unitname.ProcessCPU to the result.
	MeasureCPU = "PHANTOM_HOOKS=cpu"
	// MeasureMemory adds the units of memory. A blank and a directory for profiles may follow.
	MeasureMemory = "PHANTOM_HOOKS=memory"
	countCalls    = "PHANTOM_HOOKS=calls "
)

// hooksSince is the first minor version of Go 1 with which the hooks compile.
const hooksSince = 20

// instrumentingFlag matches the build flags that rule turns out. Instrumented code cannot run in their signal handler.
var instrumentingFlag = regexp.MustCompile(`\B-(race|msan|asan)\b`)

// hooks are what a build needs to change package testing. Only the importers of that package are compiled again.
type hooks struct {
	files      overlay
	goProgram  string
	env        []string
	whyNoTurns string
}

// hooksFor returns the hooks for the side's toolchain.
func (s *Side) hooksFor(g goEnv) (*hooks, error) {
	if isOlder(g.GOVERSION, hooksSince) {
		return nil, fmt.Errorf("%s is built with %s, which is older than go1.%d", s.Title, g.GOVERSION, hooksSince)
	}
	h, root := &hooks{}, g.GOROOT
	switch {
	case g.GOOS != "linux" || (g.GOARCH != "amd64" && g.GOARCH != "arm64"):
		h.whyNoTurns = "this is not Linux on amd64 or arm64"
	case instrumentingFlag.MatchString(g.GOFLAGS):
		h.whyNoTurns = "GOFLAGS has " + instrumentingFlag.FindString(g.GOFLAGS)
	}
	if isBelow(g.GOMODCACHE, root) {
		// Overlays must not name files of the module cache, where a downloaded toolchain lies. So the toolchain gets a second name.
		root = filepath.Join(s.BuildDir, "goroot-"+filepath.Base(g.GOROOT))
		if err := os.Symlink(g.GOROOT, root); err != nil {
			return nil, err
		}
		h.goProgram, h.env = filepath.Join(root, "bin", "go"), []string{"GOROOT=" + root, "GOTOOLCHAIN=local"}
	}
	dir := filepath.Join(root, "src", "testing")
	source, err := os.ReadFile(filepath.Join(dir, "benchmark.go"))
	if err != nil {
		return nil, err
	}
	text := string(source)
	for _, call := range hookCalls {
		if !strings.Contains(text, call.function) {
			return nil, fmt.Errorf("package testing of %s lacks %s", g.GOVERSION, strings.TrimSuffix(call.function, " {"))
		}
		if h.whyNoTurns != "" {
			call.forTurns = ""
		}
		text = strings.Replace(text, call.function, call.function+call.forTurns+call.forProcess, 1)
	}
	h.files = overlay{filepath.Join(dir, "benchmark.go"): []byte(text), filepath.Join(dir, "processhooks.go"): processHooks, filepath.Join(dir, "cputime.go"): unixCPUTime}
	if g.GOOS == "windows" {
		h.files[filepath.Join(dir, "cputime.go")] = windowsCPUTime
	}
	if h.whyNoTurns == "" {
		h.files[filepath.Join(dir, "turnhooks.go")] = turnHooks
	}
	return h, nil
}
