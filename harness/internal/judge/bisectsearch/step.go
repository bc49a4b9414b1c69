package bisectsearch

import (
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// examineStep handles a span that cannot be halved. It opens the branches that are merged in it and differ, and suspects
// the span of the part of the change that they do not explain.
func (s *search) examineStep(x *span) error {
	branches, err := s.differingBranches(x)
	if err != nil {
		return err
	}
	own := x.estimate
	for _, b := range branches {
		own = own.minus(b.estimate)
	}
	// The remainder is a difference of noisy estimates, so it must be twice as large as another step.
	if len(branches) == 0 || own.exceeds(2*s.step) {
		s.suspect(x, own.center)
	}
	s.open = append(s.open, branches...)
	return nil
}

// differingBranches returns the spans of the branches that are merged in x, if their ends differ.
func (s *search) differingBranches(x *span) (list []*span, err error) {
	for i := 1; i < len(x.path); i++ {
		merge, paths, err := s.lab.Branches(x.path[i-1], x.path[i])
		if err != nil {
			return nil, err
		}
		for _, path := range paths {
			b, err := s.measureBranch(path, append(slices.Clone(x.merges), merge), x.center)
			if err != nil {
				return nil, err
			}
			if b != nil && s.differs(b) {
				list = append(list, b)
			}
		}
	}
	return list, nil
}

// measureBranch returns the decided span between the outermost usable commits of a path, nil if there is none.
func (s *search) measureBranch(path, merges []string, partOf float64) (*span, error) {
	for len(path) > 1 {
		first, err := s.build(path[0])
		if err != nil {
			return nil, err
		}
		last, err := s.build(path[len(path)-1])
		switch {
		case err != nil:
			return nil, err
		case !first:
			path = path[1:]
		case !last:
			path = path[:len(path)-1]
		default:
			b := s.newSpan(path, merges, partOf)
			for err == nil && b != nil && s.undecided(b) {
				err = s.extend(b.comparison)
			}
			return b, err
		}
	}
	return nil, nil
}

// suspect opens the confirmation of a span, of whose change the given part is its own. It needs fresh pairs, because those
// of the span were selected for their effect.
func (s *search) suspect(x *span, own float64) {
	fresh := &comparison{base: x.path[0], head: x.path[len(x.path)-1], stage: regression.Confirming, offset: x.center - own}
	s.open = append(s.open, &span{path: x.path, merges: x.merges, comparison: fresh, margin: s.margin(own), expected: own})
}

// confirm adds fresh pairs to a suspect, or records it as a step if they show the expected change. It reports whether the
// suspect is judged. One that needs many pairs waits for larger changes, like any span.
func (s *search) confirm(x *span) (done bool, err error) {
	switch judged := s.judge(x.comparison, s.step, x.margin); {
	case judged == "":
		return false, s.extend(x.comparison)
	case judged == verdict.Inconclusive && x.center > s.step:
		s.left = append(s.left, s.change(x, x.comparison, Undecided))
	case judged == verdict.Regress && x.expected > 0, judged == verdict.Improve && x.expected < 0:
		step := s.change(x, x.comparison, "")
		if ends := [2]string{x.base, x.head}; s.Found != nil && !s.reported[ends] {
			s.reported[ends] = true
			if err := s.Found(step); err != nil {
				return false, err
			}
		}
		if s.steps = append(s.steps, step); step.Worse {
			s.culprits++
		}
	}
	return true, nil
}
