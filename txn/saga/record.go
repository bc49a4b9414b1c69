package saga

import (
	"encoding/binary"
	"fmt"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// Limits of stored data, in bytes unless noted.
const (
	maxInput  = 1 << 20
	maxOutput = 16 << 10 // so that the outputs of all steps fit into one row
	maxNote   = 1 << 10
	maxLocks  = 64 // number of keys that a step can lock
)

const recordVersion = 1

// A State is the state of a saga.
type State byte

// The states. Done and Compensated are the last ones.
const (
	Running      State = 1 + iota
	Compensating       // completed steps are being compensated
	Done
	Compensated
)

// Finished reports whether the saga has ended.
func (s State) Finished() bool { return s == Done || s == Compensated }

func (s State) String() string {
	if s < Running || s > Compensated {
		return fmt.Sprintf("state %d", byte(s))
	}
	return [...]string{"running", "compensating", "done", "compensated"}[s-Running]
}

// A StepState is the state of a step or of its compensation.
type StepState byte

// The states of a step.
const (
	Pending  StepState = iota
	Called             // the intention to call is stored; the call may have happened
	Parked             // the outcome of its call is unknown
	Stuck              // it has failed but must be done; it waits for Orchestrator.Retry
	Finished           // it is done
	Failed             // it has failed for good, and the saga compensates
)

func (s StepState) String() string {
	if s > Failed {
		return fmt.Sprintf("step state %d", byte(s))
	}
	return [...]string{"pending", "called", "parked", "stuck", "finished", "failed"}[s]
}

// A record is the stored progress of a step. The row of a step and the header can both have one; the one with
// the higher revision is current.
type record struct {
	rev      uint64
	undo     bool // Do is done, and the other fields describe Undo
	state    StepState
	attempts int
	since    int64  // when state began, microseconds since 1970
	note     string // latest error
	output   []byte
	locks    []string // keys that the step has locked
}

// append appends the encoded record to b.
func (r *record) append(b []byte) []byte {
	b = binary.AppendUvarint(b, r.rev)
	b = append(codec.AppendBool(b, r.undo), byte(r.state))
	b = binary.AppendUvarint(b, uint64(r.attempts))
	b = binary.AppendVarint(b, r.since)
	b = codec.AppendText(b, r.note)
	b = codec.AppendBytes(b, r.output)
	b = binary.AppendUvarint(b, uint64(len(r.locks)))
	for _, key := range r.locks {
		b = codec.AppendText(b, key)
	}
	return b
}

// readRecord reads the record of one step. The caller checks c for errors.
func readRecord(c *codec.Reader) (r record) {
	r = record{rev: c.Uvarint(), undo: c.Bool(), state: StepState(c.Byte()), attempts: int(c.Uvarint()), since: c.Varint()}
	r.note, r.output = c.Text(maxNote), c.Bytes(maxOutput)
	for range c.Count(maxLocks) {
		r.locks = append(r.locks, c.Text(1<<16))
	}
	return r
}

func parseRecord(b []byte) (record, error) {
	c := codec.Read(b)
	r := readRecord(&c)
	return r, c.End()
}

// A header describes a saga. It is written when the saga starts, begins to compensate, ends, or is taken
// over. Its step records are as of that time; rows of steps may have later ones.
type header struct {
	token uint64 // fencing token, incremented by each takeover
	state State
	// owner and incarnation identify the orchestrator that runs the saga: the key of its lease, and the lease's
	// incarnation.
	owner       string
	incarnation uint64

	name        string // of the definition
	version     uint32
	fingerprint uint64

	began, ended int64  // microseconds since 1970; ended is 0 for unfinished sagas
	cause        string // why it compensates
	failed       string // the step whose failure made it compensate
	input        []byte
	at           []string // key prefix of each step's row, nil if all are at home
	steps        []record
}

// encode returns the header as it is stored. Token and state come first, because every transaction of the saga reads them.
func (h *header) encode() []byte {
	b := binary.AppendUvarint(append(make([]byte, 0, 128+len(h.input)), recordVersion), h.token)
	b = codec.AppendText(append(b, byte(h.state)), h.owner)
	b = binary.AppendUvarint(b, h.incarnation)
	b = codec.AppendText(b, h.name)
	b = binary.AppendUvarint(b, uint64(h.version))
	b = binary.BigEndian.AppendUint64(b, h.fingerprint)
	b = binary.AppendVarint(binary.AppendVarint(b, h.began), h.ended)
	b = codec.AppendText(codec.AppendText(b, h.cause), h.failed)
	b = codec.AppendBytes(b, h.input)
	b = binary.AppendUvarint(b, uint64(len(h.at)))
	for _, at := range h.at {
		b = codec.AppendText(b, at)
	}
	b = binary.AppendUvarint(b, uint64(len(h.steps)))
	for i := range h.steps {
		b = h.steps[i].append(b)
	}
	return b
}

// readTokenAndState decodes the beginning of a header.
func readTokenAndState(c *codec.Reader) (token uint64, state State) {
	if c.Byte() != recordVersion {
		c.Fail()
	}
	return c.Uvarint(), State(c.Byte())
}

func parseHeader(b []byte) (*header, error) {
	c := codec.Read(b)
	h := &header{}
	h.token, h.state = readTokenAndState(&c)
	h.owner, h.incarnation, h.name = c.Text(1<<16), c.Uvarint(), c.Text(maxName)
	h.version, h.fingerprint = uint32(c.Uvarint()), c.Uint64()
	h.began, h.ended = c.Varint(), c.Varint()
	h.cause, h.failed = c.Text(maxNote), c.Text(maxName)
	h.input = c.Bytes(maxInput)
	for range c.Count(maxSteps) {
		h.at = append(h.at, c.Text(maxHome))
	}
	for range c.Count(maxSteps) {
		h.steps = append(h.steps, readRecord(&c))
	}
	if err := c.End(); err != nil {
		return nil, fmt.Errorf("saga: header is %w", err)
	}
	return h, nil
}

// clone returns a copy whose steps can be changed.
func (h *header) clone() *header {
	c := *h
	c.steps = append([]record(nil), h.steps...)
	return &c
}

// errorNote returns the text of an error, truncated to maxNote.
func errorNote(err error) string {
	if err == nil {
		return ""
	}
	text := err.Error()
	return text[:min(len(text), maxNote)]
}
