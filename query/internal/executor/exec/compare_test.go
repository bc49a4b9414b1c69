package exec_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/answers"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
	"github.com/phantomdb/phantomdb/query/value"
)

// TestAgainstPostgreSQL compares the results of the corpus with those of PostgreSQL. Without -run, each script runs on a single
// node and in a fifth of the other modes.
func TestAgainstPostgreSQL(t *testing.T) {
	for i, f := range answers.Scripts(t, "../../../testdata") {
		if slices.Contains([]string{"changes", "definitions", "sessions"}, f.Name) {
			continue // which need more than tables in memory
		}
		onTables := withTables(f)
		for j, way := range memory.ExecutionModes() {
			if way.Name != "single node" && !slowtest.IsSampled(harness.Seed(), 5, i, j) {
				continue
			}
			script := onTables // the other modes only differ from these two in how they distribute tables
			if way.Name == "single node" || way.Name == "low memory" {
				script = f
			}
			t.Run(f.Name+"/"+way.Name, func(t *testing.T) {
				t.Parallel()
				tables := memory.New(way.Answer, 3)
				script.Compare(t, func(sql string) ([][]value.Value, error) { return tables.Run(t.Context(), sql) })
			})
		}
	}
}

var word = regexp.MustCompile(`\w+`)

// withTables returns a script without the queries that name none of its tables.
func withTables(f corpus.File) corpus.File {
	kept, tables := corpus.File{Name: f.Name}, []string(nil)
	for i, sql := range f.Statements {
		text := strings.ToLower(sql)
		if strings.HasPrefix(text, "create table") {
			tables = append(tables, word.FindAllString(text, 3)[2])
		}
		isQuery := strings.HasPrefix(text, "select") || strings.HasPrefix(text, "with")
		if !isQuery || slices.ContainsFunc(word.FindAllString(text, -1), func(w string) bool { return slices.Contains(tables, w) }) {
			kept.Statements, kept.Want = append(kept.Statements, sql), append(kept.Want, f.Want[i])
		}
	}
	return kept
}

// If the rows to send exceed the memory limit, the join runs on this node, with the parameters that both
// Gathers have computed.
func TestComputedParametersWithoutMemory(t *testing.T) {
	const sql = `select count(*), sum(t.a), max(x.a) from t join (select * from t where d < (select max(i) * 2 from n)) x on t.c = x.c
		where t.a < (select max(i) * 20 from n) and t.a > (select min(i) + 10 from n)`
	d := filled(t, memory.Executed)
	want, err := d.Run(t.Context(), sql)
	require.NoError(t, err)
	for _, way := range memory.ExecutionModes() {
		t.Run(way.Name, func(t *testing.T) {
			d.Answer(way.Answer)
			for range slowtest.Rounds(2, 5) { // servers do not answer each time
				got, err := d.Run(t.Context(), sql)
				require.NoError(t, err)
				require.Equal(t, texts(want, true), texts(got, true))
			}
		})
	}
}

// OFFSET plus LIMIT can exceed 64 bits.
func TestHugeLimits(t *testing.T) {
	d := filled(t, memory.Executed)
	for _, way := range memory.ExecutionModes() {
		d.Answer(way.Answer)
		for _, sql := range []string{
			"select * from (select c, count(*) k from u group by c) x order by k, c limit 9223372036854775807 offset 1",
			"select i from n order by i limit 9223372036854775807 offset 9",
			"select i from n order by i limit 9223372036854775807 offset 9223372036854775807",
		} {
			_, err := d.Run(t.Context(), sql)
			require.NoError(t, err, "%s: %s", way.Name, sql)
		}
	}
}
