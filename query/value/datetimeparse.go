package value

import (
	"errors"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A Locale has the settings of a session on which the meaning of a date's text depends.
type Locale struct {
	// Zone is the time zone of texts that name none. nil is UTC.
	Zone *time.Location
	// Order is that of DateStyle.
	Order DateOrder
}

// A parsedDateTime is a parsed date and time, before its time zone is applied.
type parsedDateTime struct {
	day, us int64
	// zoned says that the text names a time zone: zone, or, if that is nil, one that is some microseconds east of UTC.
	zoned bool
	zone  *time.Location
	east  int64
}

// parseDateTime parses a date that can have a time and a time zone.
func parseDateTime(text string, order DateOrder) (m parsedDateTime, err error) {
	text = strings.TrimSpace(text)
	if m, err = parseISODateTime(text); err == nil || !errors.Is(err, errSyntax) && len(text) > 4 && text[4] == '-' {
		return m, err
	}
	r, err := readDateTime(text, order)
	if err != nil {
		return m, err
	}
	if m.day, err = r.dayNumber(); err == nil {
		m.us, err = r.timeOfDay()
	}
	m.zoned, m.zone = r.zoned, r.zone
	return m, err
}

// parseISODateTime is the fast path of parseDateTime for ISO 8601, which nearly all texts use.
func parseISODateTime(text string) (m parsedDateTime, err error) {
	day, rest, err := parseDay(text)
	if err != nil || rest == "" {
		m.day, m.zoned = day, strings.EqualFold(text, "epoch")
		return m, err
	}
	m.day = day
	before, zone := cutNamedZone(rest)
	if zone == nil {
		if before, m.east, err = cutZone(rest); err != nil {
			return m, err
		}
	}
	m.zone, m.zoned = zone, before != rest
	m.us, err = parseTime(before)
	return m, err
}

// dateTimeError converts an error of parseDateTime to the SQL error for a text and a kind.
func dateTimeError(err error, text string, k Kind) error {
	switch {
	case errors.Is(err, errSyntax):
		return sqlstate.New(sqlstate.InvalidDatetime, "invalid input syntax for type %v: %q", k, text)
	case errors.Is(err, errDateRange):
		return sqlstate.New(sqlstate.DatetimeOutOfRange, "date/time field value out of range: %q", text).
			With("", "Perhaps you need a different \"datestyle\" setting.")
	}
	return err
}

// parseDate parses a date in the locale's field order, an infinity, or a word such as today. It drops a time of day.
func parseDate(text string, in Locale) (Value, error) {
	if n, ok := parseInfinity(text); ok {
		return NewDate(n), nil
	}
	m, err := parseDateTime(resolveClockWord(text, in.Zone), in.Order)
	if err != nil {
		return Value{}, dateTimeError(err, text, Date)
	}
	return checkedDate(m.day)
}

// parseTimestamp parses a timestamp. A time zone in the text has an effect only on a TimestampTZ. Without one, that is a time of
// the session's zone.
func parseTimestamp(text string, k Kind, in Locale) (Value, error) {
	if n, ok := parseInfinity(text); ok {
		return NewInt(k, n), nil
	}
	m, err := parseDateTime(resolveClockWord(text, in.Zone), in.Order)
	if err != nil {
		return Value{}, dateTimeError(err, text, k)
	}
	us := m.day*microsPerDay + m.us
	if !m.zoned {
		m.zone = in.Zone
	}
	switch {
	case k == Timestamp:
	case m.zone != nil:
		us -= offsetOfLocal(m.zone, us)
	default:
		us -= m.east
	}
	return checkedTimestamp(us, k)
}

// DependsOnOrder reports whether the DateOrder affects which date a text means, or whether it is valid.
func DependsOnOrder(text string) bool {
	text = strings.TrimSpace(text)
	if _, err := parseISODateTime(text); err == nil {
		return false
	}
	first, err := parseDateTime(text, MonthDayYear)
	for _, o := range []DateOrder{DayMonthYear, YearMonthDay} {
		if m, other := parseDateTime(text, o); m.day != first.day || (err == nil) != (other == nil) {
			return true
		}
	}
	return false
}
