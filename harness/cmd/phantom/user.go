package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/cli"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

func userCommand() *cli.Command {
	return &cli.Command{
		Name: "user", Usage: "NAME", Run: runUser,
		Summary: "hash the password of an SQL user for --users",
		Help: `User reads a password and prints the user's line for the file of serve --users. The line
has a salted hash (SCRAM-SHA-256), not the password. In a terminal it prompts for the
password; otherwise it reads the first line of standard input.

Examples:

  {program} user admin >> users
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
	password, err := readPassword(ctx, c, rest[0])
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

// readPassword reads a user's password from the first line of standard input. In a terminal it prompts on standard
// error, and does not echo the password. An empty password is an error.
func readPassword(ctx context.Context, c *cli.Console, user string) (password string, err error) {
	if terminal := newLineEditor(&cli.Console{In: c.In, Out: c.Err}); terminal != nil {
		if password, err = terminal.readSecret(ctx, "Password for user "+user+": "); err != nil {
			fmt.Fprintln(c.Err) // ends the line of the prompt
		}
	} else {
		password, err = readUntil(ctx, func() (string, error) { return bufio.NewReader(c.In).ReadString('\n') })
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return "", fmt.Errorf("cannot read the password: %w", err)
	}
	if password = strings.TrimRight(password, "\r\n"); password == "" {
		return "", errors.New("no password given: type one at the prompt, or pass it as the first line of standard input")
	}
	return password, nil
}

// readUsers reads a file with lines of a name and a password verifier. Lines that begin with # are comments. It
// returns nil without a file.
func readUsers(file string) (map[string]pgwire.Secret, error) {
	if file == "" {
		return nil, nil //nolint:nilnil // passwords are not required
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	users, number := map[string]pgwire.Secret{}, 0
	for line := range strings.Lines(string(text)) {
		number++
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		name, secret, _ := strings.Cut(line, " ")
		if _, twice := users[name]; twice {
			return nil, fmt.Errorf("%s:%d: user %q is listed twice", file, number, name)
		}
		if users[name], err = pgwire.ParseSecret(strings.TrimSpace(secret)); err != nil {
			return nil, fmt.Errorf("%s:%d: user %q: %w", file, number, name, err)
		}
	}
	if len(users) == 0 {
		return nil, fmt.Errorf("%s: expected a line printed by phantom user", file)
	}
	return users, nil
}
