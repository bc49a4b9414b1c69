package value

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/timezone"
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

// monthNames are the months by the names that PostgreSQL reads.
var monthNames = map[string]int{
	"jan": 1, "january": 1, "feb": 2, "february": 2, "mar": 3, "march": 3, "apr": 4, "april": 4, "may": 5, "jun": 6, "june": 6,
	"jul": 7, "july": 7, "aug": 8, "august": 8, "sep": 9, "sept": 9, "september": 9, "oct": 10, "october": 10, "nov": 11, "november": 11,
	"dec": 12, "december": 12,
}

func isMonth(word string) bool { return monthNames[word] > 0 }

// ignoredWords are words in a date that are ignored: days of the week, "at" and "on".
var ignoredWords = strings.Fields("at on sun sunday mon monday tue tues tuesday wed weds wednesday thu thur thurs thursday fri friday sat saturday")

// A dateField is a set of fields of a date.
type dateField byte

const (
	yearField dateField = 1 << iota
	monthField
	dayField
	wholeDate = yearField | monthField | dayField
)

// A dateTimeFields collects the fields of a date and time from the tokens of a text. Which field a number is depends on
// the fields before it, as in PostgreSQL.
type dateTimeFields struct {
	order            DateOrder
	has              dateField
	year, month, day int
	namedMonth       bool
	shortYear        bool // of two digits
	bc               bool
	dayOfYear        int
	julian           int // day number, 0 if there is none
	us               int64
	timed            bool
	noon             meridiem
	zone             *time.Location
	zoned            bool
}

// readDateTime reads a date in any spelling that PostgreSQL accepts, perhaps with a time and a time zone.
func readDateTime(text string, order DateOrder) (*dateTimeFields, error) {
	m := &dateTimeFields{order: order}
	tokens, ok := tokenizeDateTime(text)
	if !ok || len(tokens) == 0 {
		return nil, errSyntax
	}
	for _, t := range tokens {
		var err error
		switch t.kind {
		case numberToken:
			err = m.readNumber(t.text)
		case dateToken:
			err = m.readDate(t.text)
		case clockToken:
			err = m.readClock(t.text)
		case offsetToken:
			err = m.readOffset(t.text)
		case wordToken:
			err = m.readWord(t.text)
		}
		if err != nil {
			return nil, err
		}
	}
	return m, nil
}

// readClock reads a time of day, such as 04:05:06.789.
func (m *dateTimeFields) readClock(text string) error {
	if m.timed {
		return errSyntax
	}
	us, err := parseTime(" " + text)
	m.us, m.timed = us, true
	return err
}

// readOffset reads a numeric time zone, such as +05:30.
func (m *dateTimeFields) readOffset(text string) error {
	_, east, err := cutZone(text)
	if m.zoned || !m.timed && m.has == 0 {
		return errSyntax
	}
	m.zone, m.zoned = time.FixedZone("", int(east/microsPerSecond)), true
	return err
}

// readWord reads a month name, an era, AM or PM, a Julian day, a time after T, an ignored word or a zone name.
func (m *dateTimeFields) readWord(text string) error {
	switch {
	case monthNames[text] > 0:
		return m.setMonthName(monthNames[text])
	case slices.Contains(ignoredWords, text) || text == "t" && m.has == wholeDate:
	case text == "ad" || text == "bc":
		m.bc = text == "bc"
	case text == "am" || text == "pm":
		m.noon = meridiem(strings.ToUpper(text))
	case text[0] == 'j' && allDigits(text[1:]) && len(text) > 1:
		m.julian, _ = strconv.Atoi(text[1:])
		m.has = wholeDate
	case text[0] == 't' && m.has == wholeDate && len(text) > 1 && isDigit(text[1]): // T040506
		return m.readConcatenatedTime(text[1:])
	default:
		return m.setZone(text)
	}
	return nil
}

// setZone looks up a time zone by its name and sets it. It returns errSyntax for an unknown name, or for a second zone.
func (m *dateTimeFields) setZone(name string) error {
	if m.zone = timezone.Find(name); m.zone == nil || m.zoned {
		return errSyntax
	}
	m.zoned = true
	return nil
}

// setMonthName sets the month from its name. A number that was taken for the month becomes the day.
func (m *dateTimeFields) setMonthName(month int) error {
	if m.namedMonth {
		return errSyntax
	}
	if m.has&monthField != 0 { // the number that was read as the month is the day
		if m.has&dayField != 0 {
			return errSyntax
		}
		m.day, m.has = m.month, m.has|dayField
	}
	m.month, m.namedMonth, m.has = month, true, m.has|monthField
	return nil
}

// readDate reads a token with separators: a date such as 2001-02-03, or a time zone such as Europe/Berlin. A date may end
// with a time, as in 2001-02-03t040506.
func (m *dateTimeFields) readDate(text string) error {
	if m.has == wholeDate || isLetter(text[0]) && strings.Contains(text, "/") && !isMonth(text[:strings.IndexByte(text, '/')]) {
		return m.setZone(text)
	}
	parts := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune("-/._", r) })
	var attachedTime string
	if i := len(parts) - 1; i == 2 { // the time may follow the day or year: 2001-02-03t040506
		if day, clock, found := strings.Cut(parts[i], "t"); found && allDigits(day) && allDigits(clock) && clock != "" {
			parts[i], attachedTime = day, clock
		}
	}
	for _, p := range parts { // names first, as they determine the meaning of the numbers
		if isMonth(p) {
			if err := m.setMonthName(monthNames[p]); err != nil {
				return err
			}
		}
	}
	for _, p := range parts {
		if isMonth(p) {
			continue
		}
		if !allDigits(p) {
			return errSyntax
		}
		if err := m.assignDateField(p); err != nil {
			return err
		}
	}
	if m.dayOfYear == 0 && m.has != wholeDate {
		return errSyntax
	}
	if attachedTime != "" {
		return m.readConcatenatedTime(attachedTime)
	}
	return nil
}

// readNumber reads a numeric token: one field of a date, a whole date such as 19990108 or 1999.008, or after the date
// a time such as 040506.
func (m *dateTimeFields) readNumber(text string) error {
	whole, fraction, point := strings.Cut(text, ".")
	switch {
	case point && m.has == wholeDate && !m.timed:
		return m.readConcatenatedTime(text)
	case point && m.has == 0 && len(whole) >= 4 && len(fraction) == 3: // 1999.008
		if err := m.assignDateField(whole); err != nil {
			return err
		}
		return m.assignDateField(fraction)
	case point:
		return m.readDate(text)
	case m.has == 0 && (len(whole) == 8 || len(whole) == 6):
		n := len(whole) - 4
		m.year, m.shortYear = atoi(whole[:n]), n == 2
		m.month, m.day, m.has = atoi(whole[n:n+2]), atoi(whole[n+2:]), wholeDate
		return nil
	case m.has == wholeDate && !m.timed && (len(whole) == 4 || len(whole) == 6):
		return m.readConcatenatedTime(whole)
	}
	return m.assignDateField(whole)
}

func atoi(digits string) int {
	n, _ := strconv.Atoi(digits) // callers have checked the digits, and a large number is out of range
	return n
}

// readConcatenatedTime reads hhmm or hhmmss, perhaps with a fraction.
func (m *dateTimeFields) readConcatenatedTime(text string) error {
	whole, fraction, _ := strings.Cut(text, ".")
	if len(whole) != 4 && len(whole) != 6 || m.timed {
		return errSyntax
	}
	return m.readClock(whole[:2] + ":" + whole[2:4] + ":0" + whole[4:] + "." + fraction + "0")
}

// assignDateField stores a number as the year, month, day or day of the year, by the fields so far and the date order.
func (m *dateTimeFields) assignDateField(digits string) error {
	n := atoi(digits)
	long := len(digits) > 2
	setYear := func() { m.year, m.shortYear, m.has = n, !long, m.has|yearField }
	setMonth := func() { m.month, m.has = n, m.has|monthField }
	setDay := func() { m.day, m.has = n, m.has|dayField }
	switch {
	case m.has == yearField && len(digits) == 3:
		if n < 1 || n > 366 {
			return errDateRange
		}
		m.dayOfYear, m.has = n, wholeDate
	case m.has == 0 && (long || m.order == YearMonthDay):
		setYear()
	case m.has == 0 && m.order == DayMonthYear:
		setDay()
	case m.has == 0, m.has == yearField, m.has == dayField:
		setMonth()
	case m.has == monthField && m.namedMonth && (long || m.order == YearMonthDay):
		setYear()
	case m.has == monthField:
		setDay()
	case m.has == yearField|monthField && m.namedMonth && long && m.shortYear: // the number that was read as the year is the day
		m.day, m.has = m.year, wholeDate
		setYear()
	case m.has == yearField|monthField:
		setDay()
	case m.has == monthField|dayField:
		setYear()
	default:
		return errSyntax
	}
	return nil
}

// errDateRange reports numbers that are not a valid date.
var errDateRange = sqlstate.New(sqlstate.DatetimeOutOfRange, "date/time field value out of range")

// dayNumber returns the date in days since 1970. A year of two digits is from 1970 to 2069. It returns errSyntax if a field
// is missing, and errDateRange if the date does not exist or is BC.
func (m *dateTimeFields) dayNumber() (int64, error) {
	switch {
	case m.julian > 0:
		return int64(m.julian) - julian1970, nil
	case m.has != wholeDate:
		return 0, errSyntax
	}
	year := m.year
	switch {
	case m.bc || year == 0 && !m.shortYear || year > 9999:
		return 0, errDateRange
	case m.shortYear && year < 70:
		year += 2000
	case m.shortYear:
		year += 1900
	}
	if m.dayOfYear > 0 {
		return daysSinceEpoch(year, 1, 1) + int64(m.dayOfYear) - 1, nil
	}
	day := daysSinceEpoch(year, m.month, m.day)
	if y, month, d := Civil(day); y != year || month != m.month || d != m.day || m.month == 0 {
		return 0, errDateRange
	}
	return day, nil
}

// timeOfDay returns the time in microseconds since midnight.
func (m *dateTimeFields) timeOfDay() (int64, error) {
	if m.noon == "" {
		return m.us, nil
	}
	const hour = 3600 * microsPerSecond
	h, err := m.noon.to24Hours(uint64(m.us/hour), "")
	return int64(h)*hour + m.us%hour, err
}
