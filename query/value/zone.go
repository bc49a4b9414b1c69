package value

import (
	"time"

	"github.com/phantomdb/phantomdb/query/internal/types/timezone"
)

// The functions of this file are for sessions whose time zone is not UTC. A nil zone is UTC everywhere.

// ParseIn is Parse with the settings of a session.
func ParseIn(text string, t Type, in Locale) (v Value, err error) {
	switch t.Kind {
	case Array:
		return parseArray(text, t, in)
	case Record:
		return parseRecord(text, t, in)
	case Date:
		v, err = parseDate(text, in)
	case Timestamp, TimestampTZ:
		v, err = parseTimestamp(text, t.Kind, in)
	case Time:
		v, err = parseTimeOfDay(text, in)
	case Interval:
		return parseIntervalOf(text, t, in)
	default:
		if t.Kind.descriptor().parse == nil {
			return Parse(text, t)
		}
		v, err = parseRegistered(text, t.Kind, in)
	}
	if err != nil || t.Size == 0 {
		return v, err
	}
	return v.applyModifier(t)
}

// NamesZone reports whether the text of a timestamp has a time zone or is infinite, so that it means the same in all
// sessions.
func NamesZone(text string) bool {
	if _, infinite := parseInfinity(text); infinite {
		return true
	}
	m, err := parseDateTime(text, MonthDayYear)
	return err == nil && m.zoned
}

// AppendIn appends a value as Append does, but a timestamp with time zone in the local time of a zone.
func (v Value) AppendIn(b []byte, zone *time.Location) []byte {
	switch {
	case zone == nil:
		return v.Append(b)
	case v.kind == Array:
		return v.AppendArray(b, func(b []byte, e Value) []byte { return e.AppendIn(b, zone) })
	case v.kind == Record:
		return v.AppendRecord(b, func(b []byte, f Value) []byte { return f.AppendIn(b, zone) })
	case v.kind.Subtype() == TimestampTZ:
		return v.AppendRange(b, func(b []byte, bound Value) []byte { return bound.AppendIn(b, zone) })
	case v.kind != TimestampTZ || isInfinite(v.n):
		return v.Append(b)
	}
	return Locale{Zone: zone}.AppendDateTime(b, v)
}

// AddIn adds an interval to a timestamp with time zone. It adds months and days in the local time of a zone, so a day
// has 23 or 25 hours when daylight saving time changes.
func AddIn(v Value, p Period, zone *time.Location) (Value, error) {
	for _, part := range []Period{{Months: p.Months}, {Days: p.Days}} {
		if zone == nil || part == (Period{}) {
			continue
		}
		local, err := addPeriod(v.n+offsetAt(zone, v.n), part, v.kind)
		if err != nil {
			return local, err
		}
		v = NewTimestampTZ(local.n - offsetOfLocal(zone, local.n))
	}
	if zone != nil {
		p = Period{Micros: p.Micros}
	}
	return addPeriod(v.n, p, v.kind)
}

// offsetAt returns how far a zone is ahead of UTC at a time, in microseconds.
func offsetAt(zone *time.Location, at int64) int64 {
	if isInfinite(at) {
		return 0
	}
	return timezone.Offset(zone, floorSeconds(at)) * microsPerSecond
}

// offsetOfLocal returns how far a zone is ahead of UTC when its clocks show the time local, in microseconds.
func offsetOfLocal(zone *time.Location, local int64) int64 {
	if isInfinite(local) {
		return 0
	}
	return timezone.OffsetOfLocal(zone, floorSeconds(local)) * microsPerSecond
}

// floorSeconds converts microseconds to seconds, rounded down.
func floorSeconds(us int64) int64 {
	day, rest := splitTimestamp(us)
	return day*86_400 + rest/microsPerSecond
}
