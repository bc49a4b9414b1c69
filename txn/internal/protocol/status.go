package protocol

import (
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// ServiceStatus is a service of the coordinator's node.
const ServiceStatus = "txn.status"

// States of a transaction.
const (
	TxnUnknown   = iota // the coordinator does not know it
	TxnOpen             // it may still commit
	TxnCommitted        // at ts; the record may not say so yet
	TxnAborted
	TxnPushable // open, and reads can raise its commit timestamp
	TxnDeciding // the commit timestamp is fixed, and the outcome will be known soon
)

// A TxnStatus is a transaction's status as its coordinator knows it.
type TxnStatus struct {
	State byte
	// TS is the commit timestamp. With TxnPushable the transaction will commit above it, and with
	// TxnDeciding at it, if it commits.
	TS hlc.Timestamp
	// KeepsLocks says that an older waiter is no reason to abort the transaction: see Tx.register.
	KeepsLocks bool
}

// Open reports whether the coordinator knows the transaction, and it is neither committed nor aborted.
func (s *TxnStatus) Open() bool {
	return s.State == TxnOpen || s.State == TxnPushable || s.State == TxnDeciding
}

// CommitsAbove reports whether an open transaction can only commit above ts. s must be the answer to a push above ts.
func (s *TxnStatus) CommitsAbove(ts hlc.Timestamp) bool {
	return s.State == TxnPushable || s.State == TxnDeciding && s.TS > ts
}

// Encode returns the reply to a StatusRequest.
func (s *TxnStatus) Encode() []byte {
	b := appendTS([]byte{s.State}, s.TS)
	if s.KeepsLocks {
		b = append(b, 1)
	}
	return b
}

// ParseTxnStatus decodes a TxnStatus.
func ParseTxnStatus(b []byte) (TxnStatus, error) {
	r := newReader(b)
	s := TxnStatus{State: r.Byte(), TS: r.ts()}
	s.KeepsLocks = len(r.Rest) > 0 && r.Bool()
	return s, r.finish(ServiceStatus)
}

// A StatusRequest asks a coordinator for the TxnStatus of a transaction.
type StatusRequest struct {
	Txn     id.Key
	Above   hlc.Timestamp // of a read that pushes the transaction, or 0
	CanPush bool          // Above is sent; a node of 0.6.0 omits it until it has a view of its cluster
}

// Encode returns the bytes of the message.
func (q StatusRequest) Encode() []byte {
	b := q.Txn.Append(nil)
	if q.CanPush {
		b = appendTS(b, q.Above)
	}
	return b
}

// ParseStatus decodes a StatusRequest.
func ParseStatus(b []byte) (q StatusRequest, err error) {
	r := newReader(b)
	q.Txn = r.txnKey()
	q.CanPush = len(r.Rest) > 0
	if q.CanPush {
		q.Above = r.ts()
	}
	return q, r.finish(ServiceStatus)
}
