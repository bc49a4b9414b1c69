package txn

import (
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/commit"
)

// An outcomesReply has the record, without its keys, of each transaction in a request to serviceOutcomes.
type outcomesReply []commit.Record

func (o outcomesReply) encode() []byte {
	b := []byte{answerOK}
	for _, record := range o {
		record.Keys = nil
		b = appendRecord(b, record)
	}
	return b
}

// parseOutcomes decodes a reply of serviceOutcomes with want transaction records, or returns the error that the reply has.
func parseOutcomes(b []byte, want int) (list outcomesReply, err error) {
	r := newReader(b)
	if err := r.checkAnswer(serviceOutcomes); err != nil {
		return nil, err
	}
	for range want {
		list = append(list, r.record())
	}
	return list, r.finish(serviceOutcomes)
}

// An unresolvedReply says for each transaction in a request to serviceUnresolved whether it has intents or open provisional versions.
type unresolvedReply []bool

func (u unresolvedReply) encode() []byte {
	b := []byte{answerOK}
	for _, hasWrites := range u {
		b = codec.AppendBool(b, hasWrites)
	}
	return b
}

// parseUnresolvedReply decodes the reply about n transactions.
func parseUnresolvedReply(b []byte, n int) (u unresolvedReply, err error) {
	r := newReader(b)
	if err := r.checkAnswer(serviceUnresolved); err != nil {
		return nil, err
	}
	for range n {
		u = append(u, r.Bool())
	}
	return u, r.finish(serviceUnresolved)
}
