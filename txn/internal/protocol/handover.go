package protocol

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// The services by which locks pass to the next leaseholder.
const (
	ServiceHandOver = "txn.handover" // sent to a node: the final locks of one of its tables
	ServiceLease    = "txn.lease"    // sent to a shard: begins its lease, and does nothing else
)

// ServiceLastRead is sent to a node. It ends a lease that the node has held, and returns an upper bound of the reads under it and
// under all earlier leases. The bound is 0 if the node does not know the lease.
const ServiceLastRead = "txn.lastread"

// handOverPageBytes bounds the keys in a page.
const handOverPageBytes = 1 << 20

// A HandOverRequest asks a node for the final locks of one of its tables.
type HandOverRequest struct {
	Table uint64
	Span  meta.Span
	Skip  uint64 // the number of locks in earlier pages
}

// Encode returns the bytes of the message.
func (q HandOverRequest) Encode() []byte {
	b := codec.AppendText(codec.AppendText(binary.AppendUvarint(nil, q.Table), q.Span.Start), q.Span.End)
	return binary.AppendUvarint(b, q.Skip)
}

// ParseHandOver decodes a HandOverRequest.
func ParseHandOver(b []byte) (q HandOverRequest, err error) {
	r := newReader(b)
	q = HandOverRequest{Table: r.Uvarint(), Span: meta.Span{Start: r.key(), End: r.key()}, Skip: r.Uvarint()}
	return q, r.finish(ServiceHandOver)
}

// A HandOverReply has locks in the order of their keys.
type HandOverReply []lock.Lock

// Encode returns a page with the first locks, which says whether more follow.
func (h HandOverReply) Encode() []byte {
	page := []byte{0}
	for _, l := range h {
		if len(page) > handOverPageBytes {
			page[0] = 1
			break
		}
		page = append(codec.AppendText(l.Owner.Append(page), l.Key), byte(l.Mode))
		page = binary.BigEndian.AppendUint64(page, uint64(l.Grant))
	}
	return page
}

// ParseHandOverReply decodes a page, and reports whether more follow.
func ParseHandOverReply(b []byte) (page HandOverReply, more bool, err error) {
	r := newReader(b)
	for more = r.Bool(); len(r.Rest) > 0 && !r.Bad; {
		l := lock.Lock{Owner: r.txnKey(), Key: r.key(), Mode: lock.Mode(r.Byte()), Grant: lock.Grant(r.Uint64())}
		if page = append(page, l); !isMode(l.Mode) {
			r.Fail()
		}
	}
	return page, more, r.finish(ServiceHandOver)
}

// A LastReadRequest names the lease that ServiceLastRead ends. A TimestampReply answers it.
type LastReadRequest struct {
	Shard             meta.ShardID
	Lease, Generation uint64
}

// Encode returns the bytes of the message.
func (q LastReadRequest) Encode() []byte {
	return binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(nil, uint64(q.Shard)), q.Lease), q.Generation)
}

// ParseLastRead decodes a LastReadRequest.
func ParseLastRead(b []byte) (q LastReadRequest, err error) {
	r := newReader(b)
	q = LastReadRequest{Shard: meta.ShardID(r.Uvarint()), Lease: r.Uvarint(), Generation: r.Uvarint()}
	return q, r.finish(ServiceLastRead)
}
