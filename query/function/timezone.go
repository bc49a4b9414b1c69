package function

import (
	"github.com/phantomdb/phantomdb/query/internal/timezone"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// timezone(zone, t) is t AT TIME ZONE zone. Overloads with a time zone come first, because they are preferred.
var zoneFunctions = []Scalar{
	{Name: "timezone", Args: kind{text, timestampTZ}, Result: timestamp, call: shiftByZone(func(at, offset int64) int64 { return at + offset })},
	{Name: "timezone", Args: kind{text, timestamp}, Result: timestampTZ, call: shiftByZone(func(at, offset int64) int64 { return at - offset })},
	{Name: "timezone", Args: kind{interval, timestampTZ}, Result: timestamp, call: shiftByZone(func(at, offset int64) int64 { return at + offset })},
	{Name: "timezone", Args: kind{interval, timestamp}, Result: timestampTZ, call: shiftByZone(func(at, offset int64) int64 { return at - offset })},
}

const microsPerSecond = 1_000_000

// shiftByZone returns a function that implements AT TIME ZONE. move applies the zone's offset to the time, both in
// microseconds.
func shiftByZone(move func(at, offset int64) int64) func(a args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		offset, err := zoneOffset(a[0], a[1])
		if err != nil {
			return value.Value{}, err
		}
		v := value.NewTimestampTZ(move(a[1].Int(), offset))
		if a[1].Kind() == timestampTZ {
			v = value.NewTimestamp(v.Int())
		}
		return v, value.Check(v)
	}
}

// zoneOffset returns how far a zone is ahead of UTC at a time, in microseconds. A timestamp without a zone is a local
// time in that zone.
func zoneOffset(zone, at value.Value) (int64, error) {
	if zone.Kind() == interval {
		p := zone.Period()
		if p.Months != 0 || p.Days != 0 {
			return 0, sqlstate.New(sqlstate.InvalidParameterValue, "interval time zone %q must not include months or days", zone.String())
		}
		if at.Infinite() {
			return 0, nil
		}
		return p.Micros / microsPerSecond * microsPerSecond, nil
	}
	z := timezone.Find(zone.Text())
	if z == nil {
		return 0, sqlstate.New(sqlstate.InvalidParameterValue, "time zone %q not recognized", zone.Text())
	}
	if at.Infinite() {
		return 0, nil
	}
	seconds := at.Int() / microsPerSecond
	if at.Int()%microsPerSecond < 0 {
		seconds--
	}
	if at.Kind() == timestampTZ {
		return timezone.Offset(z, seconds) * microsPerSecond, nil
	}
	return timezone.OffsetOfLocal(z, seconds) * microsPerSecond, nil
}
