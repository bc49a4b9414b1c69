//go:build unix

// Command cputime holds the steps of .ci/run to their budgets of CPU time, on a machine whose speed varies:
//
//	cputime sample                         times a fixed piece of work every few seconds, until it is killed
//	cputime judge BUDGETS STEPS SAMPLES    prints a table of the steps, and exits with 1 if one is over its budget
//
// A line of SAMPLES has a Unix time and the CPU seconds of the work. A line of STEPS has a name; the word cold, warm or unjudged;
// the Unix time of the start; and the wall, user and system seconds. A line of BUDGETS has a name, and its warm and cold CPU seconds.
//
// The budgets hold for a machine that does the work in [nominalSeconds]. They grow in proportion while the machine is slower. They do not
// shrink on a faster machine, because a load that runs for a fixed time takes the same CPU time there.
package main

import (
	"fmt"
	"io"
	"os"
	"strings"
)

func main() {
	var err error
	switch args := os.Args[1:]; {
	case len(args) == 1 && args[0] == "sample":
		err = sample(os.Stdout)
	case len(args) == 4 && args[0] == "judge":
		var isOver bool
		if isOver, err = judge(os.Stdout, args[1], args[2], args[3]); isOver {
			os.Exit(1)
		}
	default:
		err = fmt.Errorf("%q: expected sample, or judge BUDGETS STEPS SAMPLES", args)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "cputime:", err)
		os.Exit(2)
	}
}

type budget struct {
	name       string
	warm, cold float64 // CPU seconds
}

type step struct {
	name, cache               string
	start, wall, user, system float64 // seconds
}

// judge prints the table, and reports whether a step is over its budget.
func judge(w io.Writer, budgetsFile, stepsFile, samplesFile string) (isOver bool, err error) {
	budgets, err := readRows(budgetsFile, func(b *budget) []any { return []any{&b.name, &b.warm, &b.cold} })
	if err != nil {
		return false, err
	}
	steps, err := readRows(stepsFile, func(s *step) []any { return []any{&s.name, &s.cache, &s.start, &s.wall, &s.user, &s.system} })
	if err != nil || len(steps) == 0 {
		return false, err
	}
	samples, err := readRows(samplesFile, func(s *timing) []any { return []any{&s.at, &s.seconds} })
	if err != nil {
		return false, err
	}
	limits := map[string]map[string]float64{}
	for _, b := range budgets {
		limits[b.name] = map[string]float64{"warm": b.warm, "cold": b.cold}
	}

	var total, end float64
	start := steps[0].start
	var excesses strings.Builder
	fmt.Fprintln(w, "  wall     CPU  slowdown  scaled  budget")
	for _, s := range steps {
		if limits[s.name] == nil {
			return false, fmt.Errorf("%s has no line for the step %s", budgetsFile, s.name)
		}
		cpu := s.user + s.system
		factor := slowdown(samples, s.start, s.start+s.wall)
		scaled := cpu / max(factor, 1)
		column := ""
		if limit, isJudged := limits[s.name][s.cache]; isJudged {
			column = fmt.Sprintf("%4.0f s %s", limit, s.cache)
			if scaled > limit {
				fmt.Fprintf(&excesses, "%s is over its budget in %s: %.0f s of CPU time, expected at most %.0f\n", s.name, budgetsFile, scaled, limit)
			}
		}
		fmt.Fprintf(w, "%4.0f s  %4.0f s  %8.2f  %4.0f s  %-11s  %s\n", s.wall, cpu, factor, scaled, column, s.name)
		total += cpu
		start = min(start, s.start)
		end = max(end, s.start+s.wall)
	}
	fmt.Fprintf(w, "%4.0f s  %4.0f s  %8.2f  %19s  in all\n%s", end-start, total, slowdown(samples, start, end), "", &excesses)
	return excesses.Len() > 0, nil
}

// readRows reads a file with a row on each line, and with comments after #.
func readRows[T any](file string, columns func(*T) []any) (rows []T, err error) {
	text, err := os.ReadFile(file)
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		if strings.TrimSpace(line) == "" {
			continue
		}
		var row T
		if _, err := fmt.Sscan(line, columns(&row)...); err != nil {
			return nil, fmt.Errorf("%s: line %q: %w", file, strings.TrimSpace(line), err)
		}
		rows = append(rows, row)
	}
	return rows, err
}
