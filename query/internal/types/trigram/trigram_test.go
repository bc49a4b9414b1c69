package trigram_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/types/trigram"
)

func TestTrigramShowSortsAndHashes(t *testing.T) {
	for text, want := range map[string][]string{"?": {}, "Ox, ox": {"  o", " ox", "ox "}, "éa": {"0xcf8a8e", "0xe69b54", "0xee5d93"}} {
		require.Equal(t, want, trigram.Show(text))
	}
}

func TestTrigramSimilarityOfStringWindowAndWord(t *testing.T) {
	for text, want := range map[string][3]float32{"": {}, "OX": {1, 1, 1}, "red oxen": {0.2, 2.0 / 3, 1.0 / 3}} {
		got := [3]float32{trigram.Similarity("ox", text), trigram.WordSimilarity(nil, "ox", text, false), trigram.WordSimilarity(nil, "ox", text, true)}
		require.Equal(t, want, got, text)
	}
}
