package ltree

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

func TestPathFunctionsRespectLabelBoundaries(t *testing.T) {
	p, err := ParsePath("eu.fra.fr")
	require.NoError(t, err)
	require.False(t, Path("e").Contains(p))
	require.Equal(t, 2, p.Index("fr", 0))
	ancestor, _ := CommonAncestor([]Path{p, "eu\x01fr\x01x"})
	require.Equal(t, "eu", ancestor.String())
}

func TestPatternsPrintAndMatch(t *testing.T) {
	p := Path(strings.Repeat("x\x01", 99) + "Red_oak")
	for text, want := range map[string]bool{
		"x{99}.oa_re%@*": true, "x{,98}.!x": false, "x|y{2,}.*{1,2}": true, strings.Repeat("*.", 50) + "y": false,
	} {
		q, err := ParsePattern(text)
		require.NoError(t, err)
		require.Equal(t, text, q.String())
		require.Equal(t, want, q.Matches(nil, p), text)
	}
}

func TestSearchesPrintAndMatch(t *testing.T) {
	for text, want := range map[string]bool{"( x | y ) | O@*": true, "!( oak & elm )": false} {
		q, err := ParseSearch(text)
		require.NoError(t, err)
		require.Equal(t, text, q.String())
		require.Equal(t, want, q.Matches(nil, "elm\x01oak"), text)
	}
}

func TestSearchNestingIsBounded(t *testing.T) {
	for _, prefix := range []string{"(", "!", "x|"} {
		_, err := ParseSearch(strings.Repeat(prefix, maxDepth+1) + "x")
		require.Equal(t, sqlstate.StatementTooComplex, sqlstate.Of(err), prefix)
	}
}
