package protocol

import (
	"encoding/binary"
	"errors"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// First byte of a response.
const (
	answerOK         = iota // the result follows
	answerRefused           // a Refusal follows
	answerTooOld            // a TooOldError follows
	answerAttachment        // the key and the value of an attachment follow, and then a response
)

// EncodeRefusal encodes errors whose type the client needs as a response. Other errors of a handler
// reach another node as text.
func EncodeRefusal(b []byte, err error) ([]byte, error) {
	if err == nil {
		return b, nil
	}
	var refusal *Refusal
	var old *TooOldError
	switch {
	case errors.As(err, &refusal):
		return AppendRefusal(nil, refusal), nil
	case errors.As(err, &old):
		return appendTooOld(nil, old), nil
	}
	return b, err
}

// AppendRefusal encodes a Refusal as a response.
func AppendRefusal(b []byte, r *Refusal) []byte {
	b = append(b, answerRefused, byte(r.Reason))
	b = appendTS(codec.AppendText(r.By.Append(b), r.Key), r.TS)
	b = codec.AppendText(b, r.Text)
	return codec.AppendBool(codec.AppendBool(b, r.prepare.Final), r.prepare.HasIntents)
}

func appendTooOld(b []byte, e *TooOldError) []byte {
	return appendTS(appendTS(binary.BigEndian.AppendUint64(append(b, answerTooOld), e.Shard), e.At), e.Threshold)
}

// checkAnswer decodes the first byte of a response. It returns nil for answerOK, and otherwise the Refusal or TooOldError that
// follows, or an error for a malformed response.
func (r *reader) checkAnswer(service string) error {
	switch r.Byte() {
	case answerOK:
		return nil
	case answerRefused:
		why := &Refusal{Reason: Reason(r.Byte()), By: r.txnKey(), Key: r.key(), TS: r.ts(), Text: r.Text(MaxText)}
		why.prepare = PrepareState{Final: r.Bool(), HasIntents: r.Bool()}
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

// An Ack is the reply that only says that a request has succeeded.
type Ack struct{}

// Encode returns the bytes of the message.
func (Ack) Encode() []byte { return []byte{answerOK} }

// ParseAck returns nil for an ack, and otherwise the error that a service has replied with.
func ParseAck(b []byte, service string) error { return newReader(b).checkAnswer(service) }

// A FlagReply answers a question with yes or no.
type FlagReply bool

// Encode returns the bytes of the message.
func (f FlagReply) Encode() []byte { return codec.AppendBool(nil, bool(f)) }

// ParseFlagReply decodes a FlagReply. ok is false if it is malformed.
func ParseFlagReply(b []byte) (isSet, ok bool) { return len(b) == 1 && b[0] != 0, len(b) == 1 }

// A TimestampReply is a reply that has only a timestamp.
type TimestampReply hlc.Timestamp

// Encode returns the bytes of the message.
func (t TimestampReply) Encode() []byte { return appendTS(nil, hlc.Timestamp(t)) }

// ParseTimestampReply decodes the TimestampReply of a service.
func ParseTimestampReply(b []byte, service string) (hlc.Timestamp, error) {
	r := newReader(b)
	ts := r.ts()
	return ts, r.finish(service)
}
