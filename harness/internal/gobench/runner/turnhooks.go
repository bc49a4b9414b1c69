package runner

import (
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// turnHooks is the file that package testing gets, so that its benchmarks can take turns.
//
//go:embed turnhooks.go.txt
var turnHooks []byte

// hookCalls are the statements with which some functions of package testing begin.
var hookCalls = [][2]string{
	{"func (b *B) StartTimer() {", "defer b.afterTimerEvent(false);"},
	{"func (b *B) ResetTimer() {", "defer b.afterTimerEvent(true);"},
	{"func (b *B) StopTimer() {", "b.beforeStopTimer();"},
	{"func (b *B) runN(n int) {", "defer b.afterRun();"},
}

// hooksSince is the first minor version of Go 1 with which turnHooks compiles.
const hooksSince = 20

// conflictingFlag matches the build flags that rule the hooks out. Instrumented code cannot run in their signal handler.
var conflictingFlag = regexp.MustCompile(`\B-(overlay|race|msan|asan)\b`)

// withTurnHooks returns a copy of the side whose go command adds the hooks to package testing, by an overlay. Only the importers of that
// package are compiled again.
func (s *Side) withTurnHooks(g goEnv) (*Side, error) {
	switch {
	case g.GOOS != "linux" || (g.GOARCH != "amd64" && g.GOARCH != "arm64"):
		return nil, errors.New("this is not Linux on amd64 or arm64")
	case isOlder(g.GOVERSION, hooksSince):
		return nil, fmt.Errorf("%s is built with %s, which is older than go1.%d", s.Title, g.GOVERSION, hooksSince)
	case conflictingFlag.MatchString(g.GOFLAGS):
		return nil, fmt.Errorf("GOFLAGS has %s", conflictingFlag.FindString(g.GOFLAGS))
	}
	hooked, root := s.clone(), g.GOROOT
	if isBelow(g.GOMODCACHE, root) {
		// Overlays must not name files of the module cache, where a downloaded toolchain lies. So the toolchain gets a second name.
		root = filepath.Join(s.BuildDir, "goroot")
		if err := os.Symlink(g.GOROOT, root); err != nil {
			return nil, err
		}
		hooked.goProgram = filepath.Join(root, "bin", "go")
		hooked.Env = append(hooked.Env, "GOROOT="+root, "GOTOOLCHAIN=local")
	}
	dir := filepath.Join(root, "src", "testing")
	source, err := os.ReadFile(filepath.Join(dir, "benchmark.go"))
	if err != nil {
		return nil, err
	}
	text := string(source)
	for _, call := range hookCalls {
		if !strings.Contains(text, call[0]) {
			return nil, fmt.Errorf("package testing of %s lacks %s", g.GOVERSION, strings.TrimSuffix(call[0], " {"))
		}
		text = strings.Replace(text, call[0], call[0]+call[1], 1)
	}
	flag, err := writeOverlay(s.BuildDir, map[string][]byte{filepath.Join(dir, "benchmark.go"): []byte(text), filepath.Join(dir, "turnhooks.go"): turnHooks})
	hooked.flags = append(hooked.flags, flag)
	return hooked, err
}
