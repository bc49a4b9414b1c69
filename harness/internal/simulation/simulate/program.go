package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/simulation/overlay"
	"github.com/phantomdb/phantomdb/harness/internal/simulation/scenario"
)

// A program is the test binary of package simulation, with the seeded scheduler.
type program struct {
	path   string
	undone string // the name of a past fix, if any
}

// build builds the program in a directory. With undo it contains the code from before the past fixes too.
func build(ctx context.Context, dir, undo string) (program, error) {
	dir, err := filepath.Abs(filepath.Join(dir, "build"))
	if err == nil {
		err = os.MkdirAll(dir, 0o750)
	}
	if err != nil {
		return program{}, err
	}
	var t overlay.Toolchain
	env, err := exec.CommandContext(ctx, "go", "env", "-json", "GOROOT", "GOVERSION", "GOMODCACHE").Output()
	if err = cmp.Or(err, json.Unmarshal(env, &t)); err != nil {
		return program{}, fmt.Errorf("go env: %w", err)
	}
	replacements, err := overlay.Write(t, dir, undo != "")
	if err != nil {
		return program{}, err
	}
	defer time.AfterFunc(10*time.Second, func() { fmt.Fprintln(os.Stderr, "building the simulator; the first time takes minutes") }).Stop()
	path := filepath.Join(dir, "simulation.test")
	cmd := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-ldflags=-w", "-tags=seeded,pebblegozstd", "-overlay", replacements, "-o", path, "./harness/internal/simulation")
	// The changed runtime makes Go compile the SQL parser's C again. Optimizing it takes longer than all runs spend in it.
	cmd.Env = append(os.Environ(), "CGO_CFLAGS=-O0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return program{}, fmt.Errorf("cannot build the simulator with %s: %w\n%s", t.Version, err, out)
	}
	return program{path, undo}, nil
}

// A result is what a run has printed.
type result struct {
	output                     string // the timeline, which ends with the trace
	failure, reason            string // the name and the message of the first check that has failed; empty if none has
	trace                      string
	reached                    []string
	faults, rarePaths, commits uint64
}

// spinLimit ends a run in which a loop never waits. It is far above the time of any other run, even on a busy machine.
const spinLimit = "-test.timeout=2m"

// run runs a scenario, with further variables in its environment. An error means that there is no verdict.
func (p program) run(ctx context.Context, s scenario.Scenario, logs bool, env ...string) (result, error) {
	file, err := os.CreateTemp(filepath.Dir(p.path), "scenario")
	if err != nil {
		return result{}, err
	}
	defer func() { _ = os.Remove(file.Name()) }()
	if err := errors.Join(file.Close(), s.Write(file.Name())); err != nil {
		return result{}, err
	}
	cmd := exec.CommandContext(ctx, p.path, "-test.run=^TestScenario$", spinLimit, "-scenario", file.Name(), fmt.Sprint("-logs=", logs))
	cmd.Env = slices.Concat(os.Environ(), []string{"GOMAXPROCS=1", "GOGC=400", overlay.UndoneVariable + "=" + p.undone}, env)
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil || err != nil && !errors.As(err, new(*exec.ExitError)) {
		return result{}, cmp.Or(ctx.Err(), err)
	}
	r := parseOutput(string(out))
	if err != nil && r.failure == "" {
		r.failure, r.reason, r.output = "crash", "crash: "+crashLine.FindString(string(out)), string(out[:min(len(out), maxCrashBytes)])
	}
	return r, nil
}

// maxCrashBytes bounds the output of a crash, which has the stacks of all goroutines.
const maxCrashBytes = 8 << 20

var crashLine = regexp.MustCompile(`(?m)^(panic|fatal error): .*`)

// parseOutput reads the output of a run up to its trace. The rest is that of package testing.
func parseOutput(out string) (r result) {
	var kept strings.Builder
	for line := range strings.Lines(out) {
		kept.WriteString(line)
		switch word, rest, _ := strings.Cut(strings.TrimSpace(line), " "); word {
		case "FAIL":
			check, _, _ := strings.Cut(rest, ":")
			r.failure, r.reason = cmp.Or(r.failure, check), cmp.Or(r.reason, rest)
		case "faults":
			r.faults, _ = strconv.ParseUint(rest, 10, 64)
		case "rare-paths":
			r.rarePaths, _ = strconv.ParseUint(rest, 10, 64)
		case "commits":
			r.commits, _ = strconv.ParseUint(rest, 10, 64)
		case "trace":
			r.trace = rest
		default:
			if name, ok := strings.CutPrefix(rest, "reached: "); ok {
				r.reached = append(r.reached, name)
			}
		}
		if r.trace != "" {
			break
		}
	}
	r.output = kept.String()
	return r
}
