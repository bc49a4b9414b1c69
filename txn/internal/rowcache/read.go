package rowcache

import (
	"unsafe"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A Read is the read of a transaction at a timestamp. The zero Read leaves no record.
type Read struct {
	At hlc.Timestamp
	By id.Key
}

// A readRecord has the latest read of a leaf, and the timestamp of the latest one of any other transaction. A transaction's own reads must not
// push its writes: see package tscache.
type readRecord struct {
	Read
	others hlc.Timestamp
}

func (r *readRecord) add(o readRecord) {
	if o.At <= r.At {
		r.others = max(r.others, o.maxExcept(r.By))
		return
	}
	*r = readRecord{o.Read, max(o.others, r.maxExcept(o.By))}
}

func (r *readRecord) maxExcept(by id.Key) hlc.Timestamp {
	if r.By == by && !by.Zero() {
		return r.others
	}
	return r.At
}

// noteRead marks the leaf as used, and records a read.
func (l *leaf) noteRead(r *Read) {
	if !l.isUsed.Load() {
		l.isUsed.Store(true)
	}
	if r.At != 0 {
		l.mu.Lock()
		l.reads.add(readRecord{Read: *r})
		l.mu.Unlock()
	}
}

// LastRead returns an upper bound of the timestamps at which other transactions than except have read a key in the tree.
func (t *Tree) LastRead(key string, except id.Key) hlc.Timestamp {
	t.mu.RLock()
	defer t.mu.RUnlock()
	ts := t.evicted.maxExcept(except)
	if l := t.index.find(key, true); l != nil {
		l.mu.Lock()
		ts = max(ts, l.reads.maxExcept(except))
		l.mu.Unlock()
	}
	return ts
}

// Get appends the value of a key to buf, and returns it with its version. Only Absent and Present are hits. An absent key without an entry of
// its own has a nil value, also if buf is not nil.
func (t *Tree) Get(key string, buf []byte, r *Read) (kind Kind, version uint64, value []byte) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	l := t.index.find(key, true)
	if l == nil {
		return Unknown, 0, nil
	}
	switch at, found := l.search(key); {
	case found:
		e := l.entry(at)
		kind, version, value = e.kind(), e.version(), append(buf, e.value()...)
	case l.isInGap(at):
		kind = Absent
	}
	if kind >= Absent {
		l.noteRead(r)
	}
	return kind, version, value
}

// A Scan reads the first or the last rows of a range. Its buffers can be used again.
type Scan struct {
	Start, End string // both are not empty
	Rows       int    // at most
	MaxBytes   int
	Backward   bool
	Read

	bytes      []byte
	ends       []int32 // of each key and its value
	versions   []uint64
	tombstones int
}

// MaxTombstones bounds the deleted keys that a scan passes in a row. The store has a faster way past long runs of them.
const MaxTombstones = 64

// An Outcome is the result of a scan.
type Outcome byte

// The outcomes.
const (
	Complete Outcome = iota
	// Missing says that a load could help.
	Missing
	// Unfit says that the range has a version above the timestamp, an Uncached key, too many tombstones, or too many bytes.
	Unfit
)

// Len returns the number of rows so far.
func (s *Scan) Len() int { return len(s.ends) / 2 }

// Row returns a row, in the order of the scan. Both results are valid until the next scan.
func (s *Scan) Row(i int) (key string, value []byte) {
	var from int32
	if i > 0 {
		from = s.ends[2*i-1]
	}
	return borrow(s.bytes[from:s.ends[2*i]]), s.bytes[s.ends[2*i]:s.ends[2*i+1]]
}

// Version returns the version of a row.
func (s *Scan) Version(i int) uint64 { return s.versions[i] }

func borrow(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// add adds an entry within the range. It returns Complete unless the scan has failed.
func (s *Scan) add(e entry) Outcome {
	switch kind := e.kind(); {
	case kind == Unknown:
		return Missing
	case kind == Uncached || e.version() > uint64(s.At) || s.tombstones > MaxTombstones || len(s.bytes)+e.size() > s.MaxBytes:
		return Unfit
	case kind == Absent:
		s.tombstones++
		return Complete
	}
	s.bytes, s.versions = append(s.bytes, e[headerBytes:e.size()]...), append(s.versions[:s.Len()], e.version())
	s.ends, s.tombstones = append(s.ends, int32(len(s.bytes)-len(e.value())), int32(len(s.bytes))), 0
	return Complete
}

// Scan reads the rows of s. If a forward scan is Missing a part, from is where that begins.
func (t *Tree) Scan(s *Scan) (_ Outcome, from string) {
	s.bytes, s.ends, s.tombstones = s.bytes[:0], s.ends[:0], 0
	t.mu.RLock()
	defer t.mu.RUnlock()
	if s.Backward {
		return t.scanBackward(s), ""
	}
	for key := s.Start; key < s.End; {
		l := t.index.find(key, true)
		if l == nil {
			return Missing, string([]byte(key))
		}
		at, found := l.search(key)
		if !found && !l.isInGap(at) {
			return Missing, string([]byte(key))
		}
		l.noteRead(&s.Read)
		for ; ; at++ { // the last entry has no gap
			e := l.entry(at)
			if key = e.key(); key >= s.End {
				break
			}
			if e.kind() == Unknown && at == l.count-1 && t.index.find(key, true) != l {
				break
			}
			if outcome := s.add(e); outcome != Complete {
				return outcome, string([]byte(key))
			}
			if s.Len() == s.Rows {
				return Complete, ""
			}
			if !e.hasGap() {
				key += "\x00"
				break
			}
		}
	}
	return Complete, ""
}

func (t *Tree) scanBackward(s *Scan) Outcome {
	for above := s.End; above > s.Start; { // all keys from above on are read
		l := t.index.find(above, false)
		if l == nil {
			return Missing
		}
		l.noteRead(&s.Read)
		for at, _ := l.search(above); at > 0 && above > s.Start; at-- {
			e := l.entry(at - 1)
			key := e.key()
			if isAdjacent := len(above) == len(key)+1 && above[len(key)] == 0 && above[:len(key)] == key; !e.hasGap() && !isAdjacent {
				return Missing
			}
			above = key
			if key < s.Start {
				return Complete
			}
			if outcome := s.add(e); outcome != Complete || s.Len() == s.Rows {
				return outcome
			}
		}
		if above > s.Start && above != l.low {
			return Missing
		}
	}
	return Complete
}
