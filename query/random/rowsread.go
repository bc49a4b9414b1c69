package random

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
)

// A statement is a cliff if PhantomDB reads more than cliffFactor times the rows that PostgreSQL reads, and cliffSlack more. The slack
// allows for first batches and for a seek in each bucket.
const cliffFactor, cliffSlack = 20, 400

// RowsRead generates the tables of an application, with indexes and statistics, and statements that need few of their rows. It reports
// each statement whose answer differs from PostgreSQL's, or for which PhantomDB reads many times the rows that EXPLAIN ANALYZE shows
// there. read returns the rows and index entries that PhantomDB has read so far.
func RowsRead(t testing.TB, seed uint64, statements int, ask Ask, run Run, read func() int64) (counts Counts) {
	t.Helper()
	a := &application{Rand: rand.New(rand.NewPCG(seed, 4))}
	setup := a.script()
	for _, sql := range setup {
		if _, err := run(sql); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
	}
	var script []string
	for range statements {
		sql := a.statement()
		script = append(script, sql, "explain (analyze, costs off, timing off) "+sql)
	}
	answers := ask.after(t, withoutShardClauses(t, setup), script)
	for i, answer := range answers {
		if answer.Error != "" && answer.Error != canceled {
			t.Fatalf("%s\nis refused by PostgreSQL: %s", script[i], answer.Error)
		}
	}
	for i := 0; i < len(script); i += 2 {
		if answers[i].Error != "" || answers[i+1].Error != "" {
			counts.Open++
			continue
		}
		compareRowsRead(t, seed, script[i], answers[i].Rows, rowsOfOperators(answers[i+1].Rows, explainedScan), run, read)
		if len(answers[i].Rows) == 0 {
			counts.None++
		} else {
			counts.Rows++
		}
	}
	return counts
}

// compareRowsRead reports a statement that does not return the expected rows, or that is a cliff.
func compareRowsRead(t testing.TB, seed uint64, sql string, expected []string, theirs int64, run Run, read func() int64) {
	t.Helper()
	var ours int64
	for range 2 { // the first run may load statistics or build a columnar mirror
		before := read()
		rows, err := run(sql)
		ours = read() - before
		if is := corpus.FormatCopy(rows); err != nil || !slices.Equal(is, expected) {
			t.Errorf("PHANTOM_SEED=%d generates\n%s;\nis       %q (%v)\nexpected %q", seed, sql, is, err, expected)
			return
		}
		if ours <= cliffFactor*theirs+cliffSlack {
			return
		}
	}
	t.Errorf("PHANTOM_SEED=%d generates\n%s;\nwhich reads %d rows, and %d on PostgreSQL", seed, sql, ours, theirs)
}

var (
	explainedRows = regexp.MustCompile(`\(actual rows=([\d.]+) loops=(\d+)\)`)
	explainedScan = regexp.MustCompile(`\b(Seq|Index|Index Only|Bitmap Heap) Scan\b`)
	removedRows   = regexp.MustCompile(`Rows Removed by (?:Filter|Join Filter|Index Recheck): (\d+)`)
)

// rowsOfOperators adds up the rows that some operators have returned or removed, by the lines of PostgreSQL's EXPLAIN ANALYZE. A search
// that finds nothing counts as one.
func rowsOfOperators(lines []string, operators *regexp.Regexp) int64 {
	number := func(text string) float64 {
		n, _ := strconv.ParseFloat(text, 64) // the patterns only match numbers
		return n
	}
	sum, loops := 0.0, 0.0 // loops is 0 below other operators
	for _, line := range lines {
		if m := removedRows.FindStringSubmatch(line); m != nil {
			sum += number(m[1]) * loops
		} else if m := explainedRows.FindStringSubmatch(line); m != nil && operators.MatchString(line) {
			loops = number(m[2])
			sum += max(number(m[1]), 1) * loops
		} else if m != nil || strings.Contains(line, "never executed") {
			loops = 0
		}
	}
	return int64(sum)
}
