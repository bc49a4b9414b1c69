package value

import (
	"errors"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// parseTimeOfDay parses a time without time zone. A date before it and a time zone after it are ignored. "now" is the
// system clock's time in UTC.
func parseTimeOfDay(text string) (Value, error) {
	trimmed := strings.TrimSpace(text)
	if strings.EqualFold(trimmed, "allballs") {
		return NewTime(0), nil
	}
	if word, _ := ClockWord(trimmed); word == "now" {
		trimmed = resolveClockWord(trimmed, nil)
	}
	us, err := parseZonedClock(" " + strings.TrimPrefix(trimmed, "T"))
	if errors.Is(err, errSyntax) {
		if m, dateErr := parseDateTime(trimmed, MonthDayYear); dateErr == nil {
			us, err = m.us, nil
		}
	}
	if errors.Is(err, errSyntax) {
		return Value{}, errInvalidTime(text)
	}
	if err == nil && us > microsPerDay { // a leap second at the end of the day
		err = sqlstate.New(sqlstate.DatetimeOutOfRange, "date/time field value out of range: %q", text)
	}
	return NewTime(us), err
}

func errInvalidTime(text string) error {
	return sqlstate.New(sqlstate.InvalidDatetime, "invalid input syntax for type time: %q", text)
}

// parseZonedClock returns the microseconds since midnight of a time of day. It ignores a time zone after it.
func parseZonedClock(text string) (int64, error) {
	before, zone := cutNamedZone(text)
	if zone == nil {
		var err error
		if before, _, err = cutZone(text); err != nil {
			return 0, err
		}
	}
	if before == "" {
		return 0, errSyntax
	}
	return parseTime(before)
}

// resultOfTimes returns the operand and result kinds of an arithmetic operator with a time of day as an operand, and
// false if there is no such operator. Operators without an overload for times treat it as an interval.
func resultOfTimes(o Op, a, b Kind) (left, right, result Kind, ok bool) {
	switch {
	case a == Time && b == Interval && (o == Add || o == Sub):
		return Time, Interval, Time, true
	case a == Interval && b == Time && o == Add:
		return Interval, Time, Time, true
	case a == Time && b == Time && o == Sub:
		return Time, Time, Interval, true
	case a == Date && b == Time && o == Add:
		return Date, Time, Timestamp, true
	case a == Time && b == Date && o == Add:
		return Time, Date, Timestamp, true
	}
	asInterval := func(k Kind) Kind {
		if k == Time {
			return Interval
		}
		return k
	}
	return Result(o, asInterval(a), asInterval(b))
}

// calculateTimes computes time + interval, time - interval, time - time or date + time. A resulting time of day
// wraps around at midnight.
func calculateTimes(o Op, a, b Value) (Value, error) {
	if b.kind == Time && o == Add {
		a, b = b, a
	}
	switch b.kind {
	case Time:
		return NewInterval(Period{Micros: a.n - b.n}), nil
	case Date:
		if isInfinite(b.n) {
			return NewTimestamp(b.n), nil
		}
		return checkedTimestamp(b.n*microsPerDay+a.n, Timestamp)
	}
	by := b.Period().Micros % microsPerDay
	if o == Sub {
		by = -by
	}
	_, us := splitTimestamp(a.n + by)
	return NewTime(us), nil
}

// convertTime converts a time of day to an interval, or a timestamp or interval to a time of day. An infinite timestamp
// gives null.
func convertTime(v Value, k Kind) (Value, error) {
	us := v.n
	switch {
	case v.kind == Time && k == Interval:
		return NewInterval(Period{Micros: us}), nil
	case v.Infinite():
		return Value{}, nil
	case k == Time && (v.kind == Interval || v.kind == Timestamp || v.kind == TimestampTZ):
		_, us = splitTimestamp(us)
		return NewTime(us), nil
	}
	return Value{}, sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %v to %v", v.kind, k)
}

// extractFromTime implements EXTRACT of the named field from a time of day, given in microseconds since midnight.
func extractFromTime(name string, us int64) (Value, error) {
	switch f := fieldName(name); f {
	case "hour", "minute", "second", "millisecond", "microsecond", "epoch":
		return extractFromPeriod(f, Period{Micros: us})
	}
	return Value{}, errUnit(name, Time)
}

// extractFromInfinity returns null for cyclic fields, such as the month. Others would be infinite, which a numeric
// cannot be: they are an error.
func extractFromInfinity(name string, k Kind) (Value, error) {
	switch fieldName(name) {
	case "microsecond", "millisecond", "second", "minute", "hour", "day", "month", "quarter", "week", "dow", "isodow", "doy",
		"timezone", "timezone_hour", "timezone_minute":
		return Value{}, nil
	case "year", "decade", "century", "millennium", "julian", "isoyear", "epoch":
		return Value{}, sqlstate.New(sqlstate.FeatureNotSupported, "the %s of an infinite date is not supported", name)
	}
	return Value{}, errUnit(name, k)
}
