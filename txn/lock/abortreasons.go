package lock

import (
	"container/list"

	"github.com/phantomdb/phantomdb/txn/id"
)

// abortReasons stores why owners have lost their locks. Beyond max it evicts the least recently used owners.
type abortReasons struct {
	max  int
	of   map[id.Key]*list.Element
	used list.List // of abortReason, the latest first
}

type abortReason struct {
	owner id.Key
	err   error
}

// add stores the reason for an owner that has none yet. Beyond max it evicts the least recently used owner.
func (e *abortReasons) add(owner id.Key, err error) {
	if at := e.of[owner]; at != nil {
		return // the first reason stays
	}
	e.of[owner] = e.used.PushFront(abortReason{owner, err})
	if e.used.Len() > e.max {
		e.forget(e.used.Back().Value.(abortReason).owner)
	}
}

// reason returns why an owner has lost its locks, nil if the owner is unknown. It marks the owner as recently used.
func (e *abortReasons) reason(owner id.Key) error {
	if len(e.of) == 0 {
		return nil
	}
	at := e.of[owner]
	if at == nil {
		return nil
	}
	e.used.MoveToFront(at)
	return at.Value.(abortReason).err
}

// forget removes an owner.
func (e *abortReasons) forget(owner id.Key) {
	if at := e.of[owner]; at != nil {
		e.used.Remove(at)
		delete(e.of, owner)
	}
}
