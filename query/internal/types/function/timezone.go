package function

import (
	"github.com/phantomdb/phantomdb/query/internal/types/timezone"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// timezone(zone, t) is t AT TIME ZONE zone. Overloads with a time zone come first, because they are preferred.
var zoneFunctions = []Scalar{
	{Name: "timezone", Args: kind{text, timestampTZ}, Result: timestamp, call: shiftByZone},
	{Name: "timezone", Args: kind{text, timestamp}, Result: timestampTZ, call: shiftByZone},
	{Name: "timezone", Args: kind{interval, timestampTZ}, Result: timestamp, call: shiftByZone},
	{Name: "timezone", Args: kind{interval, timestamp}, Result: timestampTZ, call: shiftByZone},
}

const microsPerSecond = 1_000_000

// shiftByZone implements AT TIME ZONE.
func shiftByZone(a args) (value.Value, error) {
	offset, err := zoneOffset(a[0], a[1])
	if err != nil {
		return value.Value{}, err
	}
	if a[1].Kind() == timestampTZ {
		return value.AddIn(value.NewTimestamp(a[1].Int()), value.Period{Micros: offset}, nil)
	}
	return value.AddIn(value.NewTimestampTZ(a[1].Int()), value.Period{Micros: -offset}, nil)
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
