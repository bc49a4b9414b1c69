package function

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/types/timezone"
	"github.com/phantomdb/phantomdb/query/value"
)

// A clock is a time with the name of its zone.
type clock struct {
	time.Time
	zone string
}

// A timePattern is a pattern of to_char for times: a number with a minimum of digits, or a text.
type timePattern struct {
	number func(c clock) int
	digits int
	text   func(c clock) string
	width  int // to which a text is padded
}

// timePatterns are the patterns in upper case. Formats may also have them in lower case.
var timePatterns = map[string]timePattern{
	"HH24": {number: func(c clock) int { return c.Hour() }, digits: 2}, "HH12": {number: hour12, digits: 2}, "HH": {number: hour12, digits: 2},
	"MI": {number: func(c clock) int { return c.Minute() }, digits: 2}, "SS": {number: func(c clock) int { return c.Second() }, digits: 2},
	"MS": {text: fractionOfSecond(3)}, "US": {text: fractionOfSecond(6)},
	"FF1": {text: fractionOfSecond(1)}, "FF2": {text: fractionOfSecond(2)}, "FF3": {text: fractionOfSecond(3)}, "FF4": {text: fractionOfSecond(4)}, "FF5": {text: fractionOfSecond(5)}, "FF6": {text: fractionOfSecond(6)},
	"SSSS": {number: secondOfDay}, "SSSSS": {number: secondOfDay},
	"AM": {text: meridiem("AM", "PM")}, "PM": {text: meridiem("AM", "PM")}, "A.M.": {text: meridiem("A.M.", "P.M.")}, "P.M.": {text: meridiem("A.M.", "P.M.")},
	"Y,YYY": {text: func(c clock) string {
		return fmt.Sprintf("%d,%03d", yearOfEra(c.Year())/1000, yearOfEra(c.Year())%1000)
	}},
	"YYYY": {number: func(c clock) int { return yearOfEra(c.Year()) }, digits: 4}, "YYY": {number: func(c clock) int { return yearOfEra(c.Year()) % 1000 }, digits: 3},
	"YY": {number: func(c clock) int { return yearOfEra(c.Year()) % 100 }, digits: 2}, "Y": {number: func(c clock) int { return yearOfEra(c.Year()) % 10 }, digits: 1},
	"IYYY": {number: isoYear, digits: 4}, "IYY": {number: func(c clock) int { return isoYear(c) % 1000 }, digits: 3},
	"IY": {number: func(c clock) int { return isoYear(c) % 100 }, digits: 2}, "I": {number: func(c clock) int { return isoYear(c) % 10 }, digits: 1},
	"BC": {text: era("AD", "BC")}, "AD": {text: era("AD", "BC")}, "B.C.": {text: era("A.D.", "B.C.")}, "A.D.": {text: era("A.D.", "B.C.")},
	"MONTH": {text: func(c clock) string { return c.Month().String() }, width: 9}, "MON": {text: func(c clock) string { return c.Month().String()[:3] }},
	"MM":  {number: func(c clock) int { return int(c.Month()) }, digits: 2},
	"DAY": {text: func(c clock) string { return c.Weekday().String() }, width: 9}, "DY": {text: func(c clock) string { return c.Weekday().String()[:3] }},
	"DDD": {number: func(c clock) int { return c.YearDay() }, digits: 3}, "DD": {number: func(c clock) int { return c.Day() }, digits: 2},
	"D": {number: func(c clock) int { return int(c.Weekday()) + 1 }}, "ID": {number: isoDay}, "IDDD": {number: func(c clock) int { return (isoWeek(c)-1)*7 + isoDay(c) }, digits: 3},
	"W": {number: func(c clock) int { return (c.Day()-1)/7 + 1 }}, "WW": {number: func(c clock) int { return (c.YearDay()-1)/7 + 1 }, digits: 2}, "IW": {number: isoWeek, digits: 2},
	"CC": {number: century, digits: 2}, "Q": {number: func(c clock) int { return (int(c.Month()) + 2) / 3 }},
	"J":  {number: func(c clock) int { return int((c.Unix() + 2_440_588*86_400) / 86_400) }},
	"RM": {text: func(c clock) string { return strings.Fields("I II III IV V VI VII VIII IX X XI XII")[c.Month()-1] }, width: 4},
	"TZ": {text: func(c clock) string { return c.zone }}, "TZH": {text: offsetHours}, "TZM": {text: offsetMinutes}, "OF": {text: offsetText},
}

// patternsByLength are the names of the patterns, the longest first.
var patternsByLength = func() (list []string) {
	for word := range timePatterns {
		list = append(list, word)
	}
	slices.SortFunc(list, func(a, b string) int { return len(b) - len(a) })
	return list
}()

func hour12(c clock) int      { return (c.Hour()+11)%12 + 1 }
func secondOfDay(c clock) int { return c.Hour()*3600 + c.Minute()*60 + c.Second() }
func isoYear(c clock) int     { y, _ := c.ISOWeek(); return yearOfEra(y) }
func isoWeek(c clock) int     { _, w := c.ISOWeek(); return w }
func isoDay(c clock) int      { return int(c.Weekday()+6)%7 + 1 }

// yearOfEra returns the number of a year within AD or BC. The year 0 is 1 BC.
func yearOfEra(year int) int { return max(year, 1-year) }

// century returns the century, which is negative for BC.
func century(c clock) int {
	if c.Year() <= 0 {
		return c.Year()/100 - 1
	}
	return (c.Year() + 99) / 100
}

// era returns a pattern that prints ad or bc.
func era(ad, bc string) func(clock) string {
	return func(c clock) string {
		if c.Year() <= 0 {
			return bc
		}
		return ad
	}
}

// fractionOfSecond returns a pattern that prints the first digits of the microseconds, without rounding.
func fractionOfSecond(digits int) func(clock) string {
	return func(c clock) string { return fmt.Sprintf("%06d", c.Nanosecond()/1000)[:digits] }
}

// meridiem returns a pattern that prints am before noon, and pm from noon on.
func meridiem(am, pm string) func(clock) string {
	return func(c clock) string {
		if c.Hour() < 12 {
			return am
		}
		return pm
	}
}

// offsetHours and offsetMinutes return the parts of the offset from UTC, for the patterns TZH and TZM.
func offsetHours(c clock) string   { return c.Format("-07") }
func offsetMinutes(c clock) string { return c.Format("-0700")[3:] }

// offsetText returns the offset from UTC for the pattern OF: with minutes only if they are not zero.
func offsetText(c clock) string {
	if offsetMinutes(c) == "00" {
		return offsetHours(c)
	}
	return c.Format("-07:00")
}

// timeToChar implements to_char(time, format) in UTC.
func timeToChar(a args) (value.Value, error) { return TimeToChar(a[0], a[1].Text(), time.UTC) }

// TimeToChar implements to_char for times. Those with a time zone are shown in the given one. Quoted text and characters that are not a
// pattern are copied. The result is null for an infinite time or an empty format.
func TimeToChar(v value.Value, format string, zone *time.Location) (value.Value, error) {
	c := clock{Time: time.UnixMicro(v.Int()).UTC()}
	if v.Kind() == value.TimestampTZ {
		c.Time = c.In(zone)
		c.zone = timezone.Abbreviation(zone, c.Unix())
	}
	if v.Infinite() {
		return value.Value{}, nil
	}
	return formatByPatterns(format, func(word string, short bool) (string, error) { return c.format(word, short), nil })
}

// formatByPatterns replaces each pattern of a format for times by its expansion. short says that FM precedes it. The result is
// null for an empty format.
func formatByPatterns(format string, expand func(word string, short bool) (string, error)) (value.Value, error) {
	if err := checkFormatSize(format); err != nil {
		return value.Value{}, err
	}
	if format == "" {
		return value.Value{}, nil
	}
	var b strings.Builder
	for f := format; f != ""; {
		if rest, ok := cutModifier(f, "FX"); ok {
			f = rest
			continue
		}
		rest, short := cutModifier(f, "FM", "TM")
		if word := matchPattern(rest); word != "" {
			text, err := expand(word, short)
			if err != nil {
				return value.Value{}, err
			}
			b.WriteString(text)
			f = rest[len(word):]
			if after, th := cutModifier(f, "TH"); th && text != "" && timePatterns[strings.ToUpper(word)].number != nil {
				b.WriteString(ordinalSuffix(text, f[0] == 'T'))
				f = after
			}
			continue
		}
		f = rest
		switch {
		case f == "":
		case f[0] == '"':
			f = copyQuoted(&b, f[1:])
		case strings.HasPrefix(f, `\"`):
			b.WriteByte('"')
			f = f[2:]
		default:
			b.WriteByte(f[0])
			f = f[1:]
		}
	}
	return value.NewText(b.String()), nil
}

// cutModifier removes one of the words from the beginning of a format.
func cutModifier(f string, words ...string) (rest string, found bool) {
	for _, w := range words {
		if strings.HasPrefix(f, w) || strings.HasPrefix(f, strings.ToLower(w)) {
			return f[len(w):], true
		}
	}
	return f, false
}

// copyQuoted copies quoted text, and returns the format after the closing quote.
func copyQuoted(b *strings.Builder, f string) string {
	for i := 0; i < len(f); i++ {
		switch {
		case f[i] == '"':
			return f[i+1:]
		case f[i] == '\\' && i+1 < len(f):
			i++
		}
		b.WriteByte(f[i])
	}
	return ""
}

// matchPattern returns the pattern at the beginning of a format, or "" if there is none.
func matchPattern(f string) string {
	for _, upper := range patternsByLength {
		word := f[:min(len(upper), len(f))]
		if word == upper || word == strings.ToLower(upper) || slices.Contains([]string{"Month", "Mon", "Day", "Dy"}, word) && strings.EqualFold(word, upper) {
			return word
		}
	}
	return ""
}

// format returns the value of a pattern, in the case in which that is written. short suppresses padding.
func (c clock) format(word string, short bool) string {
	upper := strings.ToUpper(word)
	p := timePatterns[upper]
	switch {
	case p.number != nil && short:
		return strconv.Itoa(p.number(c))
	case p.number != nil:
		return fmt.Sprintf("%.*d", max(p.digits, 1), p.number(c))
	}
	text := p.text(c)
	if word == upper {
		text = strings.ToUpper(text)
	} else if word == strings.ToLower(word) {
		text = strings.ToLower(text)
	}
	if short {
		return text
	}
	return fmt.Sprintf("%-*s", p.width, text)
}

// ordinalSuffix returns the suffix of an ordinal number, such as th.
func ordinalSuffix(number string, upper bool) string {
	n := len(number)
	suffix := "th"
	if n < 2 || number[n-2] != '1' {
		suffix = map[byte]string{'1': "st", '2': "nd", '3': "rd"}[number[n-1]]
		if suffix == "" {
			suffix = "th"
		}
	}
	if upper {
		return strings.ToUpper(suffix)
	}
	return suffix
}
