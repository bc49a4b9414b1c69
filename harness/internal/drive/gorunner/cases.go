package gorunner

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// A Case is a case that a run will measure.
type Case struct {
	Pkg, Name string
	Length    string // in the syntax of -benchtime
}

// caseLinePrefix begins the lines of the harness that name cases.
const caseLinePrefix = "# case "

// MaxOutputBytes bounds the output of go test that is kept for an error message, in bytes.
const MaxOutputBytes = 1 << 20

// listCases returns the cases of the test binaries in the order in which they will run. This takes as long as linking
// the binaries. If go test fails, status is not zero, and text has its output.
func listCases(ctx context.Context, run cli.GoTest, args, env []string) (cases []Case, status int, text string, err error) {
	var output strings.Builder
	var open []Case // cases whose package is not known yet
	w := &cli.LineWriter{Line: func(line string) {
		if _, rest, ok := strings.Cut(line, caseLinePrefix); ok {
			name, length, _ := strings.Cut(rest, " ")
			open = append(open, Case{Name: name, Length: length})
			return
		}
		fields := strings.Fields(line)
		switch {
		case len(fields) >= 2 && fields[0] == "ok":
			for i := range open {
				open[i].Pkg = fields[1]
			}
			cases, open = append(cases, open...), nil
		case len(fields) >= 3 && strings.HasPrefix(line, "Benchmark"):
			// A benchmark without the harness has the default length of package testing.
			open = append(open, Case{Name: fields[0], Length: "1s"})
		}
		if output.Len() < MaxOutputBytes {
			fmt.Fprintln(&output, line)
		}
	}}
	status, err = run(ctx, args, append(env, "PHANTOM_LIST=1"), w)
	output.Write(w.Rest) // the output may end in the middle of a line
	return append(cases, open...), status, output.String(), err
}

// To estimate the time of a case: package testing runs it for a fifth longer than its length, and the harness warms
// up for a twentieth. The system takes bootTime to start. If the length is a number of operations, the time is
// unknown, and fixedCountTime is a guess.
const (
	lengthFactor   = 1.25
	bootTime       = 200 * time.Millisecond
	fixedCountTime = 2 * time.Second
)

// estimate estimates how long a case takes.
func (b Case) estimate() time.Duration {
	if n, ok := strings.CutSuffix(b.Length, "x"); ok {
		if count, err := strconv.Atoi(n); err == nil && count <= 1 {
			return bootTime
		}
		return bootTime + fixedCountTime
	}
	d, err := time.ParseDuration(b.Length)
	if err != nil {
		d = time.Second // the default of package testing
	}
	return bootTime + time.Duration(lengthFactor*float64(d))
}

// EstimateTotal estimates the time to measure cases a number of times.
func EstimateTotal(cases []Case, times int) (d time.Duration) {
	for _, b := range cases {
		d += b.estimate()
	}
	return d * time.Duration(times)
}
