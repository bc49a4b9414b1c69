package tscache

import (
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// Numbers of bits of a hash that select a directory, a page and a record. Pages are small because hashing spreads keys
// over all pages: with large pages, a few keys would already allocate most of the memory.
const (
	dirBits    = 7
	pageBits   = 7
	recordBits = 2
	groupBits  = 4 // the lowest of pageBits
)

// points has records of reads of single keys, by the hash of the key.
type points struct {
	seed maphash.Seed // random, so that clients cannot choose keys that share a record
	dirs [1 << dirBits]atomic.Pointer[directory]
}

type directory struct {
	// latest bounds the reads in groups of pages. Most writers only ask for recent reads, and these bounds stay in the CPU's cache.
	latest [1 << groupBits]atomic.Uint64
	pages  [1 << pageBits]atomic.Pointer[page]
}

type page struct {
	mu      sync.Mutex
	evicted bool                    // guarded by mu; the page is no longer in its directory
	records [1 << recordBits]record // guarded by mu
}

// init draws the seed of the hash function.
func (p *points) init() { p.seed = maphash.MakeSeed() }

// add records a read of a key.
func (p *points) add(key string, ts hlc.Timestamp, by id.Key) {
	hash := maphash.String(p.seed, key)
	dir := loadOrCreate(&p.dirs[dirOf(hash)])
	raise(&dir.latest[groupOf(hash)], ts)
	for {
		pg := loadOrCreate(&dir.pages[pageOf(hash)])
		if pg.add(recordOf(hash), record{ts: ts, by: by}) {
			return
		}
	}
}

// add records a read. It returns false if the page was evicted.
func (pg *page) add(i uint64, r record) bool {
	pg.mu.Lock()
	defer pg.mu.Unlock()
	if pg.evicted {
		return false
	}
	pg.records[i].add(r)
	return true
}

// maxExcept returns the highest timestamp at which other transactions have read a key, or an upper bound of it below from.
func (p *points) maxExcept(key string, except id.Key, from hlc.Timestamp) hlc.Timestamp {
	hash := maphash.String(p.seed, key)
	dir := p.dirs[dirOf(hash)].Load()
	if dir == nil {
		return 0
	}
	if latest := hlc.Timestamp(dir.latest[groupOf(hash)].Load()); latest < from {
		return latest
	}
	pg := dir.pages[pageOf(hash)].Load()
	if pg == nil {
		return 0
	}
	pg.mu.Lock()
	defer pg.mu.Unlock()
	return pg.records[recordOf(hash)].maxExcept(except)
}

// evict removes the pages whose reads all have timestamps of at most low.
func (p *points) evict(low hlc.Timestamp) {
	for i := range p.dirs {
		dir := p.dirs[i].Load()
		if dir == nil {
			continue
		}
		for j := range dir.pages {
			if pg := dir.pages[j].Load(); pg != nil {
				pg.evict(low, &dir.pages[j])
			}
		}
	}
}

// evict removes a page from its slot in the directory if all its reads have timestamps of at most low. A
// goroutine that loaded the page before finds it evicted and loads again.
func (pg *page) evict(low hlc.Timestamp, slot *atomic.Pointer[page]) {
	pg.mu.Lock()
	defer pg.mu.Unlock()
	for _, r := range pg.records {
		if r.ts > low {
			return
		}
	}
	if !pg.evicted { // otherwise slot may hold a newer page
		pg.evicted = true
		slot.Store(nil)
	}
}

func dirOf(hash uint64) uint64    { return hash % (1 << dirBits) }
func pageOf(hash uint64) uint64   { return hash >> dirBits % (1 << pageBits) }
func groupOf(hash uint64) uint64  { return hash >> dirBits % (1 << groupBits) }
func recordOf(hash uint64) uint64 { return hash >> (dirBits + pageBits) % (1 << recordBits) }

// loadOrCreate returns the value that a pointer points to. If the pointer is nil, it sets it to a new zero
// value first.
func loadOrCreate[T any](p *atomic.Pointer[T]) *T {
	for {
		if v := p.Load(); v != nil {
			return v
		}
		p.CompareAndSwap(nil, new(T))
	}
}
