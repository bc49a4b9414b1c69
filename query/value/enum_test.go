package value_test

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/value"
)

// A new label sorts between its neighbours wherever it is inserted, also always at the same place.
func TestEnumsKeepTheirOrder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for name, place := range map[string]func(n int) int{
		"first": func(int) int { return 0 }, "second": func(n int) int { return min(n, 1) }, "last": func(n int) int { return n },
		"random": func(n int) int { return random.IntN(n + 1) },
	} {
		list := []value.Value{{}, {}} // between two nulls
		for n := range 300 {
			i := place(n)
			list = slices.Insert(list, i+1, value.NewEnumBetween(list[i], list[i+1], "~ "+strconv.Itoa(n)))
		}
		list = list[1 : len(list)-1]
		require.True(t, slices.IsSortedFunc(list, value.Compare), name)
		of := value.NewEnumType("public", name, list)
		for _, v := range list {
			parsed, err := of.Parse(v.String())
			require.NoError(t, err)
			require.Equal(t, v, parsed)
		}
	}
}

// The catalog stores types as JSON, so the keys are a stored format.
func TestStoredEnumType(t *testing.T) {
	const stored = `{"Kind":21,"Size":0,"Fixed":false,"Scale":0,"OID":7,"Enum":"public\u0000mood\u0000"}`
	var read value.Type
	require.NoError(t, json.Unmarshal([]byte(stored), &read))
	require.Equal(t, value.Type{Kind: value.Enum, OID: 7, Definition: value.NewEnumType("public", "mood", nil)}, read)
}
