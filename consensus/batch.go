package consensus

import (
	"encoding/binary"
)

// A Command is a client's input to a group's state machine.
type Command struct {
	// Session and Sequence make retries safe. Of the commands with the same session and sequence at
	// most one is applied, and all get its result. Sequences start at 1. Session 0 gives no such
	// guarantee.
	Session, Sequence uint64
	// Data is passed to the state machine. Propose copies it before it returns.
	Data []byte
	// Alone makes the machine apply the command in a batch of its own, whose index is that of the
	// command's entry. Such a standalone command cannot have a session.
	Alone bool
	// Quit, when closed, ends the wait of Propose like a cancelled context.
	Quit <-chan struct{}
	// Placed, if set, is called by Propose once the order is fixed: if the command reaches the log,
	// it precedes all commands proposed to the group after the call.
	Placed func()
	// Format is the command format that introduced the content of Data, see Options.Format. A
	// replica whose program does not support it stops at the entry and resumes there under a later
	// program. Without Format, a machine would skip an unknown command and diverge from the others.
	// Programs from before this field stop too. At most 16,383.
	Format uint64
}

// A batch is the commands of one entry. Clients fill it under the replica's lock until the worker
// takes it. Once done is closed, results and err are safe to read.
type batch struct {
	buf        []byte
	count      int
	standalone bool  // accepts no further command
	bytes      int64 // charged to the quotas
	done       chan struct{}

	// Position in the log, set when Raft appends the entry.
	index, term uint64

	times *batchTimes // nil unless a command is metered

	// Set before done is closed.
	results []Result
	errs    []error // nil if no command of the batch was refused
	err     error
}

// newBatch returns an empty batch that reuses the memory of buf.
func newBatch(buf []byte) *batch {
	buf = append(buf[:0], batchVersion, 0, 0, 0, 0)
	return &batch{buf: buf, done: make(chan struct{})}
}

// add appends a command and returns its position in the batch.
func (b *batch) add(kind byte, c *Command) int {
	if c.Format != 0 {
		b.buf = binary.AppendUvarint(append(b.buf, commandFormat), c.Format)
	}
	b.buf = append(b.buf, kind)
	b.standalone = kind == commandAlone
	if kind == commandInSession {
		b.buf = binary.AppendUvarint(b.buf, c.Session)
		b.buf = binary.AppendUvarint(b.buf, c.Sequence)
	}
	b.buf = binary.AppendUvarint(b.buf, uint64(len(c.Data)))
	b.buf = append(b.buf, c.Data...)
	b.count++
	return b.count - 1
}

// seal writes the number of commands and returns the entry's data.
func (b *batch) seal() []byte {
	binary.LittleEndian.PutUint32(b.buf[1:], uint32(b.count))
	return b.buf
}

// finish completes the batch with err, or with its results if err is nil.
func (b *batch) finish(err error) {
	b.err = err
	close(b.done)
}

// isDone reports whether the batch is complete.
func (b *batch) isDone() bool {
	select {
	case <-b.done:
		return true
	default:
		return false
	}
}

// result returns the outcome of the command at pos. done must be closed.
func (b *batch) result(pos int) (Result, error) {
	if b.err != nil {
		return Result{}, b.err
	}
	if b.errs != nil && b.errs[pos] != nil {
		return Result{}, b.errs[pos]
	}
	return b.results[pos], nil
}
