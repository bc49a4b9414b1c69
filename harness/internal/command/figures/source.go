package main

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/perf/benchfmt"

	"github.com/phantomdb/phantomdb/harness/internal/base/paired"
	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A source is a file of results. Templates call its methods, which fail for a figure that the file lacks.
type source struct {
	path   string
	text   string
	set    *results.Set
	cases  []*benchmark // in the order of the file
	missed bool
}

// A benchmark has the samples of one name, and the configuration lines above the first.
type benchmark struct {
	Name    string
	Config  map[string]string
	samples []*results.Sample
	source  *source
}

func readSource(path string) (*source, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	configs := map[string]map[string]string{} // by the name as it is printed
	for r := benchfmt.NewReader(bytes.NewReader(text), path); r.Scan(); {
		if line, ok := r.Result().(*benchfmt.Result); ok && configs[line.Name.String()] == nil {
			config := map[string]string{}
			for _, c := range line.Config {
				config[c.Key] = string(c.Value)
			}
			configs[line.Name.String()] = config
		}
	}
	s := &source{path: path, text: string(text), set: results.Read(path, bytes.NewReader(text))}
	for _, row := range s.set.Rows() {
		s.cases = append(s.cases, &benchmark{row.Name, configs[row.Samples[0].Printed()], row.Samples, s})
	}
	if len(s.cases) == 0 {
		return nil, fmt.Errorf("%s has no results", path)
	}
	return s, nil
}

// Stamp names the commit, the date and the machine of the results, which must be the same for all.
func (s *source) Stamp() (string, error) {
	first := s.cases[0].Config
	for _, key := range []string{"commit", "date", "cores", "cpu"} {
		if first[key] == "" || slices.ContainsFunc(s.cases, func(b *benchmark) bool { return b.Config[key] != first[key] }) {
			return "", fmt.Errorf("expected one line %q for all results", key+":")
		}
	}
	return fmt.Sprintf("Measured at commit %.8s on %s, on %s cores (%s).", first["commit"], first["date"], first["cores"], first["cpu"]), nil
}

// Printed returns those lines of the measuring command's output that match a regular expression. The file has them as comments.
func (s *source) Printed(pattern string) (string, error) {
	wanted, err := regexp.Compile(pattern)
	if err != nil {
		return "", err
	}
	var lines []string
	for line := range strings.Lines(s.text) {
		line, isComment := strings.CutPrefix(strings.TrimRight(line, " \r\n"), "#")
		if line = strings.TrimPrefix(line, " "); isComment && wanted.MatchString(line) {
			lines = append(lines, line)
		}
	}
	text := strings.Trim(strings.Join(lines, "\n"), "\n")
	if text == "" {
		return "", fmt.Errorf("%s: no comment matches %q: expected the output of a command", s.path, pattern)
	}
	return text, nil
}

// Cases returns the benchmarks whose names have all of some parts, such as Pgbench and server=phantomdb.
func (s *source) Cases(parts ...string) (list []*benchmark) {
	for _, b := range s.cases {
		own := strings.Split(b.Name, "/")
		if !slices.ContainsFunc(parts, func(part string) bool { return !slices.Contains(own, part) }) {
			list = append(list, b)
		}
	}
	return list
}

// Case is Cases for parts that name exactly one.
func (s *source) Case(parts ...string) (*benchmark, error) {
	if list := s.Cases(parts...); len(list) == 1 {
		return list[0], nil
	}
	return nil, fmt.Errorf("%d benchmarks have %s in their name: expected one", len(s.Cases(parts...)), strings.Join(parts, " and "))
}

// Values returns the different values that a key has in the names: numbers in ascending order, others in that of the file.
func (s *source) Values(key string) (list []string) {
	for _, b := range s.cases {
		if v := b.Key(key); v != "" && !slices.Contains(list, v) {
			list = append(list, v)
		}
	}
	number := func(text string) float64 {
		v, _ := strconv.ParseFloat(text, 64)
		return v
	}
	slices.SortStableFunc(list, func(a, b string) int { return cmp.Compare(number(a), number(b)) })
	return list
}

// Validation returns the table of phantom validate for its results. The baselines are beside their directory.
func (s *source) Validation() (string, error) {
	return validate.StoredTable(s.set, filepath.Join(filepath.Dir(s.path), "..", "baselines"))
}

// Key returns the value of a key in the name.
func (b *benchmark) Key(name string) string {
	value, _ := b.samples[0].Key(name)
	return value
}

// With returns the benchmark whose name differs in the value of one key, nil if there is none.
func (b *benchmark) With(key string, value any) *benchmark {
	name := strings.TrimSuffix(strings.Replace(b.Name+"/", "/"+key+"="+b.Key(key)+"/", fmt.Sprintf("/%s=%v/", key, value), 1), "/")
	if i := slices.IndexFunc(b.source.cases, func(o *benchmark) bool { return o.Name == name }); i >= 0 {
		return b.source.cases[i]
	}
	return nil
}

// Rounds returns the number of samples.
func (b *benchmark) Rounds() int { return len(b.samples) }

// Has reports whether all samples have a unit.
func (b *benchmark) Has(unit string) bool {
	_, err := b.values(unit)
	return err == nil
}

// Median returns the median of a unit.
func (b *benchmark) Median(unit string) (float64, error) {
	values, err := b.values(unit)
	return statistics.Median(values), err
}

// First returns a unit of the first sample.
func (b *benchmark) First(unit string) (float64, error) {
	values, err := b.values(unit)
	if err != nil {
		return 0, err
	}
	return values[0], nil
}

func (b *benchmark) values(unit string) (list []float64, err error) {
	for _, s := range b.samples {
		v, ok := s.Get(unit)
		if !ok {
			return nil, fmt.Errorf("a sample of %s has no %s", b.Name, unit)
		}
		list = append(list, v)
	}
	return list, nil
}

// A ratio compares two benchmarks that ran in interleaved rounds.
type ratio struct {
	paired.Change
	source *source
}

// Ratio returns the ratio of a unit to that of another benchmark. Samples at the same position are a pair.
func (b *benchmark) Ratio(unit string, base *benchmark) (ratio, error) {
	own, err := b.values(unit)
	other, otherErr := base.values(unit)
	if err = cmp.Or(err, otherErr); err != nil {
		return ratio{}, err
	}
	if len(own) != len(other) {
		return ratio{}, fmt.Errorf("%s has %d samples and %s %d: expected pairs", b.Name, len(own), base.Name, len(other))
	}
	for i := range own {
		own[i] = paired.LogRatio(other[i], own[i], 1e-9)
	}
	return ratio{paired.Mean(own, paired.Confidence), b.source}, nil
}

func (r ratio) String() string {
	if math.IsInf(r.High, 1) {
		return fmt.Sprintf("%.2f", 1+r.Mean)
	}
	return fmt.Sprintf("%.2f (%.2f to %.2f)", 1+r.Mean, 1+r.Low, 1+r.High)
}

// Judge returns a goal such as ">= 1.3" or "<= 2 known: 3" in words, with its verdict. A ratio misses it if its whole interval is beyond the
// goal, or beyond the weaker known: bound of a goal that is not met yet. Such a bound fails too if the whole interval meets the goal.
func (r ratio) Judge(goal string) (string, error) {
	if goal == "" {
		return "", nil
	}
	var relation string
	var limit, known float64
	n, _ := fmt.Sscanf(goal, "%s %g known: %g", &relation, &limit, &known)
	words, sign, best, worst := "at least", 1.0, r.High, r.Low
	if relation == "<=" {
		words, sign, best, worst = "at most", -1, r.Low, r.High
	} else if relation != ">=" {
		n = 0
	}
	if n < 2 {
		return "", fmt.Errorf("goal %q: expected one such as >= 1.3 known: 1", goal)
	}
	bound, verdict := known, ": known miss"
	if n == 2 {
		bound, verdict = limit, ": within noise"
	}
	switch {
	case sign*(1+best-bound) < 0:
		verdict, r.source.missed = ": **missed**", true
	case n == 3 && sign*(1+worst-limit) >= 0:
		verdict, r.source.missed = ": **met, so remove its known: bound**", true
	case sign*(1+r.Mean-limit) >= 0:
		verdict = ""
	}
	return fmt.Sprintf("%s %g%s", words, limit, verdict), nil
}
