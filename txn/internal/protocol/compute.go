package protocol

import (
	"encoding/binary"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// ServiceCompute runs a program.
const ServiceCompute = "txn.compute"

// ServiceComputeClosing is ServiceCompute that also closes the read timestamp, so that followers can serve later requests.
const ServiceComputeClosing = "txn.compute.closing"

// A ComputeRequest runs a program on the rows of the request's span.
type ComputeRequest struct {
	ReadView
	Program []byte // its name
	Arg     []byte
}

// AppendTo appends the encoded request to b.
func (c *ComputeRequest) AppendTo(b []byte) []byte {
	return append(codec.AppendBytes(c.Append(slices.Grow(b, 128+len(c.Arg))), c.Program), c.Arg...)
}

// ParseCompute decodes a ComputeRequest. The name and the argument alias b.
func ParseCompute(b []byte) (c ComputeRequest, err error) {
	r := newReader(b)
	c.ReadView, c.Program = r.readView(), r.Bytes(MaxText)
	c.Arg, r.Rest = r.Rest, nil
	return c, r.finish(ServiceCompute)
}

// A ComputeReply answers a ComputeRequest. The program's result comes first, so that it need not be copied:
//
//	result | latest timestamp above the read timestamp | answerOK
//	refusal | answerRefused
type ComputeReply struct {
	Result []byte
	Above  hlc.Timestamp // of the latest version in the uncertainty interval, 0 if there is none
}

// Encode appends to the result. If err is not nil, it encodes that instead, as EncodeRefusal does.
func (c ComputeReply) Encode(err error) ([]byte, error) {
	if err == nil {
		return append(appendTS(c.Result, c.Above), answerOK), nil
	}
	b, err := EncodeRefusal(nil, err)
	if err != nil {
		return nil, err
	}
	return append(b, answerRefused), nil
}

// ParseComputed decodes a ComputeReply, whose result aliases b. It returns a refusal as the error.
func ParseComputed(b []byte) (ComputeReply, error) {
	last := len(b) - 1
	if last >= hlc.Size && b[last] == answerOK {
		at := last - hlc.Size
		return ComputeReply{Result: b[:at:at], Above: hlc.Timestamp(binary.BigEndian.Uint64(b[at:]))}, nil
	}
	r := newReader(b[:max(last, 0)])
	if err := r.checkAnswer(ServiceCompute); err != nil {
		return ComputeReply{}, err
	}
	r.Fail()
	return ComputeReply{}, r.finish(ServiceCompute)
}

// ServiceComputeOverWrites is ServiceComputeLogged whose request begins with such writes.
const ServiceComputeOverWrites = "txn.compute.written"

// MaxSentWrites and MaxSentBytes bound the writes of a call. A loop of writes and queries sends them again and again.
const (
	MaxSentWrites = 1 << 10
	MaxSentBytes  = 256 << 10
)

// EncodeOwnWrites encodes sorted puts and deletions, with which a request to ServiceComputeOverWrites begins.
func EncodeOwnWrites(writes []*mvcc.Write, at hlc.Timestamp) []byte {
	b := binary.AppendUvarint(nil, uint64(len(writes)))
	for _, w := range writes {
		b = appendVersion(codec.AppendText(b, w.Key), &mvcc.Version{TS: at, Deleted: w.Kind == mvcc.Delete, Value: w.Value})
	}
	return b
}

// CutOwnWrites decodes the writes in a span with which a request begins.
func CutOwnWrites(request []byte, span meta.Span) (own []mvcc.Intent, rest []byte, err error) {
	r := newReader(request)
	own = make([]mvcc.Intent, r.Count(MaxSentWrites))
	for i := range own {
		w, there := &own[i].Write, false
		w.Key, w.Kind = r.key(), mvcc.Delete
		if w.Value, _, there = r.version(); there {
			w.Kind = mvcc.Put
		}
		if !span.Contains(w.Key) || i > 0 && w.Key <= own[i-1].Write.Key {
			r.Fail()
		}
	}
	rest, r.Rest = r.Rest, nil
	return own, rest, r.finish(ServiceComputeOverWrites)
}
