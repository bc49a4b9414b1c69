package function_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A pattern is parsed once for many rows, and its variants do not take each other's place.
func TestLikeKeepsItsPattern(t *testing.T) {
	args := []value.Value{value.NewText("Name ABC É"), value.NewText("%abc_é")}
	matches := func(name string) bool {
		v, err := function.Scalars(name)[0].CallContext(t.Context(), args)
		require.NoError(t, err)
		return v.Bool()
	}
	require.Equal(t, []bool{true, false, false, true}, []bool{matches("ilike"), matches("like"), matches("ascii ilike"), matches("ilike")})

	args[0], args[1] = value.NewText("Name ABC"), value.NewText("%abc")
	for _, name := range []string{"like", "ilike"} {
		f := function.Scalars(name)[0]
		require.Zero(t, testing.AllocsPerRun(10, func() { _, _ = f.CallContext(t.Context(), args) }), name)
	}
}

func TestCaseOfASCII(t *testing.T) {
	all := make([]byte, 128)
	for i := range all {
		all[i] = byte(i)
	}
	for name, want := range map[string]func(string) string{"upper": strings.ToUpper, "lower": strings.ToLower} {
		for _, s := range []string{string(all), string(all) + "éÉ", "", "12", "@AZ[`az", "{"} {
			v, err := function.Scalars(name)[0].CallContext(t.Context(), []value.Value{value.NewText(s)})
			require.NoError(t, err)
			require.Equal(t, want(s), v.Text())
		}
	}
}
