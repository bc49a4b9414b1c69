package sqlshell

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfile"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/query/parse"
)

// shellCommands are the commands of the shell, as \? lists them.
const shellCommands = `  \l         list databases
  \c NAME    connect to another database
  \dt        list tables
  \d NAME    describe a table
  \copy      copy rows between a table and a file: \copy t from rows.csv csv header
  \timing    turn timing of statements on or off
  \?         list these commands
  \q         quit
`

// Command returns the command phantom sql.
func Command() *cli.Command {
	return &cli.Command{
		Name: "sql", Usage: "[ADDRESS] [flags]", Run: runSQL,
		Summary: "run SQL statements on a node or on PostgreSQL",
		Help: `Sql runs SQL statements, which end with a semicolon, and prints their results. In a
terminal it is interactive, with a history. Ctrl-C cancels the current statement, and
Ctrl-D ends the session.

Examples:

  {program} sql                        # 127.0.0.1:5432
  {program} sql db1:5432,db2:5432      # the first one that answers
  {program} sql 'postgres://app:secret@db1/?sslmode=verify-full&sslrootcert=ca.crt'
  {program} sql -c 'explain analyze select count(*) from t'
  {program} sql < schema.sql           # stops at the first error
  {program} sql -c 'copy t from stdin csv header' < rows.csv

Commands:

` + shellCommands + `
On a line of their own, help, quit and exit do the same as \? and \q.

ADDRESS can include a database, such as 127.0.0.1:5432/shop. The default is the database
with the user's name. Other defaults come from PostgreSQL's environment variables, such as
PGUSER and PGPASSWORD. A script is in UTF-8, or in UTF-16 with a byte order mark.

Exit status: 0 if all statements succeeded; 1 after an error; 2 if no server could be
reached.
`,
	}
}

// A shell is a session of phantom sql.
type shell struct {
	c      *cli.Console
	config *pgconn.Config
	conn   *pgconn.PgConn
	timing bool
	rows   io.Reader // for COPY FROM STDIN; nil: there are none
	inline bool      // the rows follow the statement in the script, as pg_dump writes them
}

// runSQL runs phantom sql: it connects, and runs the statements of -c, of standard input, or of an interactive
// session. It returns the exit status.
func runSQL(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
	s := &shell{c: c}
	fs := flag.NewFlagSet("sql", flag.ContinueOnError)
	statement := fs.String("c", "", "run these `statements` instead of standard input")
	fs.BoolVar(&s.timing, "timing", false, "print the duration of each statement")
	rest, err := self.Parse(c, fs, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	if len(rest) > 1 {
		cli.Complain(c, "sql", fmt.Errorf("%q: expected one address", rest))
		return cli.StatusBadInput
	}
	// In a terminal an interrupt only cancels the statement. SIGTERM ends the session.
	asked, stop := signal.NotifyContext(context.WithoutCancel(ctx), syscall.SIGTERM)
	defer stop()
	if s.config, err = sqladdress.Parse(append(rest, "127.0.0.1:5432")[0]); err == nil {
		s.config.OnNotification = func(_ *pgconn.PgConn, n *pgconn.Notification) {
			fmt.Fprintf(c.Err, "notification on %s from process %d: %s\n", n.Channel, n.PID, n.Payload)
		}
		s.config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
			fmt.Fprintln(c.Err, n.Severity+": "+n.Message+detailsText(n.Detail, n.Hint, n.Where))
		}
		err = s.connect(ctx)
	}
	if err != nil {
		cli.Complain(c, "sql", err)
		return cli.StatusBadInput
	}
	defer func() { _ = s.conn.Close(context.WithoutCancel(ctx)) }() // nothing depends on it
	if keyboard := newLineEditor(c); keyboard != nil && *statement == "" {
		s.timing = true
		return s.interact(asked, keyboard)
	}
	in := io.Reader(strings.NewReader(*statement))
	if s.rows = c.In; *statement == "" {
		in, s.rows, s.inline = c.In, nil, true
	}
	text, err := readUntil(ctx, func() (string, error) { return readScript(in) })
	if err == nil {
		err = s.runScript(ctx, text)
	}
	if err != nil {
		s.printError(err)
		return cli.StatusMiss
	}
	return cli.StatusOK
}

func readScript(in io.Reader) (string, error) {
	script, err := io.ReadAll(in)
	if err != nil {
		return "", err
	}
	return textfile.Decode(script)
}

// readUntil calls read in a goroutine and returns its result, or an error if ctx ends first. read then continues in
// the background.
func readUntil[T any](ctx context.Context, read func() (T, error)) (T, error) {
	type answer struct {
		value T
		err   error
	}
	answers := make(chan answer, 1)
	go func() {
		value, err := read()
		answers <- answer{value, err}
	}()
	select {
	case a := <-answers:
		return a.value, a.err
	case <-ctx.Done():
		var none T
		return none, context.Cause(ctx)
	}
}

// connect opens a connection. If it fails, the session keeps the old one.
func (s *shell) connect(ctx context.Context) error {
	conn, err := sqladdress.Connect(ctx, s.config)
	if err == nil {
		s.conn = conn
	}
	return WithPortHint(err)
}

// WithPortHint adds a hint to the error of a connection attempt that reached a server but got no valid message from it.
func WithPortHint(err error) error {
	if err != nil && strings.Contains(err.Error(), "failed to receive message") { // pgconn has no type for it
		return fmt.Errorf("%w\ncheck that the address is the --sql address of a node (default port 5432), not that of --http or --listen", err)
	}
	return err
}

// runScript runs statements and backslash commands up to the first error or \q. If s.inline is set, the lines after a COPY
// FROM STDIN are its rows.
func (s *shell) runScript(ctx context.Context, text string) error {
	for len(text) > 0 {
		end := strings.IndexByte(text, '\n') + 1
		if end == 0 {
			end = len(text)
		}
		if isCommand(text) {
			line, rest := strings.TrimSpace(text[:end]), text[end:]
			if s.inline && copiesFromScript(line) {
				var rows string
				rows, rest = cutCopyData(text)
				s.rows = strings.NewReader(rows)
			}
			if last, err := s.runCommand(ctx, line); last || err != nil {
				return err
			}
			text = rest
			continue
		}
		// Read up to the next command, which is a line outside a statement.
		for end < len(text) && !(isCommand(text[end:]) && endsWithStatement(text[:end])) {
			if next := strings.IndexByte(text[end:], '\n') + 1; next > 0 {
				end += next
			} else {
				end = len(text)
			}
		}
		rest := text[end:]
		for _, p := range parse.Split(text[:end]) {
			statement := text[p.Start:p.End]
			in, copies := isClientCopy(statement)
			if copies = copies && in && s.inline; copies {
				var rows string
				rows, rest = cutCopyData(text[p.End:])
				s.rows = strings.NewReader(rows)
			}
			if err := s.runStatement(ctx, statement); err != nil {
				return err
			}
			if copies { // the following lines were COPY data, not statements
				break
			}
		}
		text = rest
	}
	return nil
}

// plainCommands are commands that people type without a backslash. None is the beginning of a statement.
var plainCommands = map[string]string{"help": `\?`, "quit": `\q`, "exit": `\q`}

// withBackslash returns the command for which a line such as "quit" stands, and any other line without its indentation.
func withBackslash(line string) string {
	return cmp.Or(plainCommands[strings.ToLower(strings.Trim(line, " \t\r;"))], strings.TrimLeft(line, " \t"))
}

// isCommand reports whether the first line of a text is a command of the shell, such as \d.
func isCommand(text string) bool {
	line, _, _ := strings.Cut(text, "\n")
	return strings.HasPrefix(withBackslash(line), `\`)
}

// endsWithStatement reports whether a text ends with a complete statement.
func endsWithStatement(text string) bool {
	return len(parse.Split(text+"\nx")) > len(parse.Split(text))
}

// runCommand runs a command of the shell. It returns true for \q.
func (s *shell) runCommand(ctx context.Context, line string) (end bool, err error) {
	name, arg, _ := strings.Cut(withBackslash(line), " ")
	arg = strings.Trim(arg, " ;")
	switch {
	case name == `\q`:
		return true, nil
	case name == `\?`:
		fmt.Fprint(s.c.Out, "Statements end with a semicolon. Other commands:\n\n"+shellCommands)
		return false, nil
	case name == `\l`:
		return false, s.runStatement(ctx, "select datname as name from pg_database order by 1")
	case name == `\c` && arg != "":
		return false, s.switchDatabase(ctx, arg)
	case name == `\copy`:
		return false, s.copyFile(ctx, arg)
	case name == `\timing`:
		s.timing = !s.timing
		return false, nil
	case name == `\dt`, name == `\d` && arg == "":
		return false, s.runStatement(ctx, `select table_schema as schema, table_name as name from information_schema.tables
			where table_schema not in ('pg_catalog', 'information_schema') order by 1, 2`)
	case name == `\d`:
		return false, s.describe(ctx, arg)
	}
	return false, fmt.Errorf(`invalid command %s: expected \c, \copy, \d, \dt, \l, \timing, \? or \q`, name)
}

// describe prints the columns and indexes of a table, whose name is as in a statement.
func (s *shell) describe(ctx context.Context, table string) error {
	relation := "to_regclass('" + strings.ReplaceAll(table, "'", "''") + "')"
	found := false
	err := s.whileRunning(ctx, func(running context.Context, conn *pgconn.PgConn, _ func()) error {
		all, err := conn.Exec(running, "select 1 where "+relation+" is not null").ReadAll()
		found = err == nil && len(all[0].Rows) > 0
		return err
	})
	if err == nil && !found {
		err = fmt.Errorf("did not find any relation named %q", table)
	}
	if err == nil {
		err = s.runStatement(ctx, `select a.attname as column, format_type(a.atttypid, a.atttypmod) as type, not a.attnotnull as nullable, pg_get_expr(d.adbin, d.adrelid) as default
			from pg_attribute a left join pg_attrdef d on d.adrelid = a.attrelid and d.adnum = a.attnum
			where a.attrelid = `+relation+` and a.attnum > 0 and not a.attisdropped order by a.attnum`)
	}
	if err == nil {
		err = s.runStatement(ctx, `select c.relname as index, pg_get_indexdef(c.oid) as definition
			from pg_index i join pg_class c on c.oid = i.indexrelid where i.indrelid = `+relation+" order by 1")
	}
	return err
}

// switchDatabase connects to another database. If it fails, the session stays in the old one.
func (s *shell) switchDatabase(ctx context.Context, database string) error {
	last, conn := s.config, s.conn
	s.config = last.Copy()
	s.config.Database = strings.Trim(database, `"`)
	if err := s.connect(ctx); err != nil {
		s.config = last
		return err
	}
	_ = conn.Close(context.WithoutCancel(ctx)) // nothing depends on it
	fmt.Fprintf(s.c.Out, "database %s\n", s.config.Database)
	return nil
}

// runStatement runs a statement and prints its result. COPY FROM STDIN reads s.rows, and fails without them. COPY TO STDOUT
// prints the rows.
func (s *shell) runStatement(ctx context.Context, statement string) error {
	switch in, copies := isClientCopy(statement); {
	case copies && in && s.rows == nil:
		return errors.New(`COPY FROM STDIN: expected the rows in a file: \copy TABLE from FILE`)
	case copies && in:
		return s.copy(ctx, &copyCommand{sql: statement, from: s.rows})
	case copies:
		return s.copy(ctx, &copyCommand{sql: statement, to: s.c.Out})
	}
	return s.whileRunning(ctx, func(running context.Context, conn *pgconn.PgConn, hide func()) error {
		began := time.Now()
		all := conn.Exec(running, statement)
		for all.NextResult() {
			hide()
			s.printResult(all.ResultReader(), began)
		}
		hide()
		return withDetails(all.Close(), statement)
	})
}

// whileRunning calls fn, which runs a statement and calls hide before it prints. Meanwhile the progress is shown. An
// interrupt or the end of ctx cancels the statement. If the connection is closed, whileRunning reconnects first.
func (s *shell) whileRunning(ctx context.Context, fn func(running context.Context, conn *pgconn.PgConn, hide func()) error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	interrupted, stop := signal.NotifyContext(ctx, os.Interrupt)
	defer stop()
	if s.conn.IsClosed() {
		if err := s.connect(interrupted); err != nil {
			return err
		}
		fmt.Fprintln(s.c.Err, "connection was lost; reconnected")
	}
	running, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	conn := s.conn
	defer context.AfterFunc(interrupted, func() { cancelStatement(running, conn) })()
	hide := sync.OnceFunc(s.showProgress(running))
	defer hide()
	return fn(running, conn, hide)
}

// cancelStatement requests the cancellation of a statement until it ends. It repeats the request, because one that
// arrives before the statement has no effect.
func cancelStatement(running context.Context, conn *pgconn.PgConn) {
	for running.Err() == nil {
		_ = conn.CancelRequest(running) // the statement's result shows whether it worked
		select {
		case <-running.Done():
		case <-time.After(time.Second):
		}
	}
}

// printResult prints the rows of a result, or the command tag.
func (s *shell) printResult(r *pgconn.ResultReader, began time.Time) {
	var t document.Table
	var names []string
	for _, f := range r.FieldDescriptions() {
		names = append(names, f.Name)
		t.Columns = append(t.Columns, document.Column{Title: f.Name, IsNumeric: slices.Contains(numberTypes, f.DataTypeOID)})
	}
	for r.NextRow() {
		row := make([]document.Cell, len(names))
		for i, v := range r.Values() {
			if v == nil {
				row[i].Text = document.Toned(document.Soft, "null")
			} else {
				row[i].Text = document.Say(strings.ReplaceAll(string(v), "\n", "⏎"))
			}
		}
		t.Add(row...)
	}
	tag, err := r.Close()
	if err != nil {
		return // the caller gets it as well
	}
	done := tag.String()
	if len(names) > 0 {
		if len(t.Rows) == 0 { // the renderer omits an empty table, but a result still shows its columns
			document.Print(s.c, document.Toned(document.Soft, strings.Join(names, "  ")))
		}
		document.Print(s.c, &t)
		done = "(" + textfmt.Plural(len(t.Rows), "row") + ")"
	}
	s.printDone(done, began)
}

// numberTypes are the types whose columns are right-aligned: int8, int2, int4, oid, float4, float8 and numeric.
var numberTypes = []uint32{20, 21, 23, 26, 700, 701, 1700}

// withDetails adds position, detail and hint to a server error.
func withDetails(err error, statement string) error {
	var e *pgconn.PgError
	if !errors.As(err, &e) {
		return err
	}
	text := e.Severity + ": " + e.Message + " (" + e.Code + ")"
	if chars := []rune(statement); e.Position > 0 && int(e.Position) <= len(chars) {
		at := int(e.Position) - 1
		from, to := at, at
		for ; from > 0 && chars[from-1] != '\n'; from-- {
		}
		for ; to < len(chars) && chars[to] != '\n'; to++ {
		}
		text += "\n  " + strings.ReplaceAll(string(chars[from:to]), "\t", " ") + "\n  " + strings.Repeat(" ", at-from) + "^"
	}
	return errors.New(text + detailsText(e.Detail, e.Hint, e.Where))
}

// detailsText formats the fields of a message other than its text.
func detailsText(detail, hint, where string) (text string) {
	for _, more := range []struct{ name, text string }{{"DETAIL", detail}, {"HINT", hint}, {"CONTEXT", where}} {
		if more.text != "" {
			text += "\n" + more.name + ": " + more.text
		}
	}
	return text
}
