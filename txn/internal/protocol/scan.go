package protocol

import (
	"encoding/binary"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// ServiceScan reads a span at its leaseholder.
const ServiceScan = "txn.scan"

// ServiceScanClosing is ServiceScan that also closes the read timestamp, so that followers can serve later requests.
const ServiceScanClosing = "txn.scan.closing"

// A ScanRequest reads the rows of a span in one shard.
type ScanRequest struct {
	ReadView
	Span  meta.Span
	Limit int // maximum number of rows, or 0
	// WithAttachments asks for attachments as rows.
	WithAttachments bool
}

// Encode returns the bytes of the message.
func (s *ScanRequest) Encode() []byte {
	b := codec.AppendText(codec.AppendText(s.Append(nil), s.Span.Start), s.Span.End)
	return appendFlags(binary.AppendUvarint(b, uint64(s.Limit)), s.WithAttachments)
}

// ParseScan decodes a ScanRequest.
func ParseScan(b []byte) (s ScanRequest, err error) {
	r := newReader(b)
	s.ReadView, s.Span, s.Limit = r.readView(), meta.Span{Start: r.key(), End: r.key()}, int(r.Uvarint())
	r.flags(&s.WithAttachments)
	return s, r.finish(ServiceScan)
}

// A Row is a key with the value that a transaction reads.
type Row struct {
	Key   string
	Value []byte
	// TS is the timestamp of the version, 0 for a row that only the transaction's buffered write provides.
	TS hlc.Timestamp
}

// sampledScanRows is the number of rows by which a scan with a limit estimates the size of its response.
const sampledScanRows = 64

// A ScanReply has the first rows of a span.
type ScanReply struct {
	Above    hlc.Timestamp // of the latest version in the uncertainty interval, 0 if there is none
	Next     string        // where the scan continues; empty after the span's last row
	encoded  []byte        // the rows
	count    int
	attached int // bytes to which the rows refer; they count because the client may read them all
}

// Add adds a row, unless the reply to q is full. It then sets Next, and returns false.
func (s *ScanReply) Add(q *ScanRequest, key string, v *mvcc.Version) bool {
	if (s.count == q.Limit && s.count > 0) || len(s.encoded)+s.attached >= MaxScanBytes {
		s.Next = key
		return false
	}
	s.count++
	if !q.WithAttachments {
		s.attached += mvcc.AttachedBytes(v.Value)
	}
	if s.count == sampledScanRows && q.Limit > s.count { // growing step by step would copy the rows several times
		s.encoded = slices.Grow(s.encoded, min(MaxScanBytes, len(s.encoded)/(s.count-1)*min(q.Limit, MaxScanBytes)*9/8))
	}
	s.encoded = appendVersion(codec.AppendText(s.encoded, key), v)
	return true
}

// Encode returns the bytes of the message.
func (s *ScanReply) Encode() []byte {
	return append(codec.AppendText(appendTS([]byte{answerOK}, s.Above), s.Next), s.encoded...)
}

// ParseScanReply decodes a ScanReply. The rows are copies, so that one of them does not keep the memory of all.
func ParseScanReply(b []byte) (s ScanReply, rows []Row, err error) {
	r := newReader(b)
	if err := r.checkAnswer(ServiceScan); err != nil {
		return s, nil, err
	}
	s = ScanReply{Above: r.ts(), Next: r.key()}
	for size := len(r.Rest); len(r.Rest) > 0 && !r.Bad; {
		if len(rows) == sampledScanRows {
			rows = slices.Grow(rows, 1+len(r.Rest)*sampledScanRows/(size-len(r.Rest)))
		}
		key := r.key()
		value, ts, _ := r.version()
		rows = append(rows, Row{Key: key, Value: slices.Clone(value), TS: ts})
	}
	return s, rows, r.finish(ServiceScan)
}
