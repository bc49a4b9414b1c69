package admin

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/node/sqlshell"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// UserCommand returns the command phantom user.
func UserCommand() *cli.Command {
	return &cli.Command{
		Name: "user", Usage: "NAME", Run: runUser,
		Summary: "hash the password of an SQL user for --users",
		Help: `User reads a password and prints the user's line for the file of serve --users. The line
has a salted hash (SCRAM-SHA-256), not the password. In a terminal it prompts for the
password; otherwise it reads the first line of standard input.

Examples:

  {program} user phantom >> users          # the first superuser; others also need a role
  {program} user app < password.txt >> users
  {program} serve --users users --sql 0.0.0.0:5432 ...

Exit status: 0 if the line was printed; 2 if not.
`,
	}
}

// runUser runs phantom user: it reads a password from standard input, and prints the name with its SCRAM verifier.
func runUser(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
	rest, err := self.Parse(c, flag.NewFlagSet("user", flag.ContinueOnError), args)
	if err != nil {
		return cli.StatusOf(err)
	}
	if len(rest) != 1 || strings.ContainsAny(rest[0], " \t\r\n#") || rest[0] == "" {
		cli.Complain(c, "user", errors.New("expected one user name, without spaces or #"))
		return cli.StatusBadInput
	}
	password, err := sqlshell.ReadPassword(ctx, c, rest[0])
	if err != nil {
		cli.Complain(c, "user", err)
		return cli.StatusBadInput
	}
	secret, err := pgwire.NewSecret(password)
	if err != nil {
		cli.Complain(c, "user", err)
		return cli.StatusBadInput
	}
	fmt.Fprintln(c.Out, rest[0], secret)
	return cli.StatusOK
}
