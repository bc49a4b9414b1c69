package function_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// ts_headline refuses work and memory that grow with the product of its arguments.
func TestHeadlineHasLimits(t *testing.T) {
	headline := func(words int, query, options string) error {
		q, err := value.Parse(query, value.Type{Kind: value.TSQuery})
		require.NoError(t, err)
		for _, f := range function.Scalars("ts_headline") {
			if len(f.Args) == 3 && f.Args[0] == value.Text && f.Args[1] == value.TSQuery {
				_, err = f.Call([]value.Value{value.NewText(strings.Repeat("x ", words)), q, value.NewText(options)})
			}
		}
		return err
	}
	require.NoError(t, headline(1000, "x & y", ""))
	require.Equal(t, sqlstate.ProgramLimit, sqlstate.Of(headline(1100, strings.Repeat("x|", 1000)+"x", "HighlightAll=true")))
	require.Equal(t, sqlstate.ProgramLimit, sqlstate.Of(headline(400, "z & (x"+strings.Repeat("|y", 2000)+")", "MaxWords=1000")))
}
