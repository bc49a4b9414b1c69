package jsonb_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
)

// randomText returns the text of a random document. Few keys and values make equal documents likely.
func randomText(r *rand.Rand, depth int) string {
	parts := make([]string, r.IntN(4))
	switch n := r.IntN(8); {
	case n < 2 && depth > 0:
		for i := range parts {
			parts[i] = randomText(r, depth-1)
		}
		return "[" + strings.Join(parts, ",") + "]"
	case n < 4 && depth > 0:
		for i := range parts {
			parts[i] = strconv.Quote(strings.Repeat("k", r.IntN(3))+strconv.Itoa(r.IntN(3))) + ":" + randomText(r, depth-1)
		}
		return "{" + strings.Join(parts, ",") + "}"
	case n == 4:
		return strconv.Quote(strings.Repeat("ä", r.IntN(200)) + strconv.Itoa(r.IntN(3)))
	case n == 5:
		return []string{"true", "false", "null"}[r.IntN(3)]
	}
	return []string{"0", "-0.0", "1", "1.0", "-1", "10", "1e1", "0.5", "0.05", "-0.05", "-5e-2", "12.5", "-12.50", "1e30"}[r.IntN(14)]
}

func parse(t *testing.T, text string) jsonb.Doc {
	t.Helper()
	d, err := jsonb.Parse(text)
	require.NoError(t, err, text)
	return d
}

// A document has the members that encoding/json finds, and its keys for indexes are in the order of Compare.
func TestDocumentHasWhatWasParsed(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var all []jsonb.Doc
	for range 300 {
		text := randomText(r, 4)
		d := parse(t, text)
		require.NoError(t, jsonb.Check(text))
		require.Equal(t, d, parse(t, d.String()), text)
		all = append(all, d)
		var want map[string]any
		if d.Type() != jsonb.Object || json.Unmarshal([]byte(text), &want) != nil {
			continue
		}
		require.Equal(t, len(want), d.Len())
		for key := range want {
			of, ok := d.Member(key)
			require.True(t, ok)
			raw, ok, err := jsonb.Text(text).Member(key)
			require.True(t, ok && err == nil)
			require.Equal(t, of, parse(t, string(raw)))
		}
	}
	for _, a := range all {
		for _, b := range all {
			c := jsonb.Compare(a, b)
			if c != -jsonb.Compare(b, a) || cmp.Compare(c, 0) != bytes.Compare(a.AppendKey(nil), b.AppendKey(nil)) {
				t.Fatalf("%s and %s: Compare returns %d", a, b, c)
			}
		}
	}
}

// Bytes that are no document are read as some document.
func TestMalformedDocument(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 2_000 {
		b := []byte(parse(t, randomText(r, 3)))
		for range 1 + r.IntN(3) {
			b[r.IntN(len(b))] = byte(r.Uint32())
		}
		d := jsonb.Doc(b[:r.IntN(len(b)+1)])
		_, _ = d.Member("k")
		require.Zero(t, jsonb.Compare(d, d))
		require.NotNil(t, d.AppendKey(d.Append(nil)))
	}
}
