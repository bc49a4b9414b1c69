package exec_test

import (
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
)

// The first rows in ascending or descending key order are found without reading the others, also after
// a given key, as with keyset pagination.
func TestKeysetPagination(t *testing.T) {
	read := 0
	w := &lowMemory{limit: 1 << 30, memory: exec.NewMemory(1 << 30), fs: vfs.NewMem(), onRow: func() { read++ }}
	d := memory.New(memory.Executed, 1)
	run := func(sql string) []string {
		rows, err := d.Run(t.Context(), sql)
		require.NoError(t, err, sql)
		return texts(rows, true)
	}
	const rows = 4_000
	run("create table n (k int primary key, v int)")
	run("create table h (k bigint, s text, v int, primary key (k, s))")
	run("create table m (k timestamp primary key, v int)")
	run(fmt.Sprintf("insert into n select g - 1000, g from generate_series(1, %d) g", rows))
	run(fmt.Sprintf("insert into h select case g when 1 then -9223372036854775807 when 2 then 9223372036854775807 else 3 * g end, 's', g from generate_series(1, %d) g", rows))
	run(fmt.Sprintf("insert into m select g, 1 from generate_series(timestamp '2024-01-01', timestamp '2024-01-01' + %d * interval '1 minute', '1 minute') g", rows))
	for _, c := range []string{
		"select k from n order by k limit 3", "select k from n order by k desc limit 3", "select k, v from n where k > 70 order by k limit 3",
		"select k, v from n where k < 70 order by k desc limit 3", "select v from n where k <= -100 order by k desc limit 5 offset 20", "select k from n where k < -1000 order by k desc limit 3",
		"select k from n where k < 70 and k > 60 order by k desc limit 50", "select k from n where k < 70 and v % 2 = 0 order by k desc, v limit 3",
		"select k, s from h order by k desc limit 2", "select k, s from h where k < 9000 order by k desc, s desc limit 4", "select k from h where k <= 9 order by k desc limit 3", "select k from h order by k limit 3",
		"select k from m order by k desc limit 3", "select k from m where k < '2024-01-02' order by k desc limit 3", "select k from m where k > '2024-01-02' order by k limit 3",
	} {
		d.Answer(memory.Naive)
		want := run(c)
		d.Answer(w.answer)
		read = 0
		require.Equal(t, want, run(c), c)
		assert.Less(t, read, rows/4, "rows that were read: %s", c)
		d.Answer(memory.Distributed(nil)) // in fragments
		require.Equal(t, want, run(c), c)
	}
	// Joined with others, and where a condition is true of few, rows are read as far as it takes.
	for _, c := range []string{"select k from n where v = 7 order by k desc limit 3", "select n.k, h.v from n join h on h.k = n.k order by n.k desc limit 3", "select n.k from n left join h on h.k = n.k and h.k < 0 where n.v % 1000 = 1 order by n.k desc limit 30"} {
		d.Answer(memory.Optimized)
		want := run(c)
		d.Answer(w.answer)
		require.Equal(t, want, run(c), c)
		d.Answer(memory.Distributed(nil))
		require.Equal(t, want, run(c), c)
	}
}
