package pgwire

import (
	"bytes"
	"encoding/binary"
	"errors"
)

// A bindMessage is a decoded Bind message. Every execution has one, so decode reuses the slices, which
// pgproto3 would allocate again. They alias the message.
type bindMessage struct {
	portal, statement []byte
	formats           []int16  // format codes of the parameters
	params            [][]byte // nil: null
	results           []int16  // format codes of the result columns
}

var errBind = errors.New("malformed Bind message")

// decode parses the body of a Bind message into m. It returns errBind if the body is malformed.
func (m *bindMessage) decode(b []byte) error {
	m.formats, m.params, m.results = m.formats[:0], m.params[:0], m.results[:0]
	var found [2]bool
	m.portal, b, found[0] = bytes.Cut(b, []byte{0})
	m.statement, b, found[1] = bytes.Cut(b, []byte{0})
	formats := func(list []int16) ([]int16, bool) {
		if len(b) < 2 {
			return list, false
		}
		n := int(binary.BigEndian.Uint16(b))
		if b = b[2:]; len(b) < 2*n {
			return list, false
		}
		for i := range n {
			list = append(list, int16(binary.BigEndian.Uint16(b[2*i:])))
		}
		b = b[2*n:]
		return list, true
	}
	var ok bool
	if m.formats, ok = formats(m.formats); !ok || !found[0] || !found[1] || len(b) < 2 {
		return errBind
	}
	n := int(binary.BigEndian.Uint16(b))
	b = b[2:]
	for range n {
		if len(b) < 4 {
			return errBind
		}
		size := int(int32(binary.BigEndian.Uint32(b)))
		if b = b[4:]; size == -1 {
			m.params = append(m.params, nil)
			continue
		}
		if size < 0 || len(b) < size {
			return errBind
		}
		m.params, b = append(m.params, b[:size:size]), b[size:]
	}
	if m.results, ok = formats(m.results); !ok {
		return errBind
	}
	return nil
}
