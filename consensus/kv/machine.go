package kv

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/consensus"
)

// ErrClosed reports that the machine is not open: Open was not yet called, or Close or Destroy was.
var ErrClosed = errors.New("kv: machine is not open")

// Options configures a Machine. A zero field selects its default.
type Options struct {
	// FS stores the checkpoints. Default: a file system in memory, created when needed. Flushed
	// state then survives Close and Open of this Machine only.
	FS vfs.FS
	// Dir is the machine's own directory in FS. The machine creates it when needed, and Destroy
	// removes it. If machines share a missing directory more than two levels up, create and sync it
	// first, because each machine syncs only the directories it creates and two more. Required if
	// FS is set. Default without FS: "kv".
	Dir string
	// Commands replace the package's own commands. Default: none.
	Commands Commands
	// Logger receives messages about damaged and remaining files. Default: none.
	Logger *slog.Logger
	_      struct{}
}

// validate sets defaults and validates the fields.
func (o *Options) validate() error {
	if o.Dir == "" {
		if o.FS != nil {
			return errors.New("kv: options: Dir is empty, expected the machine's own directory in FS")
		}
		o.Dir = "kv"
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return nil
}

// A Machine is a consensus.StateMachine of ordered keys.
type Machine struct {
	options Options

	durable atomic.Uint64 // Invariant: durable <= state.index once open.

	mu    sync.RWMutex // never held during file system operations
	open  bool
	state state
	// diskToken holds a token while a goroutine changes the checkpoints. It is a channel, because
	// the holder waits for the disk, and is created when needed, because most machines of a process
	// are idle.
	diskToken  chan struct{}
	stageCount uint64 // number of the next staged file
}

var _ consensus.StateMachine = (*Machine)(nil)

// New returns a machine that is not yet open. It accesses no files, and fails only for invalid
// options.
func New(o Options) (*Machine, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	return &Machine{options: o}, nil
}

// Open implements consensus.StateMachine. It loads the newest intact checkpoint and removes
// temporary files.
func (m *Machine) Open() (consensus.State, error) {
	m.mu.RLock()
	open := m.open
	m.mu.RUnlock()
	if open {
		return consensus.State{}, errors.New("kv: open: the machine is already open")
	}
	s, err := m.loadCheckpoint()
	if err != nil {
		return consensus.State{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.options.loadCommands(&s); err != nil {
		return consensus.State{}, fmt.Errorf("kv: open %s: %w", m.options.Dir, err)
	}
	m.options.notifyApplied(s.index)
	m.state, m.open = s, true
	m.durable.Store(s.index)
	return s.hostState(), nil
}

// Apply implements consensus.StateMachine. A batch is rejected as a whole if its index is not above
// the present one, if results does not match its commands, or if a row exceeds the limits of keys
// and values. If ResultRows returns such a row, the batch is already applied in part; the machine
// is then closed and keeps the state of its last checkpoint.
func (m *Machine) Apply(b *consensus.Batch, results []consensus.Result) error {
	return m.applyBatch(b, results, func() error {
		for i, data := range b.Commands {
			results[i].Data = m.runCommand(data)
		}
		return nil
	})
}

// applyBatch applies b, whose commands fn runs. After an error of fn the machine is closed and
// keeps the state of its last checkpoint.
func (m *Machine) applyBatch(b *consensus.Batch, results []consensus.Result, fn func() error) error {
	if len(results) != len(b.Commands) {
		return fmt.Errorf("kv: apply at index %d: %d results for %d commands, expected as many", b.Index, len(results), len(b.Commands))
	}
	if err := checkRows(b.Index, b.Rows); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.open {
		return fmt.Errorf("kv: apply at index %d: %w", b.Index, ErrClosed)
	}
	if b.Index <= m.state.index {
		return fmt.Errorf("kv: apply at index %d: already applied up to index %d", b.Index, m.state.index)
	}
	if err := fn(); err != nil {
		m.open, m.state = false, state{}
		return fmt.Errorf("kv: apply at index %d: %w", b.Index, err)
	}
	m.state.setRows(b.Rows)
	if b.ResultRows != nil {
		rows := b.ResultRows(results)
		if err := checkRows(b.Index, rows); err != nil {
			m.open, m.state = false, state{}
			return err
		}
		m.state.setRows(rows)
	}
	m.state.index, m.state.term = b.Index, b.Term
	m.options.notifyApplied(b.Index)
	return nil
}

// runCommand runs a command, custom or of this package.
func (m *Machine) runCommand(data []byte) []byte {
	if c := m.options.Commands; c != nil {
		return c.Run(Pairs{&m.state}, data)
	}
	return m.state.apply(data)
}

// checkRows returns an error if a checkpoint could not store the rows.
func checkRows(index uint64, rows []consensus.Row) error {
	for _, row := range rows {
		if k, v := len(row.Key), len(row.Value); k > MaxKeyBytes || v > MaxValueBytes {
			return fmt.Errorf("kv: apply at index %d: row with a key of %d and a value of %d bytes, expected at most %d and %d",
				index, k, v, MaxKeyBytes, MaxValueBytes)
		}
	}
	return nil
}

// Get returns the value of key. It is shared and must not be changed. Later writes to key do not
// affect it.
func (m *Machine) Get(key []byte) (value []byte, ok bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.data.Get(unsafeString(key))
}

// Scan calls visit for each pair with start <= key < end, in ascending order, until it returns
// false. A nil end means no limit. The scan sees the state after one batch, however long it takes,
// and visit may use the machine. Keys and values are shared and must not be changed.
func (m *Machine) Scan(start, end []byte, visit func(key, value []byte) bool) {
	m.cloneState().data.Ascend(unsafeString(start), func(key string, value []byte) bool {
		if end != nil && key >= unsafeString(end) {
			return false
		}
		return visit(unsafeBytes(key), value)
	})
}

// Len returns the number of pairs.
func (m *Machine) Len() int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.data.Len()
}

// SizeBytes returns the total length of all keys and values, including the Host's rows.
func (m *Machine) SizeBytes() int64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.bytes
}

// Position returns the index and term of the last batch.
func (m *Machine) Position() (index, term uint64) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.index, m.state.term
}

// Durable implements consensus.StateMachine. It returns the index of the newest checkpoint, or 0.
func (m *Machine) Durable() uint64 { return m.durable.Load() }

// Close implements consensus.StateMachine. It waits for a running Flush or Install, and drops the state from memory
// without writing a checkpoint. It may be called more than once.
func (m *Machine) Close() error {
	release := m.lockCheckpoints()
	defer release()
	m.clearState()
	return nil
}

// Destroy implements consensus.StateMachine. It closes the machine and removes its directory with all checkpoints. It also
// works on a closed machine. No Stage may be running.
func (m *Machine) Destroy() error {
	release := m.lockCheckpoints()
	defer release()
	m.clearState()
	m.durable.Store(0)
	return m.removeDir()
}

// clearState marks the machine as closed and drops its state from memory.
func (m *Machine) clearState() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.open, m.state = false, state{}
}

// cloneState returns a copy of the state that later batches do not change. It costs two small
// allocations; the trees are copied as they are written.
func (m *Machine) cloneState() state {
	// An exclusive lock, because the copy marks both trees.
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.clone()
}
