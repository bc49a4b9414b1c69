package value

import (
	"fmt"
	"strings"
)

// An IntervalStyle is a format of intervals, by PostgreSQL's name for it. The empty style is "postgres".
type IntervalStyle string

// The other styles.
const (
	VerboseInterval  IntervalStyle = "postgres_verbose"
	StandardInterval IntervalStyle = "sql_standard"
	ISOInterval      IntervalStyle = "iso_8601"
)

// intervalParts has the parts of an interval that its formats show, each with its sign.
type intervalParts struct{ years, months, days, hours, minutes, seconds, micros int64 }

// parts splits the interval into years, months, days, hours, minutes, seconds and microseconds.
func (p Period) parts() intervalParts {
	const second = 1_000_000
	return intervalParts{
		int64(p.Months / 12), int64(p.Months % 12), int64(p.Days),
		p.Micros / (3600 * second), p.Micros / (60 * second) % 60, p.Micros / second % 60, p.Micros % second,
	}
}

// Format returns the interval in a style.
func (p Period) Format(style IntervalStyle) string {
	f := p.parts()
	switch style {
	case ISOInterval:
		return f.formatISO()
	case StandardInterval:
		return f.formatStandard()
	case VerboseInterval:
		return f.formatVerbose()
	}
	return p.String()
}

func absInt(n int64) int64 { return max(n, -n) }

// clockSeconds returns the seconds without a sign in a printf format, followed by their fraction without trailing
// zeros.
func (f intervalParts) clockSeconds(format string) string {
	text := fmt.Sprintf(format, absInt(f.seconds))
	if f.micros != 0 {
		text += strings.TrimRight(fmt.Sprintf(".%06d", absInt(f.micros)), "0")
	}
	return text
}

// formatISO formats the interval as an ISO 8601 duration, such as P1Y2M3DT4H5M6S.
func (f intervalParts) formatISO() string {
	if f == (intervalParts{}) {
		return "PT0S"
	}
	b := "P"
	add := func(n int64, unit string) {
		if n != 0 {
			b += fmt.Sprint(n) + unit
		}
	}
	add(f.years, "Y")
	add(f.months, "M")
	add(f.days, "D")
	if f.hours != 0 || f.minutes != 0 || f.seconds != 0 || f.micros != 0 {
		b += "T"
	}
	add(f.hours, "H")
	add(f.minutes, "M")
	if f.seconds != 0 || f.micros != 0 {
		if f.seconds < 0 || f.micros < 0 {
			b += "-"
		}
		b += f.clockSeconds("%d") + "S"
	}
	return b
}

// formatStandard writes an interval of years and months, or one of days and times, as in the SQL standard. For others it
// writes all parts with their signs.
func (f intervalParts) formatStandard() string {
	negative, positive := false, false
	for _, n := range []int64{f.years, f.months, f.days, f.hours, f.minutes, f.seconds, f.micros} {
		negative, positive = negative || n < 0, positive || n > 0
	}
	if !negative && !positive {
		return "0"
	}
	date := f.years != 0 || f.months != 0
	clock := f.hours != 0 || f.minutes != 0 || f.seconds != 0 || f.micros != 0
	sign := func(negative bool) string {
		if negative {
			return "-"
		}
		return "+"
	}
	if negative && positive || date && (f.days != 0 || clock) {
		return fmt.Sprintf("%s%d-%d %s%d %s%d:%02d:%s", sign(f.years < 0 || f.months < 0), absInt(f.years), absInt(f.months), sign(f.days < 0), absInt(f.days),
			sign(f.hours < 0 || f.minutes < 0 || f.seconds < 0 || f.micros < 0), absInt(f.hours), absInt(f.minutes), f.clockSeconds("%02d"))
	}
	b := ""
	if negative {
		b = "-"
	}
	switch {
	case date:
		return b + fmt.Sprintf("%d-%d", absInt(f.years), absInt(f.months))
	case f.days != 0:
		b += fmt.Sprintf("%d ", absInt(f.days))
	}
	return b + fmt.Sprintf("%d:%02d:%s", absInt(f.hours), absInt(f.minutes), f.clockSeconds("%02d"))
}

// formatVerbose writes an interval in words. The first part decides whether it ends with "ago", which changes all signs.
func (f intervalParts) formatVerbose() string {
	b, first, ago := "@", true, false
	add := func(n int64, unit string) {
		if n == 0 {
			return
		}
		if first {
			ago = n < 0
		}
		if ago {
			n = -n
		}
		first = false
		if b += fmt.Sprintf(" %d %s", n, unit); n != 1 {
			b += "s"
		}
	}
	add(f.years, "year")
	add(f.months, "mon")
	add(f.days, "day")
	add(f.hours, "hour")
	add(f.minutes, "min")
	if f.seconds != 0 || f.micros != 0 {
		negative := f.seconds < 0 || f.micros < 0
		if first {
			ago = negative
		}
		b += " "
		if negative != ago {
			b += "-"
		}
		if b += f.clockSeconds("%d") + " sec"; absInt(f.seconds) != 1 || f.micros != 0 {
			b += "s"
		}
		first = false
	}
	if first {
		return b + " 0"
	}
	if ago {
		b += " ago"
	}
	return b
}
