package settings

import (
	_ "embed"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// unusedText has the settings of PostgreSQL that have no effect here, as they concern its planner, its processes, its files or its log:
// name, kind, default, unit, least value or all values of an enum, greatest value, and "fixed" if no session may change it. Of those that
// would change results only the values without an effect are there.
//
//go:embed unused.txt
var unusedText string

// unusedSettings parses unusedText into the PostgreSQL settings that have no effect here. Clients set them, and read
// them again.
func unusedSettings() (list []definition) {
	for line := range strings.Lines(unusedText) {
		f := strings.Split(strings.TrimSpace(line)+strings.Repeat("|", 6), "|")
		r := rule{kind: f[1], unit: f[3], low: f[4], high: f[5]}
		switch r.kind {
		case "bool":
			r = boolRule
		case "enum":
			r = oneOf(strings.Split(f[4], ",")...)
		case "string":
			r = anyString
		default:
			r.check = r.checkQuantity
		}
		first, _ := r.check(f[2])
		if f[6] == "fixed" {
			r.check = nil
		}
		list = append(list, definition{f[0], first, "Accepted for compatibility with PostgreSQL. It has no effect.", planning, r})
	}
	return list
}

// A settingUnit is a unit in which the value of a setting can be written, as a multiple of a byte or a millisecond.
type settingUnit struct {
	name string
	size float64
}

// memoryUnits and periodUnits are the largest first.
var (
	memoryUnits = []settingUnit{{"TB", 1 << 40}, {"GB", 1 << 30}, {"MB", 1 << 20}, {"8kB", 8 << 10}, {"kB", 1 << 10}, {"B", 1}}
	periodUnits = func() (units []settingUnit) {
		for _, u := range timeUnits {
			units = append(units, settingUnit{u.name, float64(u.long / time.Millisecond)})
		}
		return units
	}()
)

// units returns the units of a setting, and the size of its own one. There are none for a plain number.
func (r rule) units() (list []settingUnit, baseUnit float64) {
	for _, list := range [][]settingUnit{memoryUnits, periodUnits} {
		if i := slices.IndexFunc(list, func(u settingUnit) bool { return u.name == r.unit }); i >= 0 {
			return list, list[i].size
		}
	}
	return nil, 1
}

// parseNumber parses a number with or without a unit, and returns it in the setting's unit.
func (r rule) parseNumber(text string) (n float64, ok bool) {
	units, baseUnit := r.units()
	text = strings.TrimSpace(text)
	digits := strings.TrimRight(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ")
	n, err := strconv.ParseFloat(strings.TrimSpace(digits), 64)
	if word := text[len(digits):]; word != "" {
		i := slices.IndexFunc(units, func(u settingUnit) bool { return u.name == word })
		if i < 0 {
			return 0, false
		}
		n *= units[i].size / baseUnit
	}
	return n, err == nil
}

// checkQuantity parses a number, and returns it in the largest unit that needs no fraction. It returns false if the number
// is malformed or outside the setting's range.
func (r rule) checkQuantity(text string) (string, bool) {
	n, ok := r.parseNumber(text)
	if r.kind == "integer" {
		n = math.RoundToEven(n)
	}
	low, _ := strconv.ParseFloat(r.low, 64)
	high, _ := strconv.ParseFloat(r.high, 64)
	if !ok || n < low || n > high {
		return "", false
	}
	units, baseUnit := r.units()
	for _, u := range units {
		if total := n * baseUnit / u.size; n > 0 && u.name != "8kB" && total == math.Trunc(total) {
			return strconv.FormatFloat(total, 'f', -1, 64) + u.name, true
		}
	}
	return strconv.FormatFloat(n, 'g', 15, 64), true
}
