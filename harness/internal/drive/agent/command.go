package agent

import (
	"context"
	"flag"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// A Job is work that a controller runs as a process of an agent: phantom agent NAME. It talks over standard input and output.
type Job func(ctx context.Context, c *cli.Console) error

// Command returns the command phantom agent.
func Command(jobs map[string]Job) *cli.Command {
	return &cli.Command{
		Name: "agent", Summary: "work for a command on another machine, which starts it",
		Help: `Agent starts nodes, generates load, injects faults and reads the meters of a host. The commands with
--hosts or --generators copy it there, start it, and talk to it over its standard input and output.
When its input ends, it kills its processes and removes its directory. You need not start it.

Example:

  {program} load smallbank --hosts db1,db2,db3 --generators g1,g2

Exit status: 0 if it has cleaned up; 1 if not; 2 for bad input.
`,
		Run: func(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
			rest, err := self.Parse(c, flag.NewFlagSet("agent", flag.ContinueOnError), args)
			if err != nil {
				return cli.StatusOf(err)
			}
			switch {
			case len(rest) == 0:
				err = Serve(ctx, c.In, c.Out)
			case len(rest) == 1 && jobs[rest[0]] != nil:
				err = jobs[rest[0]](ctx, c)
			default:
				self.UsageError(c, "expected no argument")
				return cli.StatusBadInput
			}
			if err != nil {
				cli.Complain(c, "agent", err)
				return cli.StatusMiss
			}
			return cli.StatusOK
		},
	}
}
