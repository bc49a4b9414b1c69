package ddl

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/released"
	"github.com/phantomdb/phantomdb/query/value"
)

func TestFunctionsOfLaterFormatsAreRecognized(t *testing.T) {
	require.True(t, lacksFunction(1, "random"))
	require.False(t, lacksFunction(2, "random"))
	require.False(t, lacksFunction(1, "lower"))
	require.False(t, lacksFunction(1, "defined_by_a_user"))
}

// requireCallFormat knows only the names of scalar functions. A new aggregate, or a new overload of an old name, would slip through.
// Stored SQL cannot name a function with a blank, and older nodes bind a bpchar as a text.
// An overload for a new type needs a value of that type, which is refused.
func TestStoredCallsOfAllNewFunctionsAreRefused(t *testing.T) {
	takesNewType := func(signature string) bool {
		args, _, _ := strings.Cut(signature, ">")
		return slices.ContainsFunc(slices.Collect(value.Kinds()), func(k value.Kind) bool {
			return k.Info().Format > 0 && slices.Contains(strings.Split(args, ","), strconv.Itoa(int(k)))
		})
	}
	for _, id := range function.WireIDs() {
		words := strings.Fields(id)
		if takesNewType(words[len(words)-1]) {
			continue
		}
		if released.Since(id) > 2 && len(words) <= 3 && !strings.HasPrefix(words[len(words)-1], fmt.Sprintf("%d>", value.Char)) {
			require.True(t, words[0] == "scalar" && lacksFunction(2, words[1]), "%s is new: teach requireCallFormat to refuse stored SQL that calls it", id)
		}
	}
}
