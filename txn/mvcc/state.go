package mvcc

import (
	"encoding/binary"
	"fmt"
	"maps"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A State is the replicated state against which commands are checked. It is immutable once published: the applier
// changes a copy.
type State struct {
	// Lease is the term of the latest lease that began.
	Lease uint64
	// Closed is the closed timestamp: nothing is written at or below it any more, except by existing intents. Threshold
	// is the GC threshold: nothing is read below it. Invariant: Threshold <= Closed.
	Closed, Threshold hlc.Timestamp
	// Reads is the highest timestamp of reads that were further ahead of the leaseholder's clock than the next
	// leaseholder assumes.
	Reads hlc.Timestamp

	fences    map[uint64]uint64     // latest fenced epoch by node
	protected map[uint64]Protection // by name
	table     *commitTable

	lockTables *lockTables
}

// A Protection keeps the versions that are visible at TS from garbage collection until Until.
type Protection struct{ TS, Until hlc.Timestamp }

// Fenced reports whether a node's epoch was fenced.
func (s *State) Fenced(node, epoch uint64) bool {
	fenced, ok := s.fences[node]
	return ok && epoch <= fenced
}

// Protected calls visit for each protection, including expired ones that are not removed yet.
func (s *State) Protected(visit func(name uint64, p Protection)) {
	for name, p := range s.protected {
		visit(name, p)
	}
}

// canRaiseThreshold reports whether the GC threshold can be raised to ts: ts is closed, and no protection is below it.
// An expired protection counts until it is removed.
func (s *State) canRaiseThreshold(ts hlc.Timestamp) bool {
	for _, p := range s.protected {
		if p.TS < ts {
			return false
		}
	}
	return ts <= s.Closed
}

// merge adds o, such as the state of an absorbed shard, to s. It keeps s.Lease and the lock tables. It clones the maps of s first, so
// copies of s do not change.
func (s *State) merge(o *State) {
	s.Closed, s.Threshold, s.Reads = max(s.Closed, o.Closed), max(s.Threshold, o.Threshold), max(s.Reads, o.Reads)
	s.fences, s.protected = maps.Clone(s.fences), maps.Clone(s.protected)
	for node, epoch := range o.fences {
		setInMap(&s.fences, node, max(epoch, s.fences[node]))
	}
	for name, p := range o.protected {
		setInMap(&s.protected, name, p)
	}
	s.table = s.table.merge(o.table)
}

// setInMap sets an element of a map that may be nil.
func setInMap[V any](m *map[uint64]V, k uint64, v V) {
	if *m == nil {
		*m = map[uint64]V{}
	}
	(*m)[k] = v
}

// A position is the applied index of a store, with the parts of State that change in most batches.
type position struct {
	index, term, lease       uint64
	closed, threshold, reads hlc.Timestamp
	// written is that of the logicalSize. It is stored only if that is replicated.
	written    int64
	hasWritten bool
}

// copyTo copies to a State and a size the fields that a position has.
func (p *position) copyTo(s *State, size *logicalSize) {
	s.Lease, s.Closed, s.Threshold, s.Reads = p.lease, p.closed, p.threshold, p.reads
	size.written = p.written
}

// positionOf returns the position of a state and a size after a log entry.
func positionOf(s *State, size *logicalSize, index, term uint64) position {
	return position{index, term, s.Lease, s.Closed, s.Threshold, s.Reads, size.written, size.isReplicated}
}

// positionBytes is the length of a position without written.
const positionBytes = 6 * 8

func (p *position) append(b []byte) []byte {
	for _, v := range []uint64{p.index, p.term, p.lease, uint64(p.closed), uint64(p.threshold), uint64(p.reads)} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	if p.hasWritten {
		b = binary.BigEndian.AppendUint64(b, uint64(p.written))
	}
	return b
}

func parsePosition(b []byte) (p position, err error) {
	p.hasWritten = len(b) == positionBytes+8
	if p.hasWritten {
		p.written = int64(binary.BigEndian.Uint64(b[positionBytes:]))
	} else if len(b) != positionBytes {
		return p, fmt.Errorf("mvcc: position of %d bytes, expected %d or %d", len(b), positionBytes, positionBytes+8)
	}
	for i, v := range []*uint64{&p.index, &p.term, &p.lease, (*uint64)(&p.closed), (*uint64)(&p.threshold), (*uint64)(&p.reads)} {
		*v = binary.BigEndian.Uint64(b[8*i:])
	}
	return p, nil
}

// Kinds of rows, the first byte of their keys. Their table sorts first, because a snapshot's reader needs the Host's
// rows before the data.
const (
	rowHost        = 'h'
	rowFence       = 'f'
	rowLockTables  = 'l'
	rowPosition    = 'p'
	rowProtect     = 'q'
	rowSize        = "s" // the whole key
	rowProvisional = 't'
)

// numberedRow returns the key of a row of a kind and a number.
func numberedRow(kind byte, n uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte{kind}, n))
}

// loadRow decodes a stored fence, protection, list of lock tables or entry of the commit table, and adds it to s. No other goroutine uses s
// yet.
func (s *State) loadRow(row string, value []byte) error {
	switch {
	case row[0] == rowProvisional:
		txn, rest, err := id.DecodeKey([]byte(row[1:]))
		if err != nil || len(rest) > 0 {
			break
		}
		p, err := parseProvisional(txn, value)
		if err == nil {
			if s.table == nil {
				s.table = s.table.clone()
			}
			s.table.put(p)
		}
		return err
	case len(row) == 1 && row[0] == rowLockTables:
		var err error
		if s.lockTables, err = parseLockTables(value); err == nil {
			return nil
		}
	case len(row) != 9:
	case row[0] == rowFence && len(value) == 8:
		setInMap(&s.fences, binary.BigEndian.Uint64([]byte(row[1:])), binary.BigEndian.Uint64(value))
		return nil
	case row[0] == rowProtect && len(value) == 16:
		p := Protection{hlc.Timestamp(binary.BigEndian.Uint64(value)), hlc.Timestamp(binary.BigEndian.Uint64(value[8:]))}
		setInMap(&s.protected, binary.BigEndian.Uint64([]byte(row[1:])), p)
		return nil
	}
	return fmt.Errorf("mvcc: row %q is %w", row, errMalformed)
}

// eachRow calls visit for each row of the store's own state except the position.
func (s *State) eachRow(visit func(row string, value []byte)) {
	for node, epoch := range s.fences {
		visit(numberedRow(rowFence, node), binary.BigEndian.AppendUint64(nil, epoch))
	}
	for name, p := range s.protected {
		visit(numberedRow(rowProtect, name), p.encode())
	}
	if s.lockTables != nil {
		visit(string(rune(rowLockTables)), s.lockTables.encode())
	}
	s.table.each(func(p *Provisional) bool {
		visit(provisionalRow(p.Txn.Key), p.encode())
		return true
	})
}

func (p Protection) encode() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(p.TS)), uint64(p.Until))
}
