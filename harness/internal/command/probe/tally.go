package probe

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// A Kind is the kind of an operation.
type Kind int

// The kinds of operations.
const (
	KindConnect Kind = iota // including the write or read over the new connection
	KindWrite
	KindRead
	probeKinds
)

func (k Kind) String() string { return [...]string{"connect", "write", "read"}[k] }

// A tally aggregates the results of a probe. Its size does not grow with the duration.
type tally struct {
	clock measure.Clock

	mu      sync.Mutex
	latency [probeKinds]measure.Histogram // guarded by mu, as all that follows
	failed  [probeKinds]int64
	nodes   []nodeTally
	errors  map[string]*classTally // by class
	lost    int64                  // writes
	stale   int64                  // reads
	lag     time.Duration          // the greatest staleness of a read

	lastSuccess time.Duration // when an operation last succeeded
	down        time.Duration // total outage, without the current one
}

// A nodeTally has the results of one node.
type nodeTally struct {
	Name         string        `json:"node"`
	Done         uint64        `json:"done"`
	Failed       uint64        `json:"failed"`
	failing      bool          // the latest operation failed
	failingSince time.Duration // start of the first failed operation, if failing
	lag          time.Duration // of the latest read
}

// A classTally counts the errors of one class.
type classTally struct {
	Class string `json:"class"`
	Count uint64 `json:"count"`
	Last  string `json:"last"`
}

func newTally(clock measure.Clock, nodes []string) *tally {
	t := &tally{clock: clock, errors: map[string]*classTally{}}
	for _, n := range nodes {
		t.nodes = append(t.nodes, nodeTally{Name: n})
	}
	return t
}

// recordSuccess records a successful operation that was due at due. Its latency counts from then on, to avoid
// coordinated omission.
func (t *tally) recordSuccess(node int, kind Kind, due time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.clock.Now()
	t.latency[kind].Record(now - due)
	t.nodes[node].Done++
	t.down = t.downtime()
	t.nodes[node].failing = false
	t.lastSuccess = now
}

// recordFailure records a failed read or write.
func (t *tally) recordFailure(node int, kind Kind, due time.Duration, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failed[kind]++
	n := &t.nodes[node]
	if n.Failed++; !n.failing {
		n.failing, n.failingSince = true, due
	}
	class := errorClass(err)
	if t.errors[class] == nil {
		t.errors[class] = &classTally{Class: class}
	}
	t.errors[class].Count++
	t.errors[class].Last = err.Error()
}

// recordLost records lost writes.
func (t *tally) recordLost(writes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lost += writes
}

// recordLag records the staleness of a read.
func (t *tally) recordLag(node int, lag time.Duration, stale bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.nodes[node].lag = lag
	t.lag = max(t.lag, lag)
	if stale {
		t.stale++
	}
}

// downtime returns how long operations failed at all nodes at the same time. The caller holds mu.
func (t *tally) downtime() time.Duration {
	begin := t.lastSuccess
	for _, n := range t.nodes {
		if !n.failing {
			return t.down
		}
		begin = max(begin, n.failingSince)
	}
	return t.down + t.clock.Now() - begin
}

// errorClass returns the first two characters of an error's SQLSTATE, or else "timeout" or "connection".
func errorClass(err error) string {
	var said *pgconn.PgError
	switch {
	case errors.As(err, &said) && len(said.Code) == 5:
		return said.Code[:2]
	case pgconn.Timeout(err) || errors.Is(err, context.DeadlineExceeded):
		return "timeout"
	}
	return "connection"
}
