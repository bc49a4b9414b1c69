package pgwire

import (
	"bytes"
	"fmt"
	"io"
	"testing"
	"testing/iotest"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/mutate"
	"github.com/phantomdb/phantomdb/query/value"
)

// FuzzReader compares messages that arrive in pieces with those that arrive at once.
func FuzzReader(f *testing.F) {
	f.Add([]byte("Q\x00\x00\x00\x08abcdS\x00\x00\x00\x04"))
	f.Add(append([]byte("d\x00\x00\x20\x04"), make([]byte, 0x2000)...))
	f.Fuzz(func(t *testing.T, b []byte) {
		all := func(from io.Reader) (list []string) {
			r := newReader(from)
			defer r.releaseBuffer()
			r.maxBytes = 1 << 20
			for {
				kind, body, err := r.message()
				if err != nil {
					return append(list, err.Error())
				}
				list = append(list, string(kind)+string(body))
				r.peekKind()
			}
		}
		require.Equal(t, all(bytes.NewReader(b)), all(iotest.OneByteReader(bytes.NewReader(b))))
	})
}

// FuzzBinding compares the decoding of a Bind message with pgproto3's.
func FuzzBinding(f *testing.F) {
	b, err := (&pgproto3.Bind{DestinationPortal: "p", PreparedStatement: "s", ParameterFormatCodes: []int16{0, 1}, Parameters: [][]byte{{}, nil, {1, 2}}, ResultFormatCodes: []int16{1}}).Encode(nil)
	require.NoError(f, err)
	f.Add(b[5:])
	f.Fuzz(func(t *testing.T, b []byte) {
		m := bindMessage{params: [][]byte{{9}}, formats: []int16{9}}
		var want pgproto3.Bind
		if err := want.Decode(b); err != nil {
			require.Error(t, m.decode(b))
			return
		}
		require.NoError(t, m.decode(b))
		require.Equal(t, fmt.Sprintf("%q %q %v %q %v", want.DestinationPortal, want.PreparedStatement, want.ParameterFormatCodes, want.Parameters, want.ResultFormatCodes),
			fmt.Sprintf("%q %q %v %q %v", m.portal, m.statement, m.formats, m.params, m.results))
		for i := range m.params {
			require.Equal(t, want.Parameters[i] == nil, m.params[i] == nil)
		}
	})
}

// FuzzLines compares rows of a COPY that arrive in pieces with those that arrive at once.
func FuzzLines(f *testing.F) {
	formats := []query.CopyFormat{
		{Delimiter: '\t', Null: `\N`}, {CSV: true, Delimiter: ',', Quote: '"', Escape: '"'}, {CSV: true, Delimiter: ';', Quote: '\'', Escape: '\\', Null: "-", Header: true}, {Binary: true},
	}
	for format, rows := range []string{
		"1\t\\N\ta\\tb\\x41\\101\\\n\n\\.\nx",
		"1,,\"a\"\"b\nc\",\"\"\r\n2",
		"a;b\n'\\'';-;'-'\n",
		copySignature + "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x01x\xff\xff\xff\xff\xff\xff",
	} {
		for i, text := range mutate.Corpus(rows) {
			f.Add(byte(format), []byte(text), i)
		}
	}
	f.Fuzz(func(t *testing.T, format byte, b []byte, each int) {
		all := func(each int) (rows []string, err error) {
			l := copyParser{CopyFormat: &formats[int(format)%len(formats)], maxRowBytes: 1 << 16, unescaped: make([]byte, 0, 64)}
			add := func(fields [][]byte) error {
				text := ""
				for _, f := range fields {
					text += fmt.Sprintf("%v %q ", f == nil, f)
				}
				rows = append(rows, text)
				return nil
			}
			for rest := b; len(rest) > 0 && err == nil; {
				n := min(each, len(rest))
				err, rest = l.feed(rest[:n], add), rest[n:]
			}
			if err == nil {
				err = l.finish(add)
			}
			return rows, err
		}
		whole, wrong := all(len(b) + 1)
		parts, err := all(max(1, each%17))
		require.Equal(t, whole, parts)
		require.Equal(t, wrong == nil, err == nil)
	})
}

// FuzzValue reads what clients send as values of all types, and writes what it has read.
func FuzzValue(f *testing.F) {
	f.Add(uint8(value.Numeric), []byte{0, 2, 0, 0, 0x40, 0, 0, 2, 0, 1, 9, 0xc4}, true)
	f.Add(uint8(value.Interval), make([]byte, 16), true)
	f.Add(uint8(value.Timestamp), []byte("2026-01-02 03:04:05.6"), false)
	f.Fuzz(func(t *testing.T, kind uint8, b []byte, binary bool) {
		k := value.Kind(kind % uint8(value.TimestampTZ+1))
		if k == value.Null {
			return
		}
		oid, format := system.TypeOID(value.Type{Kind: k}), int16(formatText)
		if binary {
			format = formatBinary
		}
		v, err := decodeParameter(b, oid, k, format)
		if err != nil {
			return
		}
		sent, err := appendBinary(nil, v, k)
		require.NoError(t, err)
		again, err := decodeParameter(sent, oid, k, formatBinary)
		require.NoError(t, err)
		require.Equal(t, v.String(), again.String())
	})
}
