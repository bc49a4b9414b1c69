package migration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/publish"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// A Command is a migration that the user's own tool runs. The tool reaches the copy through a proxy.
type Command struct {
	// Line is for the shell. Each of the Variables is NAME=TEMPLATE, or a NAME that gets the URL.
	Line      string
	Variables []string
	// Withheld are the servers that the command must not reach.
	Withheld []*pgconn.Config
	// Allowed are the TCP ports and the Unix sockets that it may reach besides the proxy. With IsUnconfined it may reach anything.
	Allowed      []string
	IsUnconfined bool
	// Show gets the last lines of a command that has failed. Once it has read from the copy they may have rows, and need ShowsValues.
	Show        func(line string)
	ShowsValues bool

	steps stepTable
}

var variableName = regexp.MustCompile(`^[A-Za-z_][\w.:-]*$`)

// templates returns the Variables by their names.
func (c *Command) templates() map[string]string {
	all := map[string]string{}
	for _, v := range c.Variables {
		name, template, hasTemplate := strings.Cut(v, "=")
		if !hasTemplate {
			template = "{url}"
		}
		all[name] = template
	}
	return all
}

// Check refuses a command that would not get the copy's address, has another one, or cannot be confined. Its errors repeat no address,
// since that may have a password.
func (c *Command) Check() error {
	texts := []string{c.Line}
	for name, template := range c.templates() {
		if !variableName.MatchString(name) {
			return errors.New("--migrate-env: expected the name of a variable without $, or NAME=TEMPLATE")
		}
		texts = append(texts, template)
	}
	if slices.ContainsFunc(texts, secretsOf(c.Withheld).areIn) {
		return errors.New("--migrate or --migrate-env has the address or the password of a real database: expected {url}, or {host} and the other placeholders. " +
			"Put the command in single quotes if your shell has expanded a variable in it")
	}
	used := placeholder.FindAllString(strings.ReplaceAll(strings.Join(texts, " "), "?", " "), -1)
	has := func(name string) bool { return slices.Contains(used, name) }
	hasServer := has("{jdbc}") || (has("{host}") && has("{port}"))
	if !has("{url}") && !(hasServer && has("{password}")) {
		return errors.New("--migrate: say where the copy's address goes: expected a variable such as --migrate-env DATABASE_URL, or placeholders: " +
			"{url}, or {jdbc} and {password}, or {host}, {port} and {password}")
	}
	return errors.Join(c.checkArguments(), c.checkConfinement())
}

// Apply runs the command once. Only its exit status tells whether it has failed, since tools expect some of their errors.
func (c *Command) Apply(ctx context.Context, copied *pgconn.Config, observe Observer) error {
	p, err := c.startProxy(ctx, copied, observe)
	if err != nil {
		return err
	}
	var output outputTail
	withheld := secretsOf(c.Withheld)
	env := withheld.environment(os.Environ(), dotenvVariables(), c.templates(), p.address)
	var status int
	var exit error
	refused, err := c.confined(p.address, func() { status, exit = cli.ExecShell(ctx, p.address.expand(c.Line), env, &output) })
	seen := p.stop()
	seen.refusal = cmp.Or(seen.refusal, c.refusalOfWithheld(refused))
	if status != 0 {
		exit = fmt.Errorf("status %d", status)
	}
	hasConnected := seen.last != Step{}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return fmt.Errorf("--migrate: %w", err)
	case seen.broken != nil:
		return fmt.Errorf("--migrate: the session on the copy: %w", seen.broken)
	case exit == nil && hasConnected && seen.refusal == nil:
		return nil
	}
	hint := " (--full-errors shows its output)"
	if c.ShowsValues || !hasConnected {
		hint = ""
		for line := range strings.Lines(textfmt.LastLines(string(output), shownLines)) {
			c.Show(publish.Message(withheld.hidePasswords(strings.TrimRight(line, "\r\n")), c.Line))
		}
	}
	switch {
	case seen.refusal != nil: // even with status 0, a part of the migration has not run
		return &StepError{Err: fmt.Errorf("--migrate: %w", seen.refusal)}
	case !hasConnected:
		return &StepError{Err: fmt.Errorf("--migrate: the command has ended with status %d and sent nothing to the copy: "+
			"check whether it has migrated another database, and where it takes its address from%s%s", status, refusalsHint(refused), withheldHint(env))}
	case seen.failure != nil:
		return &StepError{seen.failure.Step, fmt.Errorf("the command ends with %w%s%s. Its last error was: %w", exit, hint, refusalsHint(refused), seen.failure.Err)}
	}
	return &StepError{seen.last, fmt.Errorf("the command ends with %w after this statement%s%s", exit, hint, refusalsHint(refused))}
}

const shownLines, keptOutputBytes = 20, 16 << 10

// An outputTail keeps the end of an output.
type outputTail []byte

func (t *outputTail) Write(p []byte) (int, error) {
	*t = append(*t, p...)
	*t = (*t)[max(len(*t)-keptOutputBytes, 0):]
	return len(p), nil
}
