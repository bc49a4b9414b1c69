package dictionary_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/base/dictionary"
)

const groups, groupRows = 100, 1024

// Groups decode to their strings after the dictionary has grown or started again, and a code means one string in its domain.
func TestDictionaryColumns(t *testing.T) {
	rng := rand.New(rand.NewPCG(harness.Seed(), 1))
	for _, c := range []struct {
		name             string
		word             func(row int) string
		encoded, domains int
		maxBytes         int64
	}{
		{"few", func(int) string { return strings.Repeat("x", rng.IntN(30)) }, groups, 1, 2*groups*groupRows + 2<<10},
		{"thousands", func(int) string { return fmt.Sprint(rng.IntN(5000)) }, groups, 1, 5 * groups * groupRows},
		{"changing", func(row int) string { return fmt.Sprint(row / 5) }, groups, 3, 13 * groups * groupRows},
		{"unique", func(row int) string { return fmt.Sprint(row) }, 2, 1, 128 << 10},
		{"long", func(row int) string { return fmt.Sprintf("%02000d", row) }, 0, 0, 0},
	} {
		var d dictionary.Dictionary
		var all []*dictionary.Encoded
		var want []string
		for g := range groups {
			texts, nulls := make([]string, groupRows), make([]bool, groupRows*(g%2))
			for i := range texts {
				texts[i] = c.word(g*groupRows + i)
				if len(nulls) > 0 {
					nulls[i] = rng.IntN(100) == 0
				}
			}
			if e := d.Encode(texts, nulls); e != nil {
				for i := range nulls {
					if nulls[i] {
						texts[i] = "null"
					}
				}
				all, want = append(all, e), append(want, texts...)
			}
		}
		meanings, bytes := map[dictionary.Domain]map[uint16]string{}, int64(0)
		for g, e := range all {
			if bytes += e.Bytes; meanings[e.Domain] == nil {
				meanings[e.Domain] = map[uint16]string{0: "null"}
			}
			for i, code := range e.Rows {
				if _, known := meanings[e.Domain][code]; !known {
					meanings[e.Domain][code] = e.Words[code]
				}
				if s := want[g*groupRows+i]; meanings[e.Domain][code] != s || int(code) >= e.Count || code != 0 && e.Words[code] != s {
					t.Fatalf("%s: row %d of group %d has the wrong code %d", c.name, i, g, code)
				}
			}
		}
		require.Len(t, all, c.encoded, c.name)
		require.Len(t, meanings, c.domains, c.name)
		require.LessOrEqual(t, bytes, c.maxBytes, c.name)
	}
}
