package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// OpenSession opens a session in group g and returns its id. Each command of a session is applied
// at most once, see Command. A session may have 16 sequence numbers in flight; a retry below that
// window returns ErrSequenceExpired. It stores results up to this node's
// Options.MaxSessionResultBytes, also under later leaders; a command with a larger result returns
// ErrResultTooLarge. Errors are those of Propose, and ErrTooManySessions if the group has
// Options.MaxSessions.
func (h *Host) OpenSession(ctx context.Context, g GroupID) (uint64, error) {
	limits := binary.AppendUvarint(nil, uint64(h.opts.MaxSessions))
	limits = binary.AppendUvarint(limits, uint64(h.opts.MaxSessionResultBytes))
	res, err := h.propose(ctx, g, commandOpenSession, Command{Data: limits})
	if err != nil {
		return 0, err
	}
	if len(res.Data) != 8 {
		return 0, fmt.Errorf("consensus: group %d: session id of %d bytes, expected 8", g, len(res.Data))
	}
	return binary.LittleEndian.Uint64(res.Data), nil
}

// sessionsPerExpiry bounds the sessions that one command examines. Each may delete 17 rows, and
// meanwhile all groups of the worker wait.
const sessionsPerExpiry = 64

// ExpireSessions ends the sessions of group g whose last command has an index below before. Only
// this replicated call ends a session, never a clock.
//
// It proposes several commands, so that other commands are applied in between and no worker blocks
// on a large table. The error is that of the last command proposed; the earlier ones took effect.
// After any error, ErrUnknown included, some of the idle sessions have ended as a whole. It is safe
// to repeat the call with the same before, on this or another leader, to end the rest.
func (h *Host) ExpireSessions(ctx context.Context, g GroupID, before uint64) error {
	for e := (expiry{before: before, limit: sessionsPerExpiry}); ; {
		res, err := h.propose(ctx, g, commandExpireSessions, Command{Data: e.encode()})
		if err != nil {
			return err
		}
		if len(res.Data) != 8 {
			return fmt.Errorf("consensus: group %d: expiry returned %d bytes, expected 8", g, len(res.Data))
		}
		if e.from = binary.LittleEndian.Uint64(res.Data); e.from == 0 {
			return nil
		}
	}
}

// An expiry is the argument of a commandExpireSessions: three uvarints. The limit is part of the
// command, so that all replicas end the same sessions.
type expiry struct{ before, from, limit uint64 }

func (e *expiry) encode() []byte {
	b := binary.AppendUvarint(nil, e.before)
	b = binary.AppendUvarint(b, e.from)
	return binary.AppendUvarint(b, e.limit)
}

// decodeExpiry decodes the command that expires client sessions.
func decodeExpiry(b []byte) (expiry, error) {
	d := codec.Read(b)
	e := expiry{before: d.Uvarint(), from: d.Uvarint(), limit: d.Uvarint()}
	if d.End() != nil || e.limit == 0 {
		return expiry{}, fmt.Errorf("expire: malformed argument of %d bytes", len(b))
	}
	return e, nil
}

// decodeSessionLimits decodes the argument of a commandOpenSession.
func decodeSessionLimits(b []byte) (sessions, resultBytes uint64, err error) {
	d := codec.Read(b)
	sessions, resultBytes = d.Uvarint(), d.Uvarint()
	if d.End() != nil || resultBytes == 0 {
		return 0, 0, errors.New("open session: malformed limits")
	}
	return sessions, resultBytes, nil
}
