package shard

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// Options configures a Machine. All fields are required.
type Options struct {
	Shard meta.ShardID
	Store Store
	// Fork is called when a split is applied, before Apply returns, and again by Open if a crash
	// came before release. It must not block. The node creates its replica of the new shard from f,
	// unless it exists, and calls release when the new shard has committed an entry or has no
	// replica on this node.
	Fork func(child meta.ShardID, f *consensus.Fork, release func())
	// Neighbour returns the machine of this node's replica of a shard that is being subsumed.
	Neighbour func(meta.ShardID) (*Machine, error)
}

// A Machine is the state machine of a shard: a Store behind a fence, which rejects commands that
// were proposed for another generation of the shard.
type Machine struct {
	o      Options
	store  Store
	header atomic.Pointer[Header]

	commands [][]byte           // scratch of Apply
	inner    consensus.Batch    // scratch of Apply
	results  []consensus.Result // scratch of Apply

	// Counts for Ops and MainClient.
	ops           atomic.Uint64
	recentClients [clientSamples]atomic.Uint64

	closedGeneration atomic.Uint64 // changes that were applied here, not by snapshots, have ended all lower ones
	headerIndex      atomic.Uint64 // log index of the entry that set header

	mu            sync.Mutex
	pendingSplits []*pendingSplit // guarded by mu
	readBlocks    int             // guarded by mu; BlockReads calls that were not undone

	dropMu sync.Mutex // held while the store drops the data of a pending split; taken before mu
}

var (
	_ consensus.StateMachine = (*Machine)(nil)
	_ consensus.Refuser      = (*Machine)(nil)
)

// New returns a Machine that is not open yet.
func New(o Options) *Machine {
	m := &Machine{o: o, store: o.Store}
	m.header.Store(&Header{Shard: o.Shard})
	return m
}

// Header returns the shard's header as of the last applied change. It is never nil.
func (m *Machine) Header() *Header { return m.header.Load() }

// Store returns the Store behind the fence, for reads.
func (m *Machine) Store() Store { return m.store }

// HasEnded reports whether a change that this replica applied, not a snapshot, ended a generation. A
// command that was proposed here for that generation, and has no result when the replica closes,
// was not applied and never will be.
func (m *Machine) HasEnded(generation uint64) bool { return generation < m.closedGeneration.Load() }

// rowHeader is the key of the row that holds the header. The Host keeps its own rows beside it.
var rowHeader = []byte("shard")

// extractHeader removes the header's row from s and decodes it. Without that row it returns the header of a shard before
// Begin.
func (m *Machine) extractHeader(s *consensus.State) (*Header, error) {
	h := &Header{Shard: m.o.Shard}
	i := slices.IndexFunc(s.Rows, func(r consensus.Row) bool { return string(r.Key) == string(rowHeader) })
	if i < 0 {
		return h, nil
	}
	h, err := ParseHeader(s.Rows[i].Value)
	if err != nil {
		return nil, fmt.Errorf("shard %d: at index %d: %w", m.o.Shard, s.Index, err)
	}
	if h.Shard != m.o.Shard {
		return nil, fmt.Errorf("shard %d: at index %d: the store has the header of shard %d: the directory of another shard", m.o.Shard, s.Index, h.Shard)
	}
	s.Rows = slices.Delete(slices.Clone(s.Rows), i, i+1)
	return h, nil
}

// Open implements consensus.StateMachine. It opens the store, loads the header, and restores the pending splits.
func (m *Machine) Open() (consensus.State, error) {
	s, err := m.store.Open()
	if err != nil {
		return s, err
	}
	h, err := m.extractHeader(&s)
	if err != nil {
		return consensus.State{}, err
	}
	m.header.Store(h)
	return m.restorePendingSplits(s)
}

// Refuses implements consensus.Refuser. It returns a stale answer with the current header for a store command of
// another generation, or while the shard accepts no commands.
func (m *Machine) Refuses(command []byte) (answer []byte, ok bool) {
	h := m.header.Load()
	if generation, _, known := ParseCommand(command); known && (generation != h.Generation || !h.acceptsCommands()) {
		return encodeHeaderAnswer(answerStale, h), true
	}
	return nil, false
}

// Apply implements consensus.StateMachine. It applies a control command itself. It passes store commands of the
// current generation to the store, and answers the others as stale or malformed.
func (m *Machine) Apply(b *consensus.Batch, results []consensus.Result) error {
	if b.Alone && (len(b.Commands[0]) == 0 || b.Commands[0][0] != kindStore) {
		return m.applyControl(b, results)
	}
	h := m.header.Load()
	accepted := m.commands[:0]
	for i, c := range b.Commands {
		switch generation, command, ok := ParseCommand(c); {
		case !ok:
			results[i].Data = []byte{fenceAnswer, answerMalformed}
		case generation != h.Generation || !h.acceptsCommands():
			results[i].Data = encodeHeaderAnswer(answerStale, h)
		default:
			results[i].Data = nil
			accepted = append(accepted, command)
		}
	}
	m.commands = accepted
	defer clear(accepted) // do not keep commands alive until the next batch
	inner := &m.inner
	*inner = *b
	defer func() { *inner = consensus.Batch{} }()
	inner.Commands = accepted
	if len(accepted) == len(b.Commands) {
		if err := m.store.Apply(inner, results); err != nil {
			return err
		}
		return m.checkResults(b.Index, results)
	}
	return m.applyAccepted(b, inner, results)
}

// applyAccepted applies the commands that passed the fence and merges their results with those of
// the rejected ones, which are in results already.
func (m *Machine) applyAccepted(b, inner *consensus.Batch, results []consensus.Result) error {
	m.results = slices.Grow(m.results[:0], len(inner.Commands))[:len(inner.Commands)]
	clear(m.results)
	mergeResults := func() {
		next := 0
		for i := range results {
			if results[i].Data == nil {
				results[i] = m.results[next]
				next++
			}
		}
	}
	merged := false
	if b.ResultRows != nil {
		inner.ResultRows = func([]consensus.Result) []consensus.Row {
			mergeResults()
			merged = true
			return b.ResultRows(results)
		}
	}
	if err := m.store.Apply(inner, m.results); err != nil {
		return err
	}
	if err := m.checkResults(b.Index, m.results); err != nil {
		return err
	}
	if !merged {
		mergeResults()
	}
	return nil
}

// checkResults returns an error if a result of the store begins with fenceAnswer, which is
// reserved.
func (m *Machine) checkResults(index uint64, results []consensus.Result) error {
	for i := range results {
		if d := results[i].Data; len(d) > 0 && d[0] == fenceAnswer {
			return fmt.Errorf("shard %d: at index %d: answer %d of the store begins with %#x, which is reserved for the fence", m.o.Shard, index, i, fenceAnswer)
		}
	}
	return nil
}

// Durable implements consensus.StateMachine.
func (m *Machine) Durable() uint64 { return m.store.Durable() }

// Flush implements consensus.StateMachine.
func (m *Machine) Flush(ctx context.Context, upTo uint64) error { return m.store.Flush(ctx, upTo) }

// FlushHeader makes the change that set the current header durable.
func (m *Machine) FlushHeader(ctx context.Context) error { return m.Flush(ctx, m.headerIndex.Load()) }

// Destroy implements consensus.StateMachine.
func (m *Machine) Destroy() error { return m.store.Destroy() }

// Close implements consensus.StateMachine.
func (m *Machine) Close() error { return m.store.Close() }
