package loadtest

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// Add adds the result of a generator that ran the same mix at the same time, and began later by some time, which may be negative. Times
// then count from the earlier beginning. r may be the zero Result, and keeps no reference to o.
//
// MaxWaiting becomes an upper bound: the queues need not have peaked together.
func (r *Result) Add(o *Result, later time.Duration) {
	if later < 0 {
		r.Scheduled, r.Elapsed = delayed(r.Scheduled, -later), r.Elapsed-later
		for i := range r.Slices {
			r.Slices[i].Begin, r.Slices[i].End = r.Slices[i].Begin-later, r.Slices[i].End-later
		}
		later = 0
	}
	r.Scheduled, r.Elapsed = max(r.Scheduled, delayed(o.Scheduled, later)), max(r.Elapsed, o.Elapsed+later)
	r.Offered, r.Dropped, r.Skipped, r.MaxWaiting = r.Offered+o.Offered, r.Dropped+o.Dropped, r.Skipped+o.Skipped, r.MaxWaiting+o.MaxWaiting
	r.Overloaded, r.Invalid, r.Interrupted = cmp.Or(r.Overloaded, o.Overloaded), cmp.Or(r.Invalid, o.Invalid), r.Interrupted || o.Interrupted
	r.Latency, r.Lag = merged(r.Latency, o.Latency), merged(r.Lag, o.Lag)
	r.Errors.Merge(o.Errors)
	for i, k := range o.Kinds {
		if i == len(r.Kinds) {
			r.Kinds = append(r.Kinds, KindResult{Name: k.Name})
		}
		r.Kinds[i].Latency, r.Kinds[i].Failed = merged(r.Kinds[i].Latency, k.Latency), r.Kinds[i].Failed+k.Failed
	}
	for _, s := range o.Slices {
		to := r.sliceFor(s.Begin+later, s.End+later)
		to.Add(s)
		to.Waiting, to.Oldest = to.Waiting+s.Waiting, max(to.Oldest, s.Oldest)
	}
}

// delayed returns the end of a schedule that begins later. A closed loop has none.
func delayed(scheduled, by time.Duration) time.Duration {
	if scheduled == 0 {
		return 0
	}
	return scheduled + by
}

// merged adds o to h, either of which may be nil.
func merged(h, o *measure.Histogram) *measure.Histogram {
	if o != nil {
		h = cmp.Or(h, new(measure.Histogram))
		h.Merge(o)
	}
	return h
}

// sliceFor returns the slice that has the middle of a period. If there is none, it inserts one between its neighbours. Generators cut
// their slices by their own clocks, so the bounds never match exactly.
func (r *Result) sliceFor(begin, end time.Duration) *Slice {
	middle := begin + (end-begin)/2
	i := sort.Search(len(r.Slices), func(i int) bool { return r.Slices[i].End > middle })
	if i < len(r.Slices) {
		if r.Slices[i].Begin <= middle {
			return &r.Slices[i]
		}
		end = min(end, r.Slices[i].Begin)
	}
	if i > 0 {
		begin = max(begin, r.Slices[i-1].End)
	}
	r.Slices = slices.Insert(r.Slices, i, Slice{Begin: begin, End: end})
	return &r.Slices[i]
}

// Add adds the operations and the events of another slice. It leaves the bounds and the queue of s.
func (s *Slice) Add(o Slice) {
	s.Events = Events{s.Retries + o.Retries, s.Retried + o.Retried, s.Skipped + o.Skipped, s.Delay + o.Delay, max(s.MaxDelay, o.MaxDelay)}
	if s.Kinds == nil {
		s.Kinds = make([]SliceKind, len(o.Kinds))
	}
	for i, k := range o.Kinds {
		s.Kinds[i].Merge(k)
	}
}

// Sum returns consecutive slices as one. There must be one.
func Sum(all []Slice) Slice {
	last := all[len(all)-1]
	sum := Slice{Begin: all[0].Begin, End: last.End, Waiting: last.Waiting, Oldest: last.Oldest}
	for _, s := range all {
		sum.Add(s)
	}
	return sum
}
