package table

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// An answer has the fields of all supported services.
type answer struct {
	// Prometheus: /api/v1/query_range
	Error string
	Data  struct {
		ResultType string
		Result     json.RawMessage
	}
	// CloudWatch: get-metric-statistics
	Label      string
	Datapoints []map[string]json.RawMessage
	// CloudWatch: get-metric-data
	MetricDataResults []struct {
		ID, Label, StatusCode string
		Timestamps, Values    []json.RawMessage
	}
	NextToken string
}

func readJSON(text []byte) ([]Series, error) {
	if bytes.TrimSpace(text)[0] == '[' { // as promtool prints it
		return readMatrix(text)
	}
	var a answer
	if err := json.Unmarshal(text, &a); err != nil {
		return nil, fmt.Errorf("not the JSON of Prometheus or CloudWatch: %w", err)
	}
	switch {
	case a.Datapoints != nil:
		return a.statistics()
	case a.MetricDataResults != nil:
		return a.metricData()
	case a.Data.ResultType == "matrix":
		return readMatrix(a.Data.Result)
	}
	return nil, fmt.Errorf("%.200q: expected the answer to a range query (query_range), get-metric-data or get-metric-statistics", cmp.Or(a.Error, a.Data.ResultType, "no result"))
}

// add appends a point whose time and value are JSON numbers or strings. A value that is not finite is a gap.
func (s *Series) add(rawTime, rawValue json.RawMessage) error {
	at, kind := parseTime(strings.Trim(string(rawTime), `"`))
	v, err := strconv.ParseFloat(strings.Trim(string(rawValue), `"`), 64)
	switch {
	case string(rawValue) == "null":
	case kind != epochTime && kind != plainTime || err != nil:
		return fmt.Errorf("[%.40s, %.30s]: expected a time and a number", rawTime, rawValue)
	case !math.IsNaN(v) && !math.IsInf(v, 0):
		s.Points = append(s.Points, Point{at, v})
	}
	return nil
}

func readMatrix(text []byte) ([]Series, error) {
	var matrix []struct {
		Metric map[string]string
		Values [][2]json.RawMessage
	}
	if err := json.Unmarshal(text, &matrix); err != nil {
		return nil, fmt.Errorf("not the series of a range query: %w", err)
	}
	all := make([]Series, len(matrix))
	for i, m := range matrix {
		name := m.Metric["__name__"]
		delete(m.Metric, "__name__")
		all[i].Name = labelledName(name, m.Metric)
		for _, pair := range m.Values {
			if err := all[i].add(pair[0], pair[1]); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// labelledName returns a name such as tps{host="db1"}.
func labelledName(name string, labels map[string]string) string {
	if len(labels) == 0 {
		return name
	}
	var pairs []string
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		pairs = append(pairs, fmt.Sprintf("%s=%q", label, labels[label]))
	}
	return name + "{" + strings.Join(pairs, ",") + "}"
}

// statistics returns a series for each statistic, such as Maximum or p99.
func (a *answer) statistics() (all []Series, err error) {
	index := map[string]int{}
	for _, point := range a.Datapoints {
		if extended, ok := point["ExtendedStatistics"]; ok {
			if err := json.Unmarshal(extended, &point); err != nil {
				return nil, fmt.Errorf("ExtendedStatistics: %w", err)
			}
		}
		for _, name := range slices.Sorted(maps.Keys(point)) {
			if name == "Timestamp" || name == "Unit" || !isNumber(strings.Trim(string(point[name]), `"`)) {
				continue
			}
			if _, ok := index[name]; !ok {
				unit := strings.Trim(string(point["Unit"]), `"`)
				if !parseUnit(unit).isKnown || name == "SampleCount" {
					unit = "" // such as None, Count and Percent
				}
				index[name], all = len(all), append(all, Series{Name: strings.TrimSpace(a.Label + " " + name), Unit: strings.Replace(unit, "/Second", "/s", 1)})
			}
			if err := all[index[name]].add(point["Timestamp"], point[name]); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// metricData returns a series for each ID and label. The AWS CLI repeats these for each page that it fetched.
func (a *answer) metricData() (all []Series, err error) {
	if a.NextToken != "" {
		return nil, errors.New("NextToken: this is only one page of the data: expected all, as aws writes it without --no-paginate and --max-items")
	}
	index := map[[2]string]int{}
	for _, m := range a.MetricDataResults {
		if m.StatusCode == "Forbidden" || m.StatusCode == "InternalError" || len(m.Timestamps) != len(m.Values) {
			return nil, fmt.Errorf("%.80q has the status %.20q, %d times and %d values: expected complete data", m.ID, m.StatusCode, len(m.Timestamps), len(m.Values))
		}
		key, name := [2]string{m.ID, m.Label}, cmp.Or(m.Label, m.ID)
		if _, ok := index[key]; !ok {
			if slices.ContainsFunc(all, func(s Series) bool { return s.Name == name }) {
				name += " " + m.ID
			}
			index[key], all = len(all), append(all, Series{Name: name})
		}
		for i, at := range m.Timestamps {
			if err := all[index[key]].add(at, m.Values[i]); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}
