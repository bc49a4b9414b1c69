package value

import (
	"time"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The ranges. Dates have PostgreSQL's. Timestamps end 30 years before PostgreSQL's, which count from 2000; the last days
// that fit in 64 bits are left free for the offsets of time zones.
var (
	firstDay     = int64(-julian1970) // 4714-11-24 BC
	lastDay      = daysSinceEpoch(5_874_897, 12, 31)
	endTimestamp = daysSinceEpoch(294_247, 1, 1) * microsPerDay
)

// daysSinceEpoch returns the number of days from 1970-01-01 to a date. The year 0 is 1 BC. A day or month beyond the last one
// continues in the next month or year.
func daysSinceEpoch(year, month, day int) int64 {
	s := time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Unix()
	return s / 86_400 // s is a multiple of a day
}

// Civil returns the year, month and day of a date, which is given in days since 1970. The year 0 is 1 BC.
func Civil(day int64) (year, month, dayOfMonth int) {
	y, m, d := time.Unix(day*86_400, 0).UTC().Date()
	return y, int(m), d
}

// existingDay is daysSinceEpoch, but returns false if the month or the day does not exist.
func existingDay(year, month, day int) (int64, bool) {
	n := daysSinceEpoch(year, month, day)
	y, m, d := Civil(n)
	return n, y == year && m == month && d == day
}

// DateOf returns a date, and false if it does not exist or is out of range. A negative year is BC; there is no year 0.
func DateOf(year, month, day int64) (Value, bool) {
	n, ok := existingDay(int(year-year>>63), int(month), int(day))
	if !ok || year == 0 || n < firstDay || n > lastDay {
		return Value{}, false
	}
	return NewDate(n), true
}

// checkedDate returns the date of a day since 1970, which may be infinite, or an error if it is out of range.
func checkedDate(day int64) (Value, error) {
	if !isInfinite(day) && (day < firstDay || day > lastDay) {
		return Value{}, sqlstate.New(sqlstate.DatetimeOutOfRange, "date out of range")
	}
	return NewDate(day), nil
}

// checkedTimestamp returns a timestamp of kind Timestamp or TimestampTZ, which may be infinite, or an error if it is out of
// range.
func checkedTimestamp(us int64, k Kind) (Value, error) {
	if !isInfinite(us) && (us < firstDay*microsPerDay || us >= endTimestamp) {
		return Value{}, errTimestampRange()
	}
	return NewInt(k, us), nil
}

// timestampAt returns the timestamp of kind k that is us microseconds after the start of a finite day, or an error if it is out
// of range.
func timestampAt(day, us int64, k Kind) (Value, error) {
	more, us := splitTimestamp(us)
	if day += more; day < firstDay || day >= endTimestamp/microsPerDay {
		return Value{}, errTimestampRange()
	}
	return NewInt(k, day*microsPerDay+us), nil
}

func errTimestampRange() error {
	return sqlstate.New(sqlstate.DatetimeOutOfRange, "timestamp out of range")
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
		m += int(p.Months)
		day = min(daysSinceEpoch(y, m, d), daysSinceEpoch(y, m+1, 1)-1)
	}
	more, clock := splitTimestamp(p.Micros)
	return timestampAt(day+int64(p.Days)+more, rest+clock, k)
}

// subtractTimestamps returns the time from b to a in microseconds, or an error if it does not fit.
func subtractTimestamps(a, b int64) (int64, error) {
	us, ok := addInts(a, -b)
	_, err := checkedPeriod(0, 0, us, ok)
	return us, err
}
