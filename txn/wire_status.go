package txn

import (
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// encode returns the reply to a statusRequest. KeepsLocks needs formatLockFence.
func (s *txnStatus) encode() []byte {
	b := appendTS([]byte{s.state}, s.ts)
	if s.keepsLocks {
		b = append(b, 1)
	}
	return b
}

func parseTxnStatus(b []byte) (txnStatus, error) {
	r := newReader(b)
	s := txnStatus{state: r.Byte(), ts: r.ts()}
	s.keepsLocks = len(r.Rest) > 0 && r.Bool()
	return s, r.finish(serviceStatus)
}

// A statusRequest asks a coordinator for the txnStatus of a transaction.
type statusRequest struct {
	txn     id.Key
	above   hlc.Timestamp // of a read that pushes the transaction, or 0
	canPush bool          // the cluster has meta.FormatPush; otherwise the timestamp is not sent
}

func (q statusRequest) encode() []byte {
	b := q.txn.Append(nil)
	if q.canPush {
		b = appendTS(b, q.above)
	}
	return b
}

func parseStatus(b []byte) (q statusRequest, err error) {
	r := newReader(b)
	q.txn = r.txnKey()
	q.canPush = len(r.Rest) > 0
	if q.canPush {
		q.above = r.ts()
	}
	return q, r.finish(serviceStatus)
}
