package inverted

import (
	"encoding/binary"
	"errors"
)

// The first byte of an encoded query. Nodes send these to each other.
const (
	tagAll          = iota // the nil query
	tagLeaf                // followed by the index, the length of the prefix, and the prefix
	tagIntersection        // followed by the number of operands, and these
	tagUnion               // likewise
	tagBounds              // followed by first and last, each with its length, and the leaf
	tagQuorum              // followed by the quorum, and the intersection of the operands
)

// Append appends the encoding of a query.
func (q *Query) Append(b []byte) []byte {
	switch {
	case q == nil:
		return append(b, tagAll)
	case q.prefix != "":
		if q.bounds != nil && q.bounds.areSent {
			b = appendText(appendText(append(b, tagBounds), q.bounds.first), q.bounds.last)
		}
		return appendText(binary.AppendUvarint(append(b, tagLeaf), uint64(q.index)), q.prefix)
	case q.quorum > 0:
		b = append(binary.AppendUvarint(append(b, tagQuorum), uint64(q.quorum)), tagIntersection)
	case q.union:
		b = append(b, tagUnion)
	default:
		b = append(b, tagIntersection)
	}
	b = binary.AppendUvarint(b, uint64(len(q.operands)))
	for _, operand := range q.operands {
		b = operand.Append(b)
	}
	return b
}

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

var errMalformedQuery = errors.New("inverted: a malformed query")

// DecodeQueries decodes consecutive results of Query.Append.
func DecodeQueries(encoded string) (list []*Query, _ error) {
	d := queryDecoder{rest: []byte(encoded)}
	for len(d.rest) > 0 && !d.bad {
		list = append(list, d.query())
	}
	if d.bad {
		return nil, errMalformedQuery
	}
	return list, nil
}

type queryDecoder struct {
	rest []byte
	bad  bool
}

func (d *queryDecoder) uvarint() uint64 {
	u, n := binary.Uvarint(d.rest)
	d.bad, d.rest = d.bad || n <= 0, d.rest[max(n, 0):]
	return u
}

func (d *queryDecoder) text() string {
	n := d.uvarint()
	if n == 0 || n > uint64(len(d.rest)) {
		d.bad = true
		return ""
	}
	s := string(d.rest[:n])
	d.rest = d.rest[n:]
	return s
}

func (d *queryDecoder) query() *Query {
	switch tag := d.uvarint(); tag {
	case tagAll:
		return nil
	case tagLeaf:
		return &Query{index: uint16(d.uvarint()), prefix: d.text()}
	case tagBounds:
		first, last := d.text(), d.text()
		if q := d.query(); q != nil {
			q.bounds = &bounds{first, last, true}
			return q
		}
	case tagQuorum:
		quorum := d.uvarint()
		if q := d.query(); q != nil {
			q.quorum = int32(quorum)
			return q
		}
	case tagIntersection, tagUnion:
		q := &Query{union: tag == tagUnion}
		for n := d.uvarint(); n > 0 && !d.bad; n-- {
			operand := d.query()
			d.bad, q.operands = d.bad || operand == nil, append(q.operands, operand)
		}
		return q
	}
	d.bad = true
	return nil
}
