package textsearch

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The limits are PostgreSQL's.
const (
	maxLexemeBytes = 2046
	maxVectorBytes = 1<<20 - 1
	maxPosition    = 1<<14 - 1 // greater positions become this one
	maxPositions   = 256       // of one lexeme
)

// A Position has the number of a word in its text in the low 14 bits, and its weight in the others: 3 is A, and 0 is D.
type Position uint16

func (p Position) number() int { return int(p & maxPosition) }
func (p Position) weight() int { return int(p >> 14) }

func newPosition(number, weight int) Position { return Position(weight<<14 | min(number, maxPosition)) }

// weightOf returns the weight of a letter, -1 if there is none.
func weightOf(letter byte) int { return strings.IndexByte("dcba", letter|0x20) }

// A Lexeme is a normalized word with its positions, which it need not have.
type Lexeme struct {
	Word      string
	Positions []Position
}

// A Vector is a tsvector. Its bytes have PostgreSQL's order:
//
//	size in PostgreSQL (4) | number of lexemes (4) | lexemes, by their words
//	lexeme:   1 | word | 0   or   0 | word | 0 | ^number of positions (2) | positions
//	position: ^(number << 2 | weight) (2)
type Vector string

const vectorHeaderBytes = 8

// NewVector encodes lexemes, which may be in any order, as a Vector. It merges those with the same word, and sorts
// list in place.
func NewVector(list []Lexeme) (Vector, error) {
	slices.SortStableFunc(list, func(a, b Lexeme) int { return strings.Compare(a.Word, b.Word) })
	b, size, count := make([]byte, vectorHeaderBytes), 0, 0
	for ; len(list) > 0; count++ {
		l := list[0]
		for list = list[1:]; len(list) > 0 && list[0].Word == l.Word; list = list[1:] {
			l.Positions = append(l.Positions, list[0].Positions...)
		}
		if len(l.Word) > maxLexemeBytes {
			return "", sqlstate.New(sqlstate.ProgramLimit, "word is too long (%d bytes, max %d bytes)", len(l.Word), maxLexemeBytes)
		}
		if size += len(l.Word); len(l.Positions) == 0 {
			b = append(append(append(b, 1), l.Word...), 0)
			continue
		}
		positions := uniquePositions(l.Positions)
		size += size%2 + 2 + 2*len(positions)
		b = binary.BigEndian.AppendUint16(append(append(append(b, 0), l.Word...), 0), ^uint16(len(positions)))
		for _, p := range positions {
			b = binary.BigEndian.AppendUint16(b, ^uint16(p.number()<<2|p.weight()))
		}
	}
	if size > maxVectorBytes {
		return "", sqlstate.New(sqlstate.ProgramLimit, "string is too long for tsvector (%d bytes, max %d bytes)", size, maxVectorBytes)
	}
	binary.BigEndian.PutUint32(b, uint32(size+4*count))
	binary.BigEndian.PutUint32(b[4:], uint32(count))
	return Vector(b), nil
}

// uniquePositions sorts positions in place and removes duplicates, keeping the greatest weight. It returns at most maxPositions.
func uniquePositions(list []Position) []Position {
	slices.SortFunc(list, func(a, b Position) int { return cmp.Or(a.number()-b.number(), b.weight()-a.weight()) })
	list = slices.CompactFunc(list, func(a, b Position) bool { return a.number() == b.number() })
	return list[:min(len(list), maxPositions)]
}

// encodedPositions are the positions of a lexeme as a Vector has them.
type encodedPositions string

// decode returns the positions with their weights. Each is stored in two inverted bytes.
func (e encodedPositions) decode() []Position {
	list := make([]Position, len(e)/2)
	for i := range list {
		n := int(^e[2*i])<<8 | int(^e[2*i+1])
		list[i] = newPosition(n>>2, n&3)
	}
	return list
}

// all returns the lexemes in order, without decoding their positions. It stops at malformed bytes.
func (v Vector) all() iter.Seq2[string, encodedPositions] {
	return func(yield func(string, encodedPositions) bool) {
		for rest := string(v[min(len(v), vectorHeaderBytes):]); rest != ""; {
			w, after, _ := strings.Cut(rest[1:], "\x00")
			positions := ""
			if rest[0] == 0 && len(after) >= 2 {
				end := min(2+2*(int(^after[0])<<8|int(^after[1])), len(after))
				positions, after = after[2:end], after[end:]
			}
			if rest = after; !yield(w, encodedPositions(positions)) {
				return
			}
		}
	}
}

// Words returns the words of the lexemes, in order.
func (v Vector) Words() iter.Seq[string] {
	return func(yield func(string) bool) {
		v.all()(func(word string, _ encodedPositions) bool { return yield(word) })
	}
}

// Lexemes returns the lexemes in the order of their words.
func (v Vector) Lexemes() (list []Lexeme) {
	for w, positions := range v.all() {
		list = append(list, Lexeme{w, positions.decode()})
	}
	return list
}

// Concat implements the operator ||. The positions of o follow those of v.
func (v Vector) Concat(o Vector) (Vector, error) {
	list, last := v.Lexemes(), 0
	for _, l := range list {
		for _, p := range l.Positions {
			last = max(last, p.number())
		}
	}
	for _, l := range o.Lexemes() {
		for i, p := range l.Positions {
			l.Positions[i] = newPosition(p.number()+last, p.weight())
		}
		list = append(list, l)
	}
	return NewVector(list)
}

// WithWeight implements setweight, for the lexemes whose words pass a test.
func (v Vector) WithWeight(letter string, chosen func(word string) bool) (Vector, error) {
	if letter == "" || weightOf(letter[0]) < 0 {
		return "", sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized weight: %q", letter)
	}
	list := v.Lexemes()
	for _, l := range list {
		if !chosen(l.Word) {
			continue
		}
		for i, p := range l.Positions {
			l.Positions[i] = newPosition(p.number(), weightOf(letter[0]))
		}
	}
	return NewVector(list)
}

// Filter implements ts_filter: it keeps the positions that have one of some weights, and the lexemes with such positions.
func (v Vector) Filter(letters []string) (Vector, error) {
	wanted := 0
	for _, letter := range letters {
		if letter == "" || weightOf(letter[0]) < 0 {
			return "", sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized weight: %q", letter)
		}
		wanted |= 1 << weightOf(letter[0])
	}
	var list []Lexeme
	for _, l := range v.Lexemes() {
		l.Positions = slices.DeleteFunc(l.Positions, func(p Position) bool { return wanted>>p.weight()&1 == 0 })
		if len(l.Positions) > 0 {
			list = append(list, l)
		}
	}
	return NewVector(list)
}

// Append appends the vector in text format.
func (v Vector) Append(b []byte) []byte {
	start := len(b)
	for w, positions := range v.all() {
		if len(b) > start {
			b = append(b, ' ')
		}
		b = appendQuoted(b, w)
		separator := byte(':')
		for _, p := range positions.decode() {
			b, separator = strconv.AppendInt(append(b, separator), int64(p.number()), 10), ','
			if p.weight() > 0 {
				b = append(b, "DCBA"[p.weight()])
			}
		}
	}
	return b
}

// appendQuoted appends w in single quotes, and doubles its quotes and backslashes.
func appendQuoted(b []byte, w string) []byte {
	b = append(b, '\'')
	for i := range len(w) {
		if w[i] == '\'' || w[i] == '\\' {
			b = append(b, w[i])
		}
		b = append(b, w[i])
	}
	return append(b, '\'')
}

// ParseVector parses a tsvector in text format.
func ParseVector(text string) (Vector, error) {
	s := scanner{text: text, rest: text, of: "tsvector"}
	var list []Lexeme
	for s.skipSpace(); s.rest != ""; s.skipSpace() {
		var l Lexeme
		var err error
		if l.Word, err = s.word(":"); err == nil && s.skip(":") {
			l.Positions, err = s.positions()
		}
		if err != nil {
			return "", err
		}
		if list = append(list, l); len(list) > maxVectorBytes { // most are repeated, or the vector is too long
			merged, err := NewVector(list)
			if err != nil {
				return "", err
			}
			list = merged.Lexemes()
		}
	}
	return NewVector(list)
}
