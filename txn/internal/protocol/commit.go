package protocol

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/id"
)

// ServiceCommit executes all requests of package commit except Prepare, which carries values and uses
// ServiceWrite.
const ServiceCommit = "txn.end"

// ServiceRide is ServiceCommit for riders.
const ServiceRide = "txn.end.ride"

// MaxForgetBatch bounds the Forgets that one request carries.
const MaxForgetBatch = 128

// Kinds of requests, which are their first byte.
const (
	requestDecide = iota
	requestQuery
	requestPrevent
	requestResolve
	RequestForget
)

// EncodeCommitRequest encodes a request to ServiceCommit or ServiceRide. It panics for a Prepare.
func EncodeCommitRequest(m commit.Request) []byte {
	b := make([]byte, 1, 256)
	switch m := m.(type) {
	case commit.Decide:
		b[0] = requestDecide
		b = appendTS(codec.AppendBool(m.Txn.Append(b), m.Commit), m.TS)
		return append(appendKeys(appendKeys(b, m.Keys), m.Promises), byte(m.Reason))
	case commit.Query:
		b[0] = requestQuery
		return append(m.Txn.Append(b), byte(m.Abort))
	case commit.Prevent:
		b[0] = requestPrevent
		return appendKeys(m.Txn.Append(b), m.Keys)
	case commit.Resolve:
		b[0] = requestResolve
		return appendKeys(appendTS(codec.AppendBool(m.Txn.Append(b), m.Commit), m.TS), m.Keys)
	case commit.Forget:
		b[0] = RequestForget
		return m.Txn.Append(b)
	}
	panic(fmt.Sprintf("txn: no message for %T", m))
}

// ParseCommitRequest decodes a request of the commit protocol: Decide, Query, Prevent, Resolve or Forget. One that goes
// neither to keys nor to the anchor is an error. forgets are the transactions whose Forget it carries: see AppendForgets.
func ParseCommitRequest(b []byte) (m commit.Request, forgets []id.Txn, err error) {
	r := newReader(b)
	kind := r.Byte()
	txn := r.txn()
	switch kind {
	case requestDecide:
		m = commit.Decide{Txn: txn, Commit: r.Bool(), TS: r.ts(), Keys: r.keys(), Promises: r.keys(), Reason: r.reason()}
	case requestQuery:
		m = commit.Query{Txn: txn, Abort: r.reason()}
	case requestPrevent:
		m = commit.Prevent{Txn: txn, Keys: r.keys()}
	case requestResolve:
		m = commit.Resolve{Txn: txn, Commit: r.Bool(), TS: r.ts(), Keys: r.keys()}
	case RequestForget:
		m = commit.Forget{Txn: txn}
	default:
		r.Fail()
	}
	if len(r.Rest) > 0 {
		forgets = r.forgets()
	}
	if err = r.finish(ServiceCommit); err != nil {
		return nil, nil, err
	}
	if _, keys, anchored := RequestKeys(m); len(keys) == 0 && !anchored {
		return nil, nil, fmt.Errorf("txn: %s: %v without keys", ServiceCommit, m)
	}
	return m, forgets, nil
}

// forgets decodes the transactions that AppendForgets has appended. An empty list fails the reader.
func (r *reader) forgets() []id.Txn {
	list := make([]id.Txn, r.Count(MaxForgetBatch))
	for i := range list {
		list[i] = r.txn()
	}
	if len(list) == 0 {
		r.Fail()
	}
	return list
}

// reason decodes the reason of an abort. An unknown one fails the reader.
func (r *reader) reason() commit.Reason {
	n := commit.Reason(r.Byte())
	if n > commit.Rollback {
		r.Fail()
	}
	return n
}

func appendRecord(b []byte, r commit.Record) []byte {
	b = appendTS(append(b, byte(r.Status), byte(r.Reason)), r.TS)
	return appendKeys(codec.AppendBool(b, r.Floating), r.Keys)
}

// record decodes the transaction record that appendRecord has encoded. An unknown status fails the reader.
func (r *reader) record() commit.Record {
	rec := commit.Record{Status: commit.Status(r.Byte()), Reason: r.reason(), TS: r.ts(), Floating: r.Bool(), Keys: r.keys()}
	if rec.Status > commit.Expired {
		r.Fail()
	}
	return rec
}

// EncodeCommitReply encodes the reply to such a request. It omits the keys, which the sender knows.
func EncodeCommitReply(m commit.Reply) []byte {
	b := make([]byte, 1, 64)
	b[0] = answerOK
	switch m := m.(type) {
	case commit.DecideReply:
		return appendRecord(b, commit.Record{Status: m.Outcome.Status, TS: m.Outcome.TS, Reason: m.Outcome.Reason})
	case commit.QueryReply:
		return appendRecord(b, m.Record)
	case commit.PreventReply:
		b = binary.AppendUvarint(b, uint64(len(m.Keys)))
		for _, k := range m.Keys {
			b = appendTS(append(b, byte(k.What)), k.TS)
		}
	}
	return b
}

// ParseCommitReply decodes the reply to a request.
func ParseCommitReply(to commit.Request, b []byte) (m commit.Reply, err error) {
	r := newReader(b)
	if err := r.checkAnswer(ServiceCommit); err != nil {
		return nil, err
	}
	switch to := to.(type) {
	case commit.Decide:
		rec := r.record()
		m = commit.DecideReply{Outcome: commit.Outcome{Status: rec.Status, TS: rec.TS, Reason: rec.Reason}}
	case commit.Query:
		m = commit.QueryReply{Record: r.record()}
	case commit.Prevent:
		m = r.preventReply(to.Keys)
	case commit.Resolve:
		m = commit.ResolveReply{Keys: to.Keys}
	case commit.Forget:
		m = commit.ForgetReply{}
	}
	return m, r.finish(ServiceCommit)
}

// preventReply decodes the reply to a Prevent of keys: a finding and a timestamp for each.
func (r *reader) preventReply(keys []string) commit.PreventReply {
	m := commit.PreventReply{Keys: make([]commit.Found, len(keys))}
	if n := r.Count(MaxKeys); n != len(keys) {
		r.Fail()
		return m
	}
	for i, key := range keys {
		m.Keys[i] = commit.Found{Key: key, What: commit.Finding(r.Byte()), TS: r.ts()}
		if m.Keys[i].What > commit.Applied {
			r.Fail()
		}
	}
	return m
}

// RequestKeys returns the transaction and the keys of a request. anchored is set if the request
// goes to the shard of the anchor.
func RequestKeys(m commit.Request) (txn id.Txn, keys []string, anchored bool) {
	switch m := m.(type) {
	case commit.Decide:
		return m.Txn, m.Keys, true
	case commit.Query:
		return m.Txn, nil, true
	case commit.Prevent:
		return m.Txn, m.Keys, false
	case commit.Resolve:
		return m.Txn, m.Keys, false
	case commit.Forget:
		return m.Txn, nil, true
	}
	panic(fmt.Sprintf("txn: no message for %T", m))
}

// RequestSpan returns the smallest span with all keys of a request, and with the anchor if it goes there.
func RequestSpan(m commit.Request) meta.Span {
	txn, keys, anchored := RequestKeys(m)
	if anchored && !slices.Contains(keys, txn.Anchor) {
		keys = append(slices.Clip(keys), txn.Anchor)
	}
	return CoverKeys(keys)
}
