package pgwire

import (
	"sync/atomic"
	"time"
)

// Bounds are the upper bounds of the buckets of Stats.Latency. The last bucket has none.
var Bounds = [...]time.Duration{
	50 * time.Microsecond, 100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond,
	100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond, time.Second, 2500 * time.Millisecond, 10 * time.Second,
}

// Stats has the server's counters since New.
type Stats struct {
	// Connections is the current number of authenticated clients.
	Connections int
	// Accepted and Refused count connections. A connection is refused if there are too many or if authentication fails.
	Accepted, Refused uint64
	// Statements counts all statements, Errors failed ones, and Canceled those for which the client has sent a cancel
	// request or closed the connection.
	Statements, Errors, Canceled uint64
	// Defects counts panics in statements, including fragments of other nodes' statements.
	Defects uint64
	// BytesIn and BytesOut count the bytes received and sent.
	BytesIn, BytesOut uint64
	// Busy is the total execution time of all statements.
	Busy time.Duration
	// Latency is the histogram of execution times, with the buckets of Bounds.
	Latency [len(Bounds) + 1]uint64
}

// counters are the source of Stats.
type counters struct {
	accepted, refused, errors, canceled, in, out atomic.Uint64

	busy    atomic.Int64
	latency [len(Bounds) + 1]atomic.Uint64
}

// countStatement counts a statement with its execution time.
func (c *counters) countStatement(d time.Duration) {
	i := 0
	for i < len(Bounds) && d > Bounds[i] {
		i++
	}
	c.latency[i].Add(1)
	c.busy.Add(int64(d))
}

// Stats returns the server's counters.
func (s *Server) Stats() Stats {
	s.mu.Lock()
	n := s.clients
	s.mu.Unlock()
	c := &s.stats
	all := Stats{
		Connections: n, Accepted: c.accepted.Load(), Refused: c.refused.Load(), Errors: c.errors.Load(), Canceled: c.canceled.Load(),
		Defects: s.e.Defects().Count(), BytesIn: c.in.Load(), BytesOut: c.out.Load(), Busy: time.Duration(c.busy.Load()),
	}
	for i := range c.latency {
		all.Latency[i] = c.latency[i].Load()
		all.Statements += all.Latency[i]
	}
	return all
}
