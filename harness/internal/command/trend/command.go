package trend

import (
	"context"
	"flag"
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/program"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
)

// statusRegressed is the exit status for a confirmed regression without an annotation. It has no other meaning, so
// that a CI job can open an issue only for that.
const statusRegressed = 4

// Command returns the command trend, which has subcommands.
func Command() *cli.Command {
	subcommands := []*cli.Command{trendAddCommand(), trendShowCommand(), trendReportCommand(), trendAnnotateCommand(), trendImportCommand(), trendPruneCommand()}
	var list strings.Builder
	for _, cmd := range subcommands {
		fmt.Fprintf(&list, "  %-9s %s\n", strings.TrimPrefix(cmd.Name, "trend "), cmd.Summary)
	}
	return &cli.Command{
		Name: "trend", Usage: "add | show | report | annotate | import | prune", Run: runTrend,
		Subcommands: subcommands,
		Summary:     "store results of many commits, and find the commits that changed them",
		Help: `Trend keeps the results of runs in a directory and finds the commits between which
a benchmark became slower, faster or more costly, and stayed so.

` + list.String() + `
Examples:

  {program} run --mode standard --count 6 --out results.txt --artifacts run
  {program} trend add results.txt --artifacts run
  {program} trend show
  {program} trend show -h

The directory is _artifacts/trend unless --store names another, such as the checkout
of a branch that has nothing else in it:

  git worktree add --detach ../trend && git -C ../trend switch --orphan trend
  {program} trend add results.txt --artifacts run --store ../trend
  git -C ../trend add . && git -C ../trend commit -m 'a run'
  git -C ../trend push -u origin trend

Files are added and never changed, so that branches of several writers merge.

Exit status: 0 done; 2 bad input; 3 data is missing, or a result is suspect; 4, of show
alone, a confirmed regression without an annotation.
`,
	}
}

// runTrend runs the subcommand that args[0] names, and returns its exit status. Without one it prints the help or their names.
func runTrend(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
	var names []string
	for _, cmd := range self.Subcommands {
		name := strings.TrimPrefix(cmd.Name, "trend ")
		if len(args) > 0 && args[0] == name {
			return cmd.Run(ctx, c, cmd, args[1:])
		}
		names = append(names, name)
	}
	if _, err := self.Parse(c, flag.NewFlagSet("trend", flag.ContinueOnError), args); err != nil {
		return cli.StatusOf(err)
	}
	wrong := ""
	if len(args) > 0 {
		wrong = fmt.Sprintf("%q: ", args[0])
	}
	c.Remark("trend", "%sexpected one of %s; %s trend -h explains them", wrong, strings.Join(names, ", "), program.Name())
	return cli.StatusBadInput
}

// trendFolder is where results are kept if the user names no folder.
const trendFolder = "_artifacts/trend"

// storeFlag adds the flag that names the folder.
func storeFlag(fs *flag.FlagSet) *string {
	return fs.String("store", trendFolder, "`directory` of results")
}

// createStore opens a store, and creates it if necessary. A new one in trendFolder is ignored by git; one that
// the user names can be the checkout of a branch.
func createStore(dir string) (*history.Store, error) {
	if dir == trendFolder && !benchio.Exists(dir) {
		if _, err := benchio.CreateIgnoredDirectory(dir); err != nil {
			return nil, err
		}
	}
	return history.Create(dir)
}

// openStore opens an existing store. It returns an error if the folder is missing.
func openStore(dir string) (*history.Store, error) {
	if !benchio.Exists(dir) {
		return nil, fmt.Errorf("--store %s: there is no such directory: trend add and trend import create it", dir)
	}
	store, err := history.Open(dir)
	if err != nil {
		return nil, fmt.Errorf("--store: %w", err)
	}
	return store, nil
}

// A trendSpec selects series of a store.
type trendSpec struct {
	store, match, unit string
	last               int
}

// addFlags declares the flags that select the series: --store, --match, --unit and --last.
func (s *trendSpec) addFlags(fs *flag.FlagSet) {
	fs.StringVar(&s.store, "store", trendFolder, "`directory` of results")
	fs.StringVar(&s.match, "match", "", "only cases whose package and name, with a space between, match this `regexp`")
	fs.StringVar(&s.unit, "unit", "", "only units that match this `regexp`; default: the most informative ones")
	fs.IntVar(&s.last, "last", 100, "number of `runs` to analyse")
}
