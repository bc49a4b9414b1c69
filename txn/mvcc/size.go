package mvcc

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// The size of a shard is the logical bytes of the versions of its rows and attachments, before compression. Unlike the size of files, it is
// additive: a split divides it, and a merge adds it up.
//
// A write does not read what it replaces, and each replica collects garbage at its own pace. So a write only adds its bytes to a sum, and a
// recount in the background finds out what is gone: see size_recount.go. A recount also leaves a histogram, by which a split divides the size
// without reading a row.
//
// The size is replicated state: only commands, splits and merges change it, and the leader's recount is a
// command. In a store from before format 6 it is not, until AppendReplicateSize.

// versionOverheadBytes estimates what a version takes besides its key and value.
const versionOverheadBytes = 12

// versionBytes returns the logical bytes of a version.
func versionBytes(keyBytes, valueBytes int) int64 {
	return int64(keyBytes + valueBytes + versionOverheadBytes)
}

// A logicalSize is the size of a shard. Its bytes are counted + written - base.
type logicalSize struct {
	cells   []cell // the histogram of counted; immutable
	counted int64
	// written is the sum of all writes since some start, and base its value when the cells were counted. The keys of the rest are unknown.
	written, base int64
	// doubt bounds the error of the guesses that splits have made since the recount.
	doubt int64
	end   string // of the shard's span
	// revision rises with each change other than a write, which outdates a recount that is in progress.
	revision     uint64
	isKnown      bool // there was a recount, or the shard has begun empty
	isReplicated bool
}

// unplaced returns the bytes that are in no cell.
func (z *logicalSize) unplaced() int64 { return z.written - z.base }

func (z *logicalSize) bytes() int64 { return z.counted + z.unplaced() }

// addWrite adds a committed write.
func (z *logicalSize) addWrite(w *Write) {
	if w.Kind == Add {
		z.written += versionBytes(len(w.Key), counterBytes)
	} else {
		z.written += versionBytes(len(w.Key), len(w.Value))
	}
}

// addBlock adds the rows of a fill, or provisional versions.
func (z *logicalSize) addBlock(b *Block) {
	var bytes int64
	for i, at := range b.values {
		bytes += versionBytes(len(b.keys[i]), int(at.end-at.start))
	}
	z.written += bytes
}

// divide returns the sizes of the keys below a key and from it on. Each gets half of the bytes whose side is unknown.
func (z *logicalSize) divide(key string) (left, right logicalSize) {
	left = *z
	left.revision++
	right = left
	var guessed int64
	left.cells, right.cells, guessed = divideCells(z.cells, key)
	left.counted = sumOf(left.cells)
	right.counted = z.counted - left.counted
	half := z.unplaced() / 2
	left.base += half
	right.base = z.written - half
	left.doubt += guessed + z.unplaced() - half
	right.doubt = left.doubt
	left.end = key
	return left, right
}

// join returns the size after a merge with the right neighbour, whose span ends at end.
func (z *logicalSize) join(right *logicalSize, end string) logicalSize {
	sum := logicalSize{written: z.written, base: z.base, end: end, revision: z.revision + 1, isReplicated: z.isReplicated}
	// Each replica of the neighbour has another size, unless that is replicated.
	sum.isKnown = z.isKnown && right.isKnown && (right.isReplicated || !z.isReplicated)
	if !sum.isKnown {
		return sum
	}
	h := histogram{cells: slices.Concat(z.cells, right.cells), bytes: z.counted + right.counted}
	h.coarsen()
	sum.cells, sum.counted, sum.doubt = h.cells, h.bytes, z.doubt+right.doubt
	sum.base -= right.unplaced()
	return sum
}

// append appends the stored form of the size. It lacks written, which changes with each write and so is stored with the position.
func (z *logicalSize) append(b []byte) []byte {
	b = appendFlagged(b, z.revision, z.isKnown)
	b = binary.AppendVarint(binary.AppendVarint(b, z.base), z.doubt)
	b = codec.AppendText(b, z.end)
	for _, c := range z.cells {
		b = appendFlagged(codec.AppendText(b, c.start), uint64(c.bytes), c.isOneRow)
	}
	return b
}

// decode sets the fields that append has stored.
func (z *logicalSize) decode(b []byte) error {
	r := read(b)
	z.revision, z.isKnown = r.flagged()
	z.base, z.doubt, z.end = r.Varint(), r.Varint(), r.Text(len(b))
	z.cells = nil
	for len(r.Rest) > 0 && !r.Bad {
		start := r.Text(len(b))
		bytes, isOneRow := r.flagged()
		z.cells = append(z.cells, cell{start, int64(bytes), isOneRow})
	}
	if r.Bad {
		return fmt.Errorf("mvcc: the size of a shard is %w", errMalformed)
	}
	z.counted = sumOf(z.cells)
	return nil
}

// loadRow decodes the row of a replicated size.
func (z *logicalSize) loadRow(value []byte) error {
	z.isReplicated = true
	return z.decode(value)
}

// appendFlagged appends a number with a flag in its lowest bit.
func appendFlagged(b []byte, n uint64, flag bool) []byte {
	if flag {
		return binary.AppendUvarint(b, n<<1|1)
	}
	return binary.AppendUvarint(b, n<<1)
}

func (r *reader) flagged() (n uint64, flag bool) {
	n = r.Uvarint()
	return n >> 1, n&1 != 0
}

// unknownBytes stands for a size that is not known.
const unknownBytes = -1

// publishSize updates the result of SizeBytes, whose callers must not wait for a batch. The caller holds mu.
func (s *Store) publishSize() {
	if s.size.isKnown {
		s.bytes.Store(s.size.bytes())
	} else {
		s.bytes.Store(unknownBytes)
	}
}

// SizeBytes returns the logical bytes of the shard's versions, before compression. It includes replaced versions until they are garbage.
// It can be off by an eighth, and by more while NeedsRecount is true. Until a store of an earlier release is counted, it is SizeOf.
func (s *Store) SizeBytes() int64 {
	if bytes := s.bytes.Load(); bytes != unknownBytes {
		return bytes
	}
	return s.SizeOf("", "")
}

// BytesIn returns an upper bound of the part of SizeBytes in [start, end). An empty end means no upper bound. It includes all writes since
// the last Recount. Apart from these it is exact between two RowKeys.
func (s *Store) BytesIn(start, end string) int64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if !s.size.isKnown {
		return s.SizeOf(start, end)
	}
	return sumOf(overlappingCells(s.size.cells, start, end)) + s.size.unplaced()
}

// RowKeys returns some ascending keys of rows, which divide the shard into parts of similar size. The first is that of the first row. No
// key lies between a row and its attachments, and long ones are truncated. Only after a Recount are they all keys of existing rows.
func (s *Store) RowKeys() (keys []string) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, c := range s.size.cells {
		keys = append(keys, c.start)
	}
	return keys
}

// IsSizeReplicated reports whether the store has applied AppendReplicateSize.
func (s *Store) IsSizeReplicated() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.size.isReplicated
}

// AppendReplicateSize appends an operation that makes the size replicated state, unless it is already. end is that of the shard's span. A
// shard that has had no lease and no closed timestamp is empty, and any other needs a Recount then.
func AppendReplicateSize(b []byte, end string) []byte {
	return codec.AppendText(append(b, opReplicateSize), end)
}

func (a *applier) replicateSize(end string) {
	if !a.s.size.isReplicated {
		isEmpty := a.state.Lease == 0 && a.state.Closed == 0
		a.setSize(logicalSize{end: end, isKnown: isEmpty, isReplicated: true})
	}
}

// setSize replaces the size, and stages its row if it is replicated.
func (a *applier) setSize(size logicalSize) {
	a.beginCheckpoint() // the row must match the position
	a.s.size = size
	if size.isReplicated {
		a.stageOwnRow(rowSize, size.append(nil))
		a.s.stageRemoved(a.batch, 0) // without that row a restart costs a recount
	}
}
