package function

import (
	"time"

	"github.com/phantomdb/phantomdb/query/internal/types/timezone"
	"github.com/phantomdb/phantomdb/query/value"
)

func timeTZFunctions() []Scalar {
	shift := func(op value.Op) Scalar {
		return Scalar{Name: string(rune(op)), Args: kind{value.TimeTZ, interval}, Result: value.TimeTZ, call: func(a args) (value.Value, error) {
			micros, east := a[0].TimeTZ()
			clock, err := value.Calculate(op, value.NewTime(micros), a[1])
			return value.NewTimeTZ(clock.Int(), east), err
		}}
	}
	onDate := Scalar{Name: "+", Args: kind{value.Date, value.TimeTZ}, Result: timestampTZ, call: func(a args) (value.Value, error) {
		micros, east := a[1].TimeTZ()
		utc, err := value.Calculate(value.Add, a[0], value.NewTime(micros-east*microsPerSecond))
		return value.NewTimestampTZ(utc.Int()), err
	}}
	return []Scalar{
		shift(value.Add), commuted(shift(value.Add)), shift(value.Sub), onDate, commuted(onDate),
		{Name: "extract", Args: kind{text, value.TimeTZ}, Result: value.Numeric, call: extract},
		{Name: "date_part", Args: kind{text, value.TimeTZ}, Result: value.Float8, call: datePart},
		{Name: "timezone", Args: kind{text, value.TimeTZ}, Result: value.TimeTZ, Volatile: true, call: moveTimeToZone}, // it has today's offset
		{Name: "timezone", Args: kind{interval, value.TimeTZ}, Result: value.TimeTZ, call: moveTimeToZone},
		{Name: "time in zone", Args: kind{text, timestampTZ, value.Time}, Result: value.TimeTZ, call: castToTimeInZone},
		{Name: "time in zone", Args: kind{text, timestampTZ, timestampTZ}, Result: value.TimeTZ, call: castToTimeInZone},
	}
}

// castToTimeInZone casts its last argument to a time with time zone. The others are the session's zone and the current time.
func castToTimeInZone(a args) (value.Value, error) {
	return value.Locale{Zone: timezone.Find(a[0].Text()), Now: a[1].Int()}.TimeTZ(a[2]), nil
}

// moveTimeToZone implements AT TIME ZONE.
func moveTimeToZone(a args) (value.Value, error) {
	offset, err := zoneOffset(a[0], value.NewTimestampTZ(time.Now().UnixMicro()))
	if err != nil {
		return value.Value{}, err
	}
	micros, east := a[1].TimeTZ()
	clock, err := value.Calculate(value.Add, value.NewTime(micros), value.NewInterval(value.Period{Micros: offset - east*microsPerSecond}))
	return value.NewTimeTZ(clock.Int(), offset/microsPerSecond), err
}
