package protocol

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A ReadView is the header of all read requests: the reading transaction, its read timestamp and
// the upper end of its uncertainty interval.
type ReadView struct {
	Txn     id.Key
	At      hlc.Timestamp
	Horizon hlc.Timestamp // 0 if the interval is empty
	// Passed lists transactions whose intents the read ignores: they were not committed when the
	// read began, and will commit above at. It is not sent.
	Passed *PassedTxn
}

// Append appends the encoded view to b: the transaction, its read timestamp and the horizon.
func (l *ReadView) Append(b []byte) []byte {
	return appendTS(appendTS(l.Txn.Append(b), l.At), l.Horizon)
}

func (r *reader) readView() ReadView { return ReadView{Txn: r.txnKey(), At: r.ts(), Horizon: r.ts()} }

// PeekReadView decodes the ReadView with which a request begins, and reports whether it is well-formed.
func PeekReadView(b []byte) (v ReadView, ok bool) {
	r := newReader(b)
	v = r.readView()
	return v, !r.Bad
}

// MaxReadView is the maximum length of an encoded ReadView.
const MaxReadView = 3*binary.MaxVarintLen64 + 3*hlc.Size

// A PassedTxn is an element of a linked list. A slice would make Rows not comparable.
type PassedTxn struct {
	Txn  id.Key
	Next *PassedTxn
}

// Has reports whether a transaction is in the list.
func (p *PassedTxn) Has(txn id.Key) bool {
	for ; p != nil; p = p.Next {
		if p.Txn == txn {
			return true
		}
	}
	return false
}
