package table

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
)

// A Point is a value at a time.
type Point struct {
	At    time.Time
	Value float64
}

// A Series is a metric, ordered by time.
type Series struct {
	Name   string
	Unit   string // empty if the file names none
	Points []Point
}

// ReadSeries returns the series of a file that have a value: those of a table, or of the JSON of Prometheus or CloudWatch.
func ReadSeries(file []byte) (all []Series, err error) {
	text, err := benchtext.Decode(file)
	if err != nil {
		return nil, err
	}
	document, err := findJSON(text)
	if document != nil {
		all, err = readJSON(document)
	} else if err == nil {
		all, err = readDelimited(text)
	}
	if err != nil {
		return nil, err
	}
	if all = slices.DeleteFunc(all, func(s Series) bool { return len(s.Points) == 0 }); len(all) == 0 {
		return nil, errors.New("no values: expected a time and a number on each line, or the JSON of Prometheus or CloudWatch")
	}
	for _, s := range all {
		slices.SortStableFunc(s.Points, func(a, b Point) int { return a.At.Compare(b.At) })
	}
	return all, nil
}

// sourceName matches the plain names of columns that name a series.
var sourceName = regexp.MustCompile(`^(series|metric|measurement|field|label|host|instance|node|server|machine|pod|container|shard|region|db|database|table|service)?(name|id)?$`)

// readDelimited returns a series for each numeric column and each combination of labels.
func readDelimited(text string) (all []Series, err error) {
	t, err := Parse(text)
	if err != nil {
		return nil, err
	}
	labels, columns := t.seriesColumns()
	var values [][]Value
	for _, rows := range t.Group(labels) {
		for _, c := range columns {
			list, err := t.Values(rows, c)
			if err != nil {
				return nil, err
			}
			all, values = append(all, Series{Name: t.seriesName(rows[0], c, labels), Unit: t.Columns[c].Unit}), append(values, list)
		}
	}
	timeUnit := commonTimeUnit(values)
	for i := range all {
		if err := all[i].fill(values[i], timeUnit); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// seriesColumns returns the columns of labels and those of values.
func (t *Table) seriesColumns() (labels, values []int) {
	for i, c := range t.Columns {
		// Hosts that are sampled one after the other share no times, so only the name of their column shows that they are labels.
		if c.Name != "" && sourceName.MatchString(plainName(c.Name)) && t.repeats(i) && (!c.IsNumeric || i < len(t.Columns)-1 && t.Find("value") > i) {
			t.Respell(i)
			labels = append(labels, i)
		} else if c.IsNumeric {
			values = append(values, i)
		}
	}
	if len(values) == 0 { // so that Values reports the first cell
		last := len(t.Columns) - 1
		return nil, slices.DeleteFunc([]int{last, last - 1}, func(i int) bool { return i < 0 || i == t.TimeColumn })
	}
	// Numbers are labels too, such as those of nodes. They stand before the values.
	labels = append(labels, t.Labels(labels, func(i int) bool { return !t.Columns[i].IsNumeric || i < values[len(values)-1] && i != t.Find("value") })...)
	return labels, slices.DeleteFunc(values, func(i int) bool { return slices.Contains(labels, i) })
}

// seriesName returns a name in the notation of Prometheus. A column that is only called value takes the name of its one label.
func (t *Table) seriesName(r Row, column int, labels []int) string {
	if len(labels) == 1 && column == t.Find("value") {
		return r.Cell(labels[0])
	}
	pairs := map[string]string{}
	for _, c := range labels {
		pairs[t.Columns[c].Name] = r.Cell(c)
	}
	return labelledName(cmp.Or(t.Columns[column].Name, fmt.Sprint("column ", column+1)), pairs)
}

// commonTimeUnit returns the unit that all times have, or else seconds. It is one for the file, so that series can be added.
func commonTimeUnit(values [][]Value) (common string) {
	seen := map[string]bool{}
	for _, list := range values {
		for _, v := range list {
			if !seen[v.Unit] && BaseUnit(v.Unit) == "s" {
				common = map[bool]string{true: v.Unit, false: "s"}[common == ""]
			}
			seen[v.Unit] = true
		}
	}
	return common
}

// fill sets the points. They are in the unit of the column if the cells convert to it, or else times in timeUnit and others in their base.
func (s *Series) fill(values []Value, timeUnit string) error {
	if err := InheritUnit(values); err != nil {
		return err
	}
	if i := slices.IndexFunc(values, func(v Value) bool { return v.Unit != "" && BaseUnit(v.Unit) != "" }); i >= 0 {
		if _, err := values[i].In(s.Unit); err != nil || s.Unit == "" {
			if s.Unit = BaseUnit(values[i].Unit); s.Unit == "s" {
				s.Unit = timeUnit
			}
		}
	}
	for _, v := range values {
		number, err := v.In(s.Unit)
		if err != nil {
			return err
		}
		s.Points = append(s.Points, Point{v.Row.At, number})
	}
	return nil
}
