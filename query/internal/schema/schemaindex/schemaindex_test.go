package schemaindex_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
)

// Each version of an index keeps the contents of a Go map that was copied then.
func TestSchemaIndexKeepsItsVersions(t *testing.T) {
	const names = 30
	r, terms := rand.New(rand.NewPCG(1, 2)), map[string][]schemaindex.Term{}
	name := func() string { return strconv.Itoa(r.IntN(names)) }
	versions, x := map[schemaindex.Index]map[string][]schemaindex.Term{}, schemaindex.Index{}
	for range 100 {
		editor := x.Edit()
		for range r.IntN(5) {
			relation, next := name(), []schemaindex.Term{schemaindex.OfWord(name())}
			for range r.IntN(4) {
				next = append(next, schemaindex.Name.Text(name()))
			}
			editor.Replace(relation, terms[relation], next)
			terms[relation] = next
		}
		x = editor.Index
		versions[x] = maps.Clone(terms)
	}
	for x, terms := range versions {
		var texts []string
		for i := range names {
			term := schemaindex.Name.Text(strconv.Itoa(i))
			want := slices.DeleteFunc(slices.Sorted(maps.Keys(terms)), func(relation string) bool { return !slices.Contains(terms[relation], term) })
			require.ElementsMatch(t, want, slices.Collect(func(yield func(string) bool) { x.Find(term, yield) }))
			if len(want) > 0 && term.Text[0] == '1' {
				texts = append(texts, term.Text)
			}
		}
		require.Equal(t, texts, x.AppendTexts(nil, schemaindex.Name, "1"))
	}
}
