package histories

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/table"
)

// commitHeading matches the name of a column of commits, by which a table with any extension is recognized.
var commitHeading = regexp.MustCompile(`(?im)[,;\t|] *"?commit"? *([,;\t|]|\r?$)|^ *"?commit"? *[,;\t|]`)

// resultLine matches a result of go test, whose logs may mention a commit too.
var resultLine = regexp.MustCompile(`Benchmark\S* *(\t|\\t) *\d+(\t|\\t) *[\d.]+ `)

// tableTool stands for the tool that wrote a table. Tables declare no directions, and their columns often have no unit.
const tableTool = "table"

// costName matches the metrics of which less is better, whatever their unit.
var costName = regexp.MustCompile(`(?i)(^|[^a-z])(latency|duration|elapsed|(run|wall|cpu)?time|memory|rss|errors|p\d\d+)([^a-z]|$)`)

// A layout says which columns of a table mean what. A column that the table lacks is -1.
type layout struct {
	*table.Table
	commit, pkg, benchmark, metric int
	values                         []int // the column value, or else every numeric one
	labels                         []int // other columns that tell apart the values of a run
}

// readCSV reads a table with a row for each value, or with a column for each metric. Rows with the same time and commit are a run. It
// returns nil for a file of another format.
func readCSV(name, text string) (*History, error) {
	const headBytes = 1000
	hasHeading := commitHeading.MatchString(text[:min(len(text), headBytes)]) && !resultLine.MatchString(text)
	if extension := strings.ToLower(filepath.Ext(name)); extension != ".csv" && extension != ".tsv" && !hasHeading {
		return nil, nil
	}
	l, err := layoutOf(text)
	if err != nil {
		return nil, err
	}
	samples := map[int][]*result{} // by line
	for _, rows := range l.Group(append([]int{l.pkg, l.benchmark, l.metric}, l.labels...)) {
		for _, column := range l.values {
			if err := l.addSamples(samples, rows, column); err != nil {
				return nil, err
			}
		}
	}
	h := &History{Tool: "CSV"}
	for _, rows := range l.Group([]int{l.TimeColumn, l.commit}) {
		var results []*result
		for _, r := range rows {
			results = joinSamples(results, samples[r.Line])
		}
		if len(results) > 0 { // a run that failed has only gaps
			h.add(rows[0].Line, rows[0].Cell(l.commit), rows[0].At, results, &textBuilder{tool: tableTool})
		}
	}
	return h, nil
}

func layoutOf(text string) (*layout, error) {
	t, err := table.Parse(text)
	if e, ok := errors.AsType[*benchtext.Error](err); ok {
		e.Text = strings.Replace(e.Text, table.ExampleLine, "2026-05-04,1a2b3c4,1200 below a header such as date,commit,latency_ms", 1)
	}
	if err != nil {
		return nil, err
	}
	l := &layout{
		Table: t, commit: t.Find("commit", "commitid", "commitsha", "commithash", "gitcommit", "gitsha", "githash", "sha", "hash", "revision", "rev"),
		pkg: t.Find("package", "pkg"), benchmark: t.Find("benchmark", "benchmarkname", "name", "test", "testname", "case"), metric: t.Find("metric"),
	}
	for i, c := range t.Columns {
		if value := t.Find("value"); i == value || value < 0 && c.IsNumeric && i != l.benchmark {
			l.values = append(l.values, i)
		}
	}
	if l.commit < 0 || l.values == nil {
		return nil, &benchtext.Error{Line: max(t.HeaderLine, 1), Text: fmt.Sprintf("no column %s: expected date, commit, and either benchmark, unit and value, or a column for each metric",
			map[bool]string{true: "commit", false: "of numbers"}[l.commit < 0])}
	}
	t.Respell(l.benchmark)
	l.labels = t.Labels([]int{l.commit, l.pkg, l.benchmark, l.metric, t.UnitColumn()}, func(i int) bool { return t.Columns[i].IsText })
	return l, nil
}

// addSamples adds a sample for each value that the rows of a benchmark have in a column.
func (l *layout) addSamples(samples map[int][]*result, rows []table.Row, column int) error {
	values, err := l.Values(rows, column)
	if err == nil && l.UnitColumn() < 0 { // otherwise the rows may have several series
		err = table.InheritUnit(values)
	}
	if err != nil {
		return err
	}
	slices.SortStableFunc(values, func(a, b table.Value) int { return a.Row.At.Compare(b.Row.At) })
	for i, unit := range l.unitsOf(values, column) {
		v, metric := values[i], rows[0].Cell(l.metric)
		if column != l.Find("value") {
			metric = l.Columns[column].Name
		}
		number, err := v.In(unit)
		if err != nil {
			return err
		}
		r := &result{pkg: v.Row.Cell(l.pkg), name: v.Row.Cell(l.benchmark)}
		if r.name == "" && l.benchmark >= 0 {
			return &benchtext.Error{Line: v.Row.Line, Text: "no benchmark: expected its name"}
		}
		r.name = cmp.Or(r.name, strings.TrimSpace(strings.TrimSuffix(metric, "("+unit+")")), "value")
		for _, label := range l.labels {
			r.name += "/" + l.Columns[label].Name + "=" + v.Row.Cell(label)
		}
		r.values = []value{{unitOf(metricUnit(metric, unit)), number}}
		samples[v.Row.Line] = append(samples[v.Row.Line], r)
	}
	return nil
}

// unitsOf returns the unit in which to store each value, sorted by time. Units that differ only in scale, as ms and s do, become that of the oldest value,
// so that later exports continue the same series. If a run has both, they are two metrics.
func (l *layout) unitsOf(values []table.Value, column int) []string {
	units, oldest, previous := make([]string, len(values)), map[string]string{}, map[string]int{} // by base unit
	for i, v := range values {
		if units[i] = cmp.Or(v.Row.Cell(l.UnitColumn()), l.Columns[column].Unit); units[i] == "" && table.BaseUnit(v.Unit) != "" {
			units[i] = v.Unit
		}
		base := table.BaseUnit(units[i])
		if j, ok := previous[base]; !ok {
			oldest[base] = units[i]
		} else if other := values[j].Row; l.UnitColumn() >= 0 && units[j] != units[i] && other.At.Equal(v.Row.At) && other.Cell(l.commit) == v.Row.Cell(l.commit) {
			oldest[base] = ""
		}
		previous[base] = i
	}
	for i, unit := range units {
		units[i] = cmp.Or(oldest[table.BaseUnit(unit)], unit)
	}
	return units
}

// metricUnit returns the unit of the results of a metric, such as p99_ms for p99 in ms. Directions and floors follow from it.
func metricUnit(metric, unit string) string {
	switch name := strings.TrimSpace(strings.TrimSuffix(strings.TrimSuffix(metric, "("+unit+")"), "["+unit+"]")); {
	case name == "" || unit == "":
		return name + unit
	case name == unit || strings.HasSuffix(name, "_"+unit) || strings.HasSuffix(name, "-"+unit) || strings.HasSuffix(name, " "+unit):
		return name
	default:
		return name + "_" + unit
	}
}

// joinSamples adds the value of each sample to the first result of its benchmark that lacks the unit.
func joinSamples(results, samples []*result) []*result {
	for _, s := range samples {
		if i := slices.IndexFunc(results, func(r *result) bool { return r.name == s.name && r.pkg == s.pkg && !r.hasUnit(s.values[0].unit) }); i >= 0 {
			results[i].values = append(results[i].values, s.values...)
		} else {
			results = append(results, s)
		}
	}
	return results
}
