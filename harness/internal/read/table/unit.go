package table

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/unitname"
)

// A unit is a multiple of a base: "MiB/s" is 1<<20 of "B", per "/s".
type unit struct {
	times, over float64 // the multiple as a fraction, so that 610 ms are exactly 0.61 s
	base, per   string
	isKnown     bool
}

var (
	sizeUnit = regexp.MustCompile(`^(?i)(?:([kmgtp])(i|ilo|ega|iga|era)?)?(b|bytes?|bits?|bps)$`)
	// multipleUnit matches the multiples of Grafana's "short" format and of SI, and what they count.
	multipleUnit = regexp.MustCompile(`^(Mil|Bil|Tri|[kKMGTP])(i?)(?: +(\pL+)|(ops|req|rows|tps|qps))?$`)
	nameEnding   = regexp.MustCompile(`[(\[]([\pL%/]+)[)\]]$|(?i:(?:^|[_ .-])((?:[nuµμm]?s|secs?|(?:nano|micro|milli)?seconds|[kmgt]i?b|bytes)(?:/\pL+)?))$`)
	otherTimes   = map[string]time.Duration{"min": time.Minute, "h": time.Hour, "week": 7 * 24 * time.Hour, "weeks": 7 * 24 * time.Hour}
)

// unitInName returns the unit that ends the name of a column, if any.
func unitInName(name string) string {
	m := nameEnding.FindStringSubmatch(name)
	if m != nil && unitname.Parse(m[2]).IsTime() && !unitname.Parse(name).IsTime() {
		return "" // the time of a rate, as in rows_s
	}
	if m != nil && (m[2] != "" || parseUnit(m[1]).isKnown) {
		return m[1] + m[2]
	}
	return ""
}

func parseUnit(text string) unit {
	amount, _, _ := strings.Cut(text, "/")
	u := unit{times: 1, over: 1, base: amount, per: text[len(amount):], isKnown: true}
	multiply := func(prefix string, isBinary bool) {
		step := map[bool]float64{false: 1000, true: 1024}[isBinary]
		if prefix != "" {
			u.times = math.Pow(step, float64(1+strings.Index("KMGTP", strings.ToUpper(strings.Replace(prefix, "Bil", "G", 1)[:1]))))
		}
	}
	if amount == "" {
		return u
	}
	if d := max(unitname.Parse(amount).Time(), otherTimes[amount]); d != 0 && !strings.ContainsAny(amount, " _-") {
		u.times, u.over, u.base = float64(d), float64(time.Second), "s"
	} else if m := sizeUnit.FindStringSubmatch(amount); m != nil {
		multiply(m[1], strings.EqualFold(m[2], "i"))
		// Mb are bits, but mb in a name are bytes.
		if u.base = "B"; m[3] == "bps" || strings.HasPrefix(strings.ToLower(m[3]), "bit") || m[3] == "b" && (u.per != "" || amount != strings.ToLower(amount)) {
			u.base = "bit"
		}
	} else if m := multipleUnit.FindStringSubmatch(amount); m != nil {
		multiply(m[1], m[2] != "")
		u.base = m[3] + m[4]
	} else {
		u.isKnown = amount == "%" || amount == "ops" || u.per != ""
	}
	return u
}

// BaseUnit returns the unit of which another is a multiple: s for ms, B/s for MiB/s, and "" for K.
func BaseUnit(text string) string {
	u := parseUnit(text)
	return u.base + u.per
}

// InheritUnit gives the values of a series that have no unit, or only a multiple such as K, that of the others. It returns an error if
// those are times in several units. Other values are in the base unit, as dashboards write 900 beside 1.2 KiB.
func InheritUnit(values []Value) error {
	var units []string
	for _, v := range values {
		if !slices.Contains(units, v.Unit) && BaseUnit(v.Unit) != "" {
			units = append(units, v.Unit)
		}
	}
	for i, v := range values {
		if len(units) == 0 || slices.Contains(units, v.Unit) {
			continue
		}
		unit := BaseUnit(units[0])
		if parseUnit(unit).base == "s" {
			if unit = units[0]; len(units) > 1 && v.Number != 0 {
				return v.Row.errorf("value %v has no unit, and others are in %s and %s: expected one", v.Number, units[0], units[1])
			}
		}
		values[i].Number, values[i].Unit = v.Number*parseUnit(v.Unit).times, unit
	}
	return nil
}

// In returns the number in a unit. A value without a unit, or with only a multiple such as K, is taken to be in it.
func (v Value) In(text string) (float64, error) {
	if v.Unit == text || v.Unit == "" {
		return v.Number, nil
	}
	from, to := parseUnit(v.Unit), parseUnit(text)
	switch {
	case from.base == "" && to.base != "":
		return v.Number * from.times, nil
	case from.base != to.base && text != "" || from.per != to.per && from.per != "" && to.per != "":
		return 0, v.Row.errorf("value %v %s: expected a unit that converts to %s", v.Number, v.Unit, text)
	}
	return v.Number * from.times * to.over / (from.over * to.times), nil
}

// ParseValue reads a number as a cell has it, such as 1200 or 500GB, and converts it to a unit. Without one, sizes are in bytes and times
// in seconds.
func ParseValue(text, unit string) (float64, error) {
	t := Table{Columns: []Column{{}}, separator: ','}
	values, _ := t.Values([]Row{{cells: []string{text}}}, 0)
	if len(values) == 0 {
		return 0, fmt.Errorf("value %.40q: expected a number such as 1234.5", text)
	}
	if v, err := values[0].In(unit); err == nil {
		return v, nil
	}
	return values[0].In("") // such as req/s for a series in ops/s
}
