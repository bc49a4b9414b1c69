package inverted_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/schema/inverted"
	"github.com/phantomdb/phantomdb/query/value"
)

func parse(t *testing.T, text string, of value.Type) value.Value {
	t.Helper()
	v, err := value.Parse(text, of)
	require.NoError(t, err)
	return v
}

var integers = value.ArrayOf(value.Type{Kind: value.Int4})

// Tokens are stored, so they must not change.
func TestInvertedTokensAreAsStored(t *testing.T) {
	c := inverted.Column{Position: 1}
	list := c.AppendTokens(nil, parse(t, "{5,NULL}", integers))
	list = c.AppendTokens(list, parse(t, `{"a": [1.0]}`, value.Type{Kind: value.JSONB}))
	list = c.AppendTokens(list, parse(t, "cat:1 "+strings.Repeat("w", 65), value.Type{Kind: value.TSVector}))
	require.Equal(t, []string{
		"\x81\x01\x01\x81\x05\x00\x01",
		"\x81\x01\x01p\x9f\xd6b\\A\xef6\xd5\x03\x02\x80\x00\xff\x00\xff\x011\x00\xff\x00\x01",
		"\x81\x01\x01ka\x00\x01",
		"\x81\x01\x01cat\x00\x01",
		"\x81\x01\x01" + strings.Repeat("w", 64) + "\x87s0\xb3\x06vw\xc0\x00\x01",
	}, list)
}

// An index is the sorted entries of an index. It counts those that searches read.
type index struct {
	entries []string
	read    int
}

func (x *index) open(_ uint16, prefix, _ string) inverted.Entries {
	at, _ := slices.BinarySearch(x.entries, prefix)
	return func(visit func(string) bool) (bool, error) {
		for at < len(x.entries) && strings.HasPrefix(x.entries[at], prefix) {
			at, x.read = at+1, x.read+1
			if !visit(x.entries[at-1]) {
				return true, nil
			}
		}
		return false, nil
	}
}

// A search reads little of a long posting list, and gives up if it needs one.
func TestInvertedSearchAvoidsLongLists(t *testing.T) {
	var c inverted.Column
	x := new(index)
	for i := range 10_000 { // all rows have -1, and ten have each other element
		for _, token := range c.AppendTokens(nil, parse(t, fmt.Sprintf("{-1,%d}", i%1000), integers)) {
			x.entries = append(x.entries, fmt.Sprintf("%s%05d", token, i))
		}
	}
	slices.Sort(x.entries)
	const gaveUp = -1
	for _, test := range []struct {
		operator, operand string
		rows, mostRead    int
	}{
		{"@>", "{-1,7}", 10, 100},
		{"@>", "{1000,-1}", 0, 0},
		{"&&", "{7,8,7}", 20, 30},
		{"&&", "{7,-1}", gaveUp, 111},
		{"&&", "{1,2,3,4,5,6,7,8,9,10,11,12}", gaveUp, 110},
		{"&&", "{" + strings.Repeat("1000,", 200) + "7}", gaveUp, 0},
		{"@>", "{" + strings.Repeat("-1,", 50) + "-1}", gaveUp, 800},
	} {
		x.read = 0
		keys, found, err := c.Query(test.operator, parse(t, test.operand, integers), value.Value{}).Search(x.open, 100)
		require.NoError(t, err)
		require.Equal(t, test.rows != gaveUp, found, test)
		require.Len(t, keys, max(test.rows, 0), test)
		require.LessOrEqual(t, x.read, test.mostRead, test)
	}
}

func TestInvertedSearchReportsErrors(t *testing.T) {
	q, failed := inverted.Column{}.Query("@>", parse(t, "{1}", integers), value.Value{}), errors.New("failed")
	for _, entries := range []inverted.Entries{
		func(func(string) bool) (bool, error) { return false, failed },
		func(visit func(string) bool) (bool, error) { return !visit("malformed"), nil },
	} {
		_, found, err := q.Search(func(uint16, string, string) inverted.Entries { return entries }, 100)
		require.Error(t, err)
		require.False(t, found)
	}
}

// Decoded queries find the rows of the encoded ones, each once.
func TestInvertedEncodedQueries(t *testing.T) {
	var c inverted.Column
	x := new(index)
	for i := range 100 {
		for _, token := range c.AppendTokens(nil, parse(t, fmt.Sprintf("{-1,%d}", i%50), integers)) {
			x.entries = append(x.entries, fmt.Sprintf("%s%02d", token, i))
		}
	}
	slices.Sort(x.entries)
	encoded := c.Query("&&", parse(t, "{7,8}", integers), value.Value{}).Append(c.Query("@>", parse(t, "{-1,7}", integers), value.Value{}).Append(nil))
	search := func(encoded []byte) ([]string, bool) {
		queries, err := inverted.DecodeQueries(string(encoded))
		require.NoError(t, err)
		keys, found, err := inverted.SearchAll(queries, x.open, 50)
		require.NoError(t, err)
		return keys, found
	}
	keys, _ := search(encoded)
	require.Equal(t, []string{"07", "08", "57", "58"}, keys)
	_, found := search(c.Query("@>", parse(t, "{}", integers), value.Value{}).Append(slices.Clone(encoded)))
	require.False(t, found, "all rows contain the empty array")

	_, err := inverted.DecodeQueries(string(encoded[:len(encoded)-1]))
	require.Error(t, err)
}
