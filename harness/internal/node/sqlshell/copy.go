package sqlshell

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/query/parse"
)

// A copyCommand is a COPY that exchanges rows with this program.
type copyCommand struct {
	sql  string
	from io.Reader // of the rows; nil if the server sends them
	to   io.Writer
}

// isClientCopy reports in copies whether a statement is a COPY FROM STDIN or a COPY TO STDOUT. in is true for COPY
// FROM.
func isClientCopy(statement string) (in, copies bool) {
	if text := strings.TrimSpace(statement); len(text) < len("copy") || !strings.EqualFold(text[:len("copy")], "copy") {
		return false, false
	}
	list, err := parse.Parse(statement)
	if err != nil || len(list) != 1 { // the server reports the error
		return false, false
	}
	c := list[0].Stmt.GetCopyStmt()
	return c.GetIsFrom(), c != nil && c.Filename == "" && !c.IsProgram
}

// copiesFromScript reports whether a line is a \copy from stdin.
func copiesFromScript(line string) bool {
	arg, found := strings.CutPrefix(line, `\copy `)
	_, in, file, _, err := splitCopy(strings.Trim(arg, " ;"))
	return found && err == nil && in && file == ""
}

// copyFile runs \copy: a COPY whose rows are in a file of this machine.
func (s *shell) copyFile(ctx context.Context, arg string) (err error) {
	of, in, name, options, err := splitCopy(arg)
	if err != nil {
		return err
	}
	c := &copyCommand{sql: "copy " + of + " to stdout " + options}
	if in {
		c.sql = "copy " + of + " from stdin " + options
	}
	if name == "" {
		return s.runStatement(ctx, c.sql)
	}
	if in {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		c.from = f
		return s.copy(ctx, c)
	}
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	c.to = f
	return s.copy(ctx, c)
}

// copy runs a COPY. It prints the number of rows, unless the rows themselves are printed.
func (s *shell) copy(ctx context.Context, c *copyCommand) error {
	return s.whileRunning(ctx, func(running context.Context, conn *pgconn.PgConn, hide func()) error {
		began := time.Now()
		var tag pgconn.CommandTag
		var err error
		if c.from != nil {
			tag, err = conn.CopyFrom(running, c.from, c.sql)
		} else {
			out := bufio.NewWriterSize(c.to, 1<<20)
			tag, err = conn.CopyTo(running, out, c.sql)
			err = errors.Join(err, out.Flush())
		}
		hide()
		if err == nil && c.to != s.c.Out {
			s.printDone(tag.String(), began)
		}
		return withDetails(err, c.sql)
	})
}

// splitCopy divides the argument of \copy at the name of the file: TABLE from FILE OPTIONS, or (QUERY) to FILE OPTIONS.
// file is empty for stdin and stdout.
func splitCopy(arg string) (of string, in bool, file, options string, err error) {
	wrong := fmt.Errorf(`\copy %s: expected TABLE from FILE or TABLE to FILE, followed by the options of COPY`, arg)
	for i, n, depth := 0, 0, 0; i < len(arg); i += n {
		_, n = sqllex.First(arg[i:])
		switch c := arg[i]; {
		case c == '(':
			depth++
		case c == ')':
			depth--
		case depth == 0 && (c == ' ' || c == '\t'):
			word, rest, _ := strings.Cut(strings.TrimLeft(arg[i:], " \t"), " ")
			if in = strings.EqualFold(word, "from"); !in && !strings.EqualFold(word, "to") {
				continue
			}
			rest = strings.TrimSpace(rest)
			if file, options = cutFileName(rest); file == "" {
				return "", false, "", "", wrong
			}
			if rest[0] != '\'' && slices.Contains([]string{"stdin", "stdout", "pstdin", "pstdout"}, strings.ToLower(file)) {
				file = ""
			}
			return arg[:i], in, file, options, nil
		}
	}
	return "", false, "", "", wrong
}

// cutFileName returns the name at the beginning of a text, which may be in quotes, and the rest.
func cutFileName(text string) (name, rest string) {
	if !strings.HasPrefix(text, "'") {
		name, rest, _ = strings.Cut(text, " ")
		return name, rest
	}
	for i := 1; i < len(text); i++ {
		if text[i] != '\'' {
			continue
		}
		if i+1 < len(text) && text[i+1] == '\'' { // stands for one
			i++
			continue
		}
		return strings.ReplaceAll(text[1:i], "''", "'"), text[i+1:]
	}
	return "", ""
}

// cutCopyData returns the rows that follow a COPY FROM STDIN in a script, up to the line \., and the rest of the
// script.
func cutCopyData(text string) (rows, rest string) {
	_, text, _ = strings.Cut(text, "\n") // the line of the COPY
	if strings.HasPrefix(text, "\\.\n") {
		return "", text[3:]
	}
	rows, rest, _ = strings.Cut(text, "\n\\.\n")
	return rows + "\n", rest
}

// printDone prints a command tag, with the elapsed time if timing is on.
func (s *shell) printDone(done string, began time.Time) {
	if s.timing {
		done += " " + time.Since(began).Round(10*time.Microsecond).String()
	}
	fmt.Fprintln(s.c.Out, s.c.Paint(cli.Dim, done))
}
