package jsonb

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// randomNode returns a document with up to width members at its root.
func randomNode(rng *rand.Rand, width int) Node {
	if width == 0 {
		return []Node{Scalar(Null), NumberOf("7"), StringOf(strings.Repeat("x", rng.IntN(1+rng.IntN(300))))}[rng.IntN(3)]
	}
	list, isObject := make([]Member, rng.IntN(width+1)), rng.IntN(4) == 0
	for i := range list {
		inner := 0
		if rng.IntN(100) == 0 {
			inner = width / 2
		}
		if list[i].Value = randomNode(rng, inner); isObject {
			list[i].Key = strconv.Itoa(i)
		}
	}
	if isObject {
		return ObjectOf(list)
	}
	return ArrayOf(list)
}

// Long arrays are encoded in parts while they are parsed. Documents are stored, so that must give the same bytes.
func TestPackedArraysKeepTheEncoding(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 40 {
		n := randomNode(rng, 900)
		want, err := n.Encode()
		require.NoError(t, err)
		got, err := Parse(want.String())
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

func TestParserKeepsFewMembers(t *testing.T) {
	p := parser{lexer: lexer{text: "[" + strings.Repeat(`{"a":[1,2]},`, 10_000) + "0]", decode: true}}
	_, err := p.document()
	require.NoError(t, err)
	require.Less(t, cap(p.open)+cap(p.closed), 4*minPacked)
}
