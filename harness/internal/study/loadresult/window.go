package loadresult

import (
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
)

// WindowLength is the period over which a service level is evaluated during the run: short, so that an alert is timely, but long enough
// that a single slow transaction among few does not cause one.
const WindowLength = 10 * time.Second

// A Window has the slices of the last WindowLength.
type Window []loadtest.Slice

// Add appends a slice, and removes those that are too old.
func (r *Window) Add(s loadtest.Slice) {
	for *r = append(*r, s); len(*r) > 1 && r.Length() > WindowLength+WindowLength/20; {
		*r = (*r)[1:]
	}
}

// Length returns the time that the slices cover. There must be one.
func (r Window) Length() time.Duration { return r[len(r)-1].End - r[0].Begin }

// Total sums the slices for a kind of transaction, or for all if kind is negative.
func (r Window) Total(kind int) (sum loadtest.SliceKind) {
	for _, s := range r {
		sum.Merge(s.Part(kind))
	}
	return sum
}

// Violation says how the slices miss a level, or returns "". It also returns the number of transactions. Those that wait for a client
// count as if they ended now, so that a stalled server misses its levels immediately, but not for the level of a single script: their
// kind is not known yet.
func (r Window) Violation(load *Load, l slo.Level) (miss string, count int64) {
	sum, last := r.Total(slices.Index(load.Scripts, l.Script)), r[len(r)-1]
	if count = sum.Count() + sum.Failed + int64(last.Waiting); count == 0 {
		return "", 0
	}
	if last.Waiting == 0 || l.Script != "" {
		return l.Violation(&sum, sum.Failed), count
	}
	h := sum.Histogram()
	for i := range last.Waiting { // their due times are evenly spaced
		h.Record(last.Oldest / time.Duration(last.Waiting) * time.Duration(i+1))
	}
	return l.Violation(h, sum.Failed), count
}
