package txn

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A committedReply answers a writeRequest with modeCommit, or a fillRequest.
type committedReply struct {
	ts       hlc.Timestamp
	unlocked bool // the leaseholder has released the locks of the written keys; needs meta.FormatPiggyback
}

func (c committedReply) encode() []byte {
	b := appendTS(append(make([]byte, 0, 16), answerOK), c.ts)
	if c.unlocked {
		b = append(b, 1)
	}
	return b
}

// parseCommitted decodes a committedReply. After a malformed one the outcome is unknown.
func parseCommitted(b []byte) (committedReply, error) {
	r := newReader(b)
	err := r.checkAnswer(serviceWrite)
	if errors.As(err, new(*Refusal)) || errors.As(err, new(*TooOldError)) {
		return committedReply{}, err
	}
	c := committedReply{ts: r.ts(), unlocked: len(r.Rest) > 0 && r.Bool()}
	if err := cmp.Or(err, r.finish(serviceWrite)); err != nil {
		return committedReply{}, fmt.Errorf("%w: %w", consensus.ErrUnknown, err)
	}
	return c, nil
}

// encodePrepared encodes the reply to a writeRequest that has written intents, or has found its transaction committed.
func encodePrepared(reply commit.PrepareReply) []byte {
	return appendTS(append(make([]byte, 0, 32), answerOK, byte(reply.Answer)), reply.TS)
}

// parsePrepared decodes a reply of encodePrepared.
func parsePrepared(b []byte) (commit.PrepareReply, error) {
	r := newReader(b)
	if err := r.checkAnswer(serviceWrite); err != nil {
		return commit.PrepareReply{}, err
	}
	reply := commit.PrepareReply{Answer: commit.Answer(r.Byte()), TS: r.ts()}
	if reply.Answer != commit.Prepared && reply.Answer != commit.Done {
		r.Fail()
	}
	return reply, r.finish(serviceWrite)
}
