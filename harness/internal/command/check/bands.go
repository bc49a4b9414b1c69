package check

import (
	"context"
	"flag"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
)

// BandsCommand returns the command bands.
func BandsCommand() *cli.Command {
	return &cli.Command{
		Name: "bands", Usage: "RESULTS...", Run: runBands,
		Summary: "derive counter bands from 20 or more runs",
		Help: `Bands prints a band for every counter (syncs, messages, bytes and allocations
per operation) of every benchmark with at least 20 samples: its median, and 1.5
times the largest deviation from it. Counters that depend on timing are
left out with a remark. Add a reason to each that you keep; without one the
file is refused.

Example:

  go test -run='^$' -bench=Codec -count=20 ./consensus/transport > results.txt
  {program} bands results.txt > my.baseline

The samples that a run had taken when it failed or was interrupted count like any other.

Exit status: 0, or 2 if the input is invalid, or 3 if there was no
benchmark with enough samples and a steady counter, or a run is not complete.
`,
	}
}

// runBands runs the command bands: it reads benchmark results, and prints a baseline with the range of allowed values, or band,
// of each steady counter. It returns the exit status.
func runBands(_ context.Context, c *cli.Console, self *cli.Command, args []string) int {
	fs := flag.NewFlagSet("bands", flag.ContinueOnError)
	files, err := self.Parse(c, fs, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	if len(files) == 0 {
		self.UsageError(c, "no files: expected benchmark text such as results.txt")
		return cli.StatusBadInput
	}
	set, status := benchio.ReadResults(c, "bands", files...)
	if status == cli.StatusBadInput {
		return status
	}
	n, err := baseline.Derive(c.Out, set)
	if n == 0 {
		status = cli.StatusMissing
	}
	return benchio.Finish(c, "bands", err, status)
}
