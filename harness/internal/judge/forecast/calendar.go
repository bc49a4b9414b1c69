package forecast

import (
	"fmt"
	"math"
	"slices"
	"time"
)

const meanMonth = 2_629_746 * time.Second

func daysInMonth(t time.Time) int {
	return time.Date(t.Year(), t.Month()+1, 0, 0, 0, 0, 0, time.UTC).Day()
}

// monthlySteps returns the number of calendar months between points, and their day of the month; 0 if they are not months apart.
func monthlySteps(points []Point, spacing time.Duration) (months, dayOfMonth int) {
	months = int(math.Round(float64(spacing) / float64(meanMonth)))
	if months == 0 || (spacing-time.Duration(months)*meanMonth).Abs() > 3*Day {
		return 0, 0
	}
	first := points[0].At
	switch {
	case !slices.ContainsFunc(points, func(p Point) bool { return p.At.Day() != daysInMonth(p.At) }):
		return months, 31
	case !slices.ContainsFunc(points, func(p Point) bool { return p.At.Sub(first).Round(Day)%spacing.Round(Day) != 0 }):
		return 0, 0 // such as every four weeks
	}
	for _, p := range points[:min(len(points), 2)] { // the first month may be too short for the day
		if first.Day() == daysInMonth(first) {
			dayOfMonth = max(dayOfMonth, p.At.Day())
		}
	}
	return months, max(dayOfMonth, first.Day())
}

// A date has what calendars ask about a day.
type date struct {
	number      int // of days since the first one of the history
	month       time.Month
	weekday     time.Weekday
	day, toLast int // of the month, and until its last one
}

func dateOf(first time.Time, number int) date {
	t := time.Date(first.Year(), first.Month(), first.Day()+number, 0, 0, 0, 0, time.UTC)
	return date{number, t.Month(), t.Weekday(), t.Day(), daysInMonth(t) - t.Day()}
}

// A calendar gives the days on which something recurs the same key.
type calendar struct {
	name string
	// keys bounds the keys. A day without a key has -1.
	keys int
	key  func(date) int
	// isFree says that the period is chosen to fit, which any two peaks allow.
	isFree bool
}

const weekly = "each week"

// maxFreePeriod is the longest period in days of peaks that follow no calendar.
const maxFreePeriod = 45

// calendars returns the calendars on which jobs and businesses run. Of two that fit alike, the earlier one is taken.
func calendars() []calendar {
	when := func(ok bool, key int) int {
		if ok {
			return key
		}
		return -1
	}
	isWorkday := func(d date) bool { return d.weekday != time.Saturday && d.weekday != time.Sunday }
	const lastDays = 5
	list := []calendar{
		{name: weekly, keys: 7, key: func(d date) int { return int(d.weekday) }},
		{name: "at the end of each month", keys: lastDays, key: func(d date) int { return when(d.toLast < lastDays, d.toLast) }},
		{name: "each month", keys: 31, key: func(d date) int { return d.day - 1 }},
		{name: "at the end of each month", keys: 1, key: func(d date) int {
			return when(isWorkday(d) && (d.toLast == 0 || d.weekday == time.Friday && d.toLast < 3), 0)
		}},
		{name: "each month", keys: 1, key: func(d date) int { // the first workday
			return when(isWorkday(d) && (d.day == 1 || d.weekday == time.Monday && d.day <= 3), 0)
		}},
		{name: "each month", keys: 28, key: func(d date) int { return when(d.day <= 28, (d.day-1)/7*7+int(d.weekday)) }}, // the second Tuesday
		{name: "each month", keys: 7, key: func(d date) int { return when(d.toLast < 7, int(d.weekday)) }},               // the last Friday
		{name: "at the end of each quarter", keys: lastDays, key: func(d date) int { return when(d.month%3 == 0 && d.toLast < lastDays, d.toLast) }},
		{name: "each quarter", keys: 3 * 31, key: func(d date) int { return int(d.month)%3*31 + d.day - 1 }},
		{name: "each year", keys: 12 * 31, key: func(d date) int { return int(d.month-1)*31 + d.day - 1 }},
	}
	for days := 2; days <= maxFreePeriod; days++ {
		list = append(list, calendar{fmt.Sprintf("every %d days", days), days, func(d date) int { return d.number % days }, true})
	}
	return list
}
