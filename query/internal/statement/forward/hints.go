package forward

import (
	"sync"

	"github.com/phantomdb/phantomdb/query/internal/state/sequence"
)

const (
	// maxHints bounds the statements that a node remembers. When there are more it forgets all: active ones soon return.
	maxHints = 4 << 10
	// minPause and maxPause bound how many runs of a statement stay at the origin after it was forwarded in vain. The pause grows fourfold
	// each time, so that a statement which can never run elsewhere wastes next to nothing.
	minPause, maxPause = 16, 1 << 16
	// recountAfter is after how many forwarded runs a read counts its rounds at the origin again. Its plan may have changed, and the other
	// node cannot tell: it reads its own rows in other ways.
	recountAfter = 128
)

// Hints hold what earlier runs of statements have shown about forwarding them. They only affect speed. The zero value is empty.
type Hints struct {
	mu          sync.Mutex
	byStatement map[uint64]hint // guarded by mu
}

type hint struct {
	reads       int // for so many more runs it counts as a read that makes several rounds to one node
	pause, left int // see minPause
	draws       []sequence.Draw
}

func (h *Hints) get(statement uint64) hint {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.byStatement[statement]
}

// update changes the hint of a statement, and keeps none that is empty.
func (h *Hints) update(statement uint64, change func(*hint)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	k := h.byStatement[statement]
	if change(&k); k.reads == 0 && k.pause == 0 && len(k.draws) == 0 {
		delete(h.byStatement, statement)
		return
	}
	if h.byStatement == nil || len(h.byStatement) >= maxHints {
		h.byStatement = map[uint64]hint{}
	}
	h.byStatement[statement] = k
}

func (h *Hints) forwardsRead(statement uint64) bool { return h.get(statement).reads > 0 }

func (h *Hints) noteRounds(statement uint64) {
	h.update(statement, func(k *hint) { k.reads = recountAfter })
}

// IsPaused reports whether this run of a statement stays at the origin, and counts it.
func (h *Hints) IsPaused(statement uint64) bool {
	if h.get(statement).left == 0 {
		return false
	}
	h.update(statement, func(k *hint) { k.left = max(0, k.left-1) })
	return true
}

// NoteWasted records that a statement was forwarded without gain.
func (h *Hints) NoteWasted(statement uint64) {
	h.update(statement, func(k *hint) {
		if k.left > 0 { // concurrent runs that have failed together count once
			return
		}
		k.pause = min(max(4*k.pause, minPause), maxPause)
		k.reads, k.left = 0, k.pause
	})
}

// NoteReply records the result of forwarding a statement.
func (h *Hints) NoteReply(t Target, r *Reply) {
	switch k := h.get(t.Statement); {
	case r.Err != nil:
	case !t.Writes && !r.SavedRounds:
		h.NoteWasted(t.Statement)
	case k.reads+k.pause+len(k.draws)+len(r.Draws) > 0:
		h.update(t.Statement, func(k *hint) { k.reads, k.pause, k.draws = max(0, k.reads-1), 0, r.Draws })
	}
}

// Draws returns the numbers of sequences that the last forwarded run of a statement has used. The caller must not change them.
func (h *Hints) Draws(statement uint64) []sequence.Draw { return h.get(statement).draws }
