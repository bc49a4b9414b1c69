package value

import (
	"math"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// TimestampOf returns the timestamp with these fields. second may have a fraction.
func TimestampOf(year, month, day, hour, minute int64, second float64) (Value, error) {
	date, ok := DateOf(year, month, day)
	if !ok {
		return Value{}, sqlstate.New(sqlstate.DatetimeOutOfRange, "date field value out of range: %d-%02d-%02d", year, month, day)
	}
	us := math.RoundToEven(second * microsPerSecond)
	all := (hour*60+minute)*60*microsPerSecond + int64(us)
	if hour < 0 || hour > 24 || minute < 0 || minute > 59 || !(us >= 0 && us <= 60*microsPerSecond) || all > microsPerDay {
		return Value{}, sqlstate.New(sqlstate.DatetimeOutOfRange, "time field value out of range: %d:%02d:%v", hour, minute, formatFloat(second))
	}
	return timestampAt(date.n, all, Timestamp)
}

// Moment returns the timestamp with time zone that is a number of seconds after 1970-01-01 UTC.
func Moment(seconds float64) (Value, error) {
	if math.IsInf(seconds, 0) {
		return parse(formatFloat(seconds), TimestampTZ)
	}
	us := math.RoundToEven(seconds * microsPerSecond)
	if !(math.Abs(us) < 1<<63) { // also true for NaN
		return Value{}, sqlstate.New(sqlstate.DatetimeOutOfRange, "timestamp out of range: %q", formatFloat(seconds))
	}
	return checkedTimestamp(int64(us), TimestampTZ)
}

// Age returns the time between two timestamps in years, months, days and time, as the differences of their
// calendar fields. Neither may be infinite.
func Age(to, from Value) Value {
	late, early, sign := to.n, from.n, int32(1)
	if late < early {
		late, early, sign = early, late, -1
	}
	lateDay, lateTime := splitTimestamp(late)
	earlyDay, earlyTime := splitTimestamp(early)
	y, m, d := Civil(lateDay)
	ey, em, ed := Civil(earlyDay)
	us := lateTime - earlyTime
	d -= ed
	if us < 0 {
		us, d = us+microsPerDay, d-1
	}
	months := (y-ey)*12 + m - em
	for d < 0 { // borrow the length of the month in which the interval began
		d += int(daysSinceEpoch(ey, em+1, 1) - daysSinceEpoch(ey, em, 1))
		months--
	}
	return NewInterval(Period{Months: int32(months) * sign, Days: int32(d) * sign, Micros: us * int64(sign)})
}

// JustifyHours converts each 24 hours to a day. Days and time get the same sign.
func (p Period) JustifyHours() (Period, error) {
	q, err := checkedPeriod(int64(p.Months), int64(p.Days)+p.Micros/microsPerDay, p.Micros%microsPerDay, true)
	q.Days, q.Micros = alignSigns(q.Days, q.Micros, microsPerDay)
	return q, err
}

// JustifyDays converts each 30 days to a month. Months and days get the same sign.
func (p Period) JustifyDays() (Period, error) {
	q, err := checkedPeriod(int64(p.Months)+int64(p.Days/30), int64(p.Days%30), p.Micros, true)
	months, rest := alignSigns(q.Months, int64(q.Days), 30)
	q.Months, q.Days = months, int32(rest)
	return q, err
}

// Justify applies JustifyHours and JustifyDays, and gives all fields the same sign.
func (p Period) Justify() (Period, error) {
	total := int64(p.Days) + p.Micros/microsPerDay
	q, err := checkedPeriod(int64(p.Months)+total/30, total%30, p.Micros%microsPerDay, true)
	switch {
	case q.Months > 0 && (q.Days < 0 || q.Days == 0 && q.Micros < 0):
		q.Months, q.Days = q.Months-1, q.Days+30
	case q.Months < 0 && (q.Days > 0 || q.Days == 0 && q.Micros > 0):
		q.Months, q.Days = q.Months+1, q.Days-30
	}
	q.Days, q.Micros = alignSigns(q.Days, q.Micros, microsPerDay)
	return q, err
}

// alignSigns moves one large unit to the small ones if their numbers have different signs. The total stays
// the same.
func alignSigns(large int32, small, unit int64) (int32, int64) {
	switch {
	case large > 0 && small < 0:
		return large - 1, small + unit
	case large < 0 && small > 0:
		return large + 1, small - unit
	}
	return large, small
}

// Bin returns the start of the interval that contains a timestamp. The intervals have the length stride, and one of them
// starts at origin. It returns an infinite v unchanged. A stride that has months or is not positive is an error.
func Bin(stride Period, v, origin Value) (Value, error) {
	if v.Infinite() {
		return v, nil
	}
	if origin.Infinite() {
		return Value{}, sqlstate.New(sqlstate.DatetimeOutOfRange, "origin out of range")
	}
	if stride.Months != 0 {
		return Value{}, sqlstate.New(sqlstate.FeatureNotSupported, "timestamps cannot be binned into intervals containing months or years")
	}
	long, ok := mulInts(int64(stride.Days), microsPerDay)
	if long, ok2 := addInts(long, stride.Micros); ok && ok2 && long > 0 {
		since, err := subtractTimestamps(v.n, origin.n)
		if err != nil {
			return Value{}, err
		}
		back := since % long
		if back < 0 {
			back += long
		}
		return addPeriod(v.n, Period{Micros: -back}, v.kind)
	}
	return Value{}, sqlstate.New(sqlstate.DatetimeOutOfRange, "stride must be greater than zero")
}
