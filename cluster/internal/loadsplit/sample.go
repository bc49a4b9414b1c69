package loadsplit

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// A Sample is the encoded result of a Sampler.
type Sample struct {
	Begun, Aborted uint64 // transactions since the Sampler was switched on
	Level          uint32
	Records        []byte
}

// An Access is a read or a write of a transaction.
type Access struct {
	Start, End string // End is empty for a single key
	Write      bool
	// Home says that the transaction runs at the leader of this write's shard, and not at its client's node.
	Home bool
}

// The kinds of an encoded Access.
const (
	kindRead = iota
	kindWrite
	kindHome
)

func (a Access) kind() byte {
	switch {
	case a.Home:
		return kindHome
	case a.Write:
		return kindWrite
	}
	return kindRead
}

func compareAccesses(a, b Access) int { return strings.Compare(a.Start, b.Start) }

// A Transaction is a sampled transaction.
type Transaction struct {
	Accesses []Access // by Start
	// Weight is how many transactions it stands for, and AccessWeight how many of their accesses each of Accesses does.
	Weight, AccessWeight float64
	Duration             time.Duration
}

// appendTransaction encodes a transaction that has made seen accesses:
//
//	microseconds | seen | accesses
//
// An access is: kind | start | end. A start shares a prefix with the previous start, and an end with its start.
func appendTransaction(b []byte, d time.Duration, seen int, accesses []Access) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(max(0, d.Microseconds()))), uint64(seen))
	previous := ""
	for _, a := range accesses {
		b = appendKey(appendKey(append(b, a.kind()), previous, a.Start), a.Start, a.End)
		previous = a.Start
	}
	return b
}

// appendKey encodes key as the length of the prefix that it shares with base, and the rest.
func appendKey(b []byte, base, key string) []byte {
	shared := commonPrefixLen(base, key)
	return codec.AppendText(append(b, byte(shared)), key[shared:])
}

func readKey(r *codec.Reader, base string) string {
	shared := int(r.Byte())
	if shared > len(base) {
		r.Fail()
		return ""
	}
	return base[:shared] + string(r.Bytes(maxKeyBytes))
}

func commonPrefixLen(a, b string) int {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// Transactions decodes the sampled transactions.
func (s *Sample) Transactions() ([]Transaction, error) {
	var list []Transaction
	weight := math.Ldexp(1, int(min(s.Level, 64))-1)
	for rest := s.Records; len(rest) > 0; {
		if len(rest) < recordHeaderBytes || len(rest) < recordHeaderBytes+int(binary.BigEndian.Uint16(rest[1:])) {
			return nil, fmt.Errorf("loadsplit: sample of %d bytes is %w", len(s.Records), codec.ErrMalformed)
		}
		size := recordHeaderBytes + int(binary.BigEndian.Uint16(rest[1:]))
		t, err := readTransaction(rest[recordHeaderBytes:size], weight)
		if err != nil {
			return nil, fmt.Errorf("loadsplit: transaction %d of a sample: %w", len(list), err)
		}
		list, rest = append(list, t), rest[size:]
	}
	return list, nil
}

func readTransaction(b []byte, weight float64) (Transaction, error) {
	r := codec.Read(b)
	t := Transaction{Weight: weight, Duration: time.Duration(r.Uvarint()) * time.Microsecond}
	seen := r.Uvarint()
	if seen == 0 {
		r.Fail()
	}
	t.Accesses = make([]Access, min(seen, maxAccesses))
	previous := ""
	for i := range t.Accesses {
		a := &t.Accesses[i]
		kind := r.Byte()
		if kind > kindHome {
			r.Fail()
		}
		a.Write, a.Home, a.Start = kind != kindRead, kind == kindHome, readKey(&r, previous)
		a.End, previous = readKey(&r, a.Start), a.Start
	}
	t.AccessWeight = weight * float64(seen) / float64(len(t.Accesses))
	return t, r.End()
}
