//go:build seeded

package txn

import "runtime"

func rarely(name string) bool { return runtime.SeededRarely(name) }

func sometimes(name string) { runtime.SeededSometimes(name) }

// SimulatedLocks returns the number of locks and waiters in the shards that the node leads.
func (p *Participant) SimulatedLocks() (count int) { return p.server.SimulatedLocks() }
