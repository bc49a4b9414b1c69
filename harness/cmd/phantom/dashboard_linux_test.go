package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// A prometheus is the HTTP API of a running server.
type prometheus struct {
	t   *testing.T
	url string
}

var grafanaVariables = strings.NewReplacer("$job", "phantomdb", "$instance", ".+", "$__rate_interval", "1m")

// hasData returns an error unless a query has a series with a number and all the labels in the last minutes.
func (p prometheus) hasData(query string, labels ...string) error {
	now := time.Now().Unix()
	_, text := get(p.t, fmt.Sprintf("%s/api/v1/query_range?step=1&start=%d&end=%d&query=%s", p.url, now-300, now+1, url.QueryEscape(grafanaVariables.Replace(query))), "")
	var answer struct{ Data struct{ Result model.Matrix } }
	if err := json.Unmarshal([]byte(text), &answer); err != nil {
		return fmt.Errorf("%w: %s", err, text)
	}
	for _, series := range answer.Data.Result {
		lacksLabel := slices.ContainsFunc(labels, func(name string) bool { return series.Metric[model.LabelName(name)] == "" })
		if !lacksLabel && slices.ContainsFunc(series.Values, func(s model.SamplePair) bool { return s.Value >= 0 }) { // false for NaN
			return nil
		}
	}
	return fmt.Errorf("%s has no data with the labels %v: %.200s", query, labels, text)
}

// await waits until a query has data.
func (p prometheus) await(query string) {
	p.t.Helper()
	require.EventuallyWithT(p.t, func(t *assert.CollectT) { assert.NoError(t, p.hasData(query)) }, 2*time.Minute, 200*time.Millisecond)
}

// wordsIn returns the words in the group of each match of a pattern.
func wordsIn(pattern, text string) (words []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		words = append(words, strings.Fields(strings.ReplaceAll(match[1], ",", " "))...)
	}
	return words
}

// checkNames returns an error if a query names a metric, a label or a label's value that does not exist. The whole query can have data
// all the same, if the name is in a grouping, a negation or one side of a set operator.
func (p prometheus) checkNames(query string) (err error) {
	if vector, scalar, found := strings.Cut(query, " / scalar("); found { // a scalar needs none of the vector's labels
		return errors.Join(p.checkNames(vector), p.checkNames(scalar))
	}
	grouping := wordsIn(`\b(?:by|on|without|ignoring) ?\((.*?)\)`, query)
	for _, selector := range regexp.MustCompile(`\w+\{.*?\}|\bphantom\w+`).FindAllString(query, -1) {
		labels := slices.DeleteFunc(slices.Clone(grouping), func(name string) bool { return name == "le" && !strings.Contains(selector, "_bucket") })
		err = errors.Join(err, p.hasData(strings.NewReplacer("!=", "=", "!~", "=~").Replace(selector), labels...))
	}
	return err
}

func (p prometheus) checkTarget(query, legend string) error {
	return errors.Join(p.checkNames(query), p.hasData(query, wordsIn(`\{\{(.*?)\}\}`, legend)...))
}

// The queries of the dashboard and of the alerts find their data in the Prometheus of compose.yaml, whose cluster has a load.
func TestDashboard(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	needPrometheus(t)
	o, p := composeUp(t)
	o.run("until curl --fail --silent " + p.url + "/-/ready; do sleep 0.1; done")
	p.await(`sum(phantomdb_ready) == 3 and sum(phantomdb_probe_up) == 3 and count(ALERTS{alertname="PhantomDBBackupOld"})`)
	out, _ := o.try(o.script(1, "containers.md", "Docker Compose", "sh", "--for 5m", "--for 2s --warmup 0s")[1]) // its status depends on times
	t.Log(out)
	o.run("phantom backup " + o.machines[1].sql + " backups")
	p.await("min(phantomdb_last_backup_timestamp_seconds) > 0")
	p.await("min(phantomdb_sql_accepted_total) > 6") // the probe, and a third of the 20 clients

	var dashboard struct {
		Templating struct {
			List []struct{ Name, Type, Query string }
		}
		Panels []struct {
			Title, Type string
			Targets     []struct{ Expr, LegendFormat string }
			Panels      []any
		}
	}
	require.NoError(t, json.Unmarshal([]byte(deployed(t, "grafana/dashboard.json")), &dashboard))
	require.NotEmpty(t, dashboard.Panels)
	for _, panel := range dashboard.Panels {
		require.Empty(t, panel.Panels, "the collapsed row %s hides panels from this test", panel.Title)
		require.Equal(t, panel.Type == "row", len(panel.Targets) == 0, panel.Title)
		for _, target := range panel.Targets {
			assert.NoError(t, p.checkTarget(target.Expr, target.LegendFormat), panel.Title)
		}
	}
	var variables []string
	for _, v := range dashboard.Templating.List {
		variables = append(variables, v.Name)
		if v.Type == "query" {
			assert.NoError(t, p.hasData(strings.TrimSuffix(strings.TrimPrefix(v.Query, "label_values("), ", "+v.Name+")"), v.Name))
		}
	}
	assert.Equal(t, []string{"datasource", "job", "instance"}, variables)

	// This cluster has no pods, no outage and no certificates. TestAlerts and TestRotateAuthority have them.
	absent := regexp.MustCompile(`, pod\b|\{pod!=""\}|ALERTS\{.*?\}|` + certificateMetric + `\b`)
	for _, r := range alertRules(t) {
		assert.NoError(t, p.checkNames(absent.ReplaceAllString(r.Expr, "")), r.Alert)
	}

	const query = `sum by (class, job) (phantomdb_wire_bytes_total{way!="in"} or phantomdb_wire_messages_total)`
	require.NoError(t, p.checkTarget(query, "{{class}}"))
	require.Error(t, p.checkTarget(query, "{{way}}"))
	for _, word := range []string{"sum", "job", "bytes", "way", "in", "messages"} {
		require.Error(t, p.checkTarget(strings.Replace(query, word, word+"x", 1), "{{class}}"), "a misspelt %s", word)
	}
}
