package txn

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// No client waits for the requests that follow a commit in several shards. On a busy node they travel in the frames of other requests, and
// ride in the commands of other transactions: see internal/server/leaseholder_riders.go. Their replies drive the coordinator, which needs no goroutine.
// That only covers success. After an error, or once another transaction asks about the intents, the committer repeats the open requests
// at once. The protocol permits that at any time.

const (
	// minCommitsToDefer is the number of a node's unresolved commits from which it expects other requests to carry theirs. A single
	// client often returns to the rows that it has just written, and would only be delayed.
	minCommitsToDefer = 3
	// maxDeferredKeyBytes bounds the written keys of a transaction whose end is deferred. Each request must fit beside another one.
	maxDeferredKeyBytes = 1 << 10
)

// maxCommitGap is the longest pause between the commits of a node at which the next requests are still worth waiting for.
const maxCommitGap = 250 * time.Millisecond

// recentCommits tells several clients with a light load from a single one, also from one that reconnects.
type recentCommits struct {
	mu       sync.Mutex
	sessions [32]uint64    // guarded by mu; of the latest commits, the newest first
	last     hlc.Timestamp // guarded by mu
}

// takeTurns records a commit, and reports whether another session has just committed since an earlier commit of this one.
func (r *recentCommits) takeTurns(session uint64, ts hlc.Timestamp) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	isTurn := session != 0 && slices.Index(r.sessions[:], session) > 0 && ts < r.last.Add(maxCommitGap)
	copy(r.sessions[1:], r.sessions[:])
	r.sessions[0], r.last = session, ts
	return isTurn
}

// A deferralCredit stops a node from deferring while that delays other transactions. An end that is hurried adds to its debt. One that
// no other transaction has waited for reduces it, and so does each commit while the debt is too high.
type deferralCredit struct {
	debt atomic.Int64 // concurrent changes may be lost
}

// So a node keeps deferring if up to one end in 17 is hurried. If all are, it defers one in 33.
const (
	hurriedDebt, completedDebt, skippedDebt = 32, -2, -1

	allowedDebt = 4 * hurriedDebt
)

func (c *deferralCredit) charge(debt int64) {
	c.debt.Store(min(max(c.debt.Load()+debt, 0), 2*allowedDebt))
}

// permits reports whether the next end may be deferred.
func (c *deferralCredit) permits() bool {
	if c.debt.Load() <= allowedDebt {
		return true
	}
	c.charge(skippedDebt)
	return false
}

// mayDeferEnd reports whether the requests after the acknowledged outcome may be late.
func (c *committer) mayDeferEnd() bool {
	if c.outcome.Status != commit.Committed || c.hasBlocks || c.pending > 0 {
		return false
	}
	if _, bytes := countKeys(c.parts); bytes > maxDeferredKeyBytes {
		return false
	}
	shared := c.t.c.shared
	isBusy := len(shared.commits) >= minCommitsToDefer || shared.recent.takeTurns(c.t.session, c.outcome.TS)
	return shortcut.DeferredEnd.IsEager() || (isBusy && shared.deferrals.permits())
}

// deferredEnd is the state of a committer whose end is deferred.
type deferredEnd struct {
	mu sync.Mutex
	// isActive says that replies drive the coordinator, under mu. The method that clears it, stepDeferred or Hurry, completes the commit.
	isActive bool
}

// deferEnd sends the requests that handleOutputs has left out.
func (c *committer) deferEnd() {
	if c.p.Registry().HurryOnQuestion(c.plan.Txn.Key, c) {
		c.stepDeferred(commit.Input{Kind: commit.Retry})
	} else {
		c.Hurry()
	}
}

// stepDeferred advances the coordinator, and starts its next requests.
func (c *committer) stepDeferred(in commit.Input) {
	var few [4]commit.Output
	outs, isLast := few[:0], false
	c.deferred.mu.Lock()
	if c.deferred.isActive {
		outs = append(outs, c.machine.Step(in)...)
		isLast = len(outs) == 1 && (outs[0].Kind == commit.Finished || c.p.DeferForget(outs[0].Request))
		c.deferred.isActive = !isLast
	}
	c.deferred.mu.Unlock()
	if isLast {
		sometimes("deferred end of a commit completes")
		c.t.c.shared.deferrals.charge(completedDebt)
		c.unregister()
		<-c.t.c.shared.commits
		return
	}
	for i := range outs { // without mu: a reply can come at once
		c.sendDeferred(outs[i].Part, outs[i].Request)
	}
}

func (c *committer) sendDeferred(part int, m commit.Request) {
	service := protocol.ServiceCommit
	if _, isForget := m.(commit.Forget); !isForget {
		service = protocol.ServiceRide
	}
	span := protocol.RequestSpan(m)
	c.t.c.n.CallSpanAsync(service, span, c.p.AppendForgets(protocol.EncodeCommitRequest(m), span.Start), func(b []byte, err error) {
		var reply commit.Reply
		if err == nil {
			reply, err = protocol.ParseCommitReply(m, b)
		}
		if err != nil {
			c.Hurry()
			return
		}
		c.stepDeferred(commit.Input{Kind: commit.Got, Part: part, Reply: reply})
	})
}

// Hurry leaves a deferred end to the general path, unless it is over. Replies to the deferred requests are ignored from then on.
func (c *committer) Hurry() {
	c.deferred.mu.Lock()
	defer c.deferred.mu.Unlock()
	if !c.deferred.isActive {
		return
	}
	sometimes("deferred end of a commit is hurried")
	c.deferred.isActive = false
	c.t.c.shared.deferrals.charge(hurriedDebt)
	c.p.Go(func() {
		c.handleOutputs(c.p.Context(), c.machine.Step(commit.Input{Kind: commit.Retry}))
		c.finish()
	})
}
