package loadsplit

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// MaxSampleBytes bounds the encoded transactions of a Sampler.
	MaxSampleBytes = 32 << 10
	// maxAccesses bounds the keys that are kept of one transaction.
	maxAccesses = 64
	// maxKeyBytes is the length to which keys are cut. Rows that only differ after it count as one row.
	maxKeyBytes = 64
)

// A Sampler keeps a uniform sample of a node's transactions in a fixed buffer. It is off until the first Collect. It is
// safe for concurrent use.
//
// Each transaction draws a rank, each rank half as often as the one below. It is sampled if its rank reaches the
// Sampler's level. When the buffer is full the level rises, and half of the samples go (adaptive sampling; Flajolet,
// 1990). So the cost per window is bounded, whatever the rate of transactions.
type Sampler struct {
	level          atomic.Uint32 // 0 while the Sampler is off
	begun, aborted atomic.Uint64

	mu      sync.Mutex
	limit   int    // guarded by mu; of records, in bytes
	records []byte // guarded by mu; each is rank | length (2) | transaction
}

const recordHeaderBytes = 3

// Begin counts a transaction, and returns its Footprint if it is sampled. Otherwise it returns nil, and has taken no lock.
func (s *Sampler) Begin() *Footprint {
	level := s.level.Load()
	if level == 0 {
		return nil
	}
	// Every n-th transaction would miss whole kinds of them if clients repeat a sequence.
	hash := mix(s.begun.Add(1))
	rank := uint32(bits.TrailingZeros64(hash)) + 1
	if rank < level {
		return nil
	}
	f := footprints.Get().(*Footprint)
	f.sampler, f.hash, f.rank, f.began, f.seen, f.movable = s, hash, rank, time.Now(), 0, false
	return f
}

// CountAbort counts a transaction that was aborted.
func (s *Sampler) CountAbort() { s.aborted.Add(1) }

// mix is the finalizer of SplitMix64.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// Collect returns the sample since the last call, and begins one of at most limit bytes.
func (s *Sampler) Collect(limit int) Sample {
	s.mu.Lock()
	defer s.mu.Unlock()
	level := max(1, s.level.Load())
	sample := Sample{Begun: s.begun.Load(), Aborted: s.aborted.Load(), Level: level, Records: slices.Clone(s.records)}
	s.limit = min(limit, MaxSampleBytes)
	for bytes := len(s.records); level > 1 && 2*bytes < s.limit; bytes *= 2 { // the load has fallen
		level--
	}
	s.records = slices.Grow(s.records[:0], s.limit)
	s.level.Store(level)
	return sample
}

// add adds an encoded transaction to the sample, unless the level has risen above its rank.
func (s *Sampler) add(rank uint32, transaction []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	size := recordHeaderBytes + len(transaction)
	if size > s.limit {
		return
	}
	for rank >= s.level.Load() {
		if len(s.records)+size <= s.limit {
			s.records = binary.BigEndian.AppendUint16(append(s.records, byte(rank)), uint16(len(transaction)))
			s.records = append(s.records, transaction...)
			return
		}
		s.dropBelow(s.level.Add(1))
	}
}

// dropBelow removes the records whose rank is below level. mu must be held.
func (s *Sampler) dropBelow(level uint32) {
	kept := s.records[:0]
	for rest := s.records; len(rest) > 0; {
		size := recordHeaderBytes + int(binary.BigEndian.Uint16(rest[1:]))
		if uint32(rest[0]) >= level {
			kept = append(kept, rest[:size]...)
		}
		rest = rest[size:]
	}
	s.records = kept
}

// A Footprint collects the keys of one sampled transaction. It is not safe for concurrent use.
type Footprint struct {
	sampler  *Sampler
	hash     uint64
	rank     uint32
	began    time.Time
	movable  bool
	seen     int // accesses, of which a reservoir is kept
	accesses [maxAccesses]Access
	encoded  []byte
}

var footprints = sync.Pool{New: func() any { return new(Footprint) }}

// Read records a read of the keys in [start, end), or of start alone if end is empty.
func (f *Footprint) Read(start, end string) {
	f.add(Access{Start: truncate(start), End: truncate(end)})
}

// Write records a write of a key.
func (f *Footprint) Write(key string) { f.add(Access{Start: truncate(key), Write: true}) }

// MarkMovable records that the transaction runs at the leader of its first written key, wherever that is.
func (f *Footprint) MarkMovable() { f.movable = true }

func truncate(key string) string { return key[:min(len(key), maxKeyBytes)] }

func (f *Footprint) add(a Access) {
	slot := uint64(f.seen)
	if f.seen++; slot >= maxAccesses {
		slot = mix(f.hash+slot) % uint64(f.seen)
	}
	if slot < maxAccesses {
		f.accesses[slot] = a
	}
}

// Finish adds the transaction to its node's sample. f must not be used afterwards.
func (f *Footprint) Finish() {
	if kept := f.accesses[:min(f.seen, maxAccesses)]; len(kept) > 0 {
		if first := slices.IndexFunc(kept, func(a Access) bool { return a.Write }); f.movable && first >= 0 {
			kept[first].Home = true
		}
		slices.SortFunc(kept, compareAccesses)
		f.encoded = appendTransaction(f.encoded[:0], time.Since(f.began), f.seen, kept)
		f.sampler.add(f.rank, f.encoded)
		clear(kept)
	}
	f.sampler = nil
	footprints.Put(f)
}
