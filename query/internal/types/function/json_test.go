package function_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Objects are written as PostgreSQL 15 does.
func TestObjects(t *testing.T) {
	of := function.Scalars("json_build_object")[0]
	var args []value.Value
	for _, x := range []struct {
		kind value.Kind
		text string
	}{
		{value.Bool, "true"}, {value.Text, "x\"y\\z\n\x01\u00e9/"}, {value.Numeric, "1.50"}, {value.Timestamp, "2020-01-02 03:04:05.6"}, {value.TimestampTZ, "2020-01-02 03:04:05Z"},
		{value.Date, "2020-01-02"}, {value.Interval, "1 day"}, {value.Bytea, `\x01`}, {value.Float8, "1e20"}, {value.Float8, "nan"}, {value.Float8, "infinity"}, {value.Int4, "3"},
	} {
		v, err := value.Parse(x.text, value.Type{Kind: x.kind})
		require.NoError(t, err)
		args = append(args, value.NewInt(value.Int4, int64(len(args)/2)), v)
	}
	got, err := of.Call(append(args, value.NewText("n"), value.Value{}))
	require.NoError(t, err)
	require.Equal(t, `{"0" : true, "1" : "x\"y\\z\n\u0001é/", "2" : 1.50, "3" : "2020-01-02T03:04:05.6", "4" : "2020-01-02T03:04:05+00:00", "5" : "2020-01-02", "6" : "1 day", `+
		`"7" : "\\x01", "8" : 1e+20, "9" : "NaN", "10" : "Infinity", "11" : 3, "n" : null}`, got.Text())
	for _, wrong := range [][]value.Value{{value.NewText("a")}, {value.Value{}, value.NewText("a")}} {
		_, err = of.Call(wrong)
		require.Equal(t, sqlstate.InvalidParameterValue, sqlstate.Of(err))
	}
}

// The limit of jsonb_agg is that of one document.
func TestJSONBAggregateLimit(t *testing.T) {
	v, err := value.Parse(`"`+strings.Repeat("a", 1<<20)+`"`, value.Type{Kind: value.JSONB})
	require.NoError(t, err)
	state := function.Aggregates("jsonb_agg")[0].Begin()
	for range 63 {
		require.NoError(t, state.Add([]value.Value{v}))
	}
	require.Error(t, state.Add([]value.Value{v}))
}
