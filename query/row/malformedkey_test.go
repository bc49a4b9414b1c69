package row_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// keyWith returns the key of a range, a multirange or an array with arbitrary contents.
func keyWith(contents string) string { return string(row.AppendKey(nil, value.NewBytes(contents))) }

func rangeKind(t *testing.T, name string) value.Kind {
	for k := range value.Kind(255) {
		if k.Subtype() != value.Null && k.Info().Name == name {
			return k
		}
	}
	t.Fatalf("no range type %s", name)
	return value.Null
}

func TestMalformedKeyIsRefused(t *testing.T) {
	const (
		below, above = "\x01", "\x03" // the infinite edges
		one          = "\x02\x80\x00\x00\x00\x00\x00\x00\x01\x00"
		two          = "\x02\x80\x00\x00\x00\x00\x00\x00\x02\x00"
	)
	ints, multi, numbers := rangeKind(t, "int4range"), rangeKind(t, "int4multirange"), rangeKind(t, "numrange")
	array := func(elements, dimensions string, of value.Kind) string {
		return elements + "\x00" + dimensions + string([]byte{byte(of)})
	}
	for name, c := range map[string]struct {
		kind     value.Kind
		contents string
	}{
		"range with a short bound":       {ints, one + two[:4]},
		"range without a side":           {ints, one + two[:9]},
		"range with an unknown side":     {ints, one + two[:9] + "\x02"},
		"range with an unknown infinity": {ints, below + "\x04"},
		"range with one edge":            {ints, one},
		"range with two parts":           {ints, below + one + two + above},
		"multirange with a short bound":  {multi, below + one + two[:4]},
		"multirange with three edges":    {multi, below + one + two},
		"numrange without a number":      {numbers, below + "\x02"},
		"numrange with a short number":   {numbers, below + "\x02\x01\x03"},
		"numrange with a boolean":        {numbers, below + "\x02\x01\x04\x00"},
		"array of a malformed range":     {value.Array, array(keyWith(two[:4]), "\x81\x01\x81\x01\x81\x01", ints)},
		"array of an unknown kind":       {value.Array, array("\x81\x07", "\x81\x01\x81\x01\x81\x01", 250)},
		"array with too few elements":    {value.Array, array("\x81\x07", "\x81\x01\x81\x02\x81\x01", value.Int4)},
		"array with too many elements":   {value.Array, array("\x81\x07\x81\x07", "\x81\x01\x81\x01\x81\x01", value.Int4)},
		"array with seven dimensions":    {value.Array, array("\x81\x07", "\x81\x07"+strings.Repeat("\x81\x01", 14), value.Int4)},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, err := row.DecodeKey(keyWith(c.contents), c.kind)
			require.ErrorIs(t, err, row.ErrMalformed)
		})
	}
}

// The key of each range decodes, also in an array. With a changed byte or a lost end it is refused, or decodes to a value that prints.
func TestDamagedRangeKeyIsRefusedOrPrints(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 3))
	for name, texts := range map[string][]string{
		"int4range":      {"empty", "(,)", "[-3,7)"},
		"int8multirange": {"{}", "{(,0),[5,5000000000)}"},
		"numrange":       {"(-1.50,1e30]", "[0,NaN]", "[-Infinity,Infinity)"},
		"nummultirange":  {"{(,-2.5],[0.001,7),(8,)}"},
		"daterange":      {"[2024-02-29,infinity]"},
		"tstzmultirange": {"{[-infinity,2024-01-01 12:00+02),(2024-07-01,)}"},
	} {
		for _, text := range texts {
			r, err := value.Parse(text, value.Type{Kind: rangeKind(t, name)})
			require.NoError(t, err)
			grid := value.NewArray([]value.Value{r, {}, r, r}, value.Dimension{Lower: -1, Length: 2}, value.Dimension{Lower: 1, Length: 2})
			for _, v := range []value.Value{r, value.NewArray(nil), grid} {
				key := row.AppendKey(nil, v)
				got, rest, err := row.DecodeKey(string(key)+"rest", v.Kind())
				require.NoError(t, err, "%s %v", name, v)
				require.Equal(t, "rest", rest)
				require.Zero(t, value.Compare(v, got), "%s %v", name, v)

				contents, _, err := row.DecodeKey(string(key), value.Bytea)
				require.NoError(t, err)
				for i := range len(contents.Text()) {
					changed := []byte(contents.Text())
					changed[i] = byte(rng.IntN(1 << (1 + rng.IntN(8))))
					for _, damaged := range []string{contents.Text()[:i], string(changed)} {
						require.NotPanics(t, func() {
							if got, _, err := row.DecodeKey(keyWith(damaged), v.Kind()); err == nil {
								_ = got.String()
							}
						}, "%s %v as %q", name, v, damaged)
					}
				}
			}
		}
	}
}
