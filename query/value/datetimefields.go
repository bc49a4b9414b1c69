package value

import (
	"cmp"
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/types/timezone"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A dateField is a set of fields of a date and time.
type dateField uint16

const (
	yearField dateField = 1 << iota
	monthField
	dayField
	hourField
	minuteField
	secondField
	zoneField
	dayOfYearField
	weekdayField
	meridiemField
	eraField
	daylightField // the word DST after a zone
	epochField

	wholeDate = yearField | monthField | dayField
	wholeTime = hourField | minuteField | secondField
)

// errDateRange reports numbers that are not a valid date or time, and errOffsetRange an offset of more than 15 hours.
var errDateRange, errOffsetRange = errors.New("date"), errors.New("offset")

// A dateTimeFields collects the fields of a date and time from the tokens of a text. Which field a number is depends on
// the fields before it, as in PostgreSQL (DecodeDateTime, DecodeTimeOnly).
type dateTimeFields struct {
	order    DateOrder
	timeOnly bool // the text is a time of day, so a number is never a date
	err      error
	has      dateField
	label    dateField // of the next number

	year, month, day, dayOfYear int
	hour, minute                int
	micros                      int64 // since the start of the minute
	namedMonth, shortYear       bool  // the month is a word; the year has at most two digits
	julian, bc, pm              bool
	zone                        *time.Location // nil: the zone is east
	east                        int64          // in microseconds
	abbreviated                 bool           // the zone is a word such as EST
}

// fail records the first error.
//
//go:noinline
func (m *dateTimeFields) fail(err error) { m.err = cmp.Or(m.err, err) }

// set records that some fields were read. A field that was read before is an error.
func (m *dateTimeFields) set(fields dateField) {
	if m.has&fields != 0 {
		m.fail(errSyntax)
	}
	m.has |= fields
}

// integer returns the value of some digits, which must fit in 32 bits. It is 0 for an empty text.
func (m *dateTimeFields) integer(digits string) int {
	n, err := strconv.ParseInt("0"+digits, 10, 32)
	if !allDigits(digits) {
		m.fail(errSyntax)
	} else if err != nil {
		m.fail(errDateRange)
	}
	return int(n)
}

// fraction returns the value of the digits after a decimal point.
func (m *dateTimeFields) fraction(digits string) float64 {
	if !allDigits(digits) {
		m.fail(errSyntax)
	}
	f, _ := strconv.ParseFloat("0."+digits+"0", 64)
	return f
}

// setSeconds sets the seconds from their digits before and after the point.
func (m *dateTimeFields) setSeconds(whole, fraction string) {
	m.micros = int64(m.integer(whole))*microsPerSecond + int64(math.RoundToEven(m.fraction(fraction)*microsPerSecond))
}

// read reads a date or time in any spelling that PostgreSQL accepts.
func (m *dateTimeFields) read(text string) {
	tokens, ok := tokenizeDateTime(text)
	if !ok {
		m.fail(errSyntax)
	}
	for i, t := range tokens {
		dated := i == 0 && len(tokens) > 1 && (tokens[len(tokens)-1].kind == dateToken || tokens[1].kind == clockToken)
		switch {
		case m.timeOnly && dated && t.kind == dateToken:
			m.readDate(t.text)
		case t.kind == dateToken:
			m.readSeparated(t.text)
		case t.kind == clockToken:
			m.takeTimeLabel()
			m.readClock(t.text)
		case t.kind == offsetToken:
			m.readOffset(t.text)
		case t.kind == wordToken:
			m.readWord(t.text)
			if t.text == "t" && (i+1 == len(tokens) || tokens[i+1].kind > clockToken || !m.timeOnly && m.has&wholeDate != wholeDate) {
				m.fail(errSyntax)
			}
		case m.label != 0:
			m.readLabeled(t.text)
		default:
			m.readNumber(t.text)
		}
	}
}

// takeTimeLabel consumes the T before a time of day. Any other label is an error.
func (m *dateTimeFields) takeTimeLabel() {
	if m.label != 0 && m.label != wholeTime {
		m.fail(errSyntax)
	}
	m.label = 0
}

// readClock reads a time of day: 04:05, 04:05:06.789, or minutes and seconds as in 05:06.789.
func (m *dateTimeFields) readClock(text string) {
	whole, fraction, point := strings.Cut(text, ".")
	parts := strings.Split(whole, ":")
	switch {
	case len(parts) == 2 && point:
		parts = []string{"0", parts[0], parts[1]}
	case len(parts) == 2:
		parts = append(parts, "0")
	case len(parts) != 3:
		m.fail(errSyntax)
		return
	}
	m.hour, m.minute = m.integer(parts[0]), m.integer(parts[1])
	if m.setSeconds(parts[2], fraction); m.clockOverflows() {
		m.fail(errDateRange)
	}
	m.set(wholeTime)
}

// clock returns the microseconds since midnight.
func (m *dateTimeFields) clock() int64 {
	return (int64(m.hour)*60+int64(m.minute))*60*microsPerSecond + m.micros
}

// clockOverflows reports whether the time of day is invalid. 24:00 and a leap second are valid.
func (m *dateTimeFields) clockOverflows() bool {
	return m.hour > 24 || m.minute > 59 || m.micros >= 61*microsPerSecond || m.clock() > microsPerDay
}

// readOffset reads a numeric time zone: +5, +0530, +05:30 or +05:30:15.
func (m *dateTimeFields) readOffset(text string) {
	if text == "" || text[0] != '+' && text[0] != '-' {
		m.fail(errSyntax)
		return
	}
	numbers := text[:len(text)-len(strings.TrimLeft(text[1:], digitSet+":"))]
	parts := strings.Split(numbers[1:], ":")
	var n [3]int64
	for i := range min(len(parts), len(n)) {
		n[i], _ = strconv.ParseInt("0"+parts[i], 10, 32) // the largest integer if it is out of range
	}
	if len(parts) == 1 && numbers == text && len(text) > len("+hh") {
		n[0], n[1] = n[0]/100, n[0]%100
	}
	if n[0] > 15 || n[1] > 59 || n[2] > 59 {
		m.fail(errOffsetRange)
	} else if numbers != text || len(parts) > len(n) {
		m.fail(errSyntax)
	}
	if m.east = ((n[0]*60+n[1])*60 + n[2]) * microsPerSecond; text[0] == '-' {
		m.east = -m.east
	}
	m.set(zoneField)
}

// readWord reads one of dateWords, or the name of a zone.
func (m *dateTimeFields) readWord(text string) {
	w, known := dateWords[text]
	switch {
	case !known:
		if m.zone, m.abbreviated = timezone.Find(text), timezone.IsAbbreviation(text); m.zone == nil {
			m.fail(errSyntax)
		}
		w.field = zoneField
	case m.timeOnly && w.field&(monthField|weekdayField|epochField) != 0:
		m.fail(errSyntax)
	case w.label != 0:
		m.label = w.label
	case w.field == monthField:
		if m.has&(monthField|dayField) == monthField && !m.namedMonth && m.month >= 1 && m.month <= 31 { // that number is the day
			m.day, w.field = m.month, dayField
		}
		m.month, m.namedMonth = w.value, true
	case w.field == meridiemField:
		m.pm = w.value != 0
	case w.field == eraField:
		m.bc = w.value != 0
	}
	m.set(w.field)
}

// readSeparated reads a token with separators: a date, a zone such as Europe/Berlin, or a number that an offset such as -08
// follows.
func (m *dateTimeFields) readSeparated(text string) {
	number, _, _ := strings.Cut(text, "-")
	switch {
	case m.label == wholeDate:
		m.readLabeled(number)
		m.readOffset(text[len(number):])
	case m.label == 0 && !m.timeOnly && m.has&(monthField|dayField) != monthField|dayField:
		m.readDate(text)
	case m.label != 0 || isDigit(text[0]):
		m.takeTimeLabel()
		m.readOffset(text[len(number):])
		m.readConcatenated(number, m.timeOnly)
	default:
		if m.zone = timezone.Find(text); m.zone == nil {
			m.fail(sqlstate.New(sqlstate.InvalidParameterValue, "time zone %q not recognized", text))
		}
		m.set(zoneField)
	}
}

// readDate reads a date with separators, such as 2001-02-03, 3/Feb/01 or 1999.008.
func (m *dateTimeFields) readDate(text string) {
	var numbers []string
	named := false
	for text != "" { // names first, as they determine the meaning of the numbers
		text = strings.TrimLeft(text, "+-/_.:")
		rest := strings.TrimLeft(text, digitSet)
		if rest != text {
			numbers = append(numbers, text[:len(text)-len(rest)])
		} else {
			rest = strings.TrimLeft(text, letterSet)
			w := dateWords[text[:len(text)-len(rest)]]
			if m.month, named = w.value, true; w.field != monthField {
				m.fail(errSyntax)
			}
			m.set(monthField)
		}
		text = rest[min(1, len(rest)):]
	}
	for _, digits := range numbers {
		m.readDateField(digits, named)
	}
	if m.has&^(dayOfYearField|zoneField) != wholeDate {
		m.fail(errSyntax)
	}
}

// readLabeled reads the number after a label, as in Y2001, J2451187.5 or T040506.
func (m *dateTimeFields) readLabeled(text string) {
	whole, fraction, point := strings.Cut(text, ".")
	field, n := m.label, m.integer(whole)
	if m.label = 0; field == monthField && m.has&(monthField|hourField) == monthField|hourField {
		field = minuteField
	}
	switch field {
	case wholeTime:
		m.readConcatenated(text, true)
		return
	case wholeDate:
		m.year, m.month, m.day = Civil(int64(n) - julian1970)
		if m.julian = true; point {
			m.micros, field = int64(m.fraction(fraction)*microsPerDay), wholeDate|wholeTime
		}
	case secondField:
		m.setSeconds(whole, fraction)
	default:
		*map[dateField]*int{yearField: &m.year, monthField: &m.month, dayField: &m.day, hourField: &m.hour, minuteField: &m.minute}[field] = n
		if point {
			m.fail(errSyntax)
		}
	}
	m.set(field)
}

// readNumber reads a number without a label: one field of a date, a whole date such as 19990108 or 1999.008, or a time
// such as 040506.
func (m *dateTimeFields) readNumber(text string) {
	whole, _, point := strings.Cut(text, ".")
	switch {
	case m.timeOnly:
		m.readConcatenated(text, true)
	case point && m.has&wholeDate == 0:
		m.readDate(text)
	case point && len(whole) > 2, len(text) >= 6 && (m.has&wholeDate == 0 || m.has&wholeTime == 0):
		m.readConcatenated(text, false)
	default:
		m.readDateField(whole, m.namedMonth)
	}
}

// readConcatenated reads yymmdd with any number of digits for the year, or after the date hhmm or hhmmss, perhaps with a
// fraction. isTime excludes the date.
func (m *dateTimeFields) readConcatenated(text string, isTime bool) {
	whole, fraction, point := strings.Cut(text, ".")
	switch n := len(whole); {
	case !isTime && !point && m.has&wholeDate != wholeDate && n >= 6:
		m.year, m.month, m.day, m.shortYear = m.integer(whole[:n-4]), m.integer(whole[n-4:n-2]), m.integer(whole[n-2:]), n == 6
		m.set(wholeDate)
	case n == 4 || n == 6:
		m.hour, m.minute = m.integer(whole[:2]), m.integer(whole[2:4])
		m.setSeconds(whole[4:], fraction)
		m.set(wholeTime)
	default:
		m.fail(errSyntax)
	}
}

// readDateField reads a number as the year, month, day or day of the year, by the fields so far and the date order. named
// says that the month is a word.
func (m *dateTimeFields) readDateField(digits string, named bool) {
	n, long := m.integer(digits), len(digits) > 2
	switch has, yearFirst := m.has&wholeDate, long || m.order == YearMonthDay; {
	case has == yearField && len(digits) == 3 && n >= 1 && n <= 366:
		m.dayOfYear = n
		m.set(dayOfYearField | monthField | dayField)
	case has == 0 && yearFirst, has == monthField && named && yearFirst, has == monthField|dayField:
		m.year, m.shortYear = n, !long
		m.set(yearField)
	case has == yearField|monthField && named && long && m.shortYear: // the number that was read as the year is the day
		m.day, m.year, m.shortYear = m.year, n, false
		m.set(dayField)
	case has == 0 && m.order == DayMonthYear, has == monthField, has == yearField|monthField:
		m.day = n
		m.set(dayField)
	case has == 0, has == yearField, has == dayField:
		m.month = n
		m.set(monthField)
	case has == wholeDate:
		m.readConcatenated(digits, true)
	default:
		m.fail(errSyntax)
	}
}

// dayNumber returns the date in days since 1970, and checks those of its fields that were read. A year of two digits is from
// 1970 to 2069.
func (m *dateTimeFields) dayNumber() int64 {
	year := m.year
	switch {
	case m.julian || m.has&yearField == 0:
	case year == 0 && (m.bc || !m.shortYear):
		m.fail(errDateRange)
	case m.bc:
		year = 1 - year
	case m.shortYear && year < 70:
		year += 2000
	case m.shortYear:
		year += 1900
	}
	if m.has&dayOfYearField != 0 {
		return daysSinceEpoch(year, 1, m.dayOfYear)
	}
	day, exists := existingDay(year, m.month, m.day)
	if m.has&wholeDate == wholeDate && !exists || m.has&monthField != 0 && (m.month < 1 || m.month > 12) || m.has&dayField != 0 && (m.day < 1 || m.day > 31) {
		m.fail(errDateRange)
	}
	return day
}

// result returns the date and time of the fields, or the first error.
func (m *dateTimeFields) result() (parsedDateTime, error) {
	day := m.dayNumber()
	if m.has&meridiemField != 0 {
		if m.hour > 12 {
			m.fail(errDateRange)
		}
		if m.hour %= 12; m.pm {
			m.hour += 12
		}
	}
	switch {
	case m.has&epochField != 0:
		return parsedDateTime{zoned: true}, m.err
	case m.timeOnly && m.clockOverflows():
		m.fail(errDateRange)
	case m.timeOnly && m.has&wholeTime != wholeTime, !m.timeOnly && m.has&wholeDate != wholeDate:
		m.fail(errSyntax)
	case m.timeOnly && m.zone != nil && !m.abbreviated && m.has&wholeDate != wholeDate && !timezone.IsFixed(m.zone): // its offset is unknown
		m.fail(errSyntax)
	}
	if m.has&daylightField != 0 {
		if m.east += 3600 * microsPerSecond; m.has&zoneField == 0 || m.zone != nil && !(m.abbreviated && timezone.IsFixed(m.zone)) {
			m.fail(errSyntax)
		}
	}
	return parsedDateTime{day: day, us: m.clock(), zoned: m.has&zoneField != 0, zone: m.zone, east: m.east}, m.err
}
