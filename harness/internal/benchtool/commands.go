package benchtool

import (
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/cli"
)

// Commands returns the subcommands with the given names, or all of them, in the order of the help text.
func Commands(names ...string) []*cli.Command {
	all := []*cli.Command{runCommand(), checkCommand(), compareCommand(), reportCommand(), gateCommand(), bisectCommand(), trendCommand(), scaleCommand(), planCommand(), bandsCommand()}
	if len(names) == 0 {
		return all
	}
	return slices.DeleteFunc(all, func(c *cli.Command) bool { return !slices.Contains(names, c.Name) })
}
