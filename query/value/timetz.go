package value

import (
	"cmp"
	"encoding/binary"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/base/typeinfo"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The bytes of a time with time zone have PostgreSQL's order: the microseconds in UTC, then the seconds west of UTC. Both have their sign
// bit inverted.
const (
	timeTZBytes      = 12
	maxOffsetSeconds = 16*3600 - 1
)

func init() {
	inUTC := func(v Value, _ Kind) (Value, error) { return Locale{}.TimeTZ(v), nil }
	register(TimeTZ, descriptor{
		info: info{
			Name: "timetz", SQL: "time with time zone", OID: 1266, Format: 5, Category: typeinfo.DateTime, Overloads: true, HasClock: true, HasPrecision: true,
			BinaryBytes: timeTZBytes, Class: 10041, Family: 2000,
			Samples: []string{"00:00+15:59", "24:00-15:59", "08:30+02", "06:30Z", "23:59:59.999999-05:30", "12:00 PST", "2000-07-01 12:00 Europe/Paris", "12:00", "25:00", "12:00+16"},
		},
		layout: LayoutTexts, parse: parseTimeTZ, receive: receiveTimeTZ,
		append: func(b []byte, v Value) []byte {
			micros, east := v.TimeTZ()
			return appendOffset(appendClock(b, uint64(micros)), east)
		},
		send: func(b []byte, v Value) []byte {
			micros, east := v.TimeTZ()
			return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(b, uint64(micros)), uint32(-east))
		},
		modify: func(v Value, t Type) (Value, error) {
			micros, east := v.TimeTZ()
			digits, _ := t.Precision()
			return NewTimeTZ(roundFraction(micros, digits), east), nil
		},
		casts: []cast{
			{Time, TimeTZ, implicit, inUTC}, {TimestampTZ, TimeTZ, assignment, inUTC},
			{TimeTZ, Time, assignment, func(v Value, _ Kind) (Value, error) {
				micros, _ := v.TimeTZ()
				return NewTime(micros), nil
			}},
		},
	})
}

// NewTimeTZ returns a time with time zone from microseconds since local midnight, and the seconds by which its zone is ahead of UTC.
func NewTimeTZ(micros, east int64) Value {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, timeTZBytes), uint64(micros-east*microsPerSecond)^1<<63)
	return NewString(TimeTZ, string(binary.BigEndian.AppendUint32(b, uint32(-east)^1<<31)))
}

// TimeTZ is the reverse of NewTimeTZ.
func (v Value) TimeTZ() (micros, east int64) {
	var b [timeTZBytes]byte
	copy(b[:], v.s)
	east = -int64(int32(binary.BigEndian.Uint32(b[8:]) ^ 1<<31))
	return int64(binary.BigEndian.Uint64(b[:])^1<<63) + east*microsPerSecond, east
}

// TimeTZ converts a timestamp with time zone, or a time of today, to a time in the locale's zone. An infinity gives null.
func (in Locale) TimeTZ(v Value) Value {
	zone := cmp.Or(in.Zone, time.UTC)
	if v.kind == Time {
		now := cmp.Or(in.Now, time.Now().UnixMicro())
		today, _ := splitTimestamp(now + offsetAt(zone, now))
		return NewTimeTZ(v.n, offsetOfLocal(zone, today*microsPerDay+v.n)/microsPerSecond)
	}
	if v.Infinite() {
		return Value{}
	}
	offset := offsetAt(zone, v.n)
	_, micros := splitTimestamp(v.n + offset)
	return NewTimeTZ(micros, offset/microsPerSecond)
}

func parseTimeTZ(text string, k Kind, in Locale) (Value, error) {
	if word, _ := ClockWord(text); word == "now" {
		text = resolveClockWord(text, in)
	}
	fields := dateTimeFields{order: in.Order, timeOnly: true}
	fields.read(text)
	m, err := fields.result()
	if err != nil {
		return Value{}, dateTimeError(err, text, k.String())
	}
	if m.zoned {
		in.Zone = m.zone
	}
	_, east := in.TimeTZ(NewTime(m.us)).TimeTZ()
	if in.Zone != nil && fields.has&wholeDate == wholeDate {
		east = offsetOfLocal(in.Zone, m.day*microsPerDay+m.us) / microsPerSecond
	}
	return NewTimeTZ(m.us, east+m.east/microsPerSecond), nil
}

func receiveTimeTZ(data []byte, _ Kind) (Value, error) {
	micros, west := binary.BigEndian.Uint64(data), int64(int32(binary.BigEndian.Uint32(data[8:])))
	switch {
	case micros > microsPerDay:
		return Value{}, sqlstate.New(sqlstate.DatetimeOutOfRange, "time out of range")
	case max(west, -west) > maxOffsetSeconds:
		return Value{}, sqlstate.New(sqlstate.InvalidZone, "time zone displacement out of range")
	}
	return NewTimeTZ(int64(micros), -west), nil
}

func extractFromTimeTZ(name string, v Value) (Value, error) {
	micros, east := v.TimeTZ()
	switch fieldName(name) {
	case "timezone":
		return NewDecimal(DecimalOf(east, 0)), nil
	case "timezone_hour":
		return NewDecimal(DecimalOf(east/3600, 0)), nil
	case "timezone_minute":
		return NewDecimal(DecimalOf(east/60%60, 0)), nil
	case "epoch":
		micros -= east * microsPerSecond
	}
	return extractFromTime(name, micros)
}
