package meta

import (
	"fmt"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// A Command changes a State. Commands are idempotent: a repeated one changes nothing and returns
// the same answer, so a proposer that did not receive the answer proposes the command again.
type Command interface {
	kind() byte
	append(b []byte) []byte
	decode(r *codec.Reader)
	apply(t *transition) Answer
}

// The first byte of an encoded command, after the version. New commands go to the end.
const (
	kindInit = iota + 1
	kindJoin
	kindStart
	kindDeclare
	kindDrain
	kindRemove
	kindCreate
	kindReport
	kindWant
	kindBegin
	kindEnd
	kindRaise
	kindRejoin
	kindSplitJournal
	kindSetReplicas
	kindMigrate
)

// commandFormats names the cluster format that introduced a command, for those after 0.1.0.
var commandFormats = map[byte]uint64{
	kindRaise:        2,
	kindRejoin:       2,
	kindSplitJournal: 3,
	kindSetReplicas:  4,
	kindMigrate:      7,
}

// newCommand returns a zero command of a kind, or nil if the kind is unknown.
func newCommand(kind byte) Command {
	switch kind {
	case kindInit:
		return new(Init)
	case kindJoin:
		return new(Join)
	case kindStart:
		return new(Start)
	case kindDeclare:
		return new(Declare)
	case kindDrain:
		return new(Drain)
	case kindRemove:
		return new(Remove)
	case kindCreate:
		return new(Create)
	case kindReport:
		return new(Report)
	case kindWant:
		return new(Want)
	case kindBegin:
		return new(Begin)
	case kindEnd:
		return new(End)
	case kindRaise:
		return new(Raise)
	case kindRejoin:
		return new(Rejoin)
	case kindSplitJournal:
		return new(SplitJournal)
	case kindSetReplicas:
		return new(SetReplicas)
	case kindMigrate:
		return new(Migrate)
	}
	return nil
}

// Encode appends the encoded command, as it is proposed.
func Encode(b []byte, c Command) []byte { return c.append(append(b, recordVersion, c.kind())) }

// Decode decodes a command.
func Decode(b []byte) (Command, error) {
	if len(b) < 2 || b[0] != recordVersion {
		return nil, fmt.Errorf("meta: command %x: expected version %d", b[:min(2, len(b))], recordVersion)
	}
	c := newCommand(b[1])
	if c == nil {
		return nil, fmt.Errorf("meta: command of kind %d: expected %d to %d", b[1], kindInit, kindSetReplicas)
	}
	r := codec.Read(b[2:])
	c.decode(&r)
	if err := r.End(); err != nil {
		return nil, fmt.Errorf("meta: %T: %w", c, err)
	}
	return c, nil
}
