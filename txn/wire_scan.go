package txn

import (
	"slices"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A scanReply has the first rows of a span.
type scanReply struct {
	above   hlc.Timestamp // of the latest version in the uncertainty interval, 0 if there is none
	next    string        // where the scan continues; empty after the span's last row
	encoded []byte        // the rows
	count   int
}

// add adds a row, unless the reply to q is full. It then sets Next, and returns false.
func (s *scanReply) add(q *scanRequest, key string, v *mvcc.Version) bool {
	if (s.count == q.limit && s.count > 0) || len(s.encoded) >= maxScanBytes {
		s.next = key
		return false
	}
	s.count++
	if s.count == sampledScanRows && q.limit > s.count { // growing step by step would copy the rows several times
		s.encoded = slices.Grow(s.encoded, min(maxScanBytes, len(s.encoded)/(s.count-1)*min(q.limit, maxScanBytes)*9/8))
	}
	s.encoded = appendVersion(codec.AppendText(s.encoded, key), v)
	return true
}

func (s *scanReply) encode() []byte {
	return append(codec.AppendText(appendTS([]byte{answerOK}, s.above), s.next), s.encoded...)
}

// parseScanReply decodes a scanReply. The rows are copies, so that one of them does not keep the memory of all.
func parseScanReply(b []byte) (s scanReply, rows []Row, err error) {
	r := newReader(b)
	if err := r.checkAnswer(serviceScan); err != nil {
		return s, nil, err
	}
	s = scanReply{above: r.ts(), next: r.key()}
	for size := len(r.Rest); len(r.Rest) > 0 && !r.Bad; {
		if len(rows) == sampledScanRows {
			rows = slices.Grow(rows, 1+len(r.Rest)*sampledScanRows/(size-len(r.Rest)))
		}
		key := r.key()
		value, ts, _ := r.version()
		rows = append(rows, Row{Key: key, Value: slices.Clone(value), TS: ts})
	}
	return s, rows, r.finish(serviceScan)
}
