package gorunner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// A GoTest describes a run of go test over the benchmarks of some packages in the working tree.
type GoTest struct {
	Mode, Bench, Benchtime, Artifacts string
	Count                             int
	Packages                          []string
	// Extra are further flags of go test, and Variables further environment variables.
	Extra, Variables []string
}

// Check returns an error if the mode or the count is invalid.
func (s *GoTest) Check(c *cli.Console) error {
	if mode := s.ModeName(c); !slices.Contains(benchmode.All(), benchmode.Mode(mode)) {
		return fmt.Errorf("mode %q: expected one of %v", mode, benchmode.All())
	}
	if s.Count < 1 {
		return fmt.Errorf("--count %d: expected 1 or more", s.Count)
	}
	return nil
}

// List returns the cases in their order. If go test fails, status is not zero, and text has its output.
func (s *GoTest) List(ctx context.Context, c *cli.Console) (cases []Case, status int, text string, err error) {
	// Benchmarks without the harness must run to be listed, so they run once. The last one of repeated flags counts.
	cases, status, text, err = listCases(ctx, c.GoTest, s.goArgs("-count=1", "-benchtime=1x"), s.Env())
	length := s.Benchtime
	for _, flag := range s.Extra {
		if _, value, ok := strings.Cut(flag, "benchtime="); ok {
			length = value
		}
	}
	for i := range cases {
		cases[i].Length = cmp.Or(length, cases[i].Length)
	}
	return cases, status, text, err
}

// ModeName returns the mode: that of --mode, else of PHANTOM_MODE, else quick.
func (s *GoTest) ModeName(c *cli.Console) string {
	return cmp.Or(s.Mode, c.Getenv("PHANTOM_MODE"), "quick")
}

// Env returns the additional environment variables of go test.
func (s *GoTest) Env() (all []string) {
	if s.Mode != "" {
		all = append(all, "PHANTOM_MODE="+s.Mode)
	}
	return append(all, s.Variables...)
}

// goArgs returns the arguments of go test. Packages run sequentially, because go test only then prints their
// output immediately.
func (s *GoTest) goArgs(last ...string) []string {
	args := []string{"test", "-p=1", "-run=^$", "-bench=" + s.Bench, "-count=" + fmt.Sprint(s.Count)}
	if s.Benchtime != "" {
		args = append(args, "-benchtime="+s.Benchtime)
	}
	return slices.Concat(args, s.Extra, last, s.Packages)
}

// MeasureArgs returns the arguments of go test for the measurement. It creates the folder of --artifacts.
func (s *GoTest) MeasureArgs() ([]string, error) {
	args := s.goArgs()
	if s.Artifacts == "" {
		return args, nil
	}
	dir, err := filepath.Abs(s.Artifacts)
	if err != nil {
		return nil, fmt.Errorf("--artifacts %s: %w", s.Artifacts, err)
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, fmt.Errorf("--artifacts: %w", err)
	}
	return append([]string{"test", "-artifacts", "-outputdir=" + dir}, args[1:]...), nil
}

// A RunLength is the value of --benchtime. It is validated here because each test binary would otherwise report
// the error.
type RunLength string

func (l *RunLength) String() string { return string(*l) }

// Set reads a time or a number of operations.
func (l *RunLength) Set(text string) error {
	count, isCount := strings.CutSuffix(text, "x")
	n, err := strconv.Atoi(count)
	good := err == nil && n > 0
	if !isCount {
		d, err := time.ParseDuration(text)
		good = err == nil && d > 0
	}
	if !good {
		return errors.New("expected a time such as 1s, or a number of operations such as 100x")
	}
	*l = RunLength(text)
	return nil
}

// A BenchPattern is the value of --bench: regular expressions separated by slashes, one for each part of a
// name.
type BenchPattern string

func (p *BenchPattern) String() string { return string(*p) }

// Set stores text as the pattern. It returns an error unless text is a valid regular expression.
func (p *BenchPattern) Set(text string) error {
	if _, err := regexp.Compile(text); err != nil {
		return fmt.Errorf("%w: expected a regular expression such as Encode/small", err)
	}
	*p = BenchPattern(text)
	return nil
}
