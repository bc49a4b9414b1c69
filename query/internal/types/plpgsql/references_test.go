package plpgsql_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
)

func TestReferences(t *testing.T) {
	got := plpgsql.References(`declare status text := f('"'); n constant App."Size" = 1; -- g(1)
		begin status := other.h(status::mood, 'i(1)'); end`)
	require.Equal(t, []plpgsql.Reference{{"", "text", true}, {"", "f", false}, {"app", "Size", true}, {"other", "h", false}, {"", "mood", true}}, dropKeywords(got))
}

func dropKeywords(list []plpgsql.Reference) (kept []plpgsql.Reference) {
	for _, r := range list {
		if r.Name != "constant" {
			kept = append(kept, r)
		}
	}
	return kept
}
