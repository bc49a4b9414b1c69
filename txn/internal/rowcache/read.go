package rowcache

import (
	"unsafe"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// Get appends the value of a key to buf, and returns it with its version. Only Absent and Present are hits. An absent key without an entry of
// its own has a nil value, also if buf is not nil. A hit is recorded as a read at a timestamp, unless that is 0.
func (t *Tree) Get(key string, buf []byte, at hlc.Timestamp) (kind Kind, version uint64, value []byte) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	l := t.index.find(key, true)
	if l == nil {
		return Unknown, 0, nil
	}
	switch i, found := l.search(key); {
	case found:
		e := l.entry(i)
		kind, version, value = e.kind(), e.version(), append(buf, e.value()...)
	case l.isInGap(i):
		kind = Absent
	}
	if kind >= Absent {
		l.markUsed()
	}
	switch kind {
	case Present:
		t.cache.rowReads.add(key, at)
	case Absent:
		t.cache.absentReads.add(key, at)
	default: // the cache has not answered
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
	passed     []*leaf // only during a scan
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
func (t *Tree) Scan(s *Scan) (outcome Outcome, from string) {
	s.bytes, s.ends, s.tombstones = s.bytes[:0], s.ends[:0], 0
	t.mu.RLock()
	defer t.mu.RUnlock()
	if s.Backward {
		outcome = t.scanBackward(s)
	} else {
		outcome, from = t.scanForward(s)
	}
	if outcome == Complete && s.At != 0 {
		s.record()
	}
	clear(s.passed)
	s.passed = s.passed[:0]
	return outcome, from
}

// pass notes a leaf that has a part of the range.
func (s *Scan) pass(l *leaf) {
	l.markUsed()
	s.passed = append(s.passed, l)
}

// record leaves the part of the range that the scan has read in its leaves.
func (s *Scan) record() {
	start, end, includesEnd := s.Start, s.End, false
	switch {
	case s.Len() == 0 || s.Len() != s.Rows:
	case s.Backward:
		start, _ = s.Row(s.Len() - 1)
	default:
		end, _ = s.Row(s.Len() - 1)
		includesEnd = true
	}
	read := newScanRecord(s.Read, start, end, includesEnd)
	for _, l := range s.passed {
		l.mu.Lock()
		l.scans.add(&read)
		l.mu.Unlock()
	}
}

func (t *Tree) scanForward(s *Scan) (_ Outcome, from string) {
	for key := s.Start; key < s.End; {
		l := t.index.find(key, true)
		if l == nil {
			return Missing, string([]byte(key))
		}
		at, found := l.search(key)
		if !found && !l.isInGap(at) {
			return Missing, string([]byte(key))
		}
		s.pass(l)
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
		s.pass(l)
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
