package value

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The range of dates, in days since 1970.
var (
	firstDay = daysSinceEpoch(1, 1, 1)
	lastDay  = daysSinceEpoch(9999, 12, 31)
)

// daysSinceEpoch returns the number of days from 1970-01-01 to a date. A day or month beyond the last one
// continues in the next month or year.
func daysSinceEpoch(year, month, day int) int64 {
	s := time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Unix()
	return s / 86_400 // s is a multiple of a day
}

// Civil returns the year, month and day of a date, which is given in days since 1970.
func Civil(day int64) (year, month, dayOfMonth int) {
	y, m, d := time.Unix(day*86_400, 0).UTC().Date()
	return y, int(m), d
}

// checkedDate returns the date of a day since 1970, which may be infinite, or an error if it is out of range.
func checkedDate(day int64) (Value, error) {
	if isInfinite(day) {
		return NewDate(day), nil
	}
	if day < firstDay || day > lastDay {
		return Value{}, sqlstate.New(sqlstate.DatetimeOutOfRange, "date out of range")
	}
	return NewDate(day), nil
}

// checkedTimestamp returns a timestamp of kind Timestamp or TimestampTZ, or an error if it is out of range.
func checkedTimestamp(us int64, k Kind) (Value, error) {
	if isInfinite(us) {
		return NewInt(k, us), nil
	}
	if us < firstDay*microsPerDay || us >= (lastDay+1)*microsPerDay {
		return Value{}, sqlstate.New(sqlstate.DatetimeOutOfRange, "timestamp out of range")
	}
	return NewInt(k, us), nil
}

// parseDay parses a date of ISO 8601, or "epoch". It returns the days since 1970, and the text after the date. It returns
// errSyntax for other formats, and a range error for a day that does not exist or is BC.
func parseDay(text string) (day int64, rest string, err error) {
	switch word := strings.ToLower(text); {
	case word == "epoch":
		return 0, "", nil
	case strings.HasSuffix(word, " bc"):
		return 0, "", sqlstate.New(sqlstate.DatetimeOutOfRange, "date out of range: %q", text)
	}
	i := strings.IndexAny(text, " T")
	if i < 0 {
		i = len(text)
	}
	parts := strings.Split(text[:i], "-")
	if len(parts) == 1 && i == len("20001231") {
		parts = []string{text[:4], text[4:6], text[6:8]}
	}
	if len(parts) == 3 && len(parts[0]) > 4 && allDigits(parts[0]) {
		return 0, "", sqlstate.New(sqlstate.DatetimeOutOfRange, "date out of range: %q", text)
	}
	if len(parts) != 3 || len(parts[0]) != 4 || len(parts[1])|len(parts[2]) > 3 || !allDigits(strings.Join(parts, "")) {
		return 0, "", errSyntax
	}
	var n [3]int
	for i := range parts {
		if n[i], err = strconv.Atoi(parts[i]); err != nil {
			return 0, "", errSyntax
		}
	}
	day = daysSinceEpoch(n[0], n[1], n[2])
	if y, m, d := Civil(day); y != n[0] || m != n[1] || d != n[2] || day < firstDay {
		return 0, "", sqlstate.New(sqlstate.DatetimeOutOfRange, "date/time field value out of range: %q", text)
	}
	return day, text[i:], nil
}

// cutZone removes the time zone from the end of a time: Z, UTC, GMT, or an offset as +hh, +hh:mm or +hhmm.
// east is the offset in microseconds.
func cutZone(text string) (rest string, east int64, err error) {
	for _, name := range []string{"Z", "UTC", "GMT"} {
		if rest, found := strings.CutSuffix(strings.ToUpper(text), name); found {
			return strings.TrimRight(rest, " "), 0, nil
		}
	}
	i := strings.LastIndexAny(text, "+-")
	if i < 0 {
		return text, 0, nil
	}
	hours, minutes, colon := strings.Cut(text[i+1:], ":")
	if !colon && len(hours) > 2 {
		hours, minutes = hours[:len(hours)-2], hours[len(hours)-2:]
	}
	h, err1 := strconv.ParseUint(hours, 10, 8)
	m, err2 := strconv.ParseUint("0"+minutes, 10, 8)
	if err1 != nil || err2 != nil {
		return "", 0, errSyntax
	}
	if h > 15 || m > 59 {
		return "", 0, sqlstate.New(sqlstate.InvalidZone, "time zone displacement out of range: %q", text)
	}
	east = int64(h*60+m) * 60 * microsPerSecond
	if text[i] == '-' {
		east = -east
	}
	return strings.TrimRight(text[:i], " "), east, nil
}

// parseTime parses what follows a date: a space or T, and a time. The text is empty if only a time zone
// followed the date. It returns the microseconds since midnight.
func parseTime(text string) (micros int64, err error) {
	if text == "" {
		return 0, nil
	}
	clock, noon, err := cutMeridiem(strings.TrimSpace(text[1:]))
	if err != nil {
		return 0, err
	}
	parts := strings.Split(clock, ":")
	if whole, _, _ := strings.Cut(clock, "."); len(parts) == 1 && allDigits(whole) && (len(clock) == 4 && whole == clock || len(whole) == 6) { // hhmm and hhmmss
		parts = []string{clock[:2], clock[2:4], "0" + clock[4:]}
	}
	if len(parts) == 2 {
		parts = append(parts, "0")
	}
	if len(parts) != 3 {
		return 0, errSyntax
	}
	hours, err := strconv.ParseUint(parts[0], 10, 8)
	minutes, us, ok := minutesAndSeconds(parts[1], parts[2])
	switch {
	case err != nil, !ok && !allDigits(parts[1]+strings.Replace(parts[2], ".", "", 1)):
		return 0, errSyntax
	case !ok, hours > 24, hours == 24 && (minutes != 0 || us != 0):
		return 0, sqlstate.New(sqlstate.DatetimeOutOfRange, "date/time field value out of range: %q", strings.TrimSpace(text))
	}
	if hours, err = noon.to24Hours(hours, clock); err != nil {
		return 0, err
	}
	return (int64(hours)*60+minutes)*60*microsPerSecond + us, nil
}

// A meridiem is AM, PM, or empty for a time of 24 hours.
type meridiem string

// cutMeridiem removes AM or PM from the end of a time.
func cutMeridiem(clock string) (rest string, m meridiem, err error) {
	if n := len(clock) - 2; n > 0 && clock[n+1]|0x20 == 'm' {
		m = meridiem(strings.ToUpper(clock[n:]))
		if m != "AM" && m != "PM" {
			return clock, "", errSyntax
		}
		clock = strings.TrimRight(clock[:n], " ")
	}
	return clock, m, nil
}

// to24Hours converts an hour of the 12-hour clock to the 24-hour clock. clock is the time's text, for errors.
func (m meridiem) to24Hours(h uint64, clock string) (uint64, error) {
	switch {
	case m == "":
		return h, nil
	case h > 12:
		return 0, sqlstate.New(sqlstate.DatetimeOutOfRange, "date/time field value out of range: %q", clock+" "+string(m))
	case m == "PM":
		return h%12 + 12, nil
	}
	return h % 12, nil
}

// appendDateTime appends a date or timestamp in ISO 8601, one with time zone in UTC, or "infinity" or "-infinity".
func (v Value) appendDateTime(b []byte) []byte {
	switch {
	case isInfinite(v.n):
		return appendInfinity(b, v.n)
	case v.kind == Date:
		return appendDate(b, v.n)
	case v.kind == Timestamp:
		return appendTimestamp(b, v.n)
	}
	return append(appendTimestamp(b, v.n), "+00"...)
}

func appendDate(b []byte, day int64) []byte {
	y, m, d := Civil(day)
	return fmt.Appendf(b, "%04d-%02d-%02d", y, m, d)
}

func appendTimestamp(b []byte, us int64) []byte {
	day, rest := splitTimestamp(us)
	return appendClock(append(appendDate(b, day), ' '), uint64(rest))
}

// splitTimestamp returns the day of a timestamp, and the microseconds since its start.
func splitTimestamp(us int64) (day, rest int64) {
	day, rest = us/microsPerDay, us%microsPerDay
	if rest < 0 {
		day, rest = day-1, rest+microsPerDay
	}
	return day, rest
}

// addPeriod adds an interval to a timestamp: first the months, where the day is limited to the length of the new month,
// then the days, then the time. An infinite timestamp stays as it is. A result out of range is an error.
func addPeriod(us int64, p Period, k Kind) (Value, error) {
	if isInfinite(us) {
		return NewInt(k, us), nil
	}
	day, rest := splitTimestamp(us)
	if p.Months != 0 {
		y, m, d := Civil(day)
		total := int64(y)*12 + int64(m-1) + int64(p.Months)
		if total < 12 || total >= 10_000*12 {
			return checkedTimestamp(firstDay*microsPerDay-1, k)
		}
		y, m = int(total/12), int(total%12)+1
		last := int(daysSinceEpoch(y, m+1, 1) - daysSinceEpoch(y, m, 1))
		day = daysSinceEpoch(y, m, min(d, last))
	}
	day += int64(p.Days)
	if day < 2*firstDay || day > 2*lastDay { // the time of the interval may still bring it back into range
		return checkedTimestamp(firstDay*microsPerDay-1, k)
	}
	sum, ok := addInts(day*microsPerDay+rest, p.Micros)
	if !ok {
		return checkedTimestamp(firstDay*microsPerDay-1, k)
	}
	return checkedTimestamp(sum, k)
}

// DateOf returns a date, and false if it does not exist.
func DateOf(year, month, day int64) (Value, bool) {
	if year < 1 || year > 9999 || month < 1 || month > 12 || day < 1 || day > 31 {
		return Value{}, false
	}
	n := daysSinceEpoch(int(year), int(month), int(day))
	_, m, _ := Civil(n)
	return NewDate(n), m == int(month)
}
