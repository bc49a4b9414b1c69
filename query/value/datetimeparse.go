package value

import (
	"errors"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/types/timezone"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A DateOrder is the order of day, month and year in an ambiguous date: one that has no month name and does not begin
// with four digits.
type DateOrder byte

// The orders. The setting DateStyle chooses one.
const (
	MonthDayYear DateOrder = iota
	DayMonthYear
	YearMonthDay
)

// A Locale has the settings of a session on which the text of a date, timestamp or interval depends.
type Locale struct {
	// Zone is the time zone of texts that name none, and of the output. nil is UTC.
	Zone *time.Location
	// Order and Style are those of DateStyle.
	Order DateOrder
	Style DateStyle
	// Intervals is IntervalStyle. StandardInterval also changes how they are read.
	Intervals IntervalStyle
	// Now is the time that now, today, tomorrow and yesterday refer to, in microseconds since 1970. 0: the system clock.
	Now int64
}

// A parsedDateTime is a parsed date and time, before its time zone is applied.
type parsedDateTime struct {
	day, us int64
	// zoned says that the text names a time zone. Its offset is that of zone, unless that is nil, plus east microseconds.
	zoned bool
	zone  *time.Location
	east  int64
}

// parseDateTime parses a date that can have a time and a time zone.
func parseDateTime(text string, order DateOrder) (parsedDateTime, error) {
	if m, ok := parseISODateTime(text); ok {
		return m, nil
	}
	fields := dateTimeFields{order: order}
	fields.read(text)
	return fields.result()
}

// parseISODateTime is the fast path of parseDateTime for what nearly all texts are: 2001-02-03, perhaps with 04:05:06.789012 and
// then Z, +07 or +07:30. It returns false for all others.
func parseISODateTime(text string) (m parsedDateTime, ok bool) {
	n, rest, ok := cutNumbers(text, "0000-00-00")
	if !ok || n[0] == 0 {
		return m, false
	}
	if m.day, ok = existingDay(n[0], n[1], n[2]); !ok || rest == "" || rest[0] != ' ' && rest[0] != 'T' {
		return m, ok && rest == ""
	}
	if m.us, rest, ok = cutISOClock(rest[1:]); !ok {
		return m, false
	}
	if m.zoned = rest != ""; rest == "" || rest == "Z" {
		return m, true
	}
	sign := int64(1 - strings.IndexByte("+ -", rest[0])) // 1 or -1 if it is a sign
	n, rest, ok = cutNumbers(rest[1:], "00:00"[:max(min(len(rest)-1, 5), 2)])
	m.east = sign * int64(n[0]*60+n[1]) * 60 * microsPerSecond
	return m, ok && rest == "" && sign*sign == 1 && n[0] <= 15 && n[1] <= 59
}

// cutISOClock removes a time such as 04:05:06.789012 from the start of a text, and returns it in microseconds since midnight.
func cutISOClock(text string) (us int64, rest string, ok bool) {
	n, rest, ok := cutNumbers(text, "00:00:00")
	us = int64((n[0]*60+n[1])*60+n[2]) * microsPerSecond
	if len(rest) > 1 && rest[0] == '.' && isDigit(rest[1]) {
		rest = rest[1:]
		for unit := int64(microsPerSecond / 10); unit > 0 && rest != "" && isDigit(rest[0]); unit /= 10 {
			us, rest = us+unit*int64(rest[0]-'0'), rest[1:]
		}
	}
	return us, rest, ok && n[0] < 24 && n[1] < 60 && n[2] < 60
}

// cutNumbers removes up to three numbers from the start of a text. In the layout, 0 stands for a digit, and any other
// character for itself.
func cutNumbers(text, layout string) (numbers [3]int, rest string, ok bool) {
	if len(text) < len(layout) {
		return numbers, "", false
	}
	at := 0
	for i := range len(layout) {
		switch c := text[i]; {
		case layout[i] == '0' && isDigit(c):
			numbers[at] = numbers[at]*10 + int(c-'0')
		case layout[i] == c:
			at++
		default:
			return numbers, "", false
		}
	}
	return numbers, text[len(layout):], true
}

// dateTimeError converts an error of parseDateTime to the SQL error for a text and the name of a type.
func dateTimeError(err error, text, typeName string) error {
	switch {
	case errors.Is(err, errSyntax):
		return sqlstate.New(sqlstate.InvalidDatetime, "invalid input syntax for type %s: %q", typeName, text)
	case errors.Is(err, errOffsetRange):
		return sqlstate.New(sqlstate.InvalidZone, "time zone displacement out of range: %q", text)
	case errors.Is(err, errDateRange) && DependsOnOrder(text):
		return sqlstate.New(sqlstate.DatetimeOutOfRange, "date/time field value out of range: %q", text).
			With("", "Perhaps you need a different \"datestyle\" setting.")
	case errors.Is(err, errDateRange):
		return sqlstate.New(sqlstate.DatetimeOutOfRange, "date/time field value out of range: %q", text)
	}
	return err
}

// parseDate parses a date in the locale's field order, an infinity, or a word such as today. It drops a time of day.
func parseDate(text string, in Locale) (Value, error) {
	if n, ok := parseInfinity(text); ok {
		return NewDate(n), nil
	}
	m, err := parseDateTime(resolveClockWord(text, in), in.Order)
	if err != nil {
		return Value{}, dateTimeError(err, text, Date.String())
	}
	return checkedDate(m.day)
}

// parseTimestamp parses a timestamp. A time zone in the text has an effect only on a TimestampTZ. Without one, that is a time of
// the session's zone.
func parseTimestamp(text string, k Kind, in Locale) (Value, error) {
	if n, ok := parseInfinity(text); ok {
		return NewInt(k, n), nil
	}
	m, err := parseDateTime(resolveClockWord(text, in), in.Order)
	if err != nil {
		return Value{}, dateTimeError(err, text, k.String())
	}
	if k == Timestamp {
		return timestampAt(m.day, m.us, k)
	}
	if !m.zoned {
		m.zone = in.Zone
	}
	if m.zone != nil {
		m.east += timezone.OffsetOfLocal(m.zone, m.day*86_400+m.us/microsPerSecond) * microsPerSecond
	}
	return timestampAt(m.day, m.us-m.east, k)
}

// DependsOnOrder reports whether the DateOrder affects which date a text means, or whether it is valid.
func DependsOnOrder(text string) bool {
	if _, ok := parseISODateTime(text); ok {
		return false
	}
	first, err := parseDateTime(text, MonthDayYear)
	for _, o := range []DateOrder{DayMonthYear, YearMonthDay} {
		if m, other := parseDateTime(text, o); err == nil && m.day != first.day || sqlstate.Of(err) != sqlstate.Of(other) || errors.Is(err, errSyntax) != errors.Is(other, errSyntax) {
			return true
		}
	}
	return false
}
