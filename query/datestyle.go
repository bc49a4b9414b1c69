package query

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// dateStyleSetting is the setting with the order of day, month and year in dates, in lower case. Dates are always written as
// ISO 8601 has them.
const dateStyleSetting = "datestyle"

// dateOrders has the orders by the words of the setting.
var dateOrders = map[string]string{
	"mdy": "MDY", "us": "MDY", "noneuropean": "MDY", "noneuro": "MDY", "dmy": "DMY", "european": "DMY", "euro": "DMY", "ymd": "YMD",
}

// parseDateStyle validates and normalizes a value of DateStyle: ISO, an order, or both. Without an order, the session
// keeps its own: see Session.changeSetting.
func parseDateStyle(text string) (string, bool) {
	order := ""
	for word := range strings.SplitSeq(strings.ToLower(text), ",") {
		word = strings.Trim(word, " '\"")
		if o := dateOrders[word]; o != "" && (order == "" || order == o) {
			order = o
		} else if word != "iso" {
			return "", false
		}
	}
	if order == "" {
		return isoStyle, true
	}
	return isoStyle + ", " + order, true
}

const isoStyle = "ISO"

// withOrder returns text, a new value of DateStyle. If that is only "ISO", it appends the date order of current.
func withOrder(text, current string) string {
	if _, order, found := strings.Cut(current, ","); found && text == isoStyle {
		return text + "," + order
	}
	return text
}

// dateOrder returns the order of day, month and year that the DateStyle setting selects, by default MDY.
func (s settings) dateOrder() value.DateOrder {
	switch text := s[dateStyleSetting]; {
	case strings.HasSuffix(text, "DMY"):
		return value.DayMonthYear
	case strings.HasSuffix(text, "YMD"):
		return value.YearMonthDay
	}
	return value.MonthDayYear
}
