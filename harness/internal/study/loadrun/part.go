package loadrun

import (
	"time"

	"github.com/phantomdb/phantomdb/harness/load"
)

// A part is a generator's share of a load. All parts together have the clients, random choices and start times of one process. The zero
// value is the whole.
type part struct{ Index, Of int }

// clients returns the range of the part's client numbers.
func (p part) clients(all int) (first, end int) {
	of := max(p.Of, 1)
	return p.Index * all / of, (p.Index + 1) * all / of
}

// schedule returns the part's starts, for a number of clients in all.
func (p part) schedule(s load.Schedule, all int) load.Schedule {
	if p.Of <= 1 {
		return s
	}
	return partSchedule{s, p, all}
}

// A partSchedule deals out the starts of a schedule in proportion to the clients, and evenly in time.
type partSchedule struct {
	load.Schedule

	part part
	all  int
}

// Starts goes round the parts, and omits the last round for those with a client less.
func (s partSchedule) Starts(length time.Duration, seed uint64) load.Starts {
	var owners []int
	for round := 0; len(owners) < s.all; round++ {
		for i := range s.part.Of {
			if first, end := (part{i, s.part.Of}).clients(s.all); round < end-first {
				owners = append(owners, i)
			}
		}
	}
	next, n := s.Schedule.Starts(length, seed), -1
	return func() time.Duration {
		for {
			due := next()
			if n = (n + 1) % s.all; owners[n] == s.part.Index {
				return due
			}
		}
	}
}
