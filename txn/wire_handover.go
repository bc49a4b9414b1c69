package txn

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A handOverRequest asks a node for the final locks of one of its tables.
type handOverRequest struct {
	table uint64
	span  meta.Span
	skip  uint64 // the number of locks in earlier pages
}

func (q handOverRequest) encode() []byte {
	b := codec.AppendText(codec.AppendText(binary.AppendUvarint(nil, q.table), q.span.Start), q.span.End)
	return binary.AppendUvarint(b, q.skip)
}

func parseHandOver(b []byte) (q handOverRequest, err error) {
	r := newReader(b)
	q = handOverRequest{table: r.Uvarint(), span: meta.Span{Start: r.key(), End: r.key()}, skip: r.Uvarint()}
	return q, r.finish(serviceHandOver)
}

// A handOverReply has locks in the order of their keys.
type handOverReply []lock.Lock

// encode returns a page with the first locks, which says whether more follow.
func (h handOverReply) encode() []byte {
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

// parseHandOverReply decodes a page, and reports whether more follow.
func parseHandOverReply(b []byte) (page handOverReply, more bool, err error) {
	r := newReader(b)
	for more = r.Bool(); len(r.Rest) > 0 && !r.Bad; {
		l := lock.Lock{Owner: r.txnKey(), Key: r.key(), Mode: lock.Mode(r.Byte()), Grant: lock.Grant(r.Uint64())}
		if page = append(page, l); !isMode(l.Mode) {
			r.Fail()
		}
	}
	return page, more, r.finish(serviceHandOver)
}

// A lastReadRequest names the lease that serviceLastRead ends. A timestampReply answers it.
type lastReadRequest struct {
	shard             meta.ShardID
	lease, generation uint64
}

func (q lastReadRequest) encode() []byte {
	return binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(nil, uint64(q.shard)), q.lease), q.generation)
}

func parseLastRead(b []byte) (q lastReadRequest, err error) {
	r := newReader(b)
	q = lastReadRequest{shard: meta.ShardID(r.Uvarint()), lease: r.Uvarint(), generation: r.Uvarint()}
	return q, r.finish(serviceLastRead)
}
