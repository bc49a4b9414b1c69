package wire

import (
	"encoding/binary"
	"errors"
)

// AppendText appends a string or bytes, after their length.
func AppendText[T string | []byte](b []byte, text T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// AppendBool appends a boolean.
func AppendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// A Reader decodes a message. After malformed input its methods return zero values, so only End needs a check.
type Reader struct {
	rest   []byte
	failed bool
}

// Read returns a Reader of a message.
func Read(message []byte) Reader { return Reader{rest: message} }

// Fail marks the message as malformed.
func (r *Reader) Fail() { *r = Reader{failed: true} }

// HasFailed reports whether the message is malformed so far.
func (r *Reader) HasFailed() bool { return r.failed }

// End returns an error unless the whole message was decoded.
func (r *Reader) End() error {
	if r.failed || len(r.rest) > 0 {
		return errors.New("malformed")
	}
	return nil
}

// take consumes n bytes. It returns nil if there are fewer, or if n is negative.
func (r *Reader) take(n int) (b []byte) {
	if n < 0 || n > len(r.rest) {
		r.Fail()
		return nil
	}
	b, r.rest = r.rest[:n:n], r.rest[n:]
	return b
}

// Byte decodes a byte.
func (r *Reader) Byte() byte {
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

// Bool decodes a boolean.
func (r *Reader) Bool() bool { return r.Byte() != 0 }

// Uvarint decodes the result of binary.AppendUvarint.
func (r *Reader) Uvarint() uint64 { return readNumber(r, binary.Uvarint) }

// Varint decodes the result of binary.AppendVarint.
func (r *Reader) Varint() int64 { return readNumber(r, binary.Varint) }

func readNumber[T uint64 | int64](r *Reader, decode func([]byte) (T, int)) T {
	v, n := decode(r.rest)
	if r.take(n); n == 0 {
		r.Fail()
	}
	return v
}

// Count decodes the length of a list. No element may be empty, so that the message bounds it.
func (r *Reader) Count() int {
	n := r.Uvarint()
	if n > uint64(len(r.rest)) {
		r.Fail()
		return 0
	}
	return int(n)
}

// Bytes decodes the result of AppendText. They are part of the message.
func (r *Reader) Bytes() []byte { return r.take(r.Count()) }

// Text decodes the result of AppendText.
func (r *Reader) Text() string { return string(r.Bytes()) }
