package function

import (
	"fmt"
	"math"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// makeTime implements make_time. Its arguments are hours, minutes and seconds.
func makeTime(a args) (value.Value, error) {
	v, err := value.TimestampOf(1970, 1, 1, a[0].Int(), a[1].Int(), a[2].Float())
	if err != nil {
		return v, err
	}
	return value.NewTime(v.Int()), nil
}

// makeInterval implements make_interval. Its arguments are years, months, weeks, days, hours, minutes and seconds.
func makeInterval(a args) (value.Value, error) {
	months, days := a[0].Int()*12+a[1].Int(), a[2].Int()*7+a[3].Int()
	minutes, micros := a[4].Int()*60+a[5].Int(), math.RoundToEven(a[6].Float()*microsPerSecond)
	if int64(int32(months)) != months || int64(int32(days)) != days || !(math.Abs(micros) < math.MaxInt64) {
		return value.Value{}, sqlstate.New(sqlstate.DatetimeOutOfRange, "interval out of range")
	}
	// 2^31 hours and as many minutes fit in 64 bits of microseconds.
	p, err := value.Period{Months: int32(months), Days: int32(days), Micros: minutes * 60 * microsPerSecond}.Add(value.Period{Micros: int64(micros)})
	return value.NewInterval(p), err
}

// parameterNames are the names of the arguments of functions that are called as in make_interval(days => 3). Missing arguments
// of make_interval are 0.
var parameterNames = map[string][]string{
	"make_interval":    {"years", "months", "weeks", "days", "hours", "mins", "secs"},
	"make_date":        {"year", "month", "day"},
	"make_time":        {"hour", "min", "sec"},
	"make_timestamp":   {"year", "month", "mday", "hour", "min", "sec"},
	"make_timestamptz": {"year", "month", "mday", "hour", "min", "sec", "timezone"},

	"jsonb_set":              {"jsonb_in", "path", "replacement", "create_if_missing"},
	"jsonb_set_lax":          {"jsonb_in", "path", "replacement", "create_if_missing", "null_value_treatment"},
	"jsonb_insert":           {"jsonb_in", "path", "replacement", "insert_after"},
	"jsonb_path_exists":      pathParameters,
	"jsonb_path_match":       pathParameters,
	"jsonb_path_query":       pathParameters,
	"jsonb_path_query_array": pathParameters,
	"jsonb_path_query_first": pathParameters,
}

var pathParameters = []string{"target", "path", "vars", "silent"}

// ParameterNames returns the names of a function's parameters, nil if it has none.
func ParameterNames(name string) []string { return parameterNames[strings.TrimSuffix(name, WithZone)] }

// POSIXZone converts the zone of make_timestamptz for timezone(), in which an offset such as +2 has the opposite sign.
const POSIXZone = "posix zone"

// posixZone converts a numeric time zone from the sign of ISO 8601 to that of POSIX, where west is positive. It returns the
// name of a zone unchanged.
func posixZone(a args) (value.Value, error) {
	zone := a[0].Text()
	if zone == "" || !strings.Contains("+-0123456789", zone[:1]) {
		return a[0], nil
	}
	epoch, err := value.Parse("1970-01-01 00:00"+zone, value.Type{Kind: timestampTZ})
	if err != nil || zone[0] != '+' && zone[0] != '-' {
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "invalid numeric time zone %q", zone)
	}
	sign, seconds := '+', epoch.Int()/microsPerSecond // west of Greenwich
	if seconds < 0 {
		sign, seconds = '-', -seconds
	}
	return value.NewText(fmt.Sprintf("%c%d:%02d:%02d", sign, seconds/3600, seconds/60%60, seconds%60)), nil
}

var makeTimeFunctions = []Scalar{
	{Name: POSIXZone, Args: kind{text}, Result: text, call: posixZone},
	{Name: "make_time", Args: kind{int4, int4, value.Float8}, Result: value.Time, call: makeTime},
	{Name: "make_interval", Args: kind{int4, int4, int4, int4, int4, int4, value.Float8}, Result: interval, call: makeInterval},
}
