package pgwire

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The flags of a range in binary format. Those of the upper bound are twice those of the lower one.
const rangeEmpty, lowerIncluded, lowerInfinite = 1, 2, 8

// appendSized appends what write appends, after its length.
func appendSized(b []byte, write func([]byte) ([]byte, error)) ([]byte, error) {
	at := len(b)
	b, err := write(append(b, 0, 0, 0, 0))
	if err == nil {
		binary.BigEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	}
	return b, err
}

// cutSized is the reverse of appendSized.
func cutSized(data []byte) (part, rest []byte, err error) {
	if len(data) < 4 || uint64(binary.BigEndian.Uint32(data)) > uint64(len(data)-4) {
		return nil, nil, errMalformedRange()
	}
	end := 4 + binary.BigEndian.Uint32(data)
	return data[4:end], data[end:], nil
}

func errMalformedRange() error {
	return sqlstate.New(sqlstate.InvalidBinary, "incorrect binary data format of a range")
}

// appendRanges appends a range or a multirange in binary format.
func appendRanges(b []byte, v value.Value) (_ []byte, err error) {
	edges := v.Edges()
	if !v.Kind().IsMultirange() {
		return appendRange(b, edges)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(len(edges)/2))
	for i := 0; err == nil && i < len(edges); i += 2 {
		b, err = appendSized(b, func(b []byte) ([]byte, error) { return appendRange(b, edges[i:i+2]) })
	}
	return b, err
}

func appendRange(b []byte, edges []value.Edge) (_ []byte, err error) {
	if len(edges) == 0 {
		return append(b, rangeEmpty), nil
	}
	flags := len(b)
	b = append(b, 0)
	for side, e := range edges {
		if e.Infinity != 0 {
			b[flags] |= lowerInfinite << side
			continue
		}
		if e.After == (side == 1) {
			b[flags] |= lowerIncluded << side
		}
		if b, err = appendSized(b, func(b []byte) ([]byte, error) { return appendBinary(b, e.Value, value.Null) }); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// parseRanges is the reverse of appendRanges.
func parseRanges(data []byte, k value.Kind) (_ value.Value, err error) {
	var edges []value.Edge
	if !k.IsMultirange() {
		edges, err = parseEdges(nil, data, k.Subtype())
	} else {
		n := uint32(0)
		for rest := data[min(4, len(data)):]; err == nil && len(rest) > 0; n++ {
			var part []byte
			if part, rest, err = cutSized(rest); err == nil {
				edges, err = parseEdges(edges, part, k.Subtype())
			}
		}
		if err == nil && (len(data) < 4 || binary.BigEndian.Uint32(data) != n) {
			err = errMalformedRange()
		}
	}
	if err != nil {
		return value.Value{}, err
	}
	return value.NewRange(k, edges...)
}

// parseEdges appends the edges of one range.
func parseEdges(edges []value.Edge, data []byte, subtype value.Kind) (_ []value.Edge, err error) {
	if len(data) == 0 {
		return nil, errMalformedRange()
	}
	flags, rest := data[0], data[1:]
	for side := 0; err == nil && side < 2 && flags&rangeEmpty == 0; side++ {
		e := value.Edge{After: (flags&(lowerIncluded<<side) != 0) == (side == 1)}
		if flags&(lowerInfinite<<side) != 0 {
			e.Infinity = 2*side - 1
		} else if data, rest, err = cutSized(rest); err == nil {
			e.Value, err = decodeParameter(data, subtype.Info().OID, subtype, formatBinary)
		}
		edges = append(edges, e)
	}
	if err == nil && len(rest) > 0 {
		err = errMalformedRange()
	}
	return edges, err
}
