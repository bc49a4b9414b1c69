package lock

import "github.com/phantomdb/phantomdb/txn/id"

// A Grant names one uninterrupted hold of a lock. An owner that loses a lock and acquires it again has another Grant, so
// comparing them shows whether others can have held the lock in between. Zero is none.
type Grant uint64

// A Lock is a granted lock that Mark has named.
type Lock struct {
	Owner id.Key
	Key   string
	Mode  Mode
	Grant Grant
}

// Mark names an owner's lock on a key g, unless it has a name. It returns the name, or 0 if the owner has no lock
// there. The caller never uses g again for that owner and key.
func (t *Table) Mark(who id.Key, key string, g Grant) Grant {
	t.mu.Lock()
	defer t.mu.Unlock()
	h := t.findHold(who, key)
	if h == nil {
		return 0
	}
	if h.grant == 0 {
		h.grant = g
	}
	return h.grant
}

// GrantOf returns the name of an owner's lock on a key, 0 if it has no lock or no name.
func (t *Table) GrantOf(who id.Key, key string) Grant { return t.Mark(who, key, 0) }

// ReleaseUnmarked undoes a write that has failed. It releases an owner's locks on keys, except for the marked ones,
// which the owner had before: those become pending again.
func (t *Table) ReleaseUnmarked(who id.Key, keys ...string) {
	t.mu.Lock()
	defer t.unlock()
	for _, key := range keys {
		if h := t.findHold(who, key); h != nil && h.grant != 0 {
			t.unprepare(h)
		} else if h != nil {
			t.release(h)
		}
	}
}

// Bequeath returns the locks that were marked when the table was closed, for Inherit of another table. Further calls
// return none.
func (t *Table) Bequeath() []Lock {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := t.final
	t.final = nil
	return list
}

// Inherit grants the locks of an earlier table as pending locks, with their names. It is called before any request for
// their keys. It may exceed Options.MaxLocks.
func (t *Table) Inherit(locks []Lock) {
	t.mu.Lock()
	defer t.unlock()
	if t.closed != nil {
		return
	}
	for _, l := range locks {
		o, q := t.ensureOwner(l.Owner), t.ensureQueue(l.Key)
		t.grant(o, q, holdOf(o, q), l.Mode).grant = l.Grant
	}
}

// markedLocks returns the locks that have a name. The caller holds mu.
func (t *Table) markedLocks() (list []Lock) {
	for _, o := range t.owners {
		for _, h := range o.holds {
			if h.grant != 0 {
				list = append(list, Lock{o.id, h.queue.key, h.mode, h.grant})
			}
		}
	}
	return list
}
