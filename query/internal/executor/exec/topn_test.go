package exec_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
)

// A top-N sort returns the same rows as a full sort: with any keys and directions, few distinct values,
// nulls, values that are correlated with the key, and texts.
func TestTopN(t *testing.T) {
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	rng := rand.New(rand.NewPCG(seed, 6))
	const rows = 3_000
	d := memory.New(memory.Executed, 1+rng.IntN(3))
	run := func(sql string) []string {
		rows, err := d.Run(t.Context(), sql)
		require.NoError(t, err, sql)
		return texts(rows, true)
	}
	run("create table t (i int primary key, same int, few int, many bigint, up int, down smallint, word text, part float8, late int, none int, rare int)")
	run(fmt.Sprintf(`insert into t select i, 7, nullif(i * 7919 %% %d, 2), i * 7907 %% 1009, i / 9, -i / 400, 'w' || nullif(i * 31 %% 40, 3), (i * 17 %% 90) / 8.0,
		case when i > 2000 or i = 3 then i %% 50 end, null, sign(i %% 701) from generate_series(1, %d) i`, 3+rng.IntN(5), rows))
	columns := []string{"same", "few", "many", "up", "down", "word", "part", "late", "none", "rare", "few + same", "-i / 9", "many::int"}
	queries := 40
	if harness.CurrentMode() == harness.ModeStandard {
		queries = 100
	}
	for range queries {
		var keys []string
		for _, at := range rng.Perm(len(columns))[:1+rng.IntN(3)] {
			keys = append(keys, columns[at]+[]string{"", " desc", " nulls first", " desc nulls last"}[rng.IntN(4)])
		}
		// Rows that tie come in the order of the table's key where they are read in that.
		ways := []memory.Answer{memory.Executed, memory.LowMemory(32<<10, nil)}
		if rng.IntN(3) > 0 {
			keys = append(keys, []string{"i", "i desc"}[rng.IntN(2)])
			ways = append(ways, memory.Distributed(nil), memory.SharedMemory(nil, 0, 300), memory.Columnar(nil, 1000), memory.Columnar(nil, 100), memory.Columnar(nil, 20))
		}
		sql := fmt.Sprintf("select i, few, word from t%s order by %s", []string{"", " where many < 500"}[rng.IntN(2)], strings.Join(keys, ", "))
		offset, limit := rng.IntN(2)*rng.IntN(400), 1+rng.IntN([]int{12, 200, rows}[rng.IntN(3)])
		d.Answer(memory.Executed)
		want := run(sql)
		want = want[min(offset, len(want)):]
		want = want[:min(limit, len(want))]
		way := rng.IntN(len(ways))
		d.Answer(ways[way])
		sql = fmt.Sprintf("%s limit %d offset %d", sql, limit, offset)
		require.Equal(t, want, run(sql), "way %d: %s", way, sql)
	}
}
