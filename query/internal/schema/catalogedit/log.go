package catalogedit

import (
	"bytes"
	"slices"

	"github.com/phantomdb/phantomdb/txn"
)

// An Edit replaces or deletes the definition of one object.
type Edit struct {
	Key        string // in the catalog, without the prefix of the database
	Definition []byte // nil deletes it
}

// A TableLock is a lock on a table that a change needs.
type TableLock struct {
	txn.ObjectLock
	Table string // its qualified name, for errors
}

// IDs are reserved IDs of tables and numbers of objects, from ID and from Number on.
type IDs struct {
	ID, Number           uint32
	IDsLeft, NumbersLeft int
}

// RestoreKey is below the root of each database. A restore of the cluster writes it, because that voids all IDs that were reserved.
const RestoreKey = "restored"

// A Log has the changes of one session. It is for one goroutine.
type Log struct {
	// Direct says that the transaction holds the lock of the schema, and stores each change at once. The log then only tells which locks
	// it needs.
	Direct bool
	// Refill reserves more IDs. It is nil if Direct is set.
	Refill func() (IDs, error)

	State
}

// A State is what a rollback restores.
type State struct {
	Edits []Edit
	// TableLocks are needed by the edits. New has the lock keys of the tables that the edits have created, which need none.
	TableLocks []TableLock
	New        []string
	ids        IDs
}

// Mark returns the state for Restore.
func (l *Log) Mark() State { return l.State }

// Restore undoes the changes since a mark.
func (l *Log) Restore(mark State) {
	// Schemas that have applied the undone edits must not see others in their place.
	l.State = State{slices.Clip(mark.Edits), slices.Clip(mark.TableLocks), slices.Clip(mark.New), mark.ids}
}

// Keep replaces the changes by some edits that need no locks any more.
func (l *Log) Keep(edits []Edit) {
	if l.State = (State{Edits: edits, ids: l.ids}); len(edits) == 0 {
		l.ids = IDs{} // so that IDs mostly ascend in the order of their creation
	}
}

// NeedLock records that the changes need a lock on a table.
func (l *Log) NeedLock(lock TableLock) {
	if lock.Key != "" && !slices.Contains(l.New, lock.Key) {
		l.TableLocks = append(l.TableLocks, lock)
	}
}

// NextID returns an ID that no table has had.
func (l *Log) NextID() (_ uint32, err error) {
	if l.ids.IDsLeft == 0 {
		if l.ids, err = l.Refill(); err != nil {
			return 0, err
		}
	}
	l.ids.ID, l.ids.IDsLeft = l.ids.ID+1, l.ids.IDsLeft-1
	return l.ids.ID - 1, nil
}

// NextNumber returns a number that no object of the database has had.
func (l *Log) NextNumber() (_ uint32, err error) {
	if l.ids.NumbersLeft == 0 {
		if l.ids, err = l.Refill(); err != nil {
			return 0, err
		}
	}
	l.ids.Number, l.ids.NumbersLeft = l.ids.Number+1, l.ids.NumbersLeft-1
	return l.ids.Number - 1, nil
}

// ReturnID undoes NextID, if id is its last result.
func (l *Log) ReturnID(id uint32) {
	if l.ids.ID == id+1 {
		l.ids.ID--
		l.ids.IDsLeft++
	}
}

// ReturnNumber undoes NextNumber, if number is its last result.
func (l *Log) ReturnNumber(number uint32) {
	if l.ids.Number == number+1 {
		l.ids.Number--
		l.ids.NumbersLeft++
	}
}

// Latest returns the last edit of each key, in the order of these edits.
func Latest(edits []Edit) []Edit {
	last := make(map[string]int, len(edits))
	for i, e := range edits {
		last[e.Key] = i
	}
	list := make([]Edit, 0, len(last))
	for i, e := range edits {
		if last[e.Key] == i {
			list = append(list, e)
		}
	}
	return list
}

// Written returns those of some edits that delete nothing.
func Written(edits []Edit) []Edit {
	return slices.DeleteFunc(slices.Clone(edits), func(e Edit) bool { return e.Definition == nil })
}

// Difference returns the edits that turn one set of definitions into another.
func Difference(from, to []Edit) (list []Edit) {
	before := make(map[string][]byte, len(from))
	for _, e := range from {
		before[e.Key] = e.Definition
	}
	for _, e := range to {
		if !bytes.Equal(before[e.Key], e.Definition) {
			list = append(list, e)
		}
		delete(before, e.Key)
	}
	for _, e := range from {
		if before[e.Key] != nil {
			list = append(list, Edit{Key: e.Key})
		}
	}
	return list
}
