package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
)

// maxConcurrentRecoveries bounds the concurrent recoveries of a node: those without an error, and
// separately those that are retrying.
const maxConcurrentRecoveries = 256

// RequestTimeout bounds the first attempt of a request that can be repeated: if the leaseholder hangs,
// another one may take over. The time doubles with each attempt up to MaxRequestTimeout, because a
// busy machine would otherwise never complete it. While many recoveries are retrying, it is at most
// busyRequestTimeout.
const (
	RequestTimeout     = time.Second
	busyRequestTimeout = 2 * time.Second
	MaxRequestTimeout  = 16 * time.Second
)

// A recoveryTable holds the recoveries that this node runs.
type recoveryTable struct {
	slots      chan struct{}
	retrySlots chan struct{} // separate slots for retries, so that unavailable shards do not delay other recoveries
	mu         sync.Mutex
	running    map[id.Key]*recovery // guarded by mu
}

func (r *recoveryTable) init() {
	r.slots, r.retrySlots, r.running = make(chan struct{}, maxConcurrentRecoveries), make(chan struct{}, maxConcurrentRecoveries), map[id.Key]*recovery{}
}

// A recovery finds out the outcome of a transaction, aborts it if it has none, and resolves its
// intents.
type recovery struct {
	known    chan struct{} // closed when outcome or err is set
	resolved chan struct{} // closed when all intents are resolved
	outcome  commit.Outcome
	err      error
}

// recover starts the recovery of a transaction in the background, or returns the one that is running. In that case it
// ignores h.
func (p *Participant) recover(txn id.Txn, h commit.Hint) *recovery {
	p.recoveries.mu.Lock()
	defer p.recoveries.mu.Unlock()
	if r := p.recoveries.running[txn.Key]; r != nil {
		return r
	}
	r := &recovery{known: make(chan struct{}), resolved: make(chan struct{})}
	p.recoveries.running[txn.Key] = r
	p.background.Go(func() {
		defer func() {
			p.recoveries.mu.Lock()
			delete(p.recoveries.running, txn.Key)
			p.recoveries.mu.Unlock()
			close(r.resolved)
		}()
		select {
		case p.recoveries.slots <- struct{}{}:
			r.run(p, commit.NewRecovery(txn, h))
		case <-p.ctx.Done():
			r.fail()
		}
	})
	return r
}

// fail ends a recovery without an outcome, because the node closes. It wakes the waiters with an error that wraps ErrUnknown.
func (r *recovery) fail() {
	r.err = fmt.Errorf("txn: recovery: %w: %w", consensus.ErrUnknown, protocol.ErrClosed)
	close(r.known)
}

// run drives the state machine m until it finishes or the node closes: it sends m's requests, retries them with
// backoff, and publishes the outcome. The caller has acquired a slot, which run releases.
func (r *recovery) run(p *Participant, m *commit.Recovery) {
	slots := p.recoveries.slots
	defer func() { <-slots }()
	in, acked, timeout := commit.Input{Kind: commit.Begin}, false, RequestTimeout
	for wait := time.Millisecond; ; {
		var todo commit.Request
		for _, o := range m.Step(in) {
			switch o.Kind {
			case commit.Send:
				todo = o.Request
			case commit.Ack:
				if o.Outcome.Status == commit.Committed {
					sometimes("recovery finds a commit")
				}
				r.outcome, acked = o.Outcome, true
				close(r.known)
			case commit.Finished:
				return
			}
		}
		if todo == nil { // the reply has several parts
			in = commit.Input{Kind: commit.Retry}
			continue
		}
		if retries := p.recoveries.retrySlots; len(retries) > cap(retries)/2 {
			timeout = min(timeout, busyRequestTimeout) // recoveries that wait for a slot may need available shards
		}
		reply, err := p.SendToShards(p.ctx, todo, timeout)
		if p.ctx.Err() != nil {
			if !acked {
				r.fail()
			}
			return
		}
		if err != nil {
			p.o.Logger.Debug("txn: recovery request failed", "request", todo, "err", err)
			<-slots
			tasks.Sleep(p.ctx, wait)
			slots = p.recoveries.retrySlots
			slots <- struct{}{} // the slot is released whether the shard answers or not
			wait, timeout = min(2*wait, 50*time.Millisecond), min(2*timeout, MaxRequestTimeout)
		}
		if in = (commit.Input{Kind: commit.Got, Reply: reply}); reply == nil {
			in = commit.Input{Kind: commit.Unknown}
		}
	}
}

// SendToShards sends a request to all shards that have its keys, concurrently, with a timeout for each. An
// error together with a reply means that some of the keys are missing in the reply.
func (p *Participant) SendToShards(ctx context.Context, m commit.Request, within time.Duration) (commit.Reply, error) {
	_, keys, anchored := protocol.RequestKeys(m)
	n := p.node.Load()
	ask := func(m commit.Request) (commit.Reply, error) {
		span := protocol.RequestSpan(m)
		ctx, cancel := context.WithTimeout(ctx, within)
		defer cancel()
		b, err := n.CallSpan(ctx, protocol.ServiceCommit, span, p.AppendForgets(protocol.EncodeCommitRequest(m), span.Start))
		if err != nil {
			return nil, err
		}
		return protocol.ParseCommitReply(m, b)
	}
	if anchored {
		return ask(m)
	}
	parts := p.splitKeys(keys)
	replies, errs := make([]commit.Reply, len(parts)), make([]error, len(parts))
	p.parallel.ForEach(len(parts), func(i int) { replies[i], errs[i] = ask(withKeys(m, parts[i])) })
	return mergeReplies(replies), errors.Join(errs...)
}

// splitKeys groups keys by shard. A group has at most as many keys as one command resolves.
func (p *Participant) splitKeys(keys []string) (parts [][]string) {
	n, indexOf := p.node.Load(), map[meta.ShardID]int{}
	for _, key := range keys {
		route, _ := n.Locate(key)
		i, ok := indexOf[route.Shard]
		if !ok || len(parts[i]) == protocol.MaxPartWrites {
			i = len(parts)
			indexOf[route.Shard], parts = i, append(parts, nil)
		}
		parts[i] = append(parts[i], key)
	}
	return parts
}

// withKeys returns a copy of a Prevent or Resolve request with other keys. It panics for other requests.
func withKeys(m commit.Request, keys []string) commit.Request {
	switch m := m.(type) {
	case commit.Prevent:
		m.Keys = keys
		return m
	case commit.Resolve:
		m.Keys = keys
		return m
	}
	panic(fmt.Sprintf("txn: %T is not about keys", m))
}

// mergeReplies combines the replies of several shards to a Prevent or Resolve request. It skips nil replies, and returns
// nil if there are no others.
func mergeReplies(list []commit.Reply) (all commit.Reply) {
	for _, r := range list {
		switch r := r.(type) {
		case commit.PreventReply:
			was, _ := all.(commit.PreventReply)
			all = commit.PreventReply{Keys: append(was.Keys, r.Keys...)}
		case commit.ResolveReply:
			was, _ := all.(commit.ResolveReply)
			all = commit.ResolveReply{Keys: append(slices.Clip(was.Keys), r.Keys...)}
		}
	}
	return all
}

// Outcome runs transaction recovery, which aborts txn unless it has committed, and waits for the result.
func (p *Participant) Outcome(ctx context.Context, txn id.Txn) (commit.Outcome, error) {
	r := p.recover(txn, commit.Hint{Abort: commit.Abandoned})
	if err := p.awaitOutcome(ctx, r.known, txn.Anchor); err != nil {
		return commit.Outcome{}, fmt.Errorf("txn: outcome of %v: %w: %w", txn, consensus.ErrUnknown, err)
	}
	return r.outcome, r.err
}

// awaitOutcome returns when known is closed. It returns an error if ctx ends or the shard of a key
// is unavailable.
func (p *Participant) awaitOutcome(ctx context.Context, known <-chan struct{}, key string) error {
	defer account.Begin(ctx).End(account.Locks)
	check := time.NewTicker(MaintenanceInterval)
	defer check.Stop()
	for {
		select {
		case <-known:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-check.C:
			if err := p.node.Load().Available(key); err != nil {
				return err
			}
		}
	}
}
