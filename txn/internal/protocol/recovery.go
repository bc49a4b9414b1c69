package protocol

import (
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/commit"
)

// ServiceOutcomes returns the outcomes of transactions of dead nodes from the shard of their anchors.
const ServiceOutcomes = "txn.fates"

// ServiceUnresolved returns which transactions have unresolved writes in a shard.
const ServiceUnresolved = "txn.unresolved"

// An OutcomesReply has the record, without its keys, of each transaction in a request to ServiceOutcomes.
type OutcomesReply []commit.Record

// Encode returns the bytes of the message.
func (o OutcomesReply) Encode() []byte {
	b := []byte{answerOK}
	for _, record := range o {
		record.Keys = nil
		b = appendRecord(b, record)
	}
	return b
}

// ParseOutcomes decodes a reply of ServiceOutcomes with want transaction records, or returns the error that the reply has.
func ParseOutcomes(b []byte, want int) (list OutcomesReply, err error) {
	r := newReader(b)
	if err := r.checkAnswer(ServiceOutcomes); err != nil {
		return nil, err
	}
	for range want {
		list = append(list, r.record())
	}
	return list, r.finish(ServiceOutcomes)
}

// An UnresolvedReply says for each transaction in a request to ServiceUnresolved whether it has intents or open provisional versions.
type UnresolvedReply []bool

// Encode returns the bytes of the message.
func (u UnresolvedReply) Encode() []byte {
	b := []byte{answerOK}
	for _, hasWrites := range u {
		b = codec.AppendBool(b, hasWrites)
	}
	return b
}

// ParseUnresolvedReply decodes the reply about n transactions.
func ParseUnresolvedReply(b []byte, n int) (u UnresolvedReply, err error) {
	r := newReader(b)
	if err := r.checkAnswer(ServiceUnresolved); err != nil {
		return nil, err
	}
	for range n {
		u = append(u, r.Bool())
	}
	return u, r.finish(ServiceUnresolved)
}
