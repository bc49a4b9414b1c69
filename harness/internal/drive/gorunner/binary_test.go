package gorunner

import (
	"context"
	"io"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// The reason why a pair is invalid is shown next to the verdict.
func TestInvalidPairsHaveAReason(t *testing.T) {
	text := "pkg: a\nBenchmarkServer-2 \t 271\t 1 invalid\t 26360 B/op\nPASS\n"
	for _, c := range [][2]string{
		{"# skipped BenchmarkServer: invalid twice: the generator was late\n", "invalid twice: the generator was late"},
		{"", "the harness reports its results as invalid"},
	} {
		values, why := ParseOutput(text+c[0]+"ok  \ta\n", "Server")
		require.Nil(t, values)
		require.Equal(t, c[1], why)
	}
}

func TestPattern(t *testing.T) {
	require.Equal(t, `^BenchmarkR$/^a$|^BenchmarkR$/^a$/^b$|^BenchmarkR$/^op=\*$/^$/^\(x\|y\)$`, Pattern("R/op=*//(x|y)", "R/a/b", "R/a", "R/a"))
}

func TestOldBinariesGetNoSkipFlag(t *testing.T) {
	for version, want := range map[string]bool{"go1.19.13": false, "go1.20": true, "": true} {
		c := &cli.Console{Program: func(string, string) cli.GoTest {
			return func(_ context.Context, args, _ []string, _ io.Writer) (int, error) {
				require.Equal(t, want, slices.Contains(args, "-test.skip=^BenchmarkR$/.*"), version)
				return 0, nil
			}
		}}
		_, _, err := (&Binary{GoVersion: version}).Run(t.Context(), c, Invocation{Benchmark: "R"})
		require.NoError(t, err)
	}
}
