package value

import (
	"bytes"
	"encoding/binary"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/internal/types/textsearch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The bytes of a tsvector are those of a textsearch.Vector. Those of a tsquery are its text, as it is written to clients.
func init() {
	register(TSVector, descriptor{
		info:   info{Name: "tsvector", OID: 3614, Overloads: true, Class: 10071, Family: 3626},
		layout: LayoutTexts, parse: parseTextSearch, send: sendTSVector, receive: receiveTSVector,
		append: func(b []byte, v Value) []byte { return textsearch.Vector(v.s).Append(b) },
	})
	register(TSQuery, descriptor{info: info{Name: "tsquery", OID: 3615, Overloads: true}, layout: LayoutTexts, parse: parseTextSearch})
}

// parseTextSearch parses a tsvector or a tsquery, as k says.
func parseTextSearch(text string, k Kind, _ Locale) (Value, error) {
	if k == TSVector {
		v, err := textsearch.ParseVector(text)
		return Value{kind: k, s: string(v)}, err
	}
	q, err := textsearch.ParseQuery(text)
	return Value{kind: k, s: q.String()}, err
}

// sendTSVector appends a tsvector in binary: the number of lexemes, and of each the word, a zero, the number of positions and these.
func sendTSVector(b []byte, v Value) []byte {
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

// receiveTSVector decodes a tsvector from PostgreSQL's binary format.
func receiveTSVector(data []byte, _ Kind) (Value, error) {
	bad := func() (Value, error) {
		return Value{}, sqlstate.New(sqlstate.InvalidBinary, "incorrect binary data format: a tsvector of %d bytes", len(data))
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
	return NewString(TSVector, string(v)), err
}
