package function_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

func TestConcatenatedBytesAreBounded(t *testing.T) {
	half := value.NewBytes(strings.Repeat("x", function.MaxTextBytes/2+1))
	overloads := function.Scalars("||")
	concat := overloads[slices.IndexFunc(overloads, func(f *function.Scalar) bool { return f.Kind(0) == value.Bytea })]
	_, err := concat.Call([]value.Value{half, half})
	require.Equal(t, sqlstate.ProgramLimit, sqlstate.Of(err))
}
