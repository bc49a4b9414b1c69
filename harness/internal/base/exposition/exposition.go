package exposition

import (
	"bufio"
	"io"
	"math"
	"strconv"
	"strings"
)

// ContentType is the HTTP content type of the text format.
const ContentType = "text/plain; version=0.0.4; charset=utf-8"

// The kinds of metric.
const (
	Counter   = "counter"
	Gauge     = "gauge"
	Summary   = "summary"
	Histogram = "histogram"
)

// A Writer writes metrics in the text format of Prometheus. It is for one goroutine.
type Writer struct{ out *bufio.Writer }

// NewWriter returns a Writer. Call Flush at the end.
func NewWriter(w io.Writer) Writer { return Writer{bufio.NewWriter(w)} }

// Flush writes the buffered text, and returns the first error.
func (w Writer) Flush() error { return w.out.Flush() }

// A Sample is one value of a metric.
type Sample struct {
	suffix string
	value  float64
	labels []string
}

// Of returns a sample. labels are alternating names and values.
func Of(value float64, labels ...string) Sample { return Sample{"", value, labels} }

// Sum returns the _sum sample of a summary or a histogram.
func Sum(value float64, labels ...string) Sample { return Sample{"_sum", value, labels} }

// Count returns the _count sample of a summary or a histogram.
func Count(value float64, labels ...string) Sample { return Sample{"_count", value, labels} }

// Bucket returns the _bucket sample of a histogram. value is the number of observations that are at most bound.
func Bucket(value, bound float64, labels ...string) Sample {
	return Sample{"_bucket", value, append([]string{"le", formatValue(bound)}, labels...)}
}

var escapeLabel = strings.NewReplacer(`\`, `\\`, "\n", `\n`, `"`, `\"`)

// Metric writes one metric with its samples.
func (w Writer) Metric(name, kind, help string, samples ...Sample) {
	// A comment must not contain a line break; a backslash begins an escape.
	help = strings.NewReplacer(`\`, `\\`, "\n", `\n`).Replace(help)
	w.write("# HELP ", name, " ", help, "\n# TYPE ", name, " ", kind, "\n")
	for _, s := range samples {
		w.write(name, s.suffix)
		for i := 0; i+1 < len(s.labels); i += 2 {
			open := ","
			if i == 0 {
				open = "{"
			}
			w.write(open, s.labels[i], `="`, escapeLabel.Replace(strings.ToValidUTF8(s.labels[i+1], "?")), `"`)
		}
		if len(s.labels) > 1 {
			w.write("}")
		}
		w.write(" ", formatValue(s.value), "\n")
	}
}

// write writes the parts one after the other to the buffer. Flush reports any error.
func (w Writer) write(parts ...string) {
	for _, p := range parts {
		_, _ = w.out.WriteString(p) // Flush returns the error
	}
}

// formatValue formats a number for the text format.
func formatValue(v float64) string {
	switch {
	case math.IsNaN(v):
		return "NaN"
	case math.IsInf(v, 1):
		return "+Inf"
	case math.IsInf(v, -1):
		return "-Inf"
	}
	return strconv.FormatFloat(v, 'g', -1, 64)
}

// Name returns a metric name by the conventions of Prometheus: base units as suffixes, and _total for counters.
func Name(name, unit string, total bool) string {
	name = strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, strings.ToLower(name))
	ending := map[string]string{"ns": "_seconds", "B": "_bytes", "Hz": "_hertz"}[unit]
	name = strings.TrimSuffix(name, ending) + ending
	if total {
		name += "_total"
	}
	return name
}
