package transport

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// A Link configures one direction between two simulated nodes. The zero Link is perfect: messages
// are delivered at once, on the sender's goroutine.
type Link struct {
	// Delay is the transit time of a message, to which Jitter adds a uniform draw from [0, Jitter].
	// Messages of one class stay in order nevertheless. A round trip takes the delays of both
	// directions. Timers of an idle process are up to a millisecond late, see
	// NetworkOptions.Precise.
	Delay, Jitter time.Duration
	// Loss, Duplicate and Reorder are probabilities per message, in [0, 1]. A call breaks if its
	// request or response is lost, and so does the opening of a stream. An open stream loses nothing. A duplicate has
	// its own jitter. A reordered message is delayed by another Delay + Jitter, at least a millisecond, so
	// that later ones overtake it.
	Loss, Duplicate, Reorder float64
	// BytesPerSecond is the bandwidth, shared by all traffic on the link; Control has priority.
	// Zero: no limit.
	BytesPerSecond int64
	// MaxBytes is the size of the largest message that arrives, as on a path with a wrong MTU. A larger request, response or part of a
	// stream waits as at a cut link. Zero: no limit.
	MaxBytes int
}

func (l Link) validate() error {
	if l.Delay < 0 || l.Jitter < 0 {
		return fmt.Errorf("transport: link: delay %v and jitter %v must not be negative", l.Delay, l.Jitter)
	}
	for _, p := range [...]struct {
		name  string
		value float64
	}{{"loss", l.Loss}, {"duplicate", l.Duplicate}, {"reorder", l.Reorder}} {
		if !(p.value >= 0 && p.value <= 1) {
			return fmt.Errorf("transport: link: %s %v must be in [0, 1]", p.name, p.value)
		}
	}
	if l.BytesPerSecond < 0 {
		return fmt.Errorf("transport: link: bandwidth of %d bytes per second must not be negative", l.BytesPerSecond)
	}
	return nil
}

// isInstant reports whether a message arrives at once unless it is reordered.
func (l Link) isInstant() bool { return l.Delay == 0 && l.Jitter == 0 && l.BytesPerSecond == 0 }

// hasRandomFaults reports whether the link may lose, duplicate or reorder messages.
func (l Link) hasRandomFaults() bool {
	return l.Loss > 0 || l.Duplicate > 0 || l.Reorder > 0 || l.MaxBytes > 0
}

// isTooLarge reports whether the link drops a message for its size.
func (l Link) isTooLarge(bytes int) bool { return l.MaxBytes > 0 && bytes > l.MaxBytes }

// A linkState is the immutable configuration of a link. changed is closed when another one replaces
// it.
type linkState struct {
	Link
	cut     bool
	direct  bool // instant, not random and not cut
	changed chan struct{}
}

// A simLink is one direction between two nodes. It survives restarts of both, so that its random
// sequence continues and a seed determines a whole run.
type simLink struct {
	net      *Network
	from, to NodeID

	state atomic.Pointer[linkState]
	dest  atomic.Pointer[Sim] // nil while the node is down

	// inFlight counts queued deliveries. While it is not zero no message may be delivered directly,
	// or it would overtake them.
	inFlight     atomic.Int64
	queuedBytes  [Classes]atomic.Int64 // bytes in transit
	reportedDown atomic.Bool           // Unreachable was called and no message has arrived since
	reportedFull [Classes]atomic.Bool  // Unreachable was called for a full queue that is not yet half empty

	mu          sync.Mutex
	rng         *rand.Rand
	busyUntil   time.Duration          // until when the bandwidth is in use
	lastArrival [Classes]time.Duration // latest arrival of messages that stay in order
}

func newSimLink(n *Network, from, to NodeID) *simLink {
	link := &simLink{net: n, from: from, to: to}
	// Odd multipliers give neighbouring links different random sequences.
	link.rng = rand.New(rand.NewPCG(n.opts.Seed, uint64(from)*0x9e3779b97f4a7c15^uint64(to)*0xc2b2ae3d27d4eb4f))
	return link
}

// setState changes the configuration of the link. The caller holds net.mu.
func (l *simLink) setState(options Link, cut bool) {
	c := &linkState{Link: options, cut: cut, changed: make(chan struct{})}
	c.direct = options.isInstant() && !options.hasRandomFaults() && !cut
	if old := l.state.Swap(c); old != nil {
		close(old.changed)
	}
}

// schedule reserves bandwidth for bytes sent now and returns when they arrive. If ordered is set,
// that is not before earlier messages of the class. Otherwise it adds a delay, so that later messages overtake this
// one. The caller holds the link's mutex.
func (l *simLink) schedule(c *linkState, class Class, bytes int, ordered bool) time.Duration {
	at := l.net.elapsed()
	if c.BytesPerSecond > 0 {
		takes := time.Duration(float64(bytes) / float64(c.BytesPerSecond) * float64(time.Second))
		l.busyUntil = max(at, l.busyUntil) + takes
		if class == Control {
			at += takes
		} else {
			at = l.busyUntil
		}
	}
	at += c.Delay
	if c.Jitter > 0 {
		at += time.Duration(l.rng.Int64N(int64(c.Jitter) + 1))
	}
	if !ordered {
		return at + max(c.Delay+c.Jitter, time.Millisecond)
	}
	at = max(at, l.lastArrival[class])
	l.lastArrival[class] = at
	return at
}

// draw reports whether an event with probability p happens. The caller holds the link's mutex.
func (l *simLink) draw(p float64) bool { return p > 0 && l.rng.Float64() < p }
