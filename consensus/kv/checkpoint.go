package kv

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/consensus/folder"
	"github.com/phantomdb/phantomdb/consensus/stream"
)

const (
	checkpointPrefix = "checkpoint-"
	temporarySuffix  = ".tmp"
	flushName        = "flush" + temporarySuffix
)

func checkpointName(index uint64) string { return fmt.Sprintf("%s%016x", checkpointPrefix, index) }

// checkpointIndex returns the log index in the file name of a checkpoint, and false for the names of other files.
func checkpointIndex(name string) (uint64, bool) {
	digits, ok := strings.CutPrefix(name, checkpointPrefix)
	if !ok || len(digits) != 16 {
		return 0, false
	}
	index, err := strconv.ParseUint(digits, 16, 64)
	return index, err == nil && checkpointName(index) == name
}

// fs returns the file system. It creates one in memory if the options have none.
func (m *Machine) fs() vfs.FS {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.options.FS == nil {
		m.options.FS = vfs.NewMem()
	}
	return m.options.FS
}

// diskTokenChannel returns diskToken, which it creates if necessary.
func (m *Machine) diskTokenChannel() chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.diskToken == nil {
		m.diskToken = make(chan struct{}, 1)
	}
	return m.diskToken
}

// lockCheckpoints waits until no other goroutine changes this machine's checkpoints, and takes
// diskToken. The caller must call release.
func (m *Machine) lockCheckpoints() (release func()) {
	token := m.diskTokenChannel()
	token <- struct{}{}
	return func() { <-token }
}

// lockCheckpointsContext is lockCheckpoints that gives up when ctx ends.
func (m *Machine) lockCheckpointsContext(ctx context.Context) (release func(), err error) {
	token := m.diskTokenChannel()
	select {
	case token <- struct{}{}:
		return func() { <-token }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Flush implements consensus.StateMachine. It writes the whole state unless Durable has already
// reached upTo. Apply continues meanwhile. If ctx ends first or the disk fails, Durable keeps its
// value and Flush may be retried.
func (m *Machine) Flush(ctx context.Context, upTo uint64) error {
	if upTo <= m.durable.Load() {
		return nil
	}
	release, err := m.lockCheckpointsContext(ctx)
	if err != nil {
		return fmt.Errorf("kv: flush up to index %d: %w", upTo, err)
	}
	defer release()
	if upTo <= m.durable.Load() {
		return nil
	}
	m.mu.Lock()
	if !m.open {
		m.mu.Unlock()
		return fmt.Errorf("kv: flush up to index %d: %w", upTo, ErrClosed)
	}
	s := m.state.clone()
	m.mu.Unlock()
	if upTo > s.index {
		return fmt.Errorf("kv: flush up to index %d: applied only up to index %d", upTo, s.index)
	}
	if err := m.writeCheckpoint(ctx, &s); err != nil {
		return fmt.Errorf("kv: flush of index %d to %s: %w", s.index, m.options.Dir, err)
	}
	return nil
}

// writeCheckpoint writes s as the newest checkpoint. The caller holds diskToken.
func (m *Machine) writeCheckpoint(ctx context.Context, s *state) error {
	if err := m.makeDir(); err != nil {
		return err
	}
	fs := m.fs()
	name := fs.PathJoin(m.options.Dir, flushName)
	err := folder.WriteFile(fs, name, func(w io.Writer) error {
		_, err := s.writeTo(ctx, w)
		return err
	})
	if err != nil {
		return err
	}
	return m.installCheckpoint(name, s.index)
}

// installCheckpoint renames a synced file to the newest checkpoint, syncs the directory, sets Durable to index and removes the
// older checkpoints. The caller holds diskToken.
func (m *Machine) installCheckpoint(name string, index uint64) error {
	fs := m.fs()
	if err := fs.Rename(name, fs.PathJoin(m.options.Dir, checkpointName(index))); err != nil {
		return err
	}
	if err := folder.Sync(fs, m.options.Dir); err != nil {
		return err
	}
	m.durable.Store(index)
	// Older checkpoints may go only now. If one cannot be removed, the next checkpoint retries.
	names, err := fs.List(m.options.Dir)
	for _, name := range names {
		if older, ok := checkpointIndex(name); ok && older < index {
			err = errors.Join(err, fs.Remove(fs.PathJoin(m.options.Dir, name)))
		}
	}
	if err != nil {
		m.options.Logger.Warn("kv: removing old checkpoints failed; the next checkpoint retries", "dir", m.options.Dir, "index", index, "err", err)
	}
	return nil
}

// makeDir creates the machine's directory, durably. It syncs the two nearest existing ancestors
// too, because another machine may have just created them.
func (m *Machine) makeDir() error {
	fs, dir := m.fs(), m.options.Dir
	if _, err := fs.Stat(dir); err == nil && m.durable.Load() > 0 {
		return nil
	}
	// The missing ancestors and the first two existing ones.
	var ancestors []string
	for child, found := dir, 0; found < 2; {
		parent := fs.PathDir(child)
		if parent == child {
			break
		}
		ancestors = append(ancestors, parent)
		if _, err := fs.Stat(parent); err == nil {
			found++
		} else if !errors.Is(err, os.ErrNotExist) {
			return err
		}
		child = parent
	}
	if err := fs.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, ancestor := range slices.Backward(ancestors) {
		if err := folder.Sync(fs, ancestor); err != nil {
			return err
		}
	}
	return nil
}

// removeDir removes the machine's directory, durably.
func (m *Machine) removeDir() error {
	fs, dir := m.fs(), m.options.Dir
	if _, err := fs.Stat(dir); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err := fs.RemoveAll(dir); err != nil {
		return fmt.Errorf("kv: destroy %s: %w", dir, err)
	}
	if err := folder.Sync(fs, fs.PathDir(dir)); err != nil {
		return fmt.Errorf("kv: destroy %s: %w", dir, err)
	}
	return nil
}

// loadCheckpoint reads the newest intact checkpoint and removes temporary files. It returns the
// empty state if there is no checkpoint, and an error if all are damaged.
func (m *Machine) loadCheckpoint() (state, error) {
	m.mu.RLock()
	never := m.options.FS == nil
	m.mu.RUnlock()
	if never {
		return state{}, nil
	}
	fs, dir := m.fs(), m.options.Dir
	names, err := fs.List(dir)
	if errors.Is(err, os.ErrNotExist) {
		return state{}, nil
	}
	if err != nil {
		return state{}, fmt.Errorf("kv: open %s: %w", dir, err)
	}
	var indexes []uint64
	for _, name := range names {
		if index, ok := checkpointIndex(name); ok {
			indexes = append(indexes, index)
		} else if strings.HasSuffix(name, temporarySuffix) {
			if err := fs.Remove(fs.PathJoin(dir, name)); err != nil {
				return state{}, fmt.Errorf("kv: open %s: %w", dir, err)
			}
		}
	}
	slices.Sort(indexes)
	if len(indexes) > 0 {
		// The previous process may have ended between the rename of a checkpoint and the sync of
		// the directory. The log is truncated up to the index found here, so the name must be
		// durable.
		if err := folder.Sync(fs, dir); err != nil {
			return state{}, fmt.Errorf("kv: open %s: %w", dir, err)
		}
	}
	var damage error
	for _, index := range slices.Backward(indexes) {
		s, err := readCheckpoint(fs, fs.PathJoin(dir, checkpointName(index)), index)
		if err == nil {
			return s, nil
		}
		if !errors.Is(err, stream.ErrDamaged) {
			return state{}, err
		}
		m.options.Logger.Warn("kv: checkpoint is damaged, trying an older one", "err", err)
		if damage == nil {
			damage = err
		}
	}
	return state{}, damage
}

// readCheckpoint reads the checkpoint file name. The error wraps stream.ErrDamaged if the file has
// another index, or data after its end.
func readCheckpoint(fs vfs.FS, name string, index uint64) (state, error) {
	file, err := fs.Open(name, vfs.SequentialReadsOption)
	if err != nil {
		return state{}, fmt.Errorf("kv: checkpoint: %w", err)
	}
	s, err := readState(file, true)
	if err == nil && s.index != index {
		err = fmt.Errorf("%w: holds index %d, expected %d", stream.ErrDamaged, s.index, index)
	}
	if err == nil {
		err = requireEOF(file)
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return state{}, fmt.Errorf("kv: checkpoint %s: %w", name, err)
	}
	return s, nil
}

// requireEOF checks that r is at its end.
func requireEOF(r io.Reader) error {
	// ReadFull returns io.EOF only if it reads nothing.
	_, err := io.ReadFull(r, make([]byte, 1))
	switch {
	case errors.Is(err, io.EOF):
		return nil
	case err == nil:
		return fmt.Errorf("%w: data after the last chunk", stream.ErrDamaged)
	default:
		return err
	}
}
