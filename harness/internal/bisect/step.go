package bisect

import (
	"slices"

	"github.com/phantomdb/phantomdb/harness/gate"
)

// examineStep handles a span that cannot be halved. It opens the branches that are merged in it and differ, and confirms
// the part of the change that they do not explain.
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
		if err := s.confirm(x, own.center); err != nil {
			return err
		}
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

// confirm measures the ends of a span with fresh pairs, because its own were selected for their effect. It records a step
// if they show the span's own part of the change again.
func (s *search) confirm(x *span, own float64) error {
	fresh := &comparison{base: x.path[0], head: x.path[len(x.path)-1], stage: gate.Confirming, offset: x.center - own}
	verdict, err := s.prove(fresh, s.step, 2*s.step)
	switch {
	case err != nil:
		return err
	case verdict == gate.Inconclusive && fresh.center > s.step:
		s.left = append(s.left, s.change(x, fresh, Undecided))
	case verdict == gate.Regress && own > 0, verdict == gate.Improve && own < 0:
		step := s.change(x, fresh, "")
		if ends := [2]string{fresh.base, fresh.head}; s.Found != nil && !s.reported[ends] {
			s.reported[ends] = true
			if err := s.Found(step); err != nil {
				return err
			}
		}
		if s.steps = append(s.steps, step); step.Worse {
			s.culprits++
		}
	}
	return nil
}
