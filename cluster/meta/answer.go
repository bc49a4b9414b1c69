package meta

import (
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// An Answer is the result of a command.
type Answer struct {
	ID   uint64 // id of the node, shard or move that the command created or changed
	code uint64 // 0 if the command was accepted, else an index into errorCodes plus 1
	text string
}

// Err returns nil if the command was accepted, else a *RefusedError.
func (a Answer) Err() error {
	if a.code == 0 {
		return nil
	}
	e := &RefusedError{Kind: ErrInvalid, Text: a.text}
	if a.code <= uint64(len(errorCodes)) {
		e.Kind = errorCodes[a.code-1]
	}
	return e
}

// Append encodes the answer.
func (a Answer) Append(b []byte) []byte {
	return codec.AppendText(appendNumbers(b, a.code, a.ID), a.text)
}

// ParseAnswer decodes what Append encoded.
func ParseAnswer(b []byte) (Answer, error) {
	r := codec.Read(b)
	a := Answer{code: r.Uvarint(), ID: r.Uvarint(), text: r.Text(1 << 16)}
	if err := r.End(); err != nil {
		return Answer{}, fmt.Errorf("meta: answer of %d bytes: %w", len(b), err)
	}
	return a, nil
}

// accepted returns the Answer of a command that took effect, with the id that it created or
// changed.
func accepted(id uint64) Answer { return Answer{ID: id} }

// refused returns the Answer for an error in errorCodes. The text says which value was wrong and
// what to do.
func refused(kind error, format string, args ...any) Answer {
	i := slices.Index(errorCodes, kind)
	if i < 0 {
		panic(fmt.Sprintf("meta: %v is not in errorCodes", kind))
	}
	return Answer{code: uint64(i) + 1, text: fmt.Sprintf(format, args...)}
}
