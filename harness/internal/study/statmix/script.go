package statmix

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"math"
	"regexp"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/query/parse"
)

// A script is a statement with values for its parameters.
type script struct {
	*family
	// preparable is Entry.SQL, and body has the commands and statements.
	name, preparable, body string
	// statements is the end of body.
	statements string
	searched   []searchedKey
	// start has a query for each variable that a run sets at its start.
	start    map[string]string
	doubt    string
	mayWrite bool
}

// A draft collects the parts of a script.
type draft struct {
	*analysis
	// commands set the variables. helpers are statements that run before the recorded one.
	commands, helpers []string
	start             map[string]string
	// values has the SQL for each parameter.
	values   map[int]string
	searched []searchedKey
}

// analyze parses a form of a family's statement.
func (b *builder) analyze(f *family, sql string, c choice) (*analysis, error) {
	trees, err := parse.Parse(sql)
	if err != nil {
		return nil, err
	}
	a := &analysis{schema: b.schema, choice: c, sql: sql, fixed: map[int]string{}, bound: map[int]bool{}, rowsPerCall: f.typical.perCall().rows}
	a.statement(trees[0].Stmt, nil)
	a.bindArguments(b.functions)
	return a, nil
}

// prepare analyzes a statement with its lists, its known constants and the casts that it needs.
func (b *builder) prepare(ctx context.Context, f *family, c choice) (a *analysis, types []uint32, err error) {
	a, err = b.analyze(f, expandLists(f.typical.Query, c.listLength(f.typical.perCall().rows)), c)
	if err != nil {
		return nil, nil, err
	}
	sql, types := withTypes(ctx, b.conn, substitute(a.sql, b.knownConstants(a)))
	if sql != a.sql {
		a, err = b.analyze(f, sql, c)
	}
	return a, types, err
}

// listLength returns the length for a list whose own is unknown.
func (c choice) listLength(rowsPerCall float64) int {
	const longest = 2000
	return int(min(max(math.Round(max(rowsPerCall, 1)*math.Exp(c.growth)), 1), longest))
}

// checkDeferred does the checks of a commit.
const checkDeferred = "set constraints all immediate;"

// newScript finds values for a statement.
func (b *builder) newScript(ctx context.Context, f *family, c choice) (*script, error) {
	a, types, err := b.prepare(ctx, f, c)
	if err != nil {
		return nil, err
	}
	s := &script{family: f, preparable: a.sql, start: map[string]string{}, mayWrite: a.mayWrite}

	// 1. Constants make an expression such as data -> $1 ->> $2 a key that can be sampled, from the inside out.
	for {
		sql := substitute(substitute(a.sql, b.jsonKeys(ctx, a)), a.fixed)
		if sql == a.sql {
			break
		}
		if a, err = b.analyze(f, sql, c); err != nil {
			return nil, err
		}
	}

	// 2. The parameters of each table get values.
	d := &draft{analysis: a, start: s.start, values: map[int]string{}}
	if c.followsJoins {
		a.followJoins()
	}
	if m := deletedRows.FindStringSubmatch(a.sql); m != nil && a.deleted != nil {
		d.prepareDelete(a.deleted, m[1])
	}
	for i := 0; i < len(a.references); i++ { // an empty table adds its parents
		if err := b.addValues(ctx, d, a.references[i]); err != nil {
			return nil, err
		}
	}

	// 3. A statement that uses up its rows is rolled back, so that it can run for any time.
	sql := replaceParameters(strings.Join(append(d.helpers, a.sql), ";\n")+";", func(n int) string { return cmp.Or(d.values[n], c.guess(types, n)) })
	if a.consumes {
		sql = "begin;\n" + sql + "\n" + checkDeferred + "\nrollback;"
	}
	s.body = strings.Join(append(d.commands, sql), "\n")
	s.statements, s.searched = sql, d.searched
	return s, nil
}

// addValues adds the commands that set the variables of a reference.
func (b *builder) addValues(ctx context.Context, d *draft, r *reference) error {
	if r.isInserted && !r.isUpsert {
		if taken := d.addFreshKeys(r); taken != nil {
			d.makeRoom(r, taken)
		}
	} else if d.misses && !r.isWritten {
		for _, c := range r.table.Columns {
			d.addFreshValues(r, c)
		}
	}
	if len(r.bindings) == 0 {
		return nil
	}
	rows, err := b.readSample(ctx, r, d.isNarrow)
	switch {
	case err != nil:
		return err
	case len(rows.rows) > 0:
		d.addSample(r, rows)
	case r.isWritten:
		d.bindToParents(r)
		d.consumes = true // or other scripts could not delete these parents
	}
	return nil
}

// nameOf returns a name that a statement has in each workload, such as update-orders-3fa2cx. A digit at the end would mean CPUs in
// the name of a benchmark.
func nameOf(f *family, references []*reference) string {
	name := firstWord(f.typical.Query)
	if len(references) > 0 {
		name = strings.TrimRight(notInName.ReplaceAllString(name+" "+strings.ToLower(references[0].table.Name), "-"), "-")
	}
	return fmt.Sprintf("%s-%05xx", name, crc32.ChecksumIEEE([]byte(f.shape))>>12)
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// variable names the variable of a parameter after its key. Reports show that name, so it has no JSON key from the data.
func (d *draft) variable(r *reference, b binding) string {
	name := fmt.Sprintf("%s_%d", strings.TrimLeft(strings.Trim(notInName.ReplaceAllString(strings.ToLower(sqllex.WithoutValues(b.key)), "_"), "_"), "0123456789"), b.parameter)
	d.values[b.parameter] = ":" + name
	if b.use != asStored && (b.isNegated || r.categoryOf(b.key) == "B") { // the predicate of a partial index could have it
		d.values[b.parameter] = workload.Guess + ":" + name
	}
	return name
}

// addSample adds the command that sets the variables of a reference.
func (d *draft) addSample(r *reference, rows *sample) {
	for _, b := range r.bindings {
		if (b.use == asValue || b.use == asArray) && b.offset == 0 {
			d.searched = append(d.searched, searchedKey{r.table.SQL, b.key, d.variable(r, b), b.use == asArray})
		}
	}
	// All keys of a large table make the cache work as it does for the application.
	if first := r.bindings[0]; len(r.bindings) == 1 && first.use == asValue && len(r.filters) == 0 && r.categoryOf(first.key) == "N" {
		if low, high, ok := rows.denseRange(); ok {
			d.commands = append(d.commands, fmt.Sprintf(`\set %s random(%d, %d)`, d.variable(r, first), low, high))
			return
		}
	}
	const lineBytes = 120
	var command strings.Builder
	command.WriteString(`\sample`)
	for _, b := range r.bindings {
		command.WriteString(" " + d.variable(r, b))
	}
	lineStart := 0
	for _, row := range d.choose(r, rows) {
		if command.Len()-lineStart > lineBytes {
			command.WriteString(" \\\n ")
			lineStart = command.Len()
		}
		command.WriteString(" (" + strings.Join(row, ", ") + ")")
	}
	d.commands = append(d.commands, command.String())
}

// section returns the script as a part of a workload. share is that of the server's time.
func (s *script) section(share float64) string {
	text := fmt.Sprintf("[script %s]\n-- %.1f %% of the time: %.0f calls of %.3g ms.\n", s.name, 100*share, s.Calls, s.Milliseconds/max(s.Calls, 1))
	if s.doubt != "" {
		text += "-- Not covered: " + s.doubt + ".\n"
	}
	return text + s.body + "\n\n"
}
