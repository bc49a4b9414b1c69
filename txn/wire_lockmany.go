package txn

import "github.com/phantomdb/phantomdb/consensus/codec"

// A lockManyReply has an encoded lockResult for each key of a lockManyRequest.
type lockManyReply []byte

// newLockManyReply returns a reply with room for the results of q.
func newLockManyReply(q *lockManyRequest) lockManyReply {
	return append(make([]byte, 0, 8+32*len(q.keys)), answerOK)
}

// append adds the result for the next key, as far as q asks for it. busy says that another transaction has the lock.
func (l lockManyReply) append(q *lockManyRequest, read *keyRead, busy bool) lockManyReply {
	b := appendTS(codec.AppendBool(l, busy), read.ts)
	if q.existence {
		b = codec.AppendBool(b, read.found)
	}
	if q.fenced {
		b = read.grant.append(b)
	}
	if q.values {
		b = appendKnownRow(b, read, !busy && read.above <= q.at)
	}
	return b
}

// parseLockManyReply decodes the reply to q. The rows alias b.
func parseLockManyReply(b []byte, q *lockManyRequest) ([]lockResult, error) {
	r := newReader(b)
	if err := r.checkAnswer(serviceLockMany); err != nil {
		return nil, err
	}
	list := make([]lockResult, len(q.keys))
	for i := range list {
		f := lockResult{key: q.keys[i], busy: r.Bool(), ts: r.ts(), there: q.existence && r.Bool()}
		if q.fenced {
			f.lockGrant = r.lockGrant()
		}
		if q.values {
			f.row = r.knownRow()
		}
		list[i] = f
	}
	return list, r.finish(serviceLockMany)
}
