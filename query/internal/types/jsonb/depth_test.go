package jsonb_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// What the parser refuses cannot be built either.
func TestBuiltDocumentsAreWithinDepthLimit(t *testing.T) {
	levels := nesting.JSON.Levels
	wrapped := func(d jsonb.Doc) (jsonb.Doc, error) {
		n := jsonb.ArrayOf([]jsonb.Member{{Value: jsonb.Bool(true)}, {Value: d.Node()}})
		return n.Encode()
	}
	d, err := jsonb.Parse(strings.Repeat("[", levels-1) + strings.Repeat("]", levels-1))
	require.NoError(t, err)
	deepest, err := wrapped(d)
	require.NoError(t, err)
	_, err = jsonb.Parse(deepest.String())
	require.NoError(t, err)

	tooDeep := func(_ jsonb.Doc, err error) {
		t.Helper()
		require.Equal(t, sqlstate.StatementTooComplex, sqlstate.Of(err))
	}
	tooDeep(wrapped(deepest))
	tooDeep(d.Edit([]string{"0", "0"}, jsonb.Set, d.Node()))
	tooDeep(jsonb.Doc("").Assign(slices.Repeat([]string{"a"}, levels+1), jsonb.Bool(true)))
}

// An earlier version may have stored a document beyond the limit.
func TestDeeperStoredDocumentIsReadable(t *testing.T) {
	levels := nesting.JSON.Levels + 100
	var stored []byte
	for level := levels; level > 0; level-- { // arrays of one element, with integers of four bytes
		size := 9*(level-1) + 1
		stored = append(stored, byte(jsonb.Array)|2<<4, 1, 0, 0, 0, byte(size), byte(size>>8), byte(size>>16), 0)
	}
	d := jsonb.Doc(append(stored, byte(jsonb.True)))
	require.Equal(t, strings.Repeat("[", levels)+"true"+strings.Repeat("]", levels), d.String())
	require.Zero(t, jsonb.Compare(d, d))
	require.True(t, d.Contains(nil, d))
}
