package meta

import (
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/consensus/kv"
)

// A Machine is the state machine of the meta group: a kv.Machine that stores the records of a
// State.
type Machine struct {
	*kv.Machine
	commands stateCommands
}

// New returns a Machine that stores its checkpoints according to o. o.Commands must be nil.
func New(o kv.Options) (*Machine, error) {
	m := new(Machine)
	m.commands.state.Store(new(State))
	o.Commands = &m.commands
	var err error
	m.Machine, err = kv.New(o)
	return m, err
}

// State returns the State after the last applied batch.
func (m *Machine) State() *State { return m.commands.state.Load() }

// Changed returns a channel that is closed when the State changes, other than its index. A State
// read after the call misses no change.
func (m *Machine) Changed() <-chan struct{} {
	t := &m.commands
	t.changedMu.Lock()
	defer t.changedMu.Unlock()
	if t.changed == nil {
		t.changed = make(chan struct{})
	}
	return t.changed
}

// Since returns the changes after index. It returns the whole State if they are no longer in the log, or if index is 0 or
// ahead of the machine.
func (m *Machine) Since(index uint64) Delta {
	if d, ok := m.commands.log.changesSince(index); ok {
		return d
	}
	d := Delta{Whole: true}
	// A batch may be applied between the two reads. The delta then has the older index, and the
	// next delta repeats the changes of that batch.
	d.Index = m.State().Index
	m.Scan(nil, nil, func(key, value []byte) bool {
		d.changes = append(d.changes, change{key: key, value: value})
		return true
	})
	return d
}

// stateCommands implements kv.Commands. It keeps the State in step with the stored records.
type stateCommands struct {
	state atomic.Pointer[State] // after the last batch
	log   changeLog

	changedMu sync.Mutex
	changed   chan struct{} // guarded by changedMu; nil without waiters

	// Guarded by the kv machine's lock.
	next    State    // State during the current batch
	changes []change // made by the current batch
	loaded  bool     // next comes from a snapshot or checkpoint
}

// Load builds the next State from all stored records. Applied publishes it. It implements kv.Commands.
func (t *stateCommands) Load(p kv.Pairs) error {
	var s State
	var err error
	p.Ascend(nil, func(key, value []byte) bool {
		err = s.setRecord(key, value)
		return err == nil
	})
	if err != nil {
		return err
	}
	t.next, t.changes, t.loaded = s, nil, true
	return nil
}

// Run decodes a command, applies it to the next State and to the stored records, and returns the encoded Answer. It refuses
// a malformed command, and one that the State does not admit. It implements kv.Commands.
func (t *stateCommands) Run(p kv.Pairs, command []byte) []byte {
	c, err := Decode(command)
	if err != nil {
		return refused(ErrInvalid, "%v", err).Append(nil)
	}
	tr := transition{State: &t.next, recordChanged: func(kind byte, id uint64, value []byte) {
		key := recordKey(kind, id)
		if value == nil {
			p.Delete(key)
		} else {
			p.Put(key, value)
		}
		t.changes = append(t.changes, change{key: key, value: value})
	}}
	if a := t.next.Admits(c); a.code != 0 {
		return a.Append(nil)
	}
	return c.apply(&tr).Append(nil)
}

// Applied publishes the State at index, and adds the batch's changes to the change log; after Load it restarts that log. If
// anything has changed, it closes the channel of Machine.Changed. It implements kv.Commands.
func (t *stateCommands) Applied(index uint64) {
	t.next.Index = index
	switch {
	case t.loaded:
		t.next.Changed = index
		t.log.restart(index)
	case len(t.changes) > 0:
		t.next.Changed = index
		t.log.add(index, t.changes)
	default:
		t.log.advance(index)
	}
	changed := t.loaded || len(t.changes) > 0
	t.changes, t.loaded = nil, false
	t.state.Store(t.next.clone())
	if !changed {
		return
	}
	t.changedMu.Lock()
	defer t.changedMu.Unlock()
	if t.changed != nil {
		close(t.changed)
		t.changed = nil
	}
}
