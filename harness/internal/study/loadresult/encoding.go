package loadresult

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// An encoding is a result as JSON, which leaves its histograms empty, and their values in the order of Result.histograms. It passes between
// processes of the same binary, and is no file format.
type encoding struct {
	Result     *Result
	Histograms [][]byte
}

// latencies are a *measure.Histogram or a *measure.Capture.
type latencies interface {
	Encode() []byte
	Decode([]byte) error
}

// Encode returns the result for another process. Nothing is rounded.
func (r *Result) Encode() ([]byte, error) {
	e := encoding{Result: r}
	for _, h := range r.histograms() {
		e.Histograms = append(e.Histograms, h.Encode())
	}
	return json.Marshal(e)
}

// Decode reads what Result.Encode has written.
func Decode(data []byte) (*Result, error) {
	var e encoding
	if err := json.Unmarshal(data, &e); err != nil {
		return nil, fmt.Errorf("the result of a load: %w", err)
	}
	r := e.Result
	if r == nil || slices.ContainsFunc(r.Measurements, func(m Measurement) bool { return m.Result == nil }) {
		return nil, errors.New("the result of a load lacks its measurements")
	}
	for i := range r.Statements {
		r.Statements[i].Latency = new(measure.Histogram) // its JSON has none
	}
	all := r.histograms()
	if len(all) != len(e.Histograms) {
		return nil, fmt.Errorf("the result of a load has %d histograms, expected %d", len(e.Histograms), len(all))
	}
	for i, h := range all {
		if err := h.Decode(e.Histograms[i]); err != nil {
			return nil, fmt.Errorf("the result of a load: %w", err)
		}
	}
	return r, nil
}

// histograms returns a pointer to each measure.Histogram and measure.Capture.
func (r *Result) histograms() (all []latencies) {
	add := func(h *measure.Histogram) {
		if h != nil {
			all = append(all, h)
		}
	}
	for _, m := range r.Measurements {
		add(m.Result.Latency)
		add(m.Result.Lag)
		for _, k := range m.Result.Kinds {
			add(k.Latency)
		}
		for _, s := range m.Result.Slices {
			for i := range s.Kinds {
				all = append(all, &s.Kinds[i].Capture)
			}
		}
	}
	for _, s := range r.Statements {
		add(s.Latency)
	}
	return all
}
