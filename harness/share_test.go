package harness

import (
	"flag"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// Consecutive cases with equal keys get one system, whose directory and context outlast the first of them.
func TestShare(t *testing.T) {
	for count, want := range map[string][]string{
		"1": {"start a", "use a", "use a", "end a", "start b", "use b", "end b"},
		"2": {"start a", "use a", "end a", "start a", "use a", "end a", "start b", "use b", "end b"},
	} {
		withFlag(t, "test.count", count)
		withFlag(t, "test.benchtime", "1x")
		var log, dirs []string
		testing.Benchmark(func(parent *testing.B) {
			get := Share(parent, func(b *testing.B, life testing.TB, key string) testing.TB {
				log, dirs = append(log, "start "+key), append(dirs, Dir(b))
				life.Cleanup(func() { log = append(log, "end "+key) })
				return life
			})
			for i, key := range []string{"a", "a", "b"} {
				parent.Run(fmt.Sprint("case=", i), func(b *testing.B) {
					for b.Loop() {
						require.NoError(t, get(b, key).Context().Err())
						require.DirExists(t, dirs[len(dirs)-1])
						log = append(log, "use "+key)
					}
				})
			}
		})
		require.Equal(t, want, log, "-count=%s", count)
		for _, dir := range dirs {
			require.NoDirExists(t, dir)
		}
	}
}

func withFlag(t *testing.T, name, value string) {
	t.Helper()
	before := flag.Lookup(name).Value.String()
	require.NoError(t, flag.Set(name, value))
	t.Cleanup(func() { require.NoError(t, flag.Set(name, before)) })
}
