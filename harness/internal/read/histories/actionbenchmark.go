package histories

import (
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/unitname"
)

// assignmentForm matches the text before the JSON in data.js.
var assignmentForm = regexp.MustCompile(`^\s*window\.BENCHMARK_DATA\s*=`)

// An actionEntry is a run in the format of github-action-benchmark.
type actionEntry struct {
	Commit struct {
		ID        string `json:"id"`
		Timestamp string `json:"timestamp"`
	} `json:"commit"`
	Date    int64  `json:"date"` // milliseconds since 1970
	Tool    string `json:"tool"`
	Benches []struct {
		Name  string   `json:"name"`
		Value *float64 `json:"value"` // null where it was no number
		Unit  string   `json:"unit"`
		Extra string   `json:"extra"`
	} `json:"benches"`
}

// readActionBenchmark reads the history of github-action-benchmark: suites by name, each a list of runs. It returns nil
// for a file of another format.
func readActionBenchmark(_, text string) (*History, error) {
	begin := assignmentForm.FindString(text)
	rest := strings.TrimRight(text[len(begin):], "; \t\r\n")
	if begin == "" && !isActionBenchmark(text) {
		return nil, nil
	}
	d, err := newDocument(rest, 1+strings.Count(begin, "\n"))
	if err != nil {
		return nil, err
	}
	h := &History{Tool: "github-action-benchmark"}
	return h, d.eachField(func(name string) error {
		if name != "entries" {
			_, err := d.next()
			return err
		}
		return d.eachField(func(suite string) error {
			return d.eachElement(func(p part) {
				var e actionEntry
				if err := json.Unmarshal(p.RawMessage, &e); err != nil {
					h.Problems = append(h.Problems, d.errorAt(err, p.begin))
					return
				}
				at := time.UnixMilli(e.Date)
				if e.Date == 0 {
					at, _ = time.Parse(time.RFC3339, e.Commit.Timestamp)
				}
				// Suites are often the same benchmarks on several machines, which the tool does not keep.
				b := &textBuilder{cpu: suite, tool: e.Tool}
				h.add(d.lineAt(p.begin), e.Commit.ID, at, e.results(), b)
			})
		})
	})
}

// isActionBenchmark distinguishes external-data-json-path files from other JSON, such as that of go test -json.
func isActionBenchmark(text string) bool {
	if !strings.HasPrefix(strings.TrimSpace(text), "{") {
		return false
	}
	var fields map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &fields) != nil {
		return false
	}
	_, ok := fields["entries"]
	return ok
}

// workRate matches rates of useful work.
var workRate = regexp.MustCompile(`(?i)(^|[^a-z])[km]?(ops?|operations|req|requests|iter|iterations|queries|tx|txn|transactions|[tqr]ps|iops|tpmc)([^a-z]|$)`)

// betterOf returns whether "higher" or "lower" values of a tool's unit are better. It returns "" for go test, whose
// results need no declaration.
//
// The action has one direction for each tool, although JMH and others report both times and rates. So the unit decides
// where it can. The custom tools state a direction, which only a time or a rate of work overrules.
func betterOf(tool, unit string) string {
	name := unitname.Parse(unit)
	decides := !strings.HasPrefix(tool, "custom") || name.IsTime() || name.IsRate() && workRate.MatchString(unit)
	switch {
	case tool == tableTool && name.Better() == 0 && costName.MatchString(unit):
		return "lower"
	case tool == "go" || tool == "" || tool == tableTool:
		return ""
	case decides && name.Better() > 0:
		return "higher"
	case decides && name.Better() < 0:
		return "lower"
	case tool == "benchmarkjs" || tool == "pytest" || tool == "customBiggerIsBetter":
		return "higher"
	}
	return "lower"
}

// extraForm matches the tool's "extra" field: the parts of a result line other than its values.
var extraForm = regexp.MustCompile(`^(\d+) times(?:\s+(\d+) procs)?`)

// results joins the values of each benchmark line. The tool stores each as its own entry, "BenchmarkX - B/op",
// after one whose unit is the rest of the line (before version 1.18 only that one).
func (e *actionEntry) results() (list []*result) {
	last := ""
	for _, b := range e.Benches {
		if b.Value == nil {
			continue
		}
		if e.Tool != "go" {
			list = append(list, &result{name: b.Name, values: []value{{unitOf(b.Unit), *b.Value}}})
			continue
		}
		unit, rest := b.Unit, ""
		if i := strings.IndexAny(b.Unit, " \t"); i >= 0 {
			unit, rest = b.Unit[:i], b.Unit[i:]
		}
		name, further := strings.CutSuffix(b.Name, " - "+b.Unit)
		if further && name == last {
			if r := list[len(list)-1]; !r.hasUnit(unitOf(unit)) {
				r.values = append(r.values, value{unitOf(unit), *b.Value})
			}
			continue
		}
		last = name
		r := &result{name: name, values: []value{{unitOf(unit), *b.Value}}}
		if i := strings.Index(name, " ("); i >= 0 && strings.HasSuffix(name, ")") {
			r.name, r.pkg = name[:i], name[i+2:len(name)-1]
		}
		if m := extraForm.FindStringSubmatch(b.Extra); m != nil {
			r.iterations, _ = strconv.Atoi(m[1])
			if m[2] != "" && m[2] != "1" {
				r.name += "-" + m[2]
			}
		}
		for f := strings.Fields(rest); len(f) > 1; f = f[2:] {
			if v, err := strconv.ParseFloat(f[0], 64); err == nil {
				r.values = append(r.values, value{f[1], v})
			}
		}
		list = append(list, r)
	}
	return list
}

// unitOf returns a unit as one word, and "value" for an empty one.
func unitOf(unit string) string {
	if unit = toWord(unit); unit == "" {
		return "value"
	}
	return unit
}
