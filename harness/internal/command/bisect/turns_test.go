package bisect

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
)

// Turns find a commit below the threshold of pairs. Its CPU time does not explain a later commit that waits.
func TestBisectByTurns(t *testing.T) {
	r := newCostRepository(t)
	r.commit("harmless", "harmless.cost", "0 0")
	r.commit("computes", "computes.cost", "30 0")
	r.commit("waits", "waits.cost", "2000 0")
	f := &costs{}
	program := func(dir, file string) cli.GoTest {
		return func(ctx context.Context, args, env []string, out io.Writer) (int, error) {
			if !slices.Contains(env, "GOMAXPROCS=1") {
				return f.program(dir, file)(ctx, args, env, out)
			}
			var nanos int
			text, _ := os.ReadFile(file)
			_, err := fmt.Sscan(string(text), new(string), new(int), &nanos)
			fmt.Fprintf(out, "\nturns: 4 4 1 9 %d 1 0 0 0 false\n", nanos%2000)
			return 0, err
		}
	}
	for bad, want := range map[string]string{"HEAD~1": "1 commit", "HEAD": "2 commits"} {
		out, errs, status := benchtest.Run(t.Context(), Command(), benchtest.WithTurns(t, f.goCommand), program, []string{"HEAD~3", bad})
		require.Equal(t, cli.StatusMiss, status, out+errs)
		require.Contains(t, out, r.expand("turn-cpu-ns/op:\n1 us to 1.03 us, +3.0 %\nworse: {computes} computes\n"))
		require.Contains(t, out, want+" made benchmarks worse")
	}
}
