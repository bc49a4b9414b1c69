package value

import (
	"errors"
	"math"
	"regexp"
	"slices"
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
	// Size is one more than the digits of the seconds, as in a Type. 0: all.
	Size int32
	// Style is the session's IntervalStyle. With StandardInterval, a leading minus applies to all fields if no other has a sign.
	Style IntervalStyle
}

// ParseInterval parses an interval in one of PostgreSQL's formats or in ISO 8601. It applies of.Restrict to the result.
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
	return of.Restrict(p)
}

// Restrict truncates an interval to the field Last, unless that is second: then it rounds to the precision in Size, if there is
// one.
func (of IntervalFields) Restrict(p Period) (Period, error) {
	switch unit := units[of.Last]; {
	case unit.months > 0:
		p = Period{Months: p.Months - p.Months%int32(unit.months)}
	case unit.days > 0:
		p.Micros = 0
	case unit.micros > microsPerSecond:
		p.Micros -= p.Micros % unit.micros
	case of.Size > 0:
		rounded := roundFraction(p.Micros, of.Size-1)
		if rounded != 0 && rounded < 0 != (p.Micros < 0) {
			return p, sqlstate.New(sqlstate.DatetimeOutOfRange, "interval out of range")
		}
		p.Micros = rounded
	}
	return p, nil
}

// errFieldRange says that a field of an interval is out of range.
var errFieldRange = errors.New("field")

// An accumulator adds up the fields of an interval.
type accumulator struct {
	years, months, days, micros int64
	overflow                    bool // a field was out of range
}

// add adds n*scale to the field to. It sets a.overflow if the result does not fit: in 64 bits for a.micros, in 32 for the
// others.
func (a *accumulator) add(to *int64, n, scale int64) {
	p, ok := mulInts(n, scale)
	sum, fits := addInts(*to, p)
	if p == 0 {
		sum, fits = *to, true
	}
	narrow := to != &a.micros // the other fields have 32 bits
	a.overflow = a.overflow || !ok || !fits || narrow && (p != int64(int32(p)) || sum != int64(int32(sum)))
	*to = sum
}

// addFraction adds a fraction of a unit with that many microseconds, rounded to microseconds.
func (a *accumulator) addFraction(part float64, micros int64) {
	part = float64(part * float64(micros))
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
	part = float64(part * float64(days))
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
		a.add(&a.years, n, u.months/12)
		a.add(&a.months, n, u.months%12)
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
	if a.overflow {
		return Period{}, errFieldRange
	}
	return checkedPeriod(a.years*12+a.months, a.days, a.micros, true)
}

// DependsOnIntervalStyle reports whether the text of an interval may mean another one with StandardInterval.
func DependsOnIntervalStyle(text string) bool {
	if !strings.Contains(text, "-") {
		return false
	}
	tokens, _ := tokenizeDateTime(text)
	return len(tokens) > 1 && hasOnlyLeadingMinus(tokens)
}

// hasOnlyLeadingMinus reports whether the first token is negative and no other has a sign.
func hasOnlyLeadingMinus(tokens []token) bool {
	return tokens[0].text[0] == '-' && !slices.ContainsFunc(tokens[1:], func(t token) bool { return t.kind == offsetToken })
}

// unitsGiven returns the units that a field f of the unit u gives, which no other field may repeat. u is zero for a time of
// day.
func unitsGiven(f string, u unit) []unit {
	all := []unit{units["hour"], units["minute"], units["second"], units["ms"], units["us"]}
	_, fraction, _ := strings.Cut(f, ".")
	switch {
	case u == unit{}:
		return all
	case u == units["second"] && strings.Trim(fraction, "0") != "":
		return all[2:]
	}
	return []unit{u}
}

// parsePostgresInterval parses an interval in PostgreSQL's own formats.
func parsePostgresInterval(text string, of IntervalFields) (Period, error) {
	tokens, ok := tokenizeDateTime(text)
	if !ok {
		return Period{}, errSyntax
	}
	var a accumulator
	seen := map[unit]bool{}
	ago, negative := false, of.Style == StandardInterval && hasOnlyLeadingMinus(tokens)
	next := unit{} // unit of the next number
	for _, t := range slices.Backward(tokens) {
		f := t.text
		if t.kind == wordToken || isLetter(f[0]) {
			if next = units[f]; f == "ago" {
				ago, next = true, unit{micros: -1} // invalid for a number, since "ago" must be the last word
			} else if next == (unit{}) {
				return Period{}, errSyntax
			}
			continue
		}
		if negative && f[0] != '-' {
			f = "-" + f
		}
		u, before, err := a.addField(f, next, of)
		if a.overflow {
			err = errFieldRange
		}
		if err != nil {
			return Period{}, err
		}
		for _, given := range unitsGiven(f, u) {
			if seen[given] {
				return Period{}, errSyntax
			}
			seen[given] = true
		}
		next = before
	}
	if len(seen) == 0 {
		return Period{}, errSyntax
	}
	if ago {
		for _, field := range []*int64{&a.years, &a.months, &a.days, &a.micros} {
			n := *field
			*field = 0
			a.add(field, n, -1)
		}
	}
	return a.period()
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
		if err != nil || m > 11 || n > math.MaxInt32/12 || n < math.MinInt32/12 {
			return 0, 0, false, errFieldRange
		}
		n, months = n*12, true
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

// isoNumber matches a number of an interval in ISO 8601.
const isoNumber = `(-?(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][+-]?[0-9]+)?)`

var (
	isoField = regexp.MustCompile(`^` + isoNumber + `([A-Z])`)
	// isoParts describe the parts before and after the T. A part has numbers with designators, or up to three numbers without.
	isoParts = [2]struct {
		designators  map[string]string
		units        []string
		basic, plain *regexp.Regexp
	}{
		{
			map[string]string{"Y": "year", "M": "month", "W": "week", "D": "day"}, []string{"year", "month", "day"},
			regexp.MustCompile(`^(\d{4})(\d\d)(\d\d)$`), regexp.MustCompile(`^` + isoNumber + `(?:-` + isoNumber + `(?:-` + isoNumber + `)?)?$`),
		},
		{
			map[string]string{"H": "hour", "M": "minute", "S": "second"}, []string{"hour", "minute", "second"},
			regexp.MustCompile(`^(\d\d)(\d\d)(\d\d)$`), regexp.MustCompile(`^` + isoNumber + `(?::` + isoNumber + `(?::` + isoNumber + `)?)?$`),
		},
	}
)

// parseISOInterval parses an interval in the formats of ISO 8601: P1Y2M3DT4H5M6S, P0001-02-03T04:05:06 or P00010203T040506.
func parseISOInterval(text string) (Period, error) {
	if len(text) < 2 || text[0] != 'P' {
		return Period{}, errSyntax
	}
	var a accumulator
	for i, rest := range strings.SplitN(text[1:], "T", 2) {
		part := &isoParts[i]
		m := part.basic.FindStringSubmatch(rest)
		if m == nil {
			m = part.plain.FindStringSubmatch(rest)
		}
		for j := 1; j < len(m); j++ {
			a.addISONumber(m[j], part.units[j-1])
		}
		for m == nil && rest != "" {
			f := isoField.FindStringSubmatch(rest)
			if f == nil || part.designators[f[2]] == "" {
				return Period{}, errSyntax
			}
			a.addISONumber(f[1], part.designators[f[2]])
			rest = rest[len(f[0]):]
		}
	}
	return a.period()
}

// addISONumber adds an isoNumber of a unit, or nothing for an empty text. PostgreSQL reads it as a float, so one beyond 1e15
// sets a.overflow.
func (a *accumulator) addISONumber(number, unit string) {
	const maxExact = 1e15
	f, _ := strconv.ParseFloat(number, 64)
	if math.Abs(f) > maxExact {
		a.overflow = true
		return
	}
	whole, part := math.Modf(f)
	a.addNumber(int64(whole), part, units[unit])
}
