package statmix

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/read/redact"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
)

// File is the name of the workload.
const File = "workload" + workload.Ending

// A Mix is a workload.
type Mix struct {
	// Text is that of its file.
	Text string
	// Share is that of the time of the database's statements that the covered ones have. Statements counts the scripts, also those with a doubt.
	Share      float64
	Statements int
	// Omitted describes the largest statements that it does not cover.
	Omitted []string
	// Entries has each recorded statement that reads or changes rows, however cheap. IsComplete says that the view has hidden or dropped none.
	Entries    []Entry
	IsComplete bool
	// Unscripted has the statements that hold a query but can have no script, such as DO and CREATE TABLE AS. One that has run only
	// once is taken for a part of an earlier migration.
	Unscripted []string
	// Tableless has the other queries, which have no script.
	Tableless []Entry
}

// An Entry says what has become of a recorded statement.
type Entry struct {
	Statement
	// Name is that of its script, or the one that this would have. SQL can be prepared: it has parameters, and no sampled or guessed value.
	Name, SQL string
	// Doubt is a clause that says why it is not covered: it has no script, or that does not behave as recorded. It is empty if it is covered.
	Doubt string
	// Roles have sent it.
	Roles []string
}

// ErrNoScripts comes with a Mix that has only Entries, if any.
var ErrNoScripts = errors.New("pg_stat_statements has no statement for a workload: let the application run, or name a script")

// Notes says what the workload covers and lacks. path is where it is saved, or "".
func (m *Mix) Notes(path string) []string {
	covered := 0
	for _, e := range m.Entries {
		if e.Doubt == "" {
			covered++
		}
	}
	notes := []string{fmt.Sprintf("The workload has %s from pg_stat_statements, with sampled values. It covers %d of the %d recorded, with %.0f %% of the server's time for this database.",
		textfmt.Plural(m.Statements, "statement"), covered, len(m.Entries), math.Floor(100*m.Share+1e-6))}
	if path != "" {
		notes[0] += " It is saved as " + path + ", for load, versus and tune."
	}
	for _, omitted := range m.Omitted {
		notes = append(notes, "Not covered: "+omitted+".")
	}
	return notes
}

const (
	// maxScripts is the most that a load can mix. Cheap statements count too: a change can make them slow, or fail.
	maxScripts = 2000
	// An omitted statement is named from notedShare on.
	notedShare = 0.01
	// totalWeight is about the sum of the weights.
	totalWeight = 10_000
)

// Build makes a workload of statements, on a copy of their database source. It must also run in the databases of others, whose unique keys
// its new rows then respect.
func Build(ctx context.Context, statements []Statement, source *pgconn.Config, copied dbcopy.Copy, others ...*pgconn.Config) (*Mix, error) {
	origin, err := workload.Identify(ctx, source)
	if err != nil {
		return nil, err
	}
	b, err := openBuilder(ctx, copied)
	if err != nil {
		return nil, err
	}
	defer b.close(ctx)
	for _, other := range others {
		if err := sqladdress.With(ctx, other, func(conn *pgconn.PgConn) error { return b.addIndexesOf(ctx, conn) }); err != nil {
			return nil, err
		}
	}
	statements = slices.DeleteFunc(slices.Clone(statements), func(s Statement) bool { return isOfCatalog(b.schema, s.Query) })
	for _, s := range statements {
		b.total += s.Milliseconds
	}
	b.total = cmp.Or(b.total, 1)
	families := groupByShape(statements)
	if len(slices.DeleteFunc(slices.Clone(families), func(f *family) bool { return !usesRows(f.typical.Query) })) > manyStatements {
		b.thrift = thrift
	}
	for _, f := range families {
		doubt := errorkinds.Printable(b.add(ctx, f))
		if b.conn.IsClosed() || b.user.IsClosed() || ctx.Err() != nil {
			return nil, cmp.Or(ctx.Err(), fmt.Errorf("the copy has closed the connection: %s", doubt))
		}
		if f.Query == lostText {
			b.Omitted = append(b.Omitted, doubt)
		} else if doubt != "" && f.Milliseconds >= notedShare*b.total {
			what := strings.Replace(redact.SQL(f.Query), hiddenText, "the statements of other roles", 1)
			b.Omitted = append(b.Omitted, fmt.Sprintf("%.0f %% of the time, %s: %s", 100*f.Milliseconds/b.total, what, doubt))
		}
	}
	if len(b.scripts) == 0 {
		return new(b.Mix), fmt.Errorf("%w\n%s", ErrNoScripts, strings.Join(b.Omitted, "\n"))
	}
	b.Statements = len(b.scripts)
	b.Text = b.Notes("")[0] + "\n" + origin.String() + "\n\n" + text(b.scripts, b.total)
	return new(b.Mix), nil // without the cached samples
}

// A builder collects the scripts of a Mix.
type builder struct {
	Mix
	conn, user *pgconn.PgConn
	schema     *diagnosis.Schema
	total      float64 // milliseconds
	scripts    []*script
	names      map[string]bool
	functions  []sqlrows.Row
	indexed    map[*diagnosis.Table][][]atom

	thrift      int
	results     map[string][]sqlrows.Row // of queries
	resultBytes int
}

// openBuilder connects to a copy, and reads its catalog.
func openBuilder(ctx context.Context, copied dbcopy.Copy) (_ *builder, err error) {
	admin, user := copied.Admin(), copied.Config()
	if admin.RuntimeParams["search_path"], err = dbcopy.SearchPath(ctx, user); err != nil {
		return nil, err
	}
	admin.RuntimeParams["statement_timeout"] = "0"
	b := &builder{Mix: Mix{IsComplete: true}, thrift: 1, names: map[string]bool{}, indexed: map[*diagnosis.Table][][]atom{}}
	if b.conn, err = sqladdress.Connect(ctx, admin); err != nil {
		return nil, err
	}
	if b.user, err = sqladdress.Connect(ctx, user); err != nil {
		return nil, errors.Join(err, b.conn.Close(context.WithoutCancel(ctx)))
	}
	if b.schema, err = diagnosis.ReadSchema(ctx, b.conn); err == nil {
		b.functions, err = sqlrows.Query(ctx, b.conn, functionsQuery)
	}
	if err != nil {
		b.close(ctx)
		return nil, err
	}
	_ = b.conn.Exec(ctx, "select setseed(0)").Close() // the same rows give the same samples, where the server can
	for _, t := range b.schema.Tables {
		b.indexed[t] = indexedExpressions(t)
	}
	return b, nil
}

func (b *builder) close(ctx context.Context) {
	for _, conn := range []*pgconn.PgConn{b.conn, b.user} {
		_ = conn.Close(context.WithoutCancel(ctx)) // the copy keeps nothing of them
	}
}

// addIndexesOf adds the indexes of another database to the tables with the same names.
func (b *builder) addIndexesOf(ctx context.Context, conn *pgconn.PgConn) error {
	other, err := diagnosis.ReadSchema(ctx, conn)
	if err != nil {
		return err
	}
	for _, t := range other.Tables {
		own := b.schema.Find(t.Relation)
		for _, x := range t.Indexes {
			if own != nil && !slices.ContainsFunc(own.Indexes, func(known diagnosis.Existing) bool { return known.Definition == x.Definition }) {
				own.Indexes = append(own.Indexes, x)
			}
		}
	}
	return nil
}

// unrepeatable are the first words of the statements that a script cannot repeat.
var unrepeatable = []string{"copy", "truncate", "refresh"}

// add adds the entry and the script of a statement. It returns why the statement is not covered, or "".
func (b *builder) add(ctx context.Context, f *family) (doubt string) {
	switch {
	case f.Query == hiddenText:
		b.IsComplete = false
		return "pg_read_all_stats would show them"
	case f.Query == lostText:
		b.IsComplete = false
		return "the statements that the view has not kept; check pg_stat_statements.max and pg_stat_statements.track"
	case !usesRows(f.typical.Query):
		if f.Calls > 1 && holdsQuery.MatchString(f.typical.Query) {
			b.Unscripted = append(b.Unscripted, f.typical.Query)
			b.IsComplete = b.IsComplete && !strings.EqualFold(f.typical.Query, "do $1") // PhantomDB takes the body for a constant
		}
		return "it is no query or change of rows"
	}
	f.typical.Query = insertFor(b.schema, f.typical.Query)
	e := Entry{Statement: f.Statement, Name: nameOf(f, nil), SQL: f.typical.Query, Roles: f.roles}
	a, _, err := b.prepare(ctx, f, choice{})
	if err == nil {
		e.Name, e.SQL = nameOf(f, a.references), a.sql
	}
	var s *script
	switch {
	case err != nil:
	case slices.Contains(unrepeatable, firstWord(e.SQL)):
		err = errors.New("a workload cannot repeat it")
	case len(a.references) == 0 && !a.mayWrite && !a.hasUnknownTable:
		b.Tableless = append(b.Tableless, e)
		return "it uses no table"
	case len(b.scripts) == maxScripts:
		err = fmt.Errorf("a workload has at most %d statements", maxScripts)
	default:
		s, err = b.search(ctx, f)
	}
	for b.names[e.Name] {
		e.Name += "x"
	}
	b.names[e.Name] = true
	if err != nil {
		e.Doubt = err.Error()
	} else {
		s.name, e.Doubt = e.Name, s.doubt
		b.scripts = append(b.scripts, s)
	}
	if e.Doubt == "" {
		e.SQL = s.preparable // the trials may have ruled out the constants of an index
		b.Share += f.Milliseconds / b.total
	}
	b.Entries = append(b.Entries, e)
	return e.Doubt
}

// text returns the sections of a workload.
func text(scripts []*script, total float64) string {
	var start, sections, weights strings.Builder
	calls, queries := 0.0, map[string]string{}
	for _, s := range scripts {
		calls += s.Calls
		maps.Copy(queries, s.start)
	}
	for _, name := range slices.Sorted(maps.Keys(queries)) {
		fmt.Fprintf(&start, "select (%s) as %s \\gset\n", queries[name], name)
	}
	for _, s := range scripts {
		sections.WriteString(s.section(s.Milliseconds / total))
		fmt.Fprintf(&weights, "%s %.0f\n", s.name, max(math.Round(totalWeight*s.Calls/calls), 1))
	}
	if start.Len() > 0 {
		return "[start]\n" + start.String() + "\n" + sections.String() + "[mix]\n" + weights.String()
	}
	return sections.String() + "[mix]\n" + weights.String()
}

// Save writes the workload to a file that only the user can read, because it has values of the tables. Another one at the path, which the
// user may have edited, gets the next free number.
func (m *Mix) Save(path string) error {
	if old, err := os.ReadFile(path); err == nil && string(old) != m.Text {
		for number, extension := 1, filepath.Ext(path); ; number++ {
			earlier := fmt.Sprintf("%s.%d%s", strings.TrimSuffix(path, extension), number, extension)
			if _, err := os.Lstat(earlier); err != nil {
				if err := os.Rename(path, earlier); err != nil {
					return err
				}
				break
			}
		}
	}
	return os.WriteFile(path, []byte(m.Text), 0o600)
}
