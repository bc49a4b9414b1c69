package isolation

import "fmt"

// A write is the write of a value to a key.
type write struct {
	txn   int32
	final bool // the transaction did not write the key again
}

// A keyState has the writes to one key of the history, and their order as far as it is known.
type keyState struct {
	name        string
	isList      bool
	writes      map[uint64]write
	order       []uint64         // the values with a known order, the oldest first
	position    map[uint64]int32 // index of a value in order
	firstWrites map[int32]uint64 // register: the first value that each transaction wrote
	// successors has the values that directly follow a value, in a register without an order.
	successors map[uint64][]uint64

	// ownWrites are the values that the transaction ownTxn has written so far.
	ownTxn    int32
	ownWrites []uint64
}

// writesOf returns the values that a transaction has written to the key so far. Only one transaction is tracked at
// a time: a call for another one starts an empty list.
func (p *keyState) writesOf(txn int32) []uint64 {
	if p.ownTxn != txn {
		p.ownTxn, p.ownWrites = txn, nil
	}
	return p.ownWrites
}

// keyStateOf returns the state of an operation's key, which it creates at the first use. It fails if the key is used both as a
// list and as a register.
func (a *analysis) keyStateOf(o *Op) (*keyState, error) {
	list := o.Kind == Append || o.Kind == ReadList
	i, ok := a.keys[o.Key]
	if !ok {
		i = int32(len(a.keyStates))
		a.keys[o.Key] = i
		a.keyStates = append(a.keyStates, &keyState{name: o.Key, isList: list, writes: map[uint64]write{}, firstWrites: map[int32]uint64{}, ownTxn: -1})
	}
	p := a.keyStates[i]
	if p.isList != list {
		return nil, fmt.Errorf("%w: key %s is used as a list and as a register", ErrMalformed, o.Key)
	}
	return p, nil
}
