package function

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// An intervalField is a numeric pattern of to_char for intervals.
type intervalField struct {
	n      int64
	digits int // the least number, without the sign
}

// intervalFields returns the numeric patterns of an interval. Hours can exceed 24.
func intervalFields(p value.Period) map[string]intervalField {
	seconds, micros := p.Micros/microsPerSecond, p.Micros%microsPerSecond
	years, months, days, hours := int64(p.Months/12), int64(p.Months%12), int64(p.Days), seconds/3600
	dayOfYear := int64(p.Months)*30 + days
	all := map[string]intervalField{
		"HH24": {hours, 2}, "HH12": {cmp.Or(hours%12, 12), 2}, "HH": {cmp.Or(hours%12, 12), 2}, "MI": {seconds / 60 % 60, 2}, "SS": {seconds % 60, 2},
		"SSSS": {seconds, 0}, "SSSSS": {seconds, 0}, "YYYY": {years, 4}, "YYY": {years % 1000, 3}, "YY": {years % 100, 2}, "Y": {years % 10, 1},
		"CC": {years / 100, 2}, "MM": {months, 2}, "DD": {days, 2}, "DDD": {dayOfYear, 3}, "WW": {(dayOfYear-1)/7 + 1, 2}, "W": {(days-1)/7 + 1, 0},
		"MS": {micros / 1000, 3}, "US": {micros, 6}, "Q": {(months-1)/3 + 1, 0},
	}
	for digits := 6; digits > 0; digits, micros = digits-1, micros/10 {
		all["FF"+strconv.Itoa(digits)] = intervalField{micros, digits}
	}
	return all
}

// intervalToChar implements to_char for intervals and times of day. Patterns that need a calendar are errors.
func intervalToChar(a args) (value.Value, error) {
	p := a[0].Period()
	fields := intervalFields(p)
	return formatByPatterns(a[1].Text(), func(word string, short bool) (string, error) {
		name := strings.ToUpper(word)
		f, isNumber := fields[name]
		fraction := timePatterns[name].text != nil
		switch {
		case name == "Q" && p.Months%12 == 0, name == "RM" && p.Months == 0:
			return "", nil
		case isNumber && short && !fraction:
			return strconv.FormatInt(f.n, 10), nil
		case isNumber && (fraction || slices.Contains([]string{"DD", "DDD", "WW"}, name)): // whose sign counts as a digit
			return fmt.Sprintf("%0*d", f.digits, f.n), nil
		case isNumber:
			return fmt.Sprintf("%.*d", max(f.digits, 1), f.n), nil
		case name == "RM": // negative months count back from December
			month := (p.Months-p.Months>>31+11)%12 + 1
			return clock{Time: time.Date(1, time.Month(month), 1, 0, 0, 0, 0, time.UTC)}.format(word, short), nil
		case strings.HasSuffix(strings.TrimSuffix(name, "."), "M") && name[0] != 'T': // AM and PM
			return clock{Time: time.UnixMicro(max(p.Micros, 0)).UTC()}.format(word, short), nil
		case name == "J" || name == "Y,YYY" || name[0] == 'I' && name != "ID":
			return "", sqlstate.New(sqlstate.FeatureNotSupported, "the pattern %q is not supported in to_char of an interval", name)
		}
		return "", sqlstate.New(sqlstate.InvalidDatetime, "invalid format specification for an interval value").
			With("", "Intervals are not tied to specific calendar dates.")
	})
}
