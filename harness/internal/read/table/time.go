package table

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A dateOrder has the layouts of one order of year, month and day, with a hyphen for any separator.
type dateOrder []string

var (
	plainOrder = dateOrder{
		"2006-1-2", "20060102", "2006-01", "2-Jan-2006", "2-January-2006", "2-Jan-06", "Jan-2-2006", "January-2-2006", "Jan-2006", "January-2006",
		"Mon-2-Jan-2006", "Mon-Jan-2-2006",
	}
	dayFirst = dateOrder{"2-1-2006", "2-1-06"}
	// doubtfulOrders can read the same cell as different dates.
	doubtfulOrders = []dateOrder{dayFirst, {"1-2-2006", "1-2-06"}, {"06-01-02"}}

	dateSeparators = strings.NewReplacer(", ", "-", ". ", "-", "/", "-", ".", "-", " ", "-")
	clockFiller    = strings.NewReplacer(" ", "", "\u202f", "", "UTC", "", "GMT", "")
	clockCell      = regexp.MustCompile(`^\d\d?:\d\d`)
	timeName       = regexp.MustCompile(`^(date|day|month|week|hour|time|datetime|timestamp|ts|epoch|datum|zeit)(utc|[(\[].*)?$`)
)

func isTimeName(name string) bool { return timeName.MatchString(plainName(name)) }

// parse reads a date, which a time of day and a zone may follow.
func (o dateOrder) parse(cell string) (time.Time, bool) {
	date, clock := cell, time.Time{}
	if colon := strings.IndexByte(cell, ':'); colon >= 0 {
		date = strings.TrimRight(cell[:colon], "0123456789")
		var ok bool
		if clock, ok = parseClock(cell[len(date):]); !ok {
			return time.Time{}, false
		}
	}
	date = dateSeparators.Replace(strings.TrimRight(date, "T ,@"))
	for _, layout := range o {
		if d, err := time.Parse(layout, date); err == nil && d.Year() >= 1900 {
			return time.Date(d.Year(), d.Month(), d.Day(), clock.Hour(), clock.Minute(), clock.Second(), clock.Nanosecond(), clock.Location()), true
		}
	}
	return time.Time{}, false
}

// parseClock reads a time of day. It knows no names of zones but UTC and GMT: CST has several meanings.
func parseClock(text string) (time.Time, bool) {
	text = clockFiller.Replace(strings.ToUpper(text))
	for _, zone := range []string{"", "Z07:00", "Z0700", "Z07"} {
		for _, layout := range []string{"15:04:05", "15:04", "3:04:05PM", "3:04PM"} {
			if clock, err := time.ParseInLocation(layout+zone, text, time.UTC); err == nil {
				return clock, true
			}
		}
	}
	return time.Time{}, false
}

// A timeKind says how surely a cell is a time.
type timeKind int

const (
	noTime       timeKind = iota
	serialTime            // a spreadsheet's days since 1899, which only the name of the column tells from a value
	epochTime             // seconds since 1970, or thousandths of them down to nanoseconds
	doubtfulTime          // see doubtfulOrders
	plainTime
)

// parseTime reads a cell. It returns no time for a doubtful one.
func parseTime(cell string) (time.Time, timeKind) {
	const year2000, year2050, year1970 = 36526, 54789, 25569 // as serial numbers
	if len(cell) == len(time.DateTime) {                     // the usual spelling of large files
		if at, err := time.Parse(time.DateTime, cell); err == nil {
			return at, plainTime
		}
	}
	n, err := strconv.ParseFloat(strings.Replace(cell, ",", ".", 1), 64)
	switch {
	case err == nil && n >= year2000 && n < year2050:
		return time.UnixMilli(int64((n - year1970) * 86400e3)).Round(time.Second).UTC(), serialTime
	case err == nil && n >= 1e8 && n < 1e19:
		for n >= 1e11 {
			n /= 1e3
		}
		return time.UnixMicro(int64(n * 1e6)).Round(time.Millisecond).UTC(), epochTime
	case len(cell) < len("1/2/26") || err == nil && strings.ContainsAny(cell, ".,"):
		return time.Time{}, noTime
	}
	if at, ok := plainOrder.parse(cell); ok {
		return at, plainTime
	}
	if slices.ContainsFunc(doubtfulOrders, func(o dateOrder) bool { _, ok := o.parse(cell); return ok }) {
		return time.Time{}, doubtfulTime
	}
	return time.Time{}, noTime
}

func timeKindOf(cell string) timeKind {
	_, kind := parseTime(cell)
	return kind
}

// findTimeColumn returns the column of times, and how many it has. Values can look like seconds since 1970, and versions like dates. So
// of the columns with many times, the one wins whose name and spelling make that surest.
func findTimeColumn(rows []Row) (column, times int) {
	type candidate struct {
		isNamed bool
		times   int
		kind    timeKind
	}
	var all []candidate
	most := 0
	for _, r := range rows {
		if len(r.cells) < 2 || isComment(r) {
			continue
		}
		all = append(all, make([]candidate, max(len(r.cells)-len(all), 0))...)
		for i, cell := range r.cells {
			c, kind := &all[i], timeKindOf(cell)
			if c.isNamed = c.isNamed || kind == noTime && isTimeName(cell); kind > serialTime || kind == serialTime && c.isNamed {
				c.times, c.kind = c.times+1, kind
				most = max(most, c.times)
			}
		}
	}
	surest := noTime
	for i, c := range all {
		if c.isNamed {
			c.kind += 2
		}
		if 2*c.times > most && c.kind > surest {
			column, times, surest = i, c.times, c.kind
		}
	}
	return column, times
}

// readTimes sets the time of each row. A time of day may have the column after the date to itself.
func (t *Table) readTimes() error {
	var doubtful []*Row
	for i := range t.Rows {
		r := &t.Rows[i]
		if next := t.TimeColumn + 1; clockCell.MatchString(r.Cell(next)) && timeKindOf(r.Cell(t.TimeColumn)+" "+r.Cell(next)) != noTime {
			r.cells[t.TimeColumn], r.cells[next] = r.Cell(t.TimeColumn)+" "+r.Cell(next), ""
		}
		var kind timeKind
		if r.At, kind = parseTime(r.Cell(t.TimeColumn)); kind == doubtfulTime {
			doubtful = append(doubtful, r)
		} else if kind == noTime {
			return r.errorf("date %.40q: expected one such as 2026-11-03 or 2026-11-03T04:05:06Z", r.Cell(t.TimeColumn))
		}
	}
	if len(doubtful) == 0 {
		return nil
	}
	return t.resolveDates(doubtful)
}

// resolveDates sets the times of rows by the only order of day and month that reads them all.
func (t *Table) resolveDates(rows []*Row) error {
	orders := slices.Clone(doubtfulOrders)
	for _, r := range rows {
		cell := r.Cell(t.TimeColumn)
		if orders = slices.DeleteFunc(orders, func(o dateOrder) bool { _, ok := o.parse(cell); return !ok }); len(orders) == 0 {
			return r.errorf("date %.40q has day and month in another order than earlier ones: expected dates such as 2026-11-03", cell)
		}
	}
	if date, _, _ := strings.Cut(rows[0].Cell(t.TimeColumn), " "); strings.Contains(date, ".") && slices.Equal(orders[0], dayFirst) {
		orders = orders[:1] // locales that write points put the day first
	}
	for _, r := range rows {
		cell := r.Cell(t.TimeColumn)
		r.At, _ = orders[0].parse(cell)
		for _, o := range orders[1:] {
			if other, _ := o.parse(cell); !other.Equal(r.At) {
				return r.errorf("date %.40q may be %s or %s: expected the year first, as in %s", cell, r.At.Format("2 January 2006"), other.Format("2 January 2006"), r.At.Format(time.DateOnly))
			}
		}
	}
	return nil
}
