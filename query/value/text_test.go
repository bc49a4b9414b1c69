package value_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// TestText reads values and writes them as PostgreSQL 15 does.
func TestText(t *testing.T) {
	for _, c := range []struct {
		kind       value.Kind
		text, want string // an error's code if it begins with "!"
	}{
		{value.Bool, " Tr ", "t"}, {value.Bool, "off", "f"}, {value.Bool, "o", "!22P02"}, {value.Bool, "", "!22P02"},
		{value.Int2, "-32768", "-32768"}, {value.Int2, "32768", "!22003"}, {value.Int4, " 7 ", "7"}, {value.Int4, "7.0", "!22P02"},
		{value.Int8, "9223372036854775808", "!22003"}, {value.Int4, "2147483648", "!22003"},
		{value.Float8, "1e15", "1e+15"}, {value.Float8, "123456789012345", "123456789012345"}, {value.Float8, "0.0001", "0.0001"},
		{value.Float8, "0.00001", "1e-05"}, {value.Float8, "123458023580235808", "1.2345802358023581e+17"}, {value.Float8, "-inf", "-Infinity"}, {value.Float8, "1e400", "!22003"}, {value.Float8, "0x10", "!22P02"},
		{value.Float8, "1e-400", "!22003"}, {value.Float8, "-0", "-0"}, {value.Float8, "0.1", "0.1"}, {value.Float8, "nan", "NaN"},
		{value.Numeric, "1e3", "1000"}, {value.Numeric, "-1.50e-3", "-0.00150"}, {value.Numeric, "007.10", "7.10"}, {value.Numeric, ".", "!22P02"},
		{value.Numeric, "1e131072", "!22003"}, {value.Numeric, ".5", "0.5"},
		{value.Text, "a\x00", "!22021"}, {value.Text, "ä", "ä"},
		{value.Bytea, `\xDEad`, `\xdead`}, {value.Bytea, `a\\\001`, `\x615c01`}, {value.Bytea, `\xg`, "!22023"}, {value.Bytea, `\9`, "!22P02"},
		{value.Date, "1998-12-01", "1998-12-01"}, {value.Date, "1998-02-29", "!22008"}, {value.Date, "98-1-1", "!22008"}, {value.Date, "20000229", "2000-02-29"}, {value.Date, "epoch", "1970-01-01"},
		{value.Date, "infinity", "infinity"}, {value.Date, "0044-03-15 BC", "0044-03-15 BC"}, {value.Date, "10000-01-01", "10000-01-01"}, {value.Date, "2000-02-29 10:00", "2000-02-29"},
		{value.Date, "2000-02-29 +00", "2000-02-29"}, {value.Date, "2000-02-29 ", "2000-02-29"}, {value.Date, "2000-02-29T", "!22007"}, {value.TimestampTZ, "2000-02-29 +01", "2000-02-28 23:00:00+00"},
		{value.Timestamp, "2000-01-01T01:02:03.5", "2000-01-01 01:02:03.5"}, {value.Timestamp, "1969-12-31 23:59:59.999999", "1969-12-31 23:59:59.999999"},
		{value.Timestamp, "2000-01-01", "2000-01-01 00:00:00"}, {value.Timestamp, "2000-01-01 25:00", "!22008"}, {value.Timestamp, "2000-01-01 23:59:60", "2000-01-02 00:00:00"}, {value.Timestamp, "2000-01-01 24:00", "2000-01-02 00:00:00"},
		{value.Interval, "1 year 2 mons -3 days 04:05:06.7", "1 year 2 mons -3 days +04:05:06.7"}, {value.Interval, "90 days", "90 days"},
		{value.Interval, "1.5 months", "1 mon 15 days"}, {value.Interval, "1.5 years", "1 year 6 mons"}, {value.Interval, "0.5 day", "12:00:00"},
		{value.Interval, "1 day ago", "-1 days"}, {value.Interval, "7", "00:00:07"}, {value.Interval, "0", "00:00:00"}, {value.Interval, "1 parsec", "!22007"},
		{value.Interval, "3h 10m", "03:10:00"}, {value.Interval, "", "!22007"}, {value.Interval, "-1 month", "-1 mons"}, {value.Interval, "-25:00", "-25:00:00"},
	} {
		v, err := value.Parse(c.text, value.Type{Kind: c.kind})
		if c.want != "" && c.want[0] == '!' {
			require.Equal(t, c.want[1:], string(sqlstate.Of(err)), "%v %q: %v %v", c.kind, c.text, v, err)
			continue
		}
		require.NoError(t, err, "%v %q", c.kind, c.text)
		require.Equal(t, c.want, v.String(), "%v %q", c.kind, c.text)
		again, err := value.Parse(v.String(), value.Type{Kind: c.kind})
		require.NoError(t, err)
		require.Zero(t, value.Compare(v, again), "%v %q", c.kind, c.text)
	}
}

// TestCalculate compares with answers of PostgreSQL 15.
func TestCalculate(t *testing.T) {
	for _, c := range []struct {
		left  value.Kind
		a     string
		op    value.Op
		right value.Kind
		b     string
		want  string
	}{
		{value.Int4, "2147483647", '+', value.Int4, "1", "!22003"},
		{value.Int4, "2147483647", '+', value.Int8, "1", "2147483648"},
		{value.Int8, "-9223372036854775808", '/', value.Int8, "-1", "!22003"},
		{value.Int8, "-9223372036854775808", '%', value.Int8, "-1", "0"},
		{value.Int8, "-9223372036854775808", '-', value.Int8, "1", "!22003"},
		{value.Int4, "-7", '/', value.Int4, "2", "-3"},
		{value.Int4, "-7", '%', value.Int4, "2", "-1"},
		{value.Int4, "7", '/', value.Numeric, "2", "3.5000000000000000"},
		{value.Int4, "7", '/', value.Float8, "2", "3.5"},
		{value.Int4, "7", '/', value.Int4, "0", "!22012"},
		{value.Float8, "7", '/', value.Int4, "0", "!22012"},
		{value.Date, "1998-12-01", '-', value.Interval, "90 days", "1998-09-02 00:00:00"},
		{value.Date, "1998-12-01", '-', value.Int4, "90", "1998-09-02"},
		{value.Date, "1998-12-01", '-', value.Date, "1998-09-02", "90"},
		{value.Date, "1996-01-31", '+', value.Interval, "1 month", "1996-02-29 00:00:00"},
		{value.Interval, "1 month", '+', value.Date, "1996-12-31", "1997-01-31 00:00:00"},
		{value.Timestamp, "1996-01-01 10:00", '-', value.Timestamp, "1996-01-03 12:00", "-2 days -02:00:00"},
		{value.Interval, "1 month 1 day", '*', value.Float8, "1.5", "1 mon 16 days 12:00:00"},
		{value.Interval, "1 month", '/', value.Int4, "4", "7 days 12:00:00"},
		{value.Interval, "1 month", '-', value.Interval, "1 month", "00:00:00"},
		{value.Date, "5874897-12-31", '+', value.Int4, "1", "!22008"},
		{value.Float8, "1e308", '*', value.Float8, "10", "!22003"},
	} {
		l, r, _, ok := value.Result(c.op, c.left, c.right)
		require.True(t, ok, "%v %v %v", c.left, c.op, c.right)
		read := func(k, to value.Kind, text string) value.Value {
			v, err := value.Parse(text, value.Type{Kind: k})
			require.NoError(t, err)
			v, err = value.Cast(v, value.Type{Kind: to})
			require.NoError(t, err)
			return v
		}
		got, err := value.Calculate(c.op, read(c.left, l, c.a), read(c.right, r, c.b))
		if c.want[0] == '!' {
			require.Equal(t, c.want[1:], string(sqlstate.Of(err)), "%s %v %s: %v", c.a, c.op, c.b, got)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, c.want, got.String(), "%s %v %s", c.a, c.op, c.b)
	}
}
