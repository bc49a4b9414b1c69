package value

import (
	"cmp"

	"github.com/phantomdb/phantomdb/query/internal/types/numeric"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// parseTimeOfDay parses a time without time zone. A date before it and a time zone after it are only checked.
func parseTimeOfDay(text string, in Locale) (Value, error) {
	if us, rest, ok := cutISOClock(text); ok && rest == "" {
		return NewTime(us), nil
	}
	if word, _ := ClockWord(text); word == "now" {
		text = resolveClockWord(text, in)
	}
	fields := dateTimeFields{order: in.Order, timeOnly: true}
	fields.read(text)
	m, err := fields.result()
	if err != nil {
		return Value{}, dateTimeError(err, text, "time")
	}
	return NewTime(m.us), nil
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
		return timestampAt(b.n, a.n, Timestamp)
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

// extractFromInfinity returns null for cyclic fields, such as the month. Others are infinite like v.
func extractFromInfinity(name string, v Value) (Value, error) {
	switch fieldName(name) {
	case "microsecond", "millisecond", "second", "minute", "hour", "day", "month", "quarter", "week", "dow", "isodow", "doy",
		"timezone", "timezone_hour", "timezone_minute":
		return Value{}, nil
	case "year", "decade", "century", "millennium", "julian", "isoyear", "epoch":
		return NewNumber(numeric.Inf(cmp.Compare(v.n, 0)))
	}
	return Value{}, errUnit(name, v.kind)
}
