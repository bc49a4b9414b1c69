//go:build seeded

package server

import "runtime"

func rarely(name string) bool { return runtime.SeededRarely(name) }

func sometimes(name string) { runtime.SeededSometimes(name) }

// SimulatedLocks returns the number of locks and waiters in the shards that the node leads.
func (p *Participant) SimulatedLocks() (count int) {
	for _, s := range p.allLeaseholders() {
		if stats := s.locks.Stats(); s.CheckActive() == nil {
			count += stats.Locks + stats.Waiting
		}
	}
	return count
}
