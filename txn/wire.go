package txn

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// Services of a shard's leaseholder.
const (
	serviceGet     = "txn.get"
	serviceScan    = "txn.scan"
	serviceLock    = "txn.lock"
	serviceRefresh = "txn.check"
	serviceWrite   = "txn.write"
	serviceUnlock  = "txn.unlock"
	// serviceCompute runs a program.
	serviceCompute = "txn.compute"
)

// serviceStatus is a service of the coordinator's node.
const serviceStatus = "txn.status"

func appendTS(b []byte, ts hlc.Timestamp) []byte {
	return binary.BigEndian.AppendUint64(b, uint64(ts))
}

// A reader decodes messages.
type reader struct {
	codec.Reader
	anchor string // of the latest transaction, whose request names it several times
}

// newReader returns a reader of the message b.
func newReader(b []byte) *reader { return &reader{Reader: codec.Read(b)} }

func (r *reader) ts() hlc.Timestamp { return hlc.Timestamp(r.Uint64()) }

// appendFlags ends a message with a byte of flags, the first one in the lowest bit. It omits the byte if none is set, because a node of an
// older version refuses it.
func appendFlags(b []byte, flags ...bool) []byte {
	var bits byte
	for i, set := range flags {
		if set {
			bits |= 1 << i
		}
	}
	if bits == 0 {
		return b
	}
	return append(b, bits)
}

// flags reads what appendFlags has written. It fails for an unknown flag.
func (r *reader) flags(flags ...*bool) {
	if len(r.Rest) == 0 {
		return
	}
	bits := r.Byte()
	if bits == 0 || bits>>len(flags) != 0 {
		r.Fail()
	}
	for i, f := range flags {
		*f = bits&(1<<i) != 0
	}
}

// key reads the key of a row, of at most mvcc.MaxKeyBytes.
func (r *reader) key() string {
	if b := r.Bytes(mvcc.MaxKeyBytes); string(b) != r.anchor {
		return string(b)
	}
	return r.anchor
}

// txnKey reads the id.Key of a transaction. If it is malformed, the reader fails.
func (r *reader) txnKey() id.Key {
	k, rest, err := id.DecodeKey(r.Rest)
	if err != nil {
		r.Fail()
		return id.Key{}
	}
	r.Rest = rest
	return k
}

// txn reads an id.Txn: a transaction's key with its anchor. If it is malformed, the reader fails.
func (r *reader) txn() id.Txn {
	t, rest, err := id.DecodeTxn(r.Rest)
	if err != nil {
		r.Fail()
		return id.Txn{}
	}
	r.Rest, r.anchor = rest, t.Anchor
	return t
}

// finish returns an error if the message was malformed or has trailing bytes.
func (r *reader) finish(service string) error {
	if err := r.End(); err != nil {
		return fmt.Errorf("txn: %s: message is %w", service, err)
	}
	return nil
}

// A readView is the header of all read requests: the reading transaction, its read timestamp and
// the upper end of its uncertainty interval.
type readView struct {
	txn     id.Key
	at      hlc.Timestamp
	horizon hlc.Timestamp // 0 if the interval is empty
	// passed lists transactions whose intents the read ignores: they were not committed when the
	// read began, and will commit above at. It is not sent.
	passed *passedTxn
}

// A passedTxn is an element of a linked list. A slice would make Rows not comparable.
type passedTxn struct {
	txn  id.Key
	next *passedTxn
}

// has reports whether a transaction is in the list.
func (p *passedTxn) has(txn id.Key) bool {
	for ; p != nil; p = p.next {
		if p.txn == txn {
			return true
		}
	}
	return false
}

// maxReadView is the maximum length of an encoded readView.
const maxReadView = 3*binary.MaxVarintLen64 + 3*hlc.Size

// append appends the encoded view to b: the transaction, its read timestamp and the horizon.
func (l *readView) append(b []byte) []byte {
	return appendTS(appendTS(l.txn.Append(b), l.at), l.horizon)
}

func (r *reader) readView() readView { return readView{txn: r.txnKey(), at: r.ts(), horizon: r.ts()} }

// A getRequest reads the first key of the request's span, so its message contains only the
// readView.
type getRequest struct {
	readView
	key string
}

// parseGet decodes a getRequest: the read view is in the body, and the key is the start of the request's span.
func parseGet(q *cluster.Request) (g getRequest, err error) {
	r := newReader(q.Body)
	g.readView, g.key = r.readView(), q.Span.Start
	return g, r.finish(serviceGet)
}

type scanRequest struct {
	readView
	span  meta.Span
	limit int // maximum number of rows, or 0
}

func (s *scanRequest) encode() []byte {
	b := codec.AppendText(codec.AppendText(s.append(nil), s.span.Start), s.span.End)
	return binary.AppendUvarint(b, uint64(s.limit))
}

func parseScan(b []byte) (s scanRequest, err error) {
	r := newReader(b)
	s.readView, s.span, s.limit = r.readView(), meta.Span{Start: r.key(), End: r.key()}, int(r.Uvarint())
	return s, r.finish(serviceScan)
}

type computeRequest struct {
	readView
	program []byte // its name
	arg     []byte
}

func (c *computeRequest) appendTo(b []byte) []byte {
	return append(codec.AppendBytes(c.append(slices.Grow(b, 128+len(c.arg))), c.program), c.arg...)
}

// parseCompute decodes a computeRequest. The name and the argument alias b.
func parseCompute(b []byte) (c computeRequest, err error) {
	r := newReader(b)
	c.readView, c.program = r.readView(), r.Bytes(maxText)
	c.arg, r.Rest = r.Rest, nil
	return c, r.finish(serviceCompute)
}

// A computeReply answers a computeRequest. The program's result comes first, so that it need not be copied:
//
//	result | latest timestamp above the read timestamp | answerOK
//	refusal | answerRefused
type computeReply struct {
	result []byte
	above  hlc.Timestamp // of the latest version in the uncertainty interval, 0 if there is none
}

// encode appends to the result. If err is not nil, it encodes that instead, as encodeRefusal does.
func (c computeReply) encode(err error) ([]byte, error) {
	if err == nil {
		return append(appendTS(c.result, c.above), answerOK), nil
	}
	b, err := encodeRefusal(nil, err)
	if err != nil {
		return nil, err
	}
	return append(b, answerRefused), nil
}

// parseComputed decodes a computeReply, whose result aliases b. It returns a refusal as the error.
func parseComputed(b []byte) (computeReply, error) {
	last := len(b) - 1
	if last >= hlc.Size && b[last] == answerOK {
		at := last - hlc.Size
		return computeReply{result: b[:at:at], above: hlc.Timestamp(binary.BigEndian.Uint64(b[at:]))}, nil
	}
	r := newReader(b[:max(last, 0)])
	if err := r.checkAnswer(serviceCompute); err != nil {
		return computeReply{}, err
	}
	r.Fail()
	return computeReply{}, r.finish(serviceCompute)
}

type lockRequest struct {
	readView
	key  string
	mode lock.Mode
	// early accepts a version that is not committed yet.
	early bool
	// fenced asks for a lockGrant after the response. Nodes before formatLockFence do not know it.
	fenced bool
	// confined says that the transaction has no locks in other shards: see probeDelay. It is sent from formatLockFence on.
	confined bool
	// existing and noWait are as in LockOptions. With either, the response ends with whether the key is locked.
	existing, noWait bool
}

// mayLeaveUnlocked reports whether the request can succeed without a lock.
func (l *lockRequest) mayLeaveUnlocked() bool { return l.existing || l.noWait }

// isMode reports whether a byte of a request is a lock mode.
func isMode(m lock.Mode) bool { return m >= lock.Shared && m <= lock.ReadExclusive }

func (l *lockRequest) encode() []byte {
	b := codec.AppendBool(append(codec.AppendText(l.append(make([]byte, 0, maxReadView+len(l.key)+16)), l.key), byte(l.mode)), l.early)
	return appendFlags(b, l.fenced, l.confined, l.existing, l.noWait)
}

func parseLock(b []byte) (l lockRequest, err error) {
	r := newReader(b)
	l.readView, l.key, l.mode, l.early = r.readView(), r.key(), lock.Mode(r.Byte()), r.Bool()
	if !isMode(l.mode) || l.mode == lock.Add {
		r.Fail()
	}
	r.flags(&l.fenced, &l.confined, &l.existing, &l.noWait)
	return l, r.finish(serviceLock)
}

// A refreshRequest validates that a transaction's reads have not changed up to a later timestamp, and
// records them there.
type refreshRequest struct {
	txn       id.Key
	after, at hlc.Timestamp
	spans     []meta.Span
	guards    []guardedSpans
}

func appendSpans(b []byte, spans []meta.Span) []byte {
	b = binary.AppendUvarint(b, uint64(len(spans)))
	for _, s := range spans {
		b = codec.AppendText(codec.AppendText(b, s.Start), s.End)
	}
	return b
}

// spans reads a count, at most maxSpans, and that many key spans.
func (r *reader) spans() (list []meta.Span) {
	for n := r.Count(maxSpans); n > 0 && !r.Bad; n-- {
		start, end := r.Bytes(mvcc.MaxKeyBytes), r.Text(mvcc.MaxKeyBytes)
		sp := meta.Span{Start: end[:min(len(start), len(end))], End: end} // as for a single key
		if sp.Start != string(start) {
			sp.Start = string(start)
		}
		list = append(list, sp)
	}
	return list
}

func (c *refreshRequest) encode() []byte {
	return appendGuards(appendSpans(appendTS(appendTS(c.txn.Append(nil), c.after), c.at), c.spans), c.guards)
}

// appendGuards encodes guards at the end of a message. Without any it appends nothing: nodes of format 1 do not know them.
func appendGuards(b []byte, guards []guardedSpans) []byte {
	if len(guards) == 0 {
		return b
	}
	b = binary.AppendUvarint(b, uint64(len(guards)))
	for _, g := range guards {
		if b = appendTS(b, g.since); g.since == unguarded {
			b = binary.BigEndian.AppendUint64(b, uint64(g.grant))
		}
		b = appendSpans(b, g.spans)
	}
	return b
}

// guards decodes guarded spans. Requests of older releases have none.
func (r *reader) guards() (list []guardedSpans) {
	if len(r.Rest) == 0 {
		return nil
	}
	for n := r.Count(maxSpans); n > 0 && !r.Bad; n-- {
		g := guardedSpans{since: r.ts()}
		if g.since == unguarded {
			g.grant = lock.Grant(r.Uint64())
		}
		g.spans = r.spans()
		list = append(list, g)
	}
	return list
}

func parseRefresh(b []byte) (c refreshRequest, err error) {
	r := newReader(b)
	c = refreshRequest{txn: r.txnKey(), after: r.ts(), at: r.ts(), spans: r.spans()}
	c.guards = r.guards()
	return c, r.finish(serviceRefresh)
}

// First byte of a response.
const (
	answerOK      = iota // the result follows
	answerRefused        // a Refusal follows
	answerTooOld         // a TooOldError follows
)

func appendTooOld(b []byte, e *TooOldError) []byte {
	return appendTS(appendTS(binary.BigEndian.AppendUint64(append(b, answerTooOld), e.Shard), e.At), e.Threshold)
}

// maxText bounds the text of a refusal in bytes.
const maxText = 1 << 10

// appendRefusal encodes a Refusal as a response.
func appendRefusal(b []byte, r *Refusal) []byte {
	b = append(b, answerRefused, byte(r.Reason))
	b = appendTS(codec.AppendText(r.By.Append(b), r.Key), r.TS)
	b = codec.AppendText(b, r.Text)
	return codec.AppendBool(codec.AppendBool(b, r.prepare.final), r.prepare.hasIntents)
}

// checkAnswer decodes the first byte of a response. It returns nil for answerOK, and otherwise the Refusal or TooOldError that
// follows, or an error for a malformed response.
func (r *reader) checkAnswer(service string) error {
	switch r.Byte() {
	case answerOK:
		return nil
	case answerRefused:
		why := &Refusal{Reason: Reason(r.Byte()), By: r.txnKey(), Key: r.key(), TS: r.ts(), Text: r.Text(maxText)}
		why.prepare = prepareState{final: r.Bool(), hasIntents: r.Bool()}
		if err := r.finish(service); err != nil {
			return err
		}
		return why
	case answerTooOld:
		old := &TooOldError{Shard: r.Uint64(), At: r.ts(), Threshold: r.ts()}
		if err := r.finish(service); err != nil {
			return err
		}
		return old
	}
	r.Fail()
	return r.finish(service)
}

// appendVersion encodes a version for the client.
func appendVersion(b []byte, v *mvcc.Version) []byte {
	b = codec.AppendBool(appendTS(b, v.TS), v.Exists())
	if !v.Exists() {
		return b
	}
	return codec.AppendBytes(b, v.Value)
}

// A Row is a key with the value that a transaction reads.
type Row struct {
	Key   string
	Value []byte
	// TS is the timestamp of the version, 0 for a row that only the transaction's buffered write provides.
	TS hlc.Timestamp
}

// version decodes a version. there is false if the key has no value. The value aliases the message.
func (r *reader) version() (value []byte, ts hlc.Timestamp, there bool) {
	ts, there = r.ts(), r.Bool()
	if there {
		value = r.Bytes(mvcc.MaxValueBytes)
	}
	return value, ts, there
}

// How far a shard may raise the timestamp of a writeRequest.
const (
	timestampFree = iota
	timestampFixed
	timestampBounded // from meta.FormatCommitLeases on
)

// writeConfined is set in the byte of the timestamp rule if a writeRequest is confined.
const writeConfined = 0x80

// writeHasReceipt is set in the same byte if the request has a receipt.
const writeHasReceipt = 0x40

func (w *writeRequest) timestampRule() byte {
	switch {
	case w.fixedTimestamp:
		return timestampFixed
	case w.bounded:
		return timestampBounded
	}
	return timestampFree
}

func (w *writeRequest) encode() []byte {
	b := make([]byte, 0, 256+sizeOfAll(w.writes))
	b = append(w.txn.Append(b), byte(w.mode))
	b = appendTS(appendTS(b, w.at), w.read)
	rule := w.timestampRule()
	if w.confined {
		rule |= writeConfined
	}
	if w.receipt != nil {
		b = w.receipt.append(append(b, rule|writeHasReceipt))
	} else {
		b = append(b, rule)
	}
	b = codec.AppendBool(b, w.firstCommitterWins)
	b = appendSpans(b, w.spans)
	b = binary.AppendUvarint(b, uint64(len(w.writes)))
	for i := range w.writes {
		b = mvcc.EncodeWrite(b, &w.writes[i])
	}
	b = binary.AppendUvarint(b, uint64(len(w.dependencies)))
	for _, a := range w.dependencies {
		b = a.writer.Append(appendTS(binary.AppendUvarint(b, uint64(a.write)), a.ts))
	}
	b = appendKeys(b, w.promised)
	if len(w.since)+len(w.guards)+len(w.grants) == 0 { // nodes of format 1 do not know them
		return b
	}
	if b = appendGuards(appendTimestamps(b, w.since), w.guards); len(w.guards) == 0 && len(w.grants) > 0 {
		b = append(b, 0) // the number of guards
	}
	return appendGrants(b, w.grants)
}

func appendTimestamps(b []byte, list []hlc.Timestamp) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, ts := range list {
		b = appendTS(b, ts)
	}
	return b
}

// timestamps decodes the timestamps for n keys, or none.
func (r *reader) timestamps(n int) []hlc.Timestamp {
	has := r.Count(n)
	if has != 0 && has != n || has*hlc.Size > len(r.Rest) {
		r.Fail()
	}
	if r.Bad || has == 0 {
		return nil
	}
	list := make([]hlc.Timestamp, n)
	for i := range list {
		list[i] = r.ts()
	}
	return list
}

func appendKeys(b []byte, keys []string) []byte {
	size := binary.MaxVarintLen32
	for _, k := range keys {
		size += 2 + len(k) // the length of a key takes two bytes at most
	}
	b = binary.AppendUvarint(slices.Grow(b, size), uint64(len(keys))) // growing to megabytes by appends copies five times as much
	for _, k := range keys {
		b = codec.AppendText(b, k)
	}
	return b
}

// keys reads a count, at most maxKeys, and that many keys.
func (r *reader) keys() (list []string) {
	for n := r.Count(maxKeys); n > 0 && !r.Bad; n-- {
		list = append(slices.Grow(list, min(n, 16)), r.key())
	}
	return list
}

// parseWrite decodes a writeRequest. It rejects one without writes, with an unknown mode, or with invalid dependencies.
func parseWrite(b []byte) (w writeRequest, err error) {
	r := newReader(b)
	w = writeRequest{txn: r.txn(), mode: writeMode(r.Byte()), at: r.ts(), read: r.ts()}
	rule := r.Byte()
	if rule&writeHasReceipt != 0 {
		w.receipt = r.receipt()
	}
	w.confined, rule = rule&writeConfined != 0, rule&^(writeConfined|writeHasReceipt)
	if w.fixedTimestamp, w.bounded = rule == timestampFixed, rule == timestampBounded; rule > timestampBounded || w.bounded && w.mode != modeCommit {
		r.Fail()
	}
	w.firstCommitterWins, w.spans = r.Bool(), r.spans()
	writes := r.Count(maxKeys)
	for w.writes = make([]mvcc.Write, 0, min(writes, maxCommandWrites)); writes > 0 && !r.Bad; writes-- {
		w.writes = append(w.writes, r.write())
	}
	for n := r.Count(len(w.writes)); n > 0 && !r.Bad; n-- {
		a := dependency{int(r.Uvarint()), versionID{r.ts(), r.txnKey()}}
		if a.write < 0 || a.write >= len(w.writes) || w.mode != modeCommit {
			r.Fail()
		}
		w.dependencies = append(w.dependencies, a)
	}
	if w.promised = r.keys(); w.mode > modeStage || len(w.writes) == 0 {
		r.Fail()
	}
	if len(r.Rest) > 0 {
		w.since, w.guards = r.timestamps(len(w.writes)), r.guards()
	}
	if len(r.Rest) > 0 {
		w.grants = r.grants(len(w.writes))
	}
	return w, r.finish(serviceWrite)
}

// write decodes one write of a writeRequest, with a copy of its value.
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

// An ack is the reply that only says that a request has succeeded.
type ack struct{}

func (ack) encode() []byte { return []byte{answerOK} }

// parseAck returns nil for an ack, and otherwise the error that a service has replied with.
func parseAck(b []byte, service string) error { return newReader(b).checkAnswer(service) }

// A flagReply answers a question with yes or no.
type flagReply bool

func (f flagReply) encode() []byte { return codec.AppendBool(nil, bool(f)) }

// parseFlagReply decodes a flagReply. ok is false if it is malformed.
func parseFlagReply(b []byte) (isSet, ok bool) { return len(b) == 1 && b[0] != 0, len(b) == 1 }

// A timestampReply is a reply that has only a timestamp.
type timestampReply hlc.Timestamp

func (t timestampReply) encode() []byte { return appendTS(nil, hlc.Timestamp(t)) }

// parseTimestampReply decodes the timestampReply of a service.
func parseTimestampReply(b []byte, service string) (hlc.Timestamp, error) {
	r := newReader(b)
	ts := r.ts()
	return ts, r.finish(service)
}

// parseTxns decodes a request to a service that is a list of at most limit transactions.
func parseTxns(b []byte, service string, limit int) (list []id.Txn, err error) {
	r := newReader(b)
	for n := r.Count(limit); n > 0 && !r.Bad; n-- {
		list = append(list, r.txn())
	}
	return list, r.finish(service)
}

// peekReadView decodes the readView with which a request begins, and reports whether it is well-formed.
func peekReadView(b []byte) (v readView, ok bool) {
	r := newReader(b)
	v = r.readView()
	return v, !r.Bad
}
