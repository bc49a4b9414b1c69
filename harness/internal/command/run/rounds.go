package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// precisionRounds is the maximum number of rounds for --precision, unless --rounds is set.
const precisionRounds = 30

// A precision is the maximum relative error of a median, 0 for no requirement.
type precision float64

// stopConfidence is the confidence level of the stopping rule. The intervals are checked after each round, so at 95 %
// they would too often be narrow by chance: one in eight noisy cases then stopped with a larger error than requested.
const stopConfidence = 0.99

// Set parses a percentage such as 2%.
func (p *precision) Set(text string) error {
	digits, ok := strings.CutSuffix(strings.TrimSpace(text), "%")
	v, err := strconv.ParseFloat(strings.TrimSpace(digits), 64)
	if !ok || err != nil || !(v > 0 && v < 100) {
		return errors.New("expected a share such as 2%")
	}
	*p = precision(v / 100)
	return nil
}

func (p *precision) String() string {
	if *p == 0 {
		return ""
	}
	return strconv.FormatFloat(100*float64(*p), 'g', -1, 64) + "%"
}

// runRounds runs go test once per round. Rounds distribute temporary disturbances of the machine over all cases.
// With --precision, later rounds run only the cases that are not precise enough. A failed round ends the run.
func (s *runSpec) runRounds(ctx context.Context, c *cli.Console, args []string, r *gorunner.Recorder, cases []gorunner.Case, out *cli.LineWriter) (status int, err error) {
	for round := range s.rounds {
		if round > 0 && s.precision > 0 {
			open := s.precision.unreachedBy(cases, results.Read("", strings.NewReader(r.Text.String())))
			if len(open) == 0 {
				break
			}
			args = s.selectOnly(args, open)
		}
		status, err = c.GoTest(ctx, args, s.Env(), out)
		if err != nil || status != 0 || ctx.Err() != nil || len(out.Rest) > 0 {
			break
		}
	}
	return status, err
}

// selectOnly returns args changed to select only these cases, and narrows s.packages to theirs.
func (s *runSpec) selectOnly(args []string, cases []*results.Row) []string {
	var names, packages []string
	for _, row := range cases {
		names, packages = append(names, row.Name), append(packages, row.Package)
	}
	packages = slices.Compact(slices.Sorted(slices.Values(packages)))
	args = slices.Concat(args[:len(args)-len(s.Packages)], packages)
	args[slices.IndexFunc(args, func(a string) bool { return strings.HasPrefix(a, "-bench=") })] = "-bench=" + gorunner.Pattern(names...)
	s.Packages = packages
	return args
}

// unreachedBy returns the cases whose median is not precise enough yet.
func (p precision) unreachedBy(cases []gorunner.Case, set *results.Set) (open []*results.Row) {
	for _, row := range set.Rows() {
		listed := slices.ContainsFunc(cases, func(b gorunner.Case) bool {
			return b.Pkg == row.Package && gorunner.SameCase(b.Name, "Benchmark"+row.Name)
		})
		if listed && !p.isReached(row) {
			open = append(open, row)
		}
	}
	return open
}

// isReached reports whether the median of a case is precise enough. It is true for a case without a valid time or rate.
func (p precision) isReached(row *results.Row) bool {
	values := timesOf(row)
	return len(values) == 0 || p.isMetBy(values)
}

// precisionUnits lists the units whose precision counts. The first one that a case has is used; the others depend on it.
var precisionUnits = []string{"ns/op", "ops/s", "capacity-ops/s"}

// timesOf returns the times of a case, or its rates if it has no time.
func timesOf(row *results.Row) []float64 {
	for _, unit := range precisionUnits {
		if values := row.Values(unit); len(values) > 0 {
			return values
		}
	}
	return nil
}

// isMetBy reports whether the whole confidence interval of the median is within the precision.
func (p precision) isMetBy(values []float64) bool {
	x := results.SummarizeAt(values, stopConfidence)
	return x.Bounded() && relativeError(x) <= float64(p)
}

// relativeError returns the largest distance from the median to the ends of its interval, as a share of the
// median.
func relativeError(x results.Summary) float64 { return max(x.High-x.Median, x.Median-x.Low) / x.Median }

// printImprecise prints the cases that are not precise enough after the last round.
func (s *runSpec) printImprecise(c *cli.Console, cases []gorunner.Case, set *results.Set) {
	if s.precision == 0 {
		return
	}
	open := s.precision.unreachedBy(cases, set)
	if len(open) == 0 {
		return
	}
	var names []string
	for _, row := range open {
		about := "too few samples"
		if x := results.SummarizeAt(timesOf(row), stopConfidence); x.Bounded() {
			about = "±" + textfmt.Digits(100*relativeError(x), 2) + " %"
		}
		names = append(names, fmt.Sprintf("%s (%s)", row.Name, about))
	}
	fmt.Fprintf(c.Err, "not known within %v after %s: %s; --rounds and --benchtime give them more\n", &s.precision, textfmt.Plural(s.rounds, "round"), benchio.ListSome(names))
}

// checkRounds validates --rounds, and sets the default number of rounds.
func (s *runSpec) checkRounds() error {
	switch {
	case s.rounds < 0:
		return fmt.Errorf("--rounds %d: expected 1 or more", s.rounds)
	case s.rounds == 0 && s.precision > 0:
		s.rounds = precisionRounds
	case s.rounds == 0:
		s.rounds = 1
	}
	return nil
}
