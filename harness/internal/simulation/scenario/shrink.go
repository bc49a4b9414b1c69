package scenario

import "slices"

// Shrink returns a scenario with fewer faults, points and clients, and shorter times, that still fails. fails runs a
// candidate, and reports whether it fails in the same way as s. Once it always returns false, Shrink ends soon.
func Shrink(s Scenario, fails func(Scenario) bool) Scenario {
	// Any removal changes the schedule, so a race that is still possible may need another seed. The first rounds are quick.
	for _, seeds := range []int{1, 4, 20} {
		r := shrinker{s, fails, seeds}
		r.cutEnd()
		removeSome(&r, func(s *Scenario) *[]Fault { return &s.Faults })
		removeSome(&r, func(s *Scenario) *[]string { return &s.Points })
		removeSome(&r, func(s *Scenario) *[]Client { return &s.Clients })
		r.cutEnd()
		r.narrowClients()
		s = r.best
	}
	return s
}

// A shrinker has the smallest failing scenario so far.
type shrinker struct {
	best  Scenario
	fails func(Scenario) bool
	seeds int // per candidate
}

// try makes a candidate the best scenario if it fails with one of some seeds.
func (r *shrinker) try(c Scenario) bool {
	for range r.seeds {
		if r.fails(c) {
			r.best = c
			return true
		}
		c.Seed++
	}
	return false
}

// removeSome removes elements from one of the scenario's lists: all, then halves, down to single ones.
func removeSome[T any](r *shrinker, list func(*Scenario) *[]T) {
	for n := len(*list(&r.best)); n > 0; n = min(n/2, len(*list(&r.best))) {
		for end := len(*list(&r.best)); end > 0; end -= n {
			c := r.best
			*list(&c) = slices.Concat((*list(&c))[:max(end-n, 0)], (*list(&c))[end:])
			r.try(c)
		}
	}
}

// shortest is the step in which times are shortened.
var shortest = milliseconds(100)

// cutEnd ends the scenario earlier.
func (r *shrinker) cutEnd() {
	for step := r.best.Length / 2; step >= shortest; step /= 2 {
		c := r.best
		c.Length -= step - step%shortest
		c.Faults = slices.DeleteFunc(slices.Clone(c.Faults), func(f Fault) bool { return f.At >= c.Length })
		r.try(c.withClientsWithin(0, c.Length))
	}
}

// narrowClients lets the clients begin later, so that few statements remain.
func (r *shrinker) narrowClients() {
	for step := r.best.Length / 2; step >= shortest && len(r.best.Clients) > 0; step /= 2 {
		r.try(r.best.withClientsWithin(r.best.Clients[0].From+step-step%shortest, r.best.Length))
	}
}

func (s Scenario) withClientsWithin(from, until Duration) Scenario {
	s.Clients = slices.Clone(s.Clients)
	for i := range s.Clients {
		c := &s.Clients[i]
		c.Until = min(c.Until, until)
		c.From = min(max(c.From, from), c.Until)
	}
	return s
}
