package pgwire

import (
	"bytes"
	"encoding/binary"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/internal/textsearch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// appendTSVector appends a tsvector in binary: the number of lexemes, and of each the word, a zero, the number of positions and these.
func appendTSVector(b []byte, v value.Value) []byte {
	list := textsearch.Vector(v.Text()).Lexemes()
	b = binary.BigEndian.AppendUint32(b, uint32(len(list)))
	for _, l := range list {
		b = binary.BigEndian.AppendUint16(append(append(b, l.Word...), 0), uint16(len(l.Positions)))
		for _, p := range l.Positions {
			b = binary.BigEndian.AppendUint16(b, uint16(p))
		}
	}
	return b
}

// parseTSVector decodes a tsvector from PostgreSQL's binary format.
func parseTSVector(data []byte) (value.Value, error) {
	bad := func() (value.Value, error) {
		return value.Value{}, sqlstate.New(sqlstate.InvalidBinary, "incorrect binary data format: a tsvector of %d bytes", len(data))
	}
	if len(data) < 4 {
		return bad()
	}
	var list []textsearch.Lexeme
	for rest := data[4:]; len(rest) > 0; {
		word, after, _ := bytes.Cut(rest, []byte{0})
		if len(word) == 0 || !utf8.Valid(word) || len(after) < 2 || len(after) < 2+2*int(binary.BigEndian.Uint16(after)) {
			return bad()
		}
		positions := make([]textsearch.Position, binary.BigEndian.Uint16(after))
		for i := range positions {
			positions[i] = textsearch.Position(binary.BigEndian.Uint16(after[2+2*i:]))
		}
		list, rest = append(list, textsearch.Lexeme{Word: string(word), Positions: positions}), after[2+2*len(positions):]
	}
	if uint32(len(list)) != binary.BigEndian.Uint32(data) {
		return bad()
	}
	v, err := textsearch.NewVector(list)
	return value.NewString(value.TSVector, string(v)), err
}

func errBinaryTSQuery() error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "type tsquery is not supported in binary").With("", "Use the text format, or cast from or to text.")
}
