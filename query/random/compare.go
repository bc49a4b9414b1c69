package random

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Run runs a statement and returns its rows.
type Run func(sql string) ([][]value.Value, error)

// Ask runs statements on a reference PostgreSQL, one after the other, and returns their answers.
type Ask func(statements []string) []corpus.Answer

// Like returns an Ask whose reference is another implementation than PostgreSQL. fresh returns an empty
// database.
func Like(fresh func() Run) Ask {
	return func(statements []string) []corpus.Answer {
		answers := make([]corpus.Answer, len(statements))
		var run Run
		for i, sql := range statements {
			switch sql {
			case dropAll:
				run = fresh()
				continue
			case createAll, noTimeout, resetTimeout:
				continue
			}
			rows, err := run(sql)
			if answers[i].Rows = corpus.FormatCopy(rows); err != nil {
				answers[i] = corpus.Answer{Error: string(codeOf(err))}
			}
		}
		return answers
	}
}

const (
	dropAll      = "drop schema public cascade"
	createAll    = "create schema public"
	noTimeout    = "set statement_timeout = 0"
	resetTimeout = "reset statement_timeout"
	canceled     = "57014"
)

// after returns the answers to statements in a database that has only what setup creates. The reference's timeout is for generated
// statements, which may run forever. It does not apply to the setup, which would fail on a busy machine.
func (ask Ask) after(t testing.TB, setup, statements []string) []corpus.Answer {
	t.Helper()
	setup = slices.Concat([]string{noTimeout, dropAll, createAll}, setup, []string{resetTimeout})
	answers := ask(slices.Concat(setup, statements))
	for i, sql := range setup {
		if answers[i].Error != "" {
			t.Fatalf("%s\nis refused by PostgreSQL: %s", sql, answers[i].Error)
		}
	}
	return answers[len(setup):]
}

// withoutShardClauses returns a script in PostgreSQL's dialect.
func withoutShardClauses(t testing.TB, script []string) []string {
	t.Helper()
	bare := make([]string, len(script))
	for i, sql := range script {
		var err error
		if bare[i], _, err = parse.CutShardClause(sql); err != nil {
			t.Fatal(err)
		}
	}
	return bare
}

// isInternal reports whether err is an internal error of PhantomDB, which no statement may cause.
func isInternal(err error) bool { return codeOf(err) == sqlstate.InternalError }

// codeOf returns the SQLSTATE of an error, canceled for a timeout.
func codeOf(err error) sqlstate.Code {
	if errors.Is(err, context.DeadlineExceeded) {
		return canceled
	}
	return sqlstate.Of(err)
}

// Counts are the numbers of comparisons by result.
type Counts struct {
	Rows   int // equal results that are not empty
	None   int // empty results on both sides
	Errors int // the same error on both sides
	Open   int // inconclusive
	// Slow counts the statements of Open that only PhantomDB did not answer in time.
	Slow int
	// Refused counts statements that one side does not support.
	Refused int
}

// Add adds the numbers of another comparison.
func (c *Counts) Add(o Counts) {
	c.Rows, c.None, c.Errors, c.Open = c.Rows+o.Rows, c.None+o.None, c.Errors+o.Errors, c.Open+o.Open
	c.Refused, c.Slow = c.Refused+o.Refused, c.Slow+o.Slow
}

func (c Counts) String() string {
	return fmt.Sprintf("%d the same rows, %d none, %d the same error, %d open (%d of them slow), %d refused", c.Rows, c.None, c.Errors, c.Open, c.Slow, c.Refused)
}

// Compare generates tables and statements and compares PhantomDB's answers with PostgreSQL's. It reports the first
// difference, with the statement and its tables reduced. It returns the counts of the comparisons. With a large table it
// runs only an eighth of the statements.
func Compare(t testing.TB, seed uint64, statements int, ask Ask, run Run) Counts {
	t.Helper()
	r := rand.New(rand.NewPCG(seed, 1))
	s := newSchema(r)
	if r.IntN(4) == 0 {
		s = newEdgeSchema(r)
	}
	if s.large {
		statements = (statements + 7) / 8
	}
	return s.compare(t, seed, r, statements, ask, run)
}

// compare is Compare for a given schema.
func (s *Schema) compare(t testing.TB, seed uint64, r *rand.Rand, statements int, ask Ask, run Run) Counts {
	t.Helper()
	c := &comparison{t: t, ask: ask, run: run}
	c.findDifference = c.compareWithPostgreSQL
	all := make([]*Statement, statements)
	for i := range all {
		if i > 0 && all[i-1].readBack == "" && r.IntN(5) == 0 { // its plan is in the plan cache
			all[i] = all[i-1].withOtherConstants(r, s.edge)
		} else {
			all[i] = s.newStatement(r)
		}
	}
	c.reportFirst(seed, s, all)
	return c.counts
}

// Workload generates small tables and statements on them, for a caller that checks the answers itself.
func Workload(seed uint64) (script []string, next func(*rand.Rand) string) {
	r := rand.New(rand.NewPCG(seed, 3))
	s := newSchema(r)
	for s.large {
		s = newSchema(r)
	}
	return s.Script(), func(r *rand.Rand) string { return s.newStatement(r).String() }
}

// reportFirst runs the statements, and fails the test with a shrunk form of the first that gets a wrong answer.
func (c *comparison) reportFirst(seed uint64, s *Schema, list []*Statement) {
	c.t.Helper()
	if d := c.findDifference(s, list); d != nil {
		c.t.Errorf("PHANTOM_SEED=%d generates\n%s", seed, c.shrink(d))
	}
}

// A difference is a statement to which PhantomDB gives a wrong answer.
type difference struct {
	schema       *Schema
	statement    *Statement
	ours, theirs string
}

func (d *difference) String() string {
	script := append(d.schema.Script(), d.statement.String())
	if d.statement.readBack != "" {
		script = append(script, d.statement.readBack)
	}
	return strings.Join(script, ";\n") + ";\nis       " + d.ours + "\nexpected " + d.theirs
}

// A comparison checks PhantomDB's answers, against PostgreSQL or against one another.
type comparison struct {
	t      testing.TB
	ask    Ask
	run    Run
	loaded *Schema // the schema that PhantomDB has
	counts Counts
	// strict is true if all statements have one correct answer, so that a refusal or another error is a difference too.
	strict bool
	// definitions replace the script of a generated schema, unless they are nil.
	definitions []string
	// findDifference returns the first statement with a wrong answer, nil if there is none.
	findDifference func(s *Schema, list []*Statement) *difference
}

// scriptOf returns the SQL to run for a statement. Its changes and its calls are read back and rolled back.
func (s *Schema) scriptOf(st *Statement) []string {
	script := []string{st.String()}
	if st.readBack != "" {
		script = append(script, st.readBack)
	}
	if s.logsCalls {
		script = append(script, readLog)
	}
	if len(script) == 1 {
		return script
	}
	return slices.Concat([]string{"begin"}, script, []string{"rollback"})
}

// compareWithPostgreSQL loads a schema into PhantomDB and PostgreSQL, and runs the statements on both. It rolls back their
// changes. It returns the first one that they answer differently, nil if there is none.
func (c *comparison) compareWithPostgreSQL(s *Schema, list []*Statement) *difference {
	c.t.Helper()
	var script []string
	for _, st := range list {
		script = append(script, s.scriptOf(st)...)
	}
	answers := c.ask.after(c.t, withoutShardClauses(c.t, s.Script()), script)
	c.loadSchema(s)
	for _, st := range list {
		d := &difference{schema: s, statement: st}
		answer := answers[:len(s.scriptOf(st))]
		answers = answers[len(answer):]
		if len(answer) == 1 {
			rows, err := c.runRecovered(st.String())
			if c.countAndCompare(d, rows, err, answer[0], st.ordered()) {
				return d
			}
			continue
		}
		c.mustRun("begin")
		differs := c.compareEffects(d, answer[1:len(answer)-1])
		c.mustRun("rollback")
		if differs {
			return d
		}
	}
	return nil
}

// compareEffects runs the statement of d, and reports whether its result, its changes or its calls differ from want.
func (c *comparison) compareEffects(d *difference, want []corpus.Answer) bool {
	st := d.statement
	rows, err := c.runRecovered(st.String())
	if c.countAndCompare(d, rows, err, want[0], st.ordered()) {
		return true
	}
	if err != nil || want[0].Error != "" {
		return false
	}
	if st.readBack != "" {
		rows, err = c.runRecovered(st.readBack)
		if differs := c.countAndCompare(d, rows, err, want[1], true); differs || err != nil {
			return differs
		}
	}
	return d.schema.logsCalls && c.compareCalls(d, want[len(want)-1])
}

// loadSchema creates the schema's tables in PhantomDB, in place of those of the last schema. It does nothing if s is loaded
// already.
func (c *comparison) loadSchema(s *Schema) {
	if c.loaded == s {
		return
	}
	there := tableNames // all tables that an earlier comparison may have left
	if c.loaded != nil {
		there = c.loaded.names()
	}
	if s.logsCalls {
		c.mustRun("drop table if exists call_log")
	}
	for _, name := range there {
		c.mustRun("drop table if exists " + name + " cascade")
	}
	for _, sql := range s.Script() {
		c.mustRun(sql)
	}
	c.loaded = s
}

// mustRun runs a statement in PhantomDB, and ends the test if it fails.
func (c *comparison) mustRun(sql string) {
	if _, err := c.runRecovered(sql); err != nil {
		c.t.Fatalf("%s\nis refused: %v", sql, err)
	}
}

// runRecovered runs a statement in PhantomDB. A panic becomes an error.
func (c *comparison) runRecovered(sql string) (rows [][]value.Value, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	return c.run(sql)
}

// countAndCompare reports whether PhantomDB's answer differs from want, and then fills in d's answers. Otherwise it counts
// the result. Timeouts, limits, unsupported statements and ambiguous errors are no difference.
func (c *comparison) countAndCompare(d *difference, rows [][]value.Value, err error, want corpus.Answer, ordered bool) bool {
	code := ""
	if err != nil {
		code = string(codeOf(err))
	}
	if code == canceled && want.Error != canceled {
		c.counts.Slow++
		c.t.Logf("not answered in time: %s", d.statement)
	}
	switch {
	case code == canceled, want.Error == canceled, code == string(sqlstate.ProgramLimit), want.Error == string(sqlstate.ProgramLimit):
		c.counts.Open++ // one side ran out of time or memory
		return false
	case err != nil && strings.Contains(err.Error(), "overflows numeric format"):
		c.counts.Open++ // PostgreSQL has more digits
		return false
	case !c.strict && (code == string(sqlstate.FeatureNotSupported) || want.Error == string(sqlstate.FeatureNotSupported)):
		c.counts.Refused++
		return false
	case code != "" && code == want.Error:
		c.counts.Errors++
		return false
	case code != "" || want.Error != "":
		if !c.strict && (d.statement.errorIsAmbiguous(code, want.Error) || d.statement.Exact && len(d.schema.tables[0].rows) == 0) {
			c.counts.Open++
			return false
		}
		d.ours, d.theirs = fmt.Sprint(err), want.Error
		if err == nil {
			d.ours = fmt.Sprintf("%q", corpus.FormatCopy(rows))
		}
		if want.Error == "" {
			d.theirs = fmt.Sprintf("%q", want.Rows)
		}
		return true
	}
	ours, theirs := corpus.FormatCopy(rows), slices.Clone(want.Rows)
	if !d.statement.Exact {
		ours, theirs = normalizeNumbers(rows, ours), normalizeNumbers(rows, theirs)
	}
	if !ordered {
		slices.Sort(ours)
		slices.Sort(theirs)
	}
	if slices.Equal(ours, theirs) {
		if len(ours) > 0 {
			c.counts.Rows++
		} else {
			c.counts.None++
		}
		return false
	}
	d.ours, d.theirs = fmt.Sprintf("%q", ours), fmt.Sprintf("%q", theirs)
	return true
}

// errorIsAmbiguous reports whether both SQLSTATEs are correct, because the order of evaluation determines which
// error occurs first. An empty code means no error.
func (s *Statement) errorIsAmbiguous(ours, theirs string) bool {
	of := func(classes ...string) bool {
		return !slices.ContainsFunc([]string{ours, theirs}, func(code string) bool {
			return code != "" && !slices.ContainsFunc(classes, func(class string) bool { return strings.HasPrefix(code, class) })
		})
	}
	switch {
	case s.Exact: // what remains: the order of rows, years that only PostgreSQL has, and operands of null that it does not evaluate
		return ours != "" && theirs != "" && of("22", "0A") || of("22") && strings.Contains(s.String(), "null") || ours == string(sqlstate.DatetimeOutOfRange)
	case of("21", "22"), ours != "" && theirs != "" && of("21", "22", "23"):
		return true
	case ours == "" && theirs == "23505": // PostgreSQL checks the constraint after each row, not after the statement
		return strings.HasPrefix(s.String(), "update")
	}
	return false
}

// normalizeNumbers removes differences between equal numbers from rows: trailing zeros of a numeric and the sign
// of -0.
func normalizeNumbers(values [][]value.Value, rows []string) []string {
	numeric, float := map[int]bool{}, map[int]bool{}
	for _, r := range values {
		for i, v := range r {
			numeric[i] = numeric[i] || v.Kind() == value.Numeric
			float[i] = float[i] || v.Kind() == value.Float8
		}
	}
	out := make([]string, len(rows))
	for i, r := range rows {
		fields := strings.Split(r, "\t")
		for j, f := range fields {
			if numeric[j] && strings.Contains(f, ".") {
				fields[j] = strings.TrimRight(strings.TrimRight(f, "0"), ".")
			}
			if float[j] && f == "-0" {
				fields[j] = "0"
			}
		}
		out[i] = strings.Join(fields, "\t")
	}
	return out
}
