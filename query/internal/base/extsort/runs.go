package extsort

import (
	"bytes"
	"container/heap"
	"context"
	"encoding/binary"

	"github.com/phantomdb/phantomdb/query/internal/base/spill"
)

// A run is a sorted sequence of pairs in the file, in chunks. A pair is stored as the lengths of key and value, and their bytes.

// chunkBytes is the size at which a chunk ends. A merge keeps one chunk of each run in memory: 1/2,000 of the input with runs of
// 64 MiB.
const chunkBytes = 32 << 10

// spillRun sorts the pairs in memory and writes them as a run. It does not remove them.
func (p *partition) spillRun(ctx context.Context, to *spill.File) error {
	if len(p.pairs) == 0 {
		return nil
	}
	if err := p.sort(ctx); err != nil {
		return err
	}
	p.inOrder = false
	var run []spill.Block
	var chunk []byte
	for i, x := range p.pairs {
		chunk = binary.AppendUvarint(binary.AppendUvarint(chunk, uint64(x.keyBytes)), uint64(x.valueBytes))
		if chunk = append(append(chunk, p.key(x)...), p.value(x)...); len(chunk) < chunkBytes && i+1 < len(p.pairs) {
			continue
		}
		at, err := to.Write(chunk)
		if err != nil {
			return err
		}
		run, chunk = append(run, at), chunk[:0]
	}
	p.runs = append(p.runs, run)
	return nil
}

// merge calls visit for the pairs in memory and in runs, in order. If there are runs, it first writes the pairs in memory as
// another run. Key and value are valid during the call.
func (p *partition) merge(ctx context.Context, file *spill.File, visit func(key, value []byte) error) error {
	if len(p.runs) > 0 {
		if err := p.spillRun(ctx, file); err != nil {
			return err
		}
		return mergeRuns(file, p.runs, visit)
	}
	if !p.inOrder {
		if err := p.sort(ctx); err != nil {
			return err
		}
	}
	for _, x := range p.pairs {
		if err := visit(p.key(x), p.value(x)); err != nil {
			return err
		}
	}
	return nil
}

// mergeRuns calls visit for the pairs of all runs in key order, by a k-way merge with a heap.
func mergeRuns(file *spill.File, runs [][]spill.Block, visit func(key, value []byte) error) error {
	var readers runHeap
	for _, run := range runs {
		r := &runReader{chunks: run}
		if _, err := r.next(file); err != nil { // no run is empty
			return err
		}
		readers = append(readers, r)
	}
	heap.Init(&readers)
	for len(readers) > 0 {
		r := readers[0]
		if err := visit(r.key, r.value); err != nil {
			return err
		}
		switch more, err := r.next(file); {
		case err != nil:
			return err
		case more:
			heap.Fix(&readers, 0)
		default:
			heap.Pop(&readers)
		}
	}
	return nil
}

// A runReader is a position in a run.
type runReader struct {
	chunks      []spill.Block // not read yet
	chunk, rest []byte
	key, value  []byte
}

// next moves to the next pair, and returns false at the end. The checksum of a chunk protects its lengths.
func (r *runReader) next(file *spill.File) (more bool, err error) {
	if len(r.rest) == 0 {
		if len(r.chunks) == 0 {
			return false, nil
		}
		if r.chunk, err = file.Read(r.chunks[0], r.chunk); err != nil {
			return false, err
		}
		r.rest, r.chunks = r.chunk, r.chunks[1:]
	}
	keyBytes, n := binary.Uvarint(r.rest)
	valueBytes, m := binary.Uvarint(r.rest[n:])
	b := r.rest[n+m:]
	r.key, r.value, r.rest = b[:keyBytes], b[keyBytes:][:valueBytes], b[keyBytes+valueBytes:]
	return true, nil
}

// A runHeap is a heap.Interface with the reader at the lowest key first.
type runHeap []*runReader

func (h *runHeap) Len() int           { return len(*h) }
func (h *runHeap) Less(i, j int) bool { return bytes.Compare((*h)[i].key, (*h)[j].key) < 0 }
func (h *runHeap) Swap(i, j int)      { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }
func (h *runHeap) Push(x any)         { *h = append(*h, x.(*runReader)) } //nolint:forcetypeassert // there are no others

func (h *runHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
