package protocol

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// ServiceWrite commits or prepares a transaction's writes in one shard.
const ServiceWrite = "txn.write"

// A WriteMode selects how the writes are stored.
type WriteMode byte

// The modes of a WriteRequest.
const (
	ModeCommit  WriteMode = iota // versions; the transaction is committed
	ModePrepare                  // intents
	ModeStage                    // intents and the staging record
)

// A VersionID identifies a version that was read before its commit.
type VersionID struct {
	TS     hlc.Timestamp
	Writer id.Key
}

// A Dependency is the version on which a write of a request depends.
type Dependency struct {
	Write int
	VersionID
}

// MaxVouchedPush is how far a shard may raise the timestamp of a commit with vouched keys. It exceeds the usual wait for a lock or a
// latch, and delays a writer of such keys by as much.
const MaxVouchedPush = 20 * time.Millisecond

// How far a shard may raise the timestamp of a WriteRequest.
const (
	timestampFree = iota
	timestampFixed
	timestampBounded
)

// writeConfined is set in the byte of the timestamp rule if a WriteRequest is confined.
const writeConfined = 0x80

// writeHasReceipt is set in the same byte if the request has a receipt.
const writeHasReceipt = 0x40

// A WriteRequest writes or prepares a transaction's writes in one shard.
type WriteRequest struct {
	Txn  id.Txn
	Mode WriteMode
	// At is the requested commit timestamp, and Read the transaction's read timestamp.
	// FixedTimestamp is set if a later commit timestamp would require another validation of reads
	// in other shards.
	At, Read       hlc.Timestamp
	FixedTimestamp bool
	// Bounded permits a commit timestamp of at most MaxVouchedPush above At. It is for ModeCommit.
	Bounded bool
	// FirstCommitterWins rejects the request if another transaction has written the keys since
	// Read.
	FirstCommitterWins bool
	// First says that no earlier request can have committed the transaction. It is not sent.
	First bool
	// Confined is as in LockRequest.
	Confined bool
	// Since, unless it is empty, rejects the request if another transaction has written a key after
	// the timestamp with the same index as the write. Guards are further keys and spans.
	Since  []hlc.Timestamp
	Guards []GuardedSpans
	// Grants, unless it is empty, has the hold on which each write depends, 0 for none.
	Grants []lock.Grant
	// Spans of the read set in this shard, which must not have changed at the commit timestamp
	Spans        []meta.Span
	Writes       []mvcc.Write // sorted by key, without duplicates
	Dependencies []Dependency // with ModeCommit
	Promised     []string     // with ModeStage
	Receipt      *Receipt     // to store with the writes; may be nil
}

// EarliestRead returns a timestamp below which the request need not tell versions apart: none of them is a conflict, or its own.
func (w *WriteRequest) EarliestRead() hlc.Timestamp {
	ts := min(w.Txn.Start, w.Read, w.At)
	for _, since := range w.Since {
		ts = min(ts, since)
	}
	return ts
}

// HasReadsToValidate reports whether the request depends on keys that it does not write.
func (w *WriteRequest) HasReadsToValidate() bool { return len(w.Spans)+len(w.Guards) > 0 }

// LatestTimestamp returns the highest timestamp at which the request may commit.
func (w *WriteRequest) LatestTimestamp() hlc.Timestamp {
	switch {
	case w.FixedTimestamp:
		return w.At
	case w.Bounded:
		return w.At.Add(MaxVouchedPush)
	}
	return hlc.Max
}

// ReadsVersion reports whether a write depends on the present version of its key.
func (w *WriteRequest) ReadsVersion(i int) bool {
	return w.Writes[i].Kind == mvcc.Add || slices.ContainsFunc(w.Dependencies, func(a Dependency) bool { return a.Write == i })
}

// Keys returns the written keys, in order.
func (w *WriteRequest) Keys() []string { return KeysOf(w.Writes) }

func (w *WriteRequest) timestampRule() byte {
	switch {
	case w.FixedTimestamp:
		return timestampFixed
	case w.Bounded:
		return timestampBounded
	}
	return timestampFree
}

// Encode returns the bytes of the message.
func (w *WriteRequest) Encode() []byte {
	b := make([]byte, 0, 256+SizeOfAll(w.Writes))
	b = append(w.Txn.Append(b), byte(w.Mode))
	b = appendTS(appendTS(b, w.At), w.Read)
	rule := w.timestampRule()
	if w.Confined {
		rule |= writeConfined
	}
	if w.Receipt != nil {
		b = w.Receipt.Append(append(b, rule|writeHasReceipt))
	} else {
		b = append(b, rule)
	}
	b = codec.AppendBool(b, w.FirstCommitterWins)
	b = appendSpans(b, w.Spans)
	b = binary.AppendUvarint(b, uint64(len(w.Writes)))
	for i := range w.Writes {
		b = mvcc.EncodeWrite(b, &w.Writes[i])
	}
	b = binary.AppendUvarint(b, uint64(len(w.Dependencies)))
	for _, a := range w.Dependencies {
		b = a.Writer.Append(appendTS(binary.AppendUvarint(b, uint64(a.Write)), a.TS))
	}
	b = appendKeys(b, w.Promised)
	if len(w.Since)+len(w.Guards)+len(w.Grants) == 0 {
		return b
	}
	if b = appendGuards(appendTimestamps(b, w.Since), w.Guards); len(w.Guards) == 0 && len(w.Grants) > 0 {
		b = append(b, 0) // the number of guards
	}
	return appendGrants(b, w.Grants)
}

// ParseWrite decodes a WriteRequest. It rejects one without writes, with an unknown mode, or with invalid dependencies.
func ParseWrite(b []byte) (w WriteRequest, err error) {
	r := newReader(b)
	w = WriteRequest{Txn: r.txn(), Mode: WriteMode(r.Byte()), At: r.ts(), Read: r.ts()}
	rule := r.Byte()
	if rule&writeHasReceipt != 0 {
		w.Receipt = r.receipt()
	}
	w.Confined, rule = rule&writeConfined != 0, rule&^(writeConfined|writeHasReceipt)
	if w.FixedTimestamp, w.Bounded = rule == timestampFixed, rule == timestampBounded; rule > timestampBounded || w.Bounded && w.Mode != ModeCommit {
		r.Fail()
	}
	w.FirstCommitterWins, w.Spans = r.Bool(), r.spans()
	writes := r.Count(MaxKeys)
	for w.Writes = make([]mvcc.Write, 0, min(writes, MaxCommandWrites)); writes > 0 && !r.Bad; writes-- {
		w.Writes = append(w.Writes, r.write())
	}
	for n := r.Count(len(w.Writes)); n > 0 && !r.Bad; n-- {
		a := Dependency{int(r.Uvarint()), VersionID{r.ts(), r.txnKey()}}
		if a.Write < 0 || a.Write >= len(w.Writes) || w.Mode != ModeCommit {
			r.Fail()
		}
		w.Dependencies = append(w.Dependencies, a)
	}
	if w.Promised = r.keys(); w.Mode > ModeStage || len(w.Writes) == 0 {
		r.Fail()
	}
	if len(r.Rest) > 0 {
		w.Since, w.Guards = r.timestamps(len(w.Writes)), r.guards()
	}
	if len(r.Rest) > 0 {
		w.Grants = r.grants(len(w.Writes))
	}
	return w, r.finish(ServiceWrite)
}

// write decodes one write of a WriteRequest, with a copy of its value.
func (r *reader) write() mvcc.Write {
	w, rest, err := mvcc.DecodeWrite(r.Rest)
	if err != nil {
		r.Fail()
		return w
	}
	r.Rest = rest
	w.Value = append([]byte(nil), w.Value...) // the message is valid during the call only
	return w
}

// KeysOf returns the key of each write.
func KeysOf(writes []mvcc.Write) []string {
	list := make([]string, len(writes))
	for i := range writes {
		list[i] = writes[i].Key
	}
	return list
}

// InRange reports whether an addition keeps a counter within the bound in its direction.
func InRange(n int64, w *mvcc.Write) bool {
	sum := n + w.Delta
	if w.Delta < 0 {
		return sum < n && sum >= w.Min
	}
	return sum >= n && sum <= w.Max
}

// A CommittedReply answers a WriteRequest with ModeCommit, or a FillRequest.
type CommittedReply struct {
	TS       hlc.Timestamp
	Unlocked bool // the leaseholder has released the locks of the written keys
}

// Encode returns the bytes of the message.
func (c CommittedReply) Encode() []byte {
	b := appendTS(append(make([]byte, 0, 16), answerOK), c.TS)
	if c.Unlocked {
		b = append(b, 1)
	}
	return b
}

// ParseCommitted decodes a CommittedReply. After a malformed one the outcome is unknown.
func ParseCommitted(b []byte) (CommittedReply, error) {
	r := newReader(b)
	err := r.checkAnswer(ServiceWrite)
	if errors.As(err, new(*Refusal)) || errors.As(err, new(*TooOldError)) {
		return CommittedReply{}, err
	}
	c := CommittedReply{TS: r.ts(), Unlocked: len(r.Rest) > 0 && r.Bool()}
	if err := cmp.Or(err, r.finish(ServiceWrite)); err != nil {
		return CommittedReply{}, fmt.Errorf("%w: %w", consensus.ErrUnknown, err)
	}
	return c, nil
}

// EncodePrepared encodes the reply to a WriteRequest that has written intents, or has found its transaction committed.
func EncodePrepared(reply commit.PrepareReply) []byte {
	return appendTS(append(make([]byte, 0, 32), answerOK, byte(reply.Answer)), reply.TS)
}

// ParsePrepared decodes a reply of EncodePrepared.
func ParsePrepared(b []byte) (commit.PrepareReply, error) {
	r := newReader(b)
	if err := r.checkAnswer(ServiceWrite); err != nil {
		return commit.PrepareReply{}, err
	}
	reply := commit.PrepareReply{Answer: commit.Answer(r.Byte()), TS: r.ts()}
	if reply.Answer != commit.Prepared && reply.Answer != commit.Done {
		r.Fail()
	}
	return reply, r.finish(ServiceWrite)
}
