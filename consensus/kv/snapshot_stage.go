package kv

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/folder"
)

// Stage implements consensus.StateMachine. It copies the stream to a synced temporary file while it
// verifies it, and needs the memory of one chunk and the Host's rows. It reads r to the end of the
// snapshot and not further.
func (m *Machine) Stage(r io.Reader) (consensus.Staged, error) {
	m.mu.Lock()
	open := m.open
	m.stageCount++
	name := fmt.Sprintf("stage-%d%s", m.stageCount, temporarySuffix)
	m.mu.Unlock()
	if !open {
		return nil, fmt.Errorf("kv: stage: %w", ErrClosed)
	}
	if err := m.makeDir(); err != nil {
		return nil, fmt.Errorf("kv: stage: %w", err)
	}
	fs := m.fs()
	name = fs.PathJoin(m.options.Dir, name)
	var s state
	err := folder.WriteFile(fs, name, func(w io.Writer) (err error) {
		s, err = readState(io.TeeReader(r, &copyingWriter{w: w}), false)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("kv: stage: %w", err)
	}
	return &staged{m: m, name: name, state: s}, nil
}

// A copyingWriter passes copies to w, because a vfs.File may overwrite its buffer, which the other
// side of the TeeReader still has to read.
type copyingWriter struct {
	w   io.Writer
	buf []byte
}

func (c *copyingWriter) Write(p []byte) (int, error) {
	c.buf = append(c.buf[:0], p...)
	return c.w.Write(c.buf)
}

// staged is a consensus.Staged. Its methods must not be called concurrently.
type staged struct {
	m     *Machine
	name  string // empty once installed or discarded
	state state  // position and rows only
}

func (s *staged) State() consensus.State { return s.state.hostState() }

// Install implements consensus.Staged: it loads the staged file into memory, makes it the machine's
// checkpoint, and replaces the machine's state. A state that is not ahead of the machine is rejected
// and stays staged. After any other error the machine must be closed and opened again, and then has
// either the old or the new state.
func (s *staged) Install(ctx context.Context) error {
	if s.name == "" {
		return errors.New("kv: install: already installed or discarded")
	}
	m := s.m
	release, err := m.lockCheckpointsContext(ctx)
	if err != nil {
		return fmt.Errorf("kv: install of index %d: %w", s.state.index, err)
	}
	defer release()
	m.mu.RLock()
	open, index := m.open, m.state.index
	m.mu.RUnlock()
	if !open {
		return fmt.Errorf("kv: install of index %d: %w", s.state.index, ErrClosed)
	}
	if s.state.index <= index {
		return fmt.Errorf("kv: install of index %d: already applied up to index %d", s.state.index, index)
	}
	// Load the state into memory before the rename, so that an error in it leaves the old state
	// untouched.
	next, err := readCheckpoint(m.fs(), s.name, s.state.index)
	if err != nil {
		return fmt.Errorf("kv: install of index %d: %w", s.state.index, err)
	}
	m.mu.Lock()
	err = m.options.loadCommands(&next)
	m.mu.Unlock()
	if err == nil {
		err = m.installCheckpoint(s.name, next.index)
	}
	if err != nil {
		return fmt.Errorf("kv: install of index %d: %w", s.state.index, err)
	}
	s.name = ""
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state = next
	m.options.notifyApplied(next.index)
	return nil
}

// Discard implements consensus.Staged: it removes the staged file, unless that was installed.
func (s *staged) Discard() error {
	if s.name == "" {
		return nil
	}
	name := s.name
	s.name = ""
	if err := s.m.fs().Remove(name); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("kv: discard: %w", err)
	}
	return nil
}
