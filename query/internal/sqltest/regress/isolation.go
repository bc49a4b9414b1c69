package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/interleave"
)

// knownDifferences has a line for each spec that differs: its name, and the reason.
//
//go:embed isolation.txt
var knownDifferences string

// ordersPerSpec bounds the orders that are run of one spec; some have thousands. parallelSpecs run at once, as they mostly wait.
const ordersPerSpec, parallelSpecs = 12, 4

// A specResult is the worst agreement of the orders of a spec, with their differences.
type specResult struct {
	name      string
	agreement interleave.Agreement
	lines     []string
}

// isolation runs the specs of a folder, or those that only names, on PostgreSQL and on the nodes of a cluster. It writes a summary and the
// differences, and fails unless these are the known ones.
func isolation(folder, postgres string, nodes, only []string, summary, differences io.Writer) error {
	paths, err := filepath.Glob(filepath.Join(folder, "*.spec"))
	name := func(path string) string { return strings.TrimSuffix(filepath.Base(path), ".spec") }
	if paths = slices.DeleteFunc(paths, func(path string) bool { return len(only) > 0 && !slices.Contains(only, name(path)) }); len(paths) == 0 {
		return errors.Join(err, fmt.Errorf("%s has no such specs", folder))
	}
	results := make([]specResult, len(paths))
	group, ctx := errgroup.WithContext(context.Background())
	group.SetLimit(parallelSpecs)
	for i, path := range paths {
		results[i].name = name(path)
		group.Go(func() error {
			if err := results[i].run(ctx, path, postgres, nodes); err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return reportSpecs(results, knownDifferences, summary, differences)
}

func (r *specResult) run(ctx context.Context, path, postgres string, nodes []string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	spec, err := interleave.Parse(string(text))
	if err != nil {
		return err
	}
	var databases [2]*interleave.Database
	for i, addresses := range [][]string{{postgres}, nodes} {
		if databases[i], err = interleave.Create(ctx, addresses...); err != nil {
			return err
		}
		defer func() { _ = databases[i].Drop(ctx) }() // the servers are temporary
	}
	for _, order := range spec.Sample(ordersPerSpec) {
		var traces [2]*interleave.Trace
		for i, d := range databases {
			if traces[i], err = d.Run(ctx, spec, order); err != nil {
				return err
			}
		}
		agreement, lines := interleave.Compare(order, traces[0], traces[1])
		if r.agreement = max(r.agreement, agreement); agreement == interleave.Unsupported {
			r.lines = lines
			break
		}
		if len(lines) > 0 {
			r.lines = append(r.lines, interleave.Names(order)+"\n    "+strings.Join(lines, "\n    "))
		}
	}
	return nil
}

// reportSpecs writes the results. It returns an error if known, in the form of knownDifferences, lists other specs than those that differ.
func reportSpecs(results []specResult, known string, summary, differences io.Writer) (err error) {
	reasons, counts := map[string]string{}, map[interleave.Agreement]int{}
	for line := range strings.Lines(known) {
		if name, reason, ok := strings.Cut(line, " "); ok && name != "#" {
			reasons[name] = strings.TrimSpace(reason)
		}
	}
	var table strings.Builder
	for _, r := range results {
		if counts[r.agreement]++; len(r.lines) > 0 {
			fmt.Fprintf(differences, "%s\n  %s\n", r.name, strings.Join(r.lines, "\n  "))
		}
		switch reason, listed := reasons[r.name]; {
		case r.agreement == interleave.Differs && listed:
			fmt.Fprintf(&table, "| %s | %s |\n", r.name, reason)
		case r.agreement == interleave.Differs:
			err = errors.Join(err, fmt.Errorf("%s differs, and isolation.txt gives no reason", r.name))
		case listed:
			err = errors.Join(err, fmt.Errorf("%s no longer differs: remove it from isolation.txt", r.name))
		}
	}
	fmt.Fprintf(summary, "| outcome | specs |\n|---|--:|\n| same results and waits | %d |\n| the same, but 40001 comes at another step | %d |\n| differs | %d |\n"+
		"| uses an unsupported feature | %d |\n\n| spec that differs | reason |\n|---|---|\n%s",
		counts[interleave.Same], counts[interleave.FailsAtCommit], counts[interleave.Differs], counts[interleave.Unsupported], table.String())
	return err
}
