package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/harness/verify"
)

// A historyClient does one operation after another on the groups of a faultCluster and records the
// results in a history.
type historyClient struct {
	tb      testing.TB
	a       *faultCluster
	id      int
	rng     *rand.Rand
	history *verify.History
	work    *workload

	ops      int
	sessions map[consensus.GroupID]*clientSession
	guess    map[consensus.GroupID]consensus.NodeID // the last known leader
	told     outcomeCounts
	seen     map[string][]string // by key, the node that served each read; for a report
}

// A workload is shared by all clients.
type workload struct {
	// issued counts operations. Keys change after opsPerGeneration of them, so that the checker can
	// search the history of each register.
	issued atomic.Int64
}

type outcomeCounts struct{ applied, rejected, unknown, settled, reads, failedReads int }

type clientSession struct{ id, sequence uint64 }

// opsPerGeneration is the number of operations on one set of keys.
const opsPerGeneration = 1200

// run does operations until ctx ends.
func (c *historyClient) run(ctx context.Context) {
	for ctx.Err() == nil {
		c.step(ctx)
		time.Sleep(time.Duration(c.rng.Int64N(int64(2 * time.Millisecond))))
	}
}

func (c *historyClient) step(ctx context.Context) {
	c.ops++
	generation := c.work.issued.Add(1) / opsPerGeneration
	g := consensus.GroupID(1 + c.rng.IntN(c.a.opts.groups))
	class := []string{"register", "counter", "swap"}[c.rng.IntN(3)]
	key := fmt.Sprintf("%s/%d/%d/%d", class, g, generation, c.rng.IntN(3))
	switch {
	case c.rng.IntN(5) < 2:
		c.read(ctx, g, key)
	case class == "register":
		c.putOrDelete(ctx, g, key)
	case class == "counter":
		c.add(ctx, g, key)
	default:
		c.swap(ctx, g, key)
	}
}

// The three outcomes of a command, as a client sees them.
type commandOutcome int

const (
	applied commandOutcome = iota
	certainlyNot
	outcomeUnknown
)

// propose sends one command until its outcome is known or it gives up.
func (c *historyClient) propose(ctx context.Context, g consensus.GroupID, data []byte) (kv.Outcome, commandOutcome) {
	command := consensus.Command{Data: data}
	if c.rng.IntN(3) > 0 {
		if s := c.session(ctx, g); s != nil {
			s.sequence++
			command.Session, command.Sequence = s.id, s.sequence
		}
	}
	end := certainlyNot
	for attempt := range 12 {
		res, err := c.attempt(ctx, g, command)
		switch {
		case err == nil:
			o, perr := kv.ParseOutcome(res.Data)
			if perr != nil {
				c.tb.Errorf("client %d: %v", c.id, perr)
			}
			if end == outcomeUnknown {
				c.told.settled++
			}
			c.told.applied++
			return o, applied
		case errors.Is(err, consensus.ErrUnknown):
			end = outcomeUnknown
			if command.Session == 0 || ctx.Err() != nil {
				c.told.unknown++
				return kv.Outcome{}, end
			}
		case !errors.Is(err, consensus.ErrRejected):
			// The session has one command in flight and nothing expires it.
			c.tb.Errorf("client %d: session %d sequence %d: %v", c.id, command.Session, command.Sequence, err)
			return kv.Outcome{}, outcomeUnknown
		}
		if ctx.Err() != nil || end == certainlyNot && attempt > 5 {
			break
		}
		time.Sleep(time.Duration(attempt) * 5 * time.Millisecond)
	}
	if end == outcomeUnknown {
		c.told.unknown++
	} else {
		c.told.rejected++
	}
	return kv.Outcome{}, end
}

// attempt proposes once, on the node that should lead.
func (c *historyClient) attempt(ctx context.Context, g consensus.GroupID, command consensus.Command) (consensus.Result, error) {
	h := c.a.hostOf(c.guess[g])
	for h == nil {
		c.guess[g] = consensus.NodeID(1 + c.rng.IntN(len(c.a.nodes)))
		if h = c.a.hostOf(c.guess[g]); h != nil {
			break
		}
		if ctx.Err() != nil {
			return consensus.Result{}, consensus.ErrRejected // the command never left the client
		}
		time.Sleep(time.Millisecond) // all nodes may be down
	}
	wait := time.Duration(50+c.rng.IntN(400)) * time.Millisecond
	if c.rng.IntN(20) == 0 {
		wait = time.Duration(c.rng.IntN(3)) * time.Millisecond
	}
	try, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	res, err := h.Propose(try, g, command)
	if err != nil {
		delete(c.guess, g)
		var nl *consensus.NotLeaderError
		if errors.As(err, &nl) && nl.Node != 0 {
			c.guess[g] = nl.Node
		}
	}
	return res, err
}

// hostOf returns a node's host, nil if it is down or unknown.
func (a *faultCluster) hostOf(id consensus.NodeID) *consensus.Host {
	if id == 0 {
		return nil
	}
	return a.nodes[id-1].Host()
}

// session returns the client's session in g, or nil if it cannot open one now.
func (c *historyClient) session(ctx context.Context, g consensus.GroupID) *clientSession {
	if s := c.sessions[g]; s != nil {
		return s
	}
	h := c.a.hostOf(c.guess[g])
	if h == nil {
		return nil
	}
	try, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	id, err := h.OpenSession(try, g)
	if err != nil {
		return nil // if it was opened nevertheless, it stays unused
	}
	c.sessions[g] = &clientSession{id: id}
	return c.sessions[g]
}

// endCall records a call that was not applied, and reports whether it was.
func endCall(call *verify.Call, end commandOutcome) bool {
	switch end {
	case certainlyNot:
		call.Failed()
	case outcomeUnknown:
		call.Unknown()
	}
	return end == applied
}

func (c *historyClient) putOrDelete(ctx context.Context, g consensus.GroupID, key string) {
	if c.rng.IntN(5) == 0 {
		call := c.history.Delete(c.id, key)
		if o, end := c.propose(ctx, g, kv.EncodeDelete(nil, []byte(key))); endCall(call, end) {
			call.Existed(o.Found)
		}
		return
	}
	value := fmt.Sprintf("%d.%d", c.id, c.ops)
	call := c.history.Put(c.id, key, value)
	if o, end := c.propose(ctx, g, kv.EncodePut(nil, []byte(key), []byte(value))); endCall(call, end) {
		call.Existed(o.Found)
	}
}

func (c *historyClient) add(ctx context.Context, g consensus.GroupID, key string) {
	delta := int64(1 + c.rng.IntN(1000))
	call := c.history.Add(c.id, key, delta)
	if o, end := c.propose(ctx, g, kv.EncodeAdd(nil, []byte(key), delta)); endCall(call, end) {
		call.Sum(o.Counter, o.Done)
	}
}

// swap replaces the value that the client expects with the next one. Values are "n by client.op",
// so a successful swap adds 1 to the register, and a failed one reads it.
func (c *historyClient) swap(ctx context.Context, g consensus.GroupID, key string) {
	var old []byte
	next := int64(1)
	if sm := c.anyMachine(g); sm != nil {
		if v, ok := sm.Get([]byte(key)); ok { // may be stale, which makes the swap fail
			old = v
			n, _ := strconv.ParseInt(swapNumber(v), 10, 64)
			next = n + 1
		}
	}
	value := fmt.Sprintf("%d by %d.%d", next, c.id, c.ops)
	done, read := c.history.Add(c.id, key, 1), c.history.Get(c.id, key)
	o, end := c.propose(ctx, g, kv.EncodeCompareAndSwap(nil, []byte(key), old, []byte(value)))
	switch {
	case end != applied:
		endCall(done, end)
		read.Failed()
	case o.Done:
		done.Sum(next, true)
		read.Failed()
	default:
		done.Failed()
		read.Value(swapNumber(o.Value), o.Found)
	}
}

func swapNumber(value []byte) string {
	n, _, _ := strings.Cut(string(value), " ")
	return n
}

// anyMachine returns the machine of any replica of g.
func (c *historyClient) anyMachine(g consensus.GroupID) *kv.Machine {
	if h := c.a.hostOf(consensus.NodeID(1 + c.rng.IntN(len(c.a.nodes)))); h != nil {
		if sm, err := h.Machine(g); err == nil {
			return sm.(*kv.Machine)
		}
	}
	return nil
}

// read reads on some node, by ReadIndex or under the lease.
func (c *historyClient) read(ctx context.Context, g consensus.GroupID, key string) {
	call := c.history.Get(c.id, key)
	for range len(c.a.nodes) {
		node := consensus.NodeID(1 + c.rng.IntN(len(c.a.nodes)))
		byLease := c.rng.IntN(2) == 0
		if byLease {
			node = c.claimedLeaseholder(g, node)
		}
		if value, found, ok := c.readAt(ctx, node, g, key, byLease); ok {
			c.told.reads++
			call.Value(value, found)
			return
		}
	}
	c.told.failedReads++
	call.Failed()
}

// claimedLeaseholder returns the first node from start on that claims the lease. A deposed one
// counts: its claim is what the test checks.
func (c *historyClient) claimedLeaseholder(g consensus.GroupID, start consensus.NodeID) consensus.NodeID {
	for range c.a.nodes {
		if h := c.a.hostOf(start); h != nil {
			if _, ok := h.Lease(g); ok {
				return start
			}
		}
		start = start%consensus.NodeID(len(c.a.nodes)) + 1
	}
	return start
}

// readAt reads on one node. It gets the machine first: if the replica is destroyed meanwhile, the
// machine is empty and its position shows that.
func (c *historyClient) readAt(ctx context.Context, node consensus.NodeID, g consensus.GroupID, key string, byLease bool) (string, bool, bool) {
	h := c.a.hostOf(node)
	if h == nil {
		return "", false, false
	}
	sm, err := h.Machine(g)
	if err != nil {
		return "", false, false
	}
	by := "ReadIndex"
	if byLease {
		lease, ok := h.Lease(g)
		if !ok {
			return "", false, false
		}
		by = fmt.Sprintf("lease %+v", lease)
	} else {
		try, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
		err := h.ReadIndex(try, g)
		cancel()
		if err != nil {
			if !errors.Is(err, consensus.ErrRejected) {
				c.tb.Errorf("client %d: read: %v", c.id, err)
			}
			return "", false, false
		}
	}
	value, found, ok := readMachine(sm.(*kv.Machine), key)
	if ok {
		c.seen[key] = append(c.seen[key], fmt.Sprintf("client %d: %q (%v) on node %d by %s", c.id, value, found, node, by))
	}
	return value, found, ok
}

// readMachine reads a key in the history's form. ok is false if the machine is closed.
func readMachine(m *kv.Machine, key string) (value string, found, ok bool) {
	v, found := m.Get([]byte(key))
	if index, _ := m.Position(); index == 0 {
		return "", false, false
	}
	switch {
	case !found:
		return "", false, true
	case strings.HasPrefix(key, "counter"):
		n, _ := kv.Counter(v)
		return strconv.FormatInt(n, 10), true, true
	case strings.HasPrefix(key, "swap"):
		return swapNumber(v), true, true
	}
	return string(v), true, true
}
