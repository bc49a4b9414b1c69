package protocol

import (
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A program is called for a span, such as a bucket of a table with its indexes, and often reads a few of its keys. If the whole
// span joined the read set, the commit would scan it, and fail for any write there. So the leaseholder reports what the program
// has read.

const (
	// ServiceComputeLogged is ServiceCompute whose result ends with a ReadLog.
	ServiceComputeLogged = "txn.compute.logged"
	// maxReadLogBytes bounds a log. A program that reads more counts as reading its whole span.
	maxReadLogBytes = 32 << 10
)

// A ReadLog has the spans that a program has read. Its methods do nothing on nil.
type ReadLog struct {
	span    meta.Span // of the call
	whole   bool
	last    meta.Span // the next scan may continue it; empty if there is none
	encoded []byte    // the others: start and end of each, and an empty end for one key
}

// Release keeps the log for reuse. It must not be nil.
func (l *ReadLog) Release() {
	*l = ReadLog{encoded: l.encoded[:0]}
	readLogs.Put(l)
}

// Add records the read of a span.
func (l *ReadLog) Add(sp meta.Span) {
	switch {
	case l == nil || l.whole:
	case sp == l.span || sp.End == "":
		l.whole = true
	case sp.Start >= sp.End:
	case sp.Start == l.last.End && l.last.End != "":
		l.last.End = sp.End
	default:
		l.flush()
		l.last = sp
	}
}

// AddKey records the read of one key.
func (l *ReadLog) AddKey(key string) {
	if l != nil && !l.whole {
		l.encode(key, "")
	}
}

func (l *ReadLog) flush() {
	if l.last.End != "" {
		l.encode(l.last.Start, l.last.End)
	}
	l.last = meta.Span{}
}

func (l *ReadLog) encode(start, end string) {
	l.encoded = codec.AppendText(codec.AppendText(l.encoded, start), end)
	l.whole = l.whole || len(l.encoded) > maxReadLogBytes
}

// AppendTo appends the log to a program's result, followed by its length plus one, or by zero for the whole span.
func (l *ReadLog) AppendTo(result []byte) []byte {
	if l == nil {
		return result
	}
	if l.flush(); l.whole {
		return binary.BigEndian.AppendUint32(result, 0)
	}
	return binary.BigEndian.AppendUint32(append(result, l.encoded...), uint32(len(l.encoded))+1)
}

var readLogs = sync.Pool{New: func() any { return new(ReadLog) }}

// NewReadLog returns an empty log for a call with a span. The caller must release it.
func NewReadLog(span meta.Span) *ReadLog {
	l := readLogs.Get().(*ReadLog) //nolint:forcetypeassert // the pool has no others
	l.span = span
	return l
}

// CutReadLog undoes ReadLog.AppendTo. log is nil for the whole span.
func CutReadLog(b []byte) (result, log []byte, err error) {
	end := len(b) - 4
	if end < 0 || int64(binary.BigEndian.Uint32(b[end:])) > int64(end)+1 {
		return nil, nil, fmt.Errorf("txn: %s: message is malformed", ServiceComputeLogged)
	}
	n := int(binary.BigEndian.Uint32(b[end:]))
	if n == 0 {
		return b[:end:end], nil, nil
	}
	start := end - (n - 1)
	return b[:start:start], b[start:end], nil
}

// VisitReadLog calls visit for each span in a log of CutReadLog. An empty end stands for one key. It returns false if the log is nil or
// malformed, so that the whole span of the call counts as read.
func VisitReadLog(log []byte, visit func(start, end string)) (isComplete bool) {
	r, text := newReader(log), string(log)
	next := func() string { // the keys share one allocation
		n := len(r.Bytes(mvcc.MaxKeyBytes + 1))
		return text[len(text)-len(r.Rest)-n : len(text)-len(r.Rest)]
	}
	for len(r.Rest) > 0 {
		start, end := next(), next()
		if r.Bad {
			return false
		}
		visit(start, end)
	}
	return log != nil
}
