package value

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Intervals are parsed as in PostgreSQL (datetime.c, DecodeInterval): from the last field to the first. So the unit
// after a number is known when the number is parsed, and a number before a time of day counts as days.

// IntervalFields are the fields of an interval type, as in INTERVAL '90' MINUTE. They give the unit of the
// last number if the text has none, and the precision of the result.
type IntervalFields struct {
	// Last is the smallest field: year, month, day, hour, minute or second.
	Last string
	// MinuteToSecond makes 2:30 mean minutes and seconds, not hours and minutes.
	MinuteToSecond bool
}

// ParseInterval parses an interval with these fields.
func ParseInterval(text string, of IntervalFields) (Period, error) {
	p, err := parsePostgresInterval(text, of)
	if errors.Is(err, errSyntax) {
		if p, err = parseISOInterval(strings.TrimSpace(text)); errors.Is(err, errSyntax) {
			return p, sqlstate.New(sqlstate.InvalidDatetime, "invalid input syntax for type interval: %q", text)
		}
	}
	if errors.Is(err, errFieldRange) {
		return p, sqlstate.New(sqlstate.IntervalOutOfRange, "interval field value out of range: %q", text)
	}
	if err != nil {
		return p, err
	}
	switch unit := units[of.Last]; {
	case unit.months > 0:
		p = Period{Months: p.Months - p.Months%int32(unit.months)}
	case unit.days > 0:
		p.Micros = 0
	case unit.micros > microsPerSecond:
		p.Micros -= p.Micros % unit.micros
	}
	return p, nil
}

// errFieldRange says that a field of an interval is out of range.
var errFieldRange = errors.New("field")

// An accumulator adds up the fields of an interval.
type accumulator struct {
	months, days, micros int64
	overflow             bool // a field was out of range
}

// add adds n*scale to a field.
func (a *accumulator) add(to *int64, n, scale int64) {
	p, ok := mulInts(n, scale)
	sum, fits := addInts(*to, p)
	if p == 0 {
		sum, fits = *to, true
	}
	a.overflow = a.overflow || !ok || !fits
	*to = sum
}

// addFraction adds a fraction of a unit with that many microseconds, rounded to microseconds.
func (a *accumulator) addFraction(part float64, micros int64) {
	part *= float64(micros)
	whole := math.Trunc(part)
	if part -= whole; part > 0.5 {
		whole++
	} else if part < -0.5 {
		whole--
	}
	a.add(&a.micros, int64(whole), 1)
}

// addFractionOfDays adds a fraction of a unit with that many days.
func (a *accumulator) addFractionOfDays(part float64, days int64) {
	part *= float64(days)
	whole := math.Trunc(part)
	a.add(&a.days, int64(whole), 1)
	a.addFraction(part-whole, microsPerDay)
}

// addNumber adds a number of units: an integer and a fraction.
func (a *accumulator) addNumber(n int64, part float64, u unit) {
	switch {
	case u.months == 1:
		a.add(&a.months, n, 1)
		a.addFractionOfDays(part, 30)
	case u.months > 0:
		a.add(&a.months, n, u.months)
		a.add(&a.months, int64(math.RoundToEven(part*float64(u.months))), 1)
	case u.days > 0:
		a.add(&a.days, n, u.days)
		a.addFractionOfDays(part, u.days)
	default:
		a.add(&a.micros, n, u.micros)
		a.addFraction(part, u.micros)
	}
}

// period returns the sum as an interval, or an error if it is out of range.
func (a *accumulator) period() (Period, error) {
	if a.overflow || a.days != int64(int32(a.days)) {
		return Period{}, errFieldRange
	}
	return checkedPeriod(a.months, a.days, a.micros, true)
}

// intervalTokens matches the tokens of an interval: a number, a time of day, or a word. Other characters separate them.
var intervalTokens = regexp.MustCompile(`[+-]?\s*[0-9][0-9:.\-]*|\.[0-9]+|[a-zA-Z]+`)

// parsePostgresInterval parses an interval in PostgreSQL's own formats.
func parsePostgresInterval(text string, of IntervalFields) (Period, error) {
	fields := intervalTokens.FindAllString(text, -1)
	if rest := intervalTokens.ReplaceAllString(text, " "); strings.Trim(rest, " \t\n\r\v\f@,;!#$%&()*<=>?[]^_`{|}~\"'") != "" || len(fields) == 0 {
		return Period{}, errSyntax
	}
	var a accumulator
	seen := map[unit]bool{}
	ago, some := false, false
	next := unit{} // unit of the next number
	for i := len(fields) - 1; i >= 0; i-- {
		f := strings.ToLower(strings.Join(strings.Fields(fields[i]), ""))
		if f[0] >= 'a' && f[0] <= 'z' {
			if f == "ago" {
				ago, next = true, unit{micros: -1} // invalid for a number, since "ago" must be the last word
				continue
			}
			if next = units[f]; next == (unit{}) {
				return Period{}, errSyntax
			}
			continue
		}
		u, before, err := a.addField(f, next, of)
		if err != nil {
			return Period{}, err
		}
		if seen[u] || u == (unit{}) && (seen[units["hour"]] || seen[units["minute"]] || seen[units["second"]]) || u.micros >= microsPerSecond && seen[unit{}] {
			return Period{}, errSyntax // the same unit twice
		}
		seen[u], some, next = true, true, before
	}
	if !some {
		return Period{}, errSyntax
	}
	p, err := a.period()
	if err == nil && ago {
		return p.Neg()
	}
	return p, err
}

// addField adds a time of day, or a number of the unit named, which is zero if the text names none. It returns the
// field's unit (zero for a time of day), and the unit of a bare number before the field.
func (a *accumulator) addField(f string, named unit, of IntervalFields) (u, before unit, err error) {
	if strings.Contains(f, ":") {
		us, err := parseClock(f, of.MinuteToSecond)
		if err != nil {
			return u, before, err
		}
		a.add(&a.micros, us, 1)
		return unit{}, units["day"], nil
	}
	if u = named; u == (unit{}) {
		u = units[of.Last]
	}
	n, part, months, err := parseNumber(f)
	if err == nil && u.micros < 0 {
		err = errSyntax
	}
	if err != nil {
		return u, before, err
	}
	if months {
		u = units["month"]
	}
	a.addNumber(n, part, u)
	if u == units["hour"] {
		return u, units["day"], nil
	}
	return u, u, nil
}

// parseNumber parses a number as an integer and a fraction. If the text has years and months, as in 1-2, it
// returns their sum in months and sets months.
func parseNumber(f string) (n int64, part float64, months bool, err error) {
	end := 1
	for end < len(f) && f[end] >= '0' && f[end] <= '9' {
		end++
	}
	if f[0] == '.' || end == 1 && (f[0] == '-' || f[0] == '+') {
		end = strings.IndexByte(f, '.')
	}
	if digits := strings.TrimLeft(f[:end], "+-"); digits != "" {
		if n, err = strconv.ParseInt(f[:end], 10, 64); err != nil {
			return 0, 0, false, errFieldRange
		}
	}
	rest := f[end:]
	switch {
	case rest == "":
	case rest[0] == '-': // years-months
		m, err := strconv.ParseInt(rest[1:], 10, 32)
		if !allDigits(rest[1:]) || rest == "-" {
			return 0, 0, false, errSyntax
		}
		n, months = n*12, true
		if err != nil || m > 11 || n > math.MaxInt32 || n < math.MinInt32 {
			return 0, 0, false, errFieldRange
		}
		if f[0] == '-' {
			m = -m
		}
		n += m
	case rest[0] == '.' && allDigits(rest[1:]):
		part, _ = strconv.ParseFloat("0"+rest+"0", 64)
		if f[0] == '-' {
			part = -part
		}
	default:
		return 0, 0, false, errSyntax
	}
	return n, part, months, nil
}

// parseClock parses [+-]h:m[:s] and returns microseconds. Hours can exceed 24. Two numbers are hours and minutes, or
// minutes and seconds if minutes is set or the second number has a fraction.
func parseClock(f string, minutes bool) (int64, error) {
	text := strings.TrimLeft(f, "+-")
	parts := strings.Split(text, ":")
	last := len(parts) - 1
	whole, fraction, point := strings.Cut(parts[last], ".")
	if len(parts) == 2 && (point || minutes) {
		parts = []string{"0", parts[0], whole}
	} else if parts[last] = whole; len(parts) == 2 {
		parts = append(parts, "0")
	}
	if len(parts) != 3 || !allDigits(strings.Join(parts, "")+fraction) {
		return 0, errSyntax
	}
	var n [3]int64
	for i, s := range parts {
		var err error
		if n[i], err = strconv.ParseInt("0"+s, 10, 64); err != nil {
			return 0, errFieldRange
		}
	}
	part, _ := strconv.ParseFloat("0."+fraction+"0", 64)
	hours, ok := mulInts(n[0], 3600*microsPerSecond)
	us, fits := addInts(hours, (n[1]*60+n[2])*microsPerSecond+int64(math.RoundToEven(part*microsPerSecond)))
	if n[1] > 59 || n[2] > 60 || !ok || !fits && us != hours {
		return 0, errFieldRange
	}
	if f[0] == '-' {
		us = -us
	}
	return us, nil
}

var (
	isoDesignators = regexp.MustCompile(`^P((?:[+-]?[0-9]*\.?[0-9]*[YMWD])*)(?:T((?:[+-]?[0-9]*\.?[0-9]*[HMS])*))?$`)
	isoField       = regexp.MustCompile(`([+-]?[0-9]*\.?[0-9]*)([YMWDHS])`)
	isoPlain       = regexp.MustCompile(`^P(?:([+-]?[0-9]{1,6})(?:-([+-]?[0-9]+)(?:-([+-]?[0-9]+))?)?)?(?:T([+-]?[0-9]{1,5})(?::([+-]?[0-9]+)(?::([+-]?[0-9]+\.?[0-9]*))?)?)?$`)
	isoUnits       = [2]map[string]string{{"Y": "year", "M": "month", "W": "week", "D": "day"}, {"H": "hour", "M": "minute", "S": "second"}}
)

// parseISOInterval parses an interval in the formats of ISO 8601: P1Y2M3DT4H5M6S or P0001-02-03T04:05:06.
func parseISOInterval(text string) (Period, error) {
	var a accumulator
	add := func(number, unit string) error {
		n, part, months, err := parseNumber(number + map[bool]string{true: "0"}[number == "" || strings.HasSuffix(number, "-") || strings.HasSuffix(number, "+")])
		if err == nil && (months || number == "") {
			err = errSyntax
		}
		a.addNumber(n, part, units[unit])
		return err
	}
	if m := isoPlain.FindStringSubmatch(text); m != nil && m[1]+m[4] != "" {
		for i, unit := range []string{"year", "month", "day", "hour", "minute", "second"} {
			if m[i+1] != "" {
				if err := add(m[i+1], unit); err != nil {
					return Period{}, err
				}
			}
		}
		return a.period()
	}
	m := isoDesignators.FindStringSubmatch(text)
	if m == nil || len(text) < 2 {
		return Period{}, errSyntax
	}
	for i, part := range m[1:] {
		for _, f := range isoField.FindAllStringSubmatch(part, -1) {
			if err := add(f[1], isoUnits[i][f[2]]); err != nil {
				return Period{}, err
			}
		}
	}
	return a.period()
}
