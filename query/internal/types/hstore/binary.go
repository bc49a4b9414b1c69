package hstore

import (
	"encoding/binary"
	"math"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// maxPairs is PostgreSQL's limit: 40 bytes per pair in an allocation of less than 1 GiB.
const maxPairs = (1<<30 - 1) / 40

// Send appends the binary form of the wire protocol to b.
func (m Map) Send(b []byte) []byte {
	pairs := m.Pairs()
	b = binary.BigEndian.AppendUint32(b, uint32(len(pairs)))
	for _, p := range pairs {
		b = appendCounted(b, p.Key)
		if p.IsNull {
			b = binary.BigEndian.AppendUint32(b, math.MaxUint32)
		} else {
			b = appendCounted(b, p.Value)
		}
	}
	return b
}

func appendCounted(b []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(s))), s...)
}

// Receive reads the binary form. It rejects invalid UTF-8 and zero bytes.
func Receive(data []byte) (Map, error) {
	r := reader{rest: data}
	count, err := r.readInt()
	if err != nil {
		return "", err
	}
	if count < 0 || count > maxPairs {
		return "", sqlstate.New(sqlstate.ProgramLimit, "number of pairs (%d) exceeds the maximum allowed (%d)", count, maxPairs)
	}
	var pairs []Pair
	for range count {
		key, isNull, err := r.readString()
		if err != nil {
			return "", err
		}
		if isNull {
			return "", sqlstate.New(sqlstate.NullNotAllowed, "null value not allowed for hstore key")
		}
		value, isNull, err := r.readString()
		if err != nil {
			return "", err
		}
		pairs = append(pairs, Pair{Key: key, Value: value, IsNull: isNull})
	}
	if len(r.rest) > 0 {
		return "", sqlstate.New(sqlstate.InvalidBinary, "incorrect binary data format: an hstore of %d bytes", len(data))
	}
	return New(pairs), nil
}

type reader struct{ rest []byte }

func (r *reader) readInt() (int, error) {
	if len(r.rest) < wordBytes {
		return 0, truncatedError()
	}
	n := int32(binary.BigEndian.Uint32(r.rest))
	r.rest = r.rest[wordBytes:]
	return int(n), nil
}

func (r *reader) readString() (s string, isNull bool, err error) {
	n, err := r.readInt()
	if err != nil || n < 0 {
		return "", true, err
	}
	if n > len(r.rest) {
		return "", false, truncatedError()
	}
	s, r.rest = string(r.rest[:n]), r.rest[n:]
	if !utf8.ValidString(s) || strings.Contains(s, "\x00") {
		return "", false, sqlstate.New(sqlstate.CharacterNotInRepertoire, `invalid byte sequence for encoding "UTF8"`)
	}
	return s, false, nil
}

func truncatedError() error {
	return sqlstate.New(sqlstate.ProtocolViolation, "insufficient data left in message")
}
