package trend

import (
	"context"
	"flag"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

func trendPruneCommand() *cli.Command {
	return &cli.Command{
		Name: "trend prune", Usage: "[flags]", Run: trendPrune,
		Summary: "pack old runs into archives, without losing data",
		Help: `Prune packs the files of old runs, those of a month into one, which takes a tenth of
the space. Nothing is lost: show still reads them, and any zip program extracts
the text that benchstat reads.

Examples:

  {program} trend prune
  {program} trend prune --older 0 --store ../trend

Exit status: 0 if the old runs are packed; 2 if not, and no run is lost then either.
`,
	}
}

// trendPrune runs "trend prune": it packs old runs into one zip file for each month. It discards no run.
func trendPrune(_ context.Context, c *cli.Console, self *cli.Command, args []string) int {
	fs := flag.NewFlagSet("prune", flag.ContinueOnError)
	dir := storeFlag(fs)
	older := fs.Int("older", 90, "pack runs older than this number of `days`")
	rest, err := self.Parse(c, fs, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	if len(rest) > 0 || *older < 0 {
		cli.Complain(c, self.Name, fmt.Errorf("%q, --older %d: expected no arguments and 0 days or more", rest, *older))
		return cli.StatusBadInput
	}
	store, err := openStore(*dir)
	packed := 0
	if err == nil {
		packed, err = store.Pack(time.Now().AddDate(0, 0, -*older))
	}
	if err != nil {
		cli.Complain(c, self.Name, err)
		return cli.StatusBadInput
	}
	fmt.Fprintf(c.Err, "packed %s\n", textfmt.Plural(packed, "run"))
	return cli.StatusOK
}
