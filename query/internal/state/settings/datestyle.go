package settings

import (
	"cmp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// dateStyleSetting is the setting with the output format of dates and the order of day, month and year, in lower case.
const dateStyleSetting = "datestyle"

// dateOrders maps the keywords of DateStyle to field orders.
var dateOrders = map[string]string{
	"mdy": "MDY", "us": "MDY", "noneuropean": "MDY", "noneuro": "MDY", "dmy": "DMY", "european": "DMY", "euro": "DMY", "ymd": "YMD",
}

// dateStyles lists the names of the output formats.
var dateStyles = [...]string{value.ISODates: "ISO", value.SQLDates: "SQL", value.PostgresDates: "Postgres", value.GermanDates: "German"}

// parseDateStyle validates and normalizes a value of DateStyle: a format, an order, or both. German implies DMY. The session
// keeps a part that is missing: see completeDateStyle.
func parseDateStyle(text string) (string, bool) {
	style, order := "", ""
	for word := range strings.SplitSeq(strings.ToLower(text), ",") {
		word = strings.Trim(word, " '\"")
		i := slices.IndexFunc(dateStyles[:], func(name string) bool { return strings.EqualFold(name, word) })
		switch o := dateOrders[word]; {
		case o != "" && cmp.Or(order, o) == o:
			order = o
		case i >= 0 && cmp.Or(style, dateStyles[i]) == dateStyles[i]:
			style = dateStyles[i]
		default:
			return "", false
		}
	}
	if style == dateStyles[value.GermanDates] {
		order = cmp.Or(order, "DMY")
	}
	return strings.Trim(style+", "+order, ", "), true
}

// completeDateStyle returns text, a new value of DateStyle, with the format or the order of current if it has none.
func completeDateStyle(text, current string) string {
	style, order, _ := strings.Cut(current, ", ")
	switch {
	case slices.Contains(dateStyles[:], text):
		return text + ", " + cmp.Or(order, "MDY")
	case !strings.Contains(text, ","):
		return style + ", " + text
	}
	return text
}

// dateStyle returns the output format and the order of day, month and year that the setting selects, by default ISO and MDY.
func (s Values) dateStyle() (style value.DateStyle, order value.DateOrder) {
	text := s[dateStyleSetting]
	switch {
	case text == "": // the usual case, which must be fast: it precedes the plan cache
		return style, order
	case strings.HasSuffix(text, "DMY"):
		order = value.DayMonthYear
	case strings.HasSuffix(text, "YMD"):
		order = value.YearMonthDay
	}
	name, _, _ := strings.Cut(text, ",")
	return value.DateStyle(max(slices.Index(dateStyles[:], name), 0)), order
}
