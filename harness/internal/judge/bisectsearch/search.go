package bisectsearch

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// A span is a range of commits whose ends can be measured.
type span struct {
	path, merges []string
	*comparison
	// margin is the change that the span must be shown not to have before it is dropped.
	margin float64
	// expected is the score that fresh pairs must confirm, if the span is a suspect.
	expected float64
	// parent is the span that this one is a half of, and dropped are the halves of this one that do not differ.
	parent  *span
	dropped []*span
}

// A search is the state of Search.
type search struct {
	Options
	lab    Lab
	scale  scale
	step   float64 // the smallest score that counts
	jitter float64 // the standard deviation of a counter's scores
	whole  *comparison
	// paired says that commits are compared in interleaved pairs, and not by runs that each has on its own.
	paired bool

	fingerprints map[string]string         // by commit; "" if it is unusable
	comparisons  map[[2]string]*comparison // by fingerprints
	reported     map[[2]string]bool        // the ends of the steps that Found was called with
	open         []*span
	steps, left  []Change
	culprits     int
}

// Search finds the steps along a path from a good commit to a bad one. Neighbours in the path are parent and child, in
// either order. With an error, the result has what was found until then.
func Search(lab Lab, path []string, o Options) (*Result, error) {
	s := newSearch(lab, o)
	r, err := s.result(path)
	if s.paired || !r.Complete || len(r.Left) > 0 || math.Abs(r.Unexplained*r.Whole.score) <= s.step+epsilon {
		return r, err
	}
	// The steps of a counter must add up. If they do not, a few odd runs may have misled the search: repeat it in pairs.
	again := newSearch(lab, o)
	again.paired, again.reported = true, s.reported
	second, err := again.result(path)
	if err != nil && len(second.Steps) <= len(r.Steps) {
		r.Complete = false
		return r, err
	}
	return second, err
}

func newSearch(lab Lab, o Options) *search {
	s := &search{
		Options: o, lab: lab, scale: scale{sign: 1}, whole: &comparison{}, paired: !o.Counter,
		fingerprints: map[string]string{}, comparisons: map[[2]string]*comparison{}, reported: map[[2]string]bool{},
	}
	if o.HigherIsBetter {
		s.scale.sign = -1
	}
	return s
}

// result runs the search, and sums up what it has found.
func (s *search) result(path []string) (*Result, error) {
	judged, err := s.run(path)
	r := &Result{Verdict: judged, Whole: s.change(&span{path: path}, s.whole, ""), Steps: s.steps, Left: s.left, Complete: err == nil}
	for _, x := range s.open {
		why := NotSearched
		if x.stage == regression.Confirming {
			why = NotConfirmed
		}
		if len(x.scores) == 0 || s.differs(x) || !x.within(x.margin) {
			r.Left, r.Complete = append(r.Left, s.change(x, x.comparison, why)), false
		}
	}
	for _, list := range [][]Change{r.Steps, r.Left} {
		slices.SortStableFunc(list, func(a, b Change) int { return cmp.Compare(b.score, a.score) })
	}
	if judged == verdict.Regress {
		r.Unexplained = 1
		for _, step := range r.Steps {
			r.Unexplained -= step.Share
		}
	}
	return r, err
}

// run returns the verdict on the ends, and searches between them if it is a regression.
func (s *search) run(path []string) (verdict.Change, error) {
	for _, end := range []string{path[0], path[len(path)-1]} {
		fingerprint, err := s.lab.Build(end)
		if err != nil {
			return verdict.Inconclusive, err
		}
		s.fingerprints[end] = fingerprint
	}
	all := s.newSpan(path, nil, 0)
	if all == nil {
		return verdict.Equivalent, nil
	}
	s.whole = all.comparison
	judged, err := s.compareEnds()
	if err != nil || judged != verdict.Regress {
		return judged, err
	}
	s.open = []*span{all}
	for len(s.open) > 0 && (s.MaxCulprits == 0 || s.culprits < s.MaxCulprits) {
		x := slices.MinFunc(s.open, byUrgency)
		done, err := s.advance(x)
		var unusable *UnusableError
		if errors.As(err, &unusable) {
			s.left, done = append(s.left, s.change(x, x.comparison, unusable.Why)), true
		} else if err != nil {
			return judged, err
		}
		if done {
			s.open = slices.DeleteFunc(s.open, func(y *span) bool { return y == x })
		}
	}
	return judged, nil
}

// byUrgency orders spans: those without measurements, those that are worse, those that are better; large changes first.
func byUrgency(a, b *span) int {
	group := func(x *span) int {
		switch {
		case len(x.scores) == 0:
			return 0
		case x.center > 0:
			return 1
		}
		return 2
	}
	return cmp.Or(group(a)-group(b), cmp.Compare(math.Abs(b.center), math.Abs(a.center)))
}

// newSpan returns the span of a path that is a part of a change with the given score. It returns nil if both ends are
// the same program. Spans between the same programs share their measurements.
func (s *search) newSpan(path, merges []string, partOf float64) *span {
	base, head := path[0], path[len(path)-1]
	key := [2]string{s.fingerprints[base], s.fingerprints[head]}
	if key[0] == key[1] {
		return nil
	}
	if s.comparisons[key] == nil {
		s.comparisons[key] = &comparison{base: base, head: head, stage: regression.Screening}
	}
	return &span{path: path, merges: merges, comparison: s.comparisons[key], margin: s.margin(partOf)}
}

// margin returns the margin of a span that is a part of a change with the given score.
func (s *search) margin(partOf float64) float64 {
	if s.Counter {
		return 2 * s.step
	}
	// To show that a time is within the threshold takes many pairs, and most spans are. It is enough to rule out half of
	// the change that is being followed, and twice the threshold.
	return min(max(math.Abs(partOf)/2, 2*s.step), 4*s.step)
}

// differs reports whether the ends of a span differ enough to look between them. An error only costs time.
func (s *search) differs(x *span) bool { return len(x.scores) > 0 && x.exceeds(s.step) }

// undecided reports whether a span needs more pairs, and may have them.
func (s *search) undecided(x *span) bool {
	return len(x.scores) == 0 || !s.differs(x) && !x.within(x.margin) && !s.exhausted(x.comparison)
}

// advance does the next piece of work on a span, and reports whether it was the last.
func (s *search) advance(x *span) (done bool, err error) {
	switch {
	case x.stage == regression.Confirming:
		return s.confirm(x)
	case s.undecided(x):
		return false, s.extend(x.comparison)
	case s.differs(x):
		return true, s.narrow(x)
	case x.within(x.margin):
		s.drop(x)
	case x.center > 2*s.step:
		// The pairs are used up, and the span is probably worse. Its halves have pairs of their own.
		return true, s.narrow(x)
	case x.high > x.margin:
		s.left = append(s.left, s.change(x, x.comparison, Undecided))
	}
	return true, nil
}

// drop ends the search in a span. If that loses the change of its parent, the parent is left as a range.
func (s *search) drop(x *span) {
	p := x.parent
	if p == nil {
		return
	}
	if p.dropped = append(p.dropped, x); len(p.dropped) == 2 && min(p.center, p.dropped[0].center+x.center) > s.step {
		s.left = append(s.left, s.change(p, p.comparison, Spread))
	}
}

// narrow replaces a span by its halves. If no commit inside of it can be measured, the span is a step.
func (s *search) narrow(x *span) error {
	for {
		at, ok := s.nextCut(x.path)
		if !ok {
			return s.examineStep(x)
		}
		usable, err := s.build(x.path[at])
		if err != nil {
			return err
		}
		if !usable {
			continue
		}
		for _, path := range [][]string{x.path[:at+1], x.path[at:]} {
			if half := s.newSpan(path, x.merges, x.center); half != nil {
				half.parent, s.open = x, append(s.open, half)
			}
		}
		return nil
	}
}

// build reports whether a commit can be measured.
func (s *search) build(commit string) (usable bool, err error) {
	if _, known := s.fingerprints[commit]; !known {
		fingerprint, err := s.lab.Build(commit)
		var unusable *UnusableError
		if err != nil && !errors.As(err, &unusable) {
			return false, err
		}
		s.fingerprints[commit] = fingerprint
	}
	return s.fingerprints[commit] != "", nil
}

// nextCut returns the index at which to split a path: the middle one of the Cuts, or else the middle of the longest run
// of commits that are not known to be unusable. Broken commits come in runs, so the neighbour of one is a poor choice.
func (s *search) nextCut(path []string) (at int, ok bool) {
	var cuts []int
	longest, run := 0, 0
	for i := 1; i < len(path)-1; i++ {
		if fingerprint, known := s.fingerprints[path[i]]; known && fingerprint == "" {
			run = 0
			continue
		}
		if s.Cuts[path[i]] {
			cuts = append(cuts, i)
		}
		if run++; run > longest {
			longest, at = run, i-run/2
		}
	}
	if len(cuts) > 0 {
		return cuts[len(cuts)/2], true
	}
	return at, longest > 0
}
