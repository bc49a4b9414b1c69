package exec_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/corpus"
	"github.com/phantomdb/phantomdb/query/memory"
	"github.com/phantomdb/phantomdb/query/value"
)

// TestAgainstPostgreSQL compares the results of the corpus with those of PostgreSQL.
func TestAgainstPostgreSQL(t *testing.T) {
	server := postgres.Need(t)
	for _, f := range corpus.Read(t, "../testdata", server.Ask(t)) {
		if slices.Contains([]string{"changes", "definitions", "sessions"}, f.Name) {
			continue // which need more than tables in memory
		}
		for _, way := range memory.ExecutionModes() {
			t.Run(f.Name+"/"+way.Name, func(t *testing.T) {
				tables := memory.New(way.Answer, 3)
				f.Compare(t, func(sql string) ([][]value.Value, error) { return tables.Run(t.Context(), sql) })
			})
		}
	}
}

// If the rows to send exceed the memory limit, the join runs on this node, with the parameters that both
// Gathers have computed.
func TestComputedParametersWithoutMemory(t *testing.T) {
	const sql = `select count(*), sum(t.a), max(x.a) from t join (select * from t where d < (select max(i) * 2 from n)) x on t.c = x.c
		where t.a < (select max(i) * 20 from n) and t.a > (select min(i) + 10 from n)`
	want, err := filled(t, memory.Executed).Run(t.Context(), sql)
	require.NoError(t, err)
	for _, way := range memory.ExecutionModes() {
		t.Run(way.Name, func(t *testing.T) {
			d := filled(t, memory.Executed)
			d.Answer(way.Answer)
			for range 5 { // servers do not answer each time
				got, err := d.Run(t.Context(), sql)
				require.NoError(t, err)
				require.Equal(t, texts(want, true), texts(got, true))
			}
		})
	}
}

// OFFSET plus LIMIT can exceed 64 bits.
func TestHugeLimits(t *testing.T) {
	for _, way := range memory.ExecutionModes() {
		d := filled(t, memory.Executed)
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
