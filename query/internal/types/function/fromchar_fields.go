package function

import (
	"cmp"
	"strconv"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// TimestampOfText names the internal function behind to_timestamp(text, text). Its third argument is the time zone of a text
// without an offset. The spaces keep SQL from calling it by name.
const TimestampOfText = "timestamp of text"

var fromCharFunctions = []Scalar{
	{Name: TimestampOfText, Args: kind{text, text, text}, Result: timestampTZ, call: toTimestamp},
	{Name: "to_date", Args: kind{text, text}, Result: value.Date, call: toDate},
	{Name: "to_number", Args: kind{text, text}, Result: value.Numeric, call: toNumber},
}

// toDate implements to_date.
func toDate(a args) (value.Value, error) {
	r, err := readTime(a[0].Text(), a[1].Text())
	if err != nil {
		return value.Value{}, err
	}
	date, _, err := r.dateAndTime()
	return date, err
}

// toTimestamp implements TimestampOfText.
func toTimestamp(a args) (value.Value, error) {
	r, err := readTime(a[0].Text(), a[1].Text())
	if err != nil {
		return value.Value{}, err
	}
	local, err := r.timestamp()
	if err != nil {
		return value.Value{}, err
	}
	zone := a[2]
	offset, err := r.zoneOffset()
	if err != nil {
		return value.Value{}, err
	}
	if r.zoneSign != 0 {
		zone = value.NewInterval(value.Period{Micros: int64(offset) * microsPerSecond})
	}
	return shiftByZone(args{zone, local})
}

// zoneOffset returns the seconds east of UTC that TZH and TZM have read, or an error if they are out of range.
func (r *timeReader) zoneOffset() (int, error) {
	hours, minutes := r.fields["TZH"], r.fields["TZM"]
	if hours < 0 || hours > 15 || minutes < 0 || minutes > 59 {
		return 0, sqlstate.New(sqlstate.InvalidZone, "time zone displacement out of range: %q", r.text)
	}
	return r.zoneSign * (hours*60 + minutes) * 60, nil
}

// timestamp returns the local time that the fields describe, or an error if they are out of range.
func (r *timeReader) timestamp() (value.Value, error) {
	v, clock, err := r.dateAndTime()
	if err == nil {
		v, err = value.Calculate(value.Add, v, clock)
	}
	if err != nil || r.precision == 0 {
		return v, err
	}
	return value.Cast(v, value.Precise(timestamp, int32(r.precision)))
}

// dateAndTime returns the date and the time of day that the fields describe, or an error if they are out of range.
func (r *timeReader) dateAndTime() (date, clock value.Value, err error) {
	f := r.fields
	hour, given := f["HH24"]
	if r.clock12 {
		if given && (hour < 1 || hour > 12) {
			return date, clock, sqlstate.New(sqlstate.InvalidDatetime, "hour %q is invalid for the 12-hour clock", strconv.Itoa(hour)).
				With("", "Use the 24-hour clock, or give an hour between 1 and 12.")
		}
		if hour %= 12; r.pm {
			hour += 12
		}
	}
	minute, second := f["MI"], f["SS"]
	if all, ok := f["SSSS"]; ok {
		hour, minute, second = all/3600, all/60%60, all%60
	}
	if r.year() == 0 && !r.bc && cmp.Or(f["DDD"], f["IDDD"], f["WW"]) != 0 {
		return date, clock, sqlstate.New(sqlstate.InvalidDatetime, "cannot calculate day of year without year information")
	}
	day, ok := r.daysSinceEpoch()
	if !ok || hour > 23 || minute > 59 || second > 59 || f["US"] > microsPerSecond || min(hour, minute, second) < 0 {
		return date, clock, sqlstate.New(sqlstate.DatetimeOutOfRange, "date/time field value out of range: %q", r.text)
	}
	date = value.NewDate(day)
	return date, value.NewTime(int64(hour*3600+minute*60+second)*microsPerSecond + int64(f["US"])), value.Check(date)
}

// year returns the year of the fields, which is negative for BC, and 0 if there is none.
func (r *timeReader) year() int {
	year, century := cmp.Or(r.fields["YYYY"], r.fields["IYYY"]), r.fields["CC"]
	if r.bc {
		year, century = -year, -century
	}
	switch sign := cmp.Compare(century, 0); {
	case century == 0, year != 0 && !r.yearInCentury:
		return year
	case year != 0: // a century ends with its year 00
		return (century-sign)*100 + sign*cmp.Or(max(year, -year)%100, 100)
	case century < 0:
		return century * 100
	}
	return (century-1)*100 + 1
}

// daysSinceEpoch returns the date of the fields as days since 1970, and false if it is invalid. As in PostgreSQL, a field of
// 0 counts as missing, and the default is 1 January, 1 BC.
func (r *timeReader) daysSinceEpoch() (int64, bool) {
	f := r.fields
	const julian1970 = 2_440_588
	if f["J"] != 0 {
		return int64(f["J"]) - julian1970, true
	}
	year := int64(cmp.Or(r.year(), -1))
	if f["IW"] != 0 || f["IDDD"] != 0 {
		january4, ok := value.DateOf(year, 1, 4) // which is in the first week
		monday := january4.Int() - ((january4.Int()+3)%7+7)%7
		return monday + int64(cmp.Or(f["IDDD"], (f["IW"]-1)*7+max(f["ID"], 1))) - 1, ok
	}
	firstOfWeek := func(week int) int { return max((week-1)*7+1, 0) }
	date, ok := value.DateOf(year, int64(cmp.Or(f["MM"], 1)), int64(cmp.Or(firstOfWeek(f["W"]), f["DD"], 1)))
	if n := cmp.Or(firstOfWeek(f["WW"]), f["DDD"]); n != 0 && ok {
		first, _ := value.DateOf(year, 1, 1)
		_, leap := value.DateOf(year, 2, 29)
		return first.Int() + int64(n) - 1, n >= 1 && (n <= 365 || n == 366 && leap)
	}
	return date.Int(), ok
}
