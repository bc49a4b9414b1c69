package random

import (
	"errors"
	"iter"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
)

// The sizes of the tables, in rows. From the small to the medium ones, linear work grows 4 times and quadratic work 16 times. A statement that
// grows too fast there gets the large ones too, because the planner filters a table of less than 5,000 rows in memory on purpose.
const smallRows, mediumRows, largeRows = 250, 1000, 6000

// maxExtraGrowth is how many times faster than PostgreSQL's the work of a statement may grow. It lies between the two classes.
const maxExtraGrowth = 2

// maxReportedCliffs bounds the time that a failing round spends on the large tables.
const maxReportedCliffs = 3

// anyOperator matches each line of EXPLAIN.
var anyOperator = regexp.MustCompile(``)

// wholeScan matches a scan in EXPLAIN that no index condition follows.
var wholeScan = regexp.MustCompile(`Seq Scan on |Index (Only )?Scan .*(\n *(Filter|Heap Fetches|->|SubPlan|Planning)|$)`)

// theirWork returns PostgreSQL's work by the lines of its EXPLAIN ANALYZE, for tables of a size. A scan of a whole table counts in full even
// if an early match has ended it, or a condition on one outer row has spared it: that depends on the values of the rows, not on their number.
func theirWork(lines []string, rows int) int64 {
	work := rowsOfOperators(lines, anyOperator)
	if wholeScan.MatchString(strings.Join(lines, "\n")) {
		return max(work, int64(rows))
	}
	return work
}

// A workload is the work of one statement on both servers, in rows. PostgreSQL's is 0 if it did not answer in time.
type workload struct{ ours, theirs int64 }

// isCliff reports whether the work has grown faster than on PostgreSQL, and has become many times as much.
func isCliff(before, after workload) bool {
	growth := func(before, after int64) float64 { return max(float64(after)/float64(max(before, 1)), 1) }
	return before.theirs > 0 && after.theirs > 0 && after.ours > cliffFactor*after.theirs+cliffSlack &&
		growth(before.ours, after.ours) > maxExtraGrowth*growth(before.theirs, after.theirs)
}

// Growth generates queries and changes with subqueries, and runs each on tables of two sizes. It reports each statement whose answer
// differs from PostgreSQL's, or whose work grows faster than the rows of all operators in EXPLAIN ANALYZE there. work returns the rows that
// PhantomDB has read from tables, paired in joins or read again so far.
func Growth(t testing.TB, seed uint64, statements int, ask Ask, run Run, work func() int64) (counts Counts) {
	t.Helper()
	g := &subqueryGenerator{rand.New(rand.NewPCG(seed, 5))}
	c := &growthComparison{t: t, seed: seed, ask: ask, run: run, work: work, sharding: g.sharding()}
	list := make([]string, statements)
	for i := range list {
		list[i] = g.statement()
	}
	list = append(list, g.failingKeyQueries()...)
	small, medium := slices.Collect(c.measure(list, smallRows)), slices.Collect(c.measure(list, mediumRows))
	var suspects []string
	var before []workload
	for i, sql := range list {
		if medium[i].theirs == 0 {
			counts.Open++
		} else {
			counts.Rows++
		}
		if isCliff(small[i], medium[i]) {
			suspects, before = append(suspects, sql), append(before, medium[i])
		}
	}
	i, cliffs := 0, 0
	for large := range c.measure(suspects, largeRows) {
		if isCliff(before[i], large) {
			t.Errorf("PHANTOM_SEED=%d generates\n%s;\nwhose work from %d to %d rows grows from %d to %d, and on PostgreSQL from %d to %d",
				seed, suspects[i], mediumRows, largeRows, before[i].ours, large.ours, before[i].theirs, large.theirs)
			cliffs++
		}
		if cliffs == maxReportedCliffs {
			break
		}
		i++
	}
	return counts
}

// A growthComparison is one round of Growth.
type growthComparison struct {
	t        testing.TB
	seed     uint64
	ask      Ask
	run      Run
	work     func() int64
	sharding [2]string
}

// measure creates tables of a size on both servers, and yields the work of each statement. It compares the answers for the small ones.
func (c *growthComparison) measure(statements []string, rows int) iter.Seq[workload] {
	return func(yield func(workload) bool) {
		if len(statements) == 0 {
			return
		}
		setup := subqueryTables(rows, c.sharding)
		for _, sql := range setup {
			if _, err := c.run(sql); err != nil {
				c.t.Fatalf("%s: %v", sql, err)
			}
		}
		expected, plans := explainAll(c.t, c.ask, withoutShardClauses(c.t, setup), statements, rows == smallRows)
		for i, sql := range statements {
			answer, ours, err := measureWork(sql, c.run, c.work)
			switch {
			case err != nil:
				c.t.Errorf("PHANTOM_SEED=%d generates\n%s;\nwhich fails for %d rows: %v", c.seed, sql, rows, err)
			case expected != nil && expected[i].Error == "" && !slices.Equal(answer, slices.Sorted(slices.Values(expected[i].Rows))):
				c.t.Errorf("PHANTOM_SEED=%d generates\n%s;\nis       %q\nexpected %q", c.seed, sql, answer, expected[i].Rows)
			}
			if !yield(workload{ours, theirWork(plans[i].Rows, rows)}) {
				return
			}
		}
	}
}

// explainAll returns PostgreSQL's EXPLAIN ANALYZE of each statement, and withAnswers also its rows. It rolls each statement back.
func explainAll(t testing.TB, ask Ask, setup, statements []string, withAnswers bool) (answers, plans []corpus.Answer) {
	t.Helper()
	var script []string
	for _, sql := range statements {
		sql, _, _ = strings.Cut(sql, " returning ") // Ask would put such a statement into COPY
		script = append(script, "begin", "explain (analyze, costs off, timing off) "+sql, "rollback")
	}
	for i := 0; withAnswers && i < len(statements); i++ {
		script = append(script, "begin", statements[i], "rollback")
	}
	var results []corpus.Answer
	for i, answer := range ask.after(t, setup, script) {
		if answer.Error != "" && answer.Error != canceled {
			t.Fatalf("%s\nis refused by PostgreSQL: %s", script[i], answer.Error)
		}
		if i%3 == 1 {
			results = append(results, answer)
		}
	}
	if withAnswers {
		answers = results[len(statements):]
	}
	return answers, results[:len(statements)]
}

// measureWork returns the sorted rows of a statement and its work, and rolls it back.
func measureWork(sql string, run Run, work func() int64) (answer []string, done int64, err error) {
	if _, err := run("begin"); err != nil {
		return nil, 0, err
	}
	before := work()
	rows, failure := run(sql)
	done = work() - before
	_, err = run("rollback")
	return slices.Sorted(slices.Values(corpus.FormatCopy(rows))), done, errors.Join(failure, err)
}
