package table

import (
	"cmp"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// marks is a set of decimal marks.
type marks int

const (
	decimalPoint marks = 1 << iota
	decimalComma
)

// A number is a cell as it is written.
type number struct {
	value  float64
	unit   string
	proves marks // the decimal mark that the spelling implies, if any
	// doubtful is the mark in 1,234 or 1.234. value takes it for a decimal mark, but it may separate thousands.
	doubtful marks
}

var (
	gapCell    = regexp.MustCompile(`^(?i)(|nan|null|none|nil|n/?a|-+|–|—|undefined|no data|#n/a|#[a-z/0]+[!?])$`)
	numberCell = regexp.MustCompile(`^([-+]?(?:\d{1,3}(?:[ '’]\d{3})+|[.,]?\d)[\d.,]*(?:[eE][-+]?\d+)?)( *)([\pL%°][\pL%/ ]*)?$`)
	// notations are the spellings with each decimal mark.
	notations = [...]struct {
		mark    marks
		form    *regexp.Regexp
		toPlain *strings.Replacer
	}{
		{decimalPoint, regexp.MustCompile(`^[-+]?([1-9]\d{0,2}([, '’]\d{3})+|\d*)(\.\d*)?([eE].*)?$`), strings.NewReplacer(",", "", " ", "", "'", "", "’", "")},
		{decimalComma, regexp.MustCompile(`^[-+]?([1-9]\d{0,2}([. '’]\d{3})+|\d*)(,\d+)?([eE].*)?$`), strings.NewReplacer(".", "", " ", "", "'", "", "’", "", ",", ".")},
	}
)

func isGap(cell string) bool { return gapCell.MatchString(cell) }

func isNumber(cell string) bool {
	_, ok := parseNumber(cell)
	return ok
}

// parseNumber reads a finite number, which a unit may follow.
func parseNumber(cell string) (n number, ok bool) {
	// Most cells are plain, and regular expressions would take most of the time of a large file.
	if whole, fraction, _ := strings.Cut(cell, "."); strings.TrimLeft(whole+fraction, "0123456789") == "" && len(fraction) != 3 {
		v, err := strconv.ParseFloat(cell, 64)
		if n.value = v; fraction != "" {
			n.proves = decimalPoint
		}
		return n, err == nil
	}
	m := numberCell.FindStringSubmatch(plainText(cell))
	if m == nil || m[2] == "" && !parseUnit(m[3]).isKnown { // 5xx is a label
		return n, false
	}
	n.unit = m[3]
	for _, notation := range notations {
		v, err := strconv.ParseFloat(notation.toPlain.Replace(m[1]), 64)
		switch {
		case err != nil || !notation.form.MatchString(m[1]):
		case !ok:
			n.value, n.proves, ok = v, notation.mark, true
		case math.Abs(v) < math.Abs(n.value):
			n.value, n.proves, n.doubtful = v, 0, decimalComma
		case v != n.value:
			n.proves, n.doubtful = 0, decimalPoint
		default:
			n.proves = 0
		}
	}
	return n, ok
}

// A Value is a number of a row.
type Value struct {
	Row    Row
	Number float64
	// Unit is that of the cell, or else that of the row's column "unit", or else that of the value's column. It may be empty.
	Unit string
}

// Values returns the numbers that rows have in a column, without the gaps. The rows are those of one series.
func (t *Table) Values(rows []Row, column int) ([]Value, error) {
	var values []Value
	var numbers []number
	proven, hundreds, unitColumn := marks(0), map[string]bool{}, t.UnitColumn()
	for _, r := range rows {
		n, ok := parseNumber(r.Cell(column))
		if !ok && isGap(r.Cell(column)) {
			continue
		} else if !ok {
			return nil, r.errorf("value %.40q: expected a number such as 1234.5, or an empty cell", r.Cell(column))
		}
		proven |= n.proves
		hundreds[n.unit] = hundreds[n.unit] || n.doubtful == 0 && math.Abs(n.value) >= 100
		numbers, values = append(numbers, n), append(values, Value{r, n.value, cmp.Or(n.unit, r.Cell(unitColumn), t.Columns[column].Unit)})
	}
	for i, n := range numbers {
		if n.doubtful == 0 {
			continue
		}
		switch mark, v := cmp.Or(proven, t.marks, t.usualMark(n.doubtful, hundreds[n.unit])), &values[i]; mark {
		case n.doubtful:
		case decimalPoint, decimalComma:
			v.Number = math.Round(1000 * n.value)
		default:
			return nil, v.Row.errorf("value %.40q may be %v or %.0f: expected a decimal point and no separator of thousands", v.Row.Cell(column), n.value, 1000*n.value)
		}
	}
	return values, nil
}

// usualMark returns the decimal mark of a file in which no number proves one, or 0 if the mark in a doubtful number stays doubtful.
// besideHundreds says that the series has numbers such as 996, beside which 1.002 is a thousand.
func (t *Table) usualMark(doubtful marks, besideHundreds bool) marks {
	switch {
	case t.separator == ',', doubtful == decimalComma && besideHundreds, doubtful == decimalPoint && t.separator != ';':
		return decimalPoint
	case besideHundreds:
		return decimalComma
	case t.separator == ';': // the separator of locales with a decimal comma, but also of Grafana with a point
		return doubtful
	}
	return 0
}
