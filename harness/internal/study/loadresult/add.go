package loadresult

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/drive/datacheck"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// Add adds the result of another generator that ran the same scripts and phases at the same time. Histograms and counts are added, and
// the slices of a measurement are aligned by its Begin, so the generators' clocks must agree. r may be the zero Result.
//
// What is observed of the database is not added. It is measured once, by the process that has the sum, so r keeps its checks, faults,
// growth and advice, and takes those of o only where it has none.
func (r *Result) Add(o *Result) error {
	if r.Load.Scripts == nil {
		r.Load, r.Server, r.Load.Clients = o.Load, o.Server, 0
	}
	if !slices.Equal(r.Load.Scripts, o.Load.Scripts) || r.Load.Shape != o.Load.Shape {
		return fmt.Errorf("results of different loads cannot be added: %s and %s", r.Load.Contents, o.Load.Contents)
	}
	for i := range min(len(r.Measurements), len(o.Measurements)) {
		if a, b := r.Measurements[i], o.Measurements[i]; a.Phase != b.Phase || r.Load.IsCurve() && a.Load != b.Load {
			return fmt.Errorf("results of different loads cannot be added: %s and %s", r.RowName(a), o.RowName(b))
		}
	}
	for i, m := range o.Measurements {
		if i == len(r.Measurements) {
			r.Measurements = append(r.Measurements, m)
			r.Measurements[i].Result = new(loadtest.Result)
		}
		sum := &r.Measurements[i]
		sum.Result.Add(m.Result, m.Begin.Sub(sum.Begin))
		if sum.CPU = cmp.Or(sum.CPU, m.CPU); m.Begin.Before(sum.Begin) {
			sum.Begin = m.Begin
		}
	}
	if r.Counts == nil {
		r.Counts = map[string]datacheck.Counts{}
	}
	for script, n := range o.Counts {
		sum := r.Counts[script]
		r.Counts[script] = datacheck.Counts{Begun: sum.Begun + n.Begun, Acknowledged: sum.Acknowledged + n.Acknowledged, Failed: sum.Failed + n.Failed}
	}
	r.Load.Clients, r.Retried, r.Retries, r.ConnectTime = r.Load.Clients+o.Load.Clients, r.Retried+o.Retried, r.Retries+o.Retries, r.ConnectTime+o.ConnectTime
	r.Statements = statementtimes.Merge(r.Statements, o.Statements)
	r.Stopped, r.InternalError = cmp.Or(r.Stopped, o.Stopped), cmp.Or(r.InternalError, o.InternalError)
	if len(o.Skipped) > len(r.Skipped) {
		r.Skipped = o.Skipped
	}
	r.Caveats, r.Checks, r.Growth, r.Advice = either(r.Caveats, o.Caveats), either(r.Checks, o.Checks.Clone()), either(r.Growth, o.Growth), either(r.Advice, o.Advice)
	r.Unreplayed = either(r.Unreplayed, o.Unreplayed)
	r.Account = cmp.Or(r.Account, o.Account)
	if reflect.ValueOf(r.Faults).IsZero() {
		r.Faults = o.Faults
	}
	return nil
}

// either returns a unless it is empty.
func either[S ~[]E, E any](a, b S) S {
	if len(a) > 0 {
		return a
	}
	return b
}
