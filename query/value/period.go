package value

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A Period is the value of an interval. Months, days and time are separate, because months and days differ in
// length.
type Period struct {
	Months, Days int32
	Micros       int64
}

const (
	microsPerSecond = 1_000_000
	microsPerDay    = 86_400 * microsPerSecond
)

// Compare compares intervals as if each month had 30 days and each day 24 hours.
func (p Period) Compare(o Period) int {
	d, us := p.Span()
	e, vs := o.Span()
	return cmp.Or(cmp.Compare(d, e), cmp.Compare(us, vs))
}

// Span returns the length of the interval in days and microseconds, with 30 days to a month.
func (p Period) Span() (days, micros int64) {
	days, micros = p.Micros/microsPerDay, p.Micros%microsPerDay
	if micros < 0 {
		days, micros = days-1, micros+microsPerDay
	}
	return days + 30*int64(p.Months) + int64(p.Days), micros
}

// Neg returns the negative interval.
func (p Period) Neg() (Period, error) { return Period{}.add(p, -1) }

// Add returns p+o.
func (p Period) Add(o Period) (Period, error) { return p.add(o, 1) }

// Sub returns p-o.
func (p Period) Sub(o Period) (Period, error) { return p.add(o, -1) }

// add returns p + sign*o. sign is 1 or -1.
func (p Period) add(o Period, sign int64) (Period, error) {
	us, ok := addInts(p.Micros, sign*o.Micros)
	if o.Micros == math.MinInt64 && sign < 0 {
		ok = false
	}
	return checkedPeriod(int64(p.Months)+sign*int64(o.Months), int64(p.Days)+sign*int64(o.Days), us, ok)
}

// checkedPeriod returns an interval, or an error if ok is false or months or days are out of range.
func checkedPeriod(months, days, micros int64, ok bool) (Period, error) {
	if !ok || months != int64(int32(months)) || days != int64(int32(days)) {
		return Period{}, sqlstate.New(sqlstate.DatetimeOutOfRange, "interval out of range")
	}
	return Period{int32(months), int32(days), micros}, nil
}

// Mul returns the interval multiplied by f. A fraction of a month becomes days, and a fraction of a day
// becomes time.
func (p Period) Mul(f float64) (Period, error) {
	return p.scale(func(part float64) float64 { return float64(part * f) })
}

// scale applies a multiplication or division to each field, and carries fractions of months to days and of days to time.
// It takes a function because a division as a multiplication by 1/f would round twice.
func (p Period) scale(by func(part float64) float64) (Period, error) {
	months, days := by(float64(p.Months)), by(float64(p.Days))
	if !fitsInt32(months) || !fitsInt32(days) {
		return checkedPeriod(0, 0, 0, false)
	}
	more := roundToMicros((months - math.Trunc(months)) * 30)
	seconds := roundToMicros((days - math.Trunc(days) + more - math.Trunc(more)) * 86_400)
	whole := math.Trunc(days) + math.Trunc(more)
	if math.Abs(seconds) >= 86_400 {
		whole += math.Trunc(seconds / 86_400)
		seconds -= float64(math.Trunc(seconds/86_400) * 86_400)
	}
	us := math.RoundToEven(by(float64(p.Micros)) + float64(seconds*microsPerSecond))
	if math.IsNaN(us) || us < math.MinInt64 || us >= math.MaxInt64 || !fitsInt32(whole) {
		return checkedPeriod(0, 0, 0, false)
	}
	return checkedPeriod(int64(months), int64(whole), int64(us), true)
}

// fitsInt32 reports whether a number of months or days is in range.
func fitsInt32(f float64) bool { return f >= math.MinInt32 && f <= math.MaxInt32 }

// roundToMicros rounds a number of seconds or days to six digits after the decimal point.
func roundToMicros(f float64) float64 { return math.RoundToEven(f*microsPerSecond) / microsPerSecond }

// String returns the interval in PostgreSQL's default format.
func (p Period) String() string {
	var b strings.Builder
	before := false // the previous field is negative
	part := func(n int32, unit string) {
		if n == 0 {
			return
		}
		if b.Len() > 0 {
			b.WriteByte(' ')
		}
		if before && n > 0 {
			b.WriteByte('+')
		}
		before = n < 0
		fmt.Fprintf(&b, "%d %s", n, unit)
		if n != 1 {
			b.WriteByte('s')
		}
	}
	part(p.Months/12, "year")
	part(p.Months%12, "mon")
	part(p.Days, "day")
	if p.Micros == 0 && b.Len() > 0 {
		return b.String()
	}
	if b.Len() > 0 {
		b.WriteByte(' ')
	}
	us := uint64(p.Micros)
	if p.Micros < 0 {
		us = -us
		b.WriteByte('-')
	} else if before {
		b.WriteByte('+')
	}
	b.Write(appendClock(nil, us))
	return b.String()
}

// appendClock appends a time as hh:mm:ss with a fraction if there is one. Hours can exceed 24.
func appendClock(b []byte, us uint64) []byte {
	seconds, us := us/microsPerSecond, us%microsPerSecond
	b = appendDigits(b, seconds/3600, 2)
	b = appendDigits(append(b, ':'), seconds/60%60, 2)
	b = appendDigits(append(b, ':'), seconds%60, 2)
	if us != 0 {
		b = appendDigits(append(b, '.'), us, 6)
		for b[len(b)-1] == '0' {
			b = b[:len(b)-1]
		}
	}
	return b
}

// A unit is a unit of intervals in months, days or microseconds.
type unit struct{ months, days, micros int64 }

// units has the units by name and abbreviation. fieldNames has the full names, also of fields that are not units.
var units, fieldNames = func() (m map[string]unit, fields map[string]string) {
	m, fields = map[string]unit{}, map[string]string{"qtr": "quarter", "timezone_h": "timezone_hour", "timezone_m": "timezone_minute"}
	for _, name := range []string{"quarter", "dow", "isodow", "doy", "isoyear", "julian", "timezone", "timezone_hour", "timezone_minute"} {
		fields[name] = name
	}
	for names, u := range map[string]unit{
		"microsecond microseconds us usec usecs usecond useconds microsecon": {micros: 1},
		"millisecond milliseconds ms msec msecs msecond mseconds millisecon": {micros: 1000},
		"second seconds s sec secs":                 {micros: microsPerSecond},
		"minute minutes m min mins":                 {micros: 60 * microsPerSecond},
		"hour hours h hr hrs":                       {micros: 3600 * microsPerSecond},
		"day days d":                                {days: 1},
		"week weeks w":                              {days: 7},
		"month months mon mons":                     {months: 1},
		"year years y yr yrs":                       {months: 12},
		"decade decades dec decs":                   {months: 120},
		"century centuries c cent":                  {months: 1200},
		"millennium millennia mil mils millenniums": {months: 12000},
	} {
		full, _, _ := strings.Cut(names, " ")
		for name := range strings.FieldsSeq(names) {
			m[name], fields[name] = u, full
		}
	}
	return m, fields
}()

// errSyntax reports a malformed text. The caller, which knows the type, replaces it by a complete message.
var errSyntax = fmt.Errorf("syntax")

// allDigits reports whether s has only ASCII digits. That is true of "".
func allDigits(s string) bool {
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return false
		}
	}
	return true
}
