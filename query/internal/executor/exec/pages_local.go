package exec

import (
	"context"
	"slices"
	"sync"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// If all rows of a range pass its conditions, a page is just their first ones. A leaseholder on this node returns these by a call. That
// saves the request, and the filter, sort, encoding and decoding of the fragment.

// maxLocalPageRows bounds such a page, which is decoded into one batch.
const maxLocalPageRows = batch.Size

// An edgeSource is a Source that reads the ends of a range on this node.
type edgeSource interface {
	// EdgeRows calls visit for the first or the last n rows in [start, end), in ascending order. They count only if it returns true.
	EdgeRows(ctx context.Context, start, end string, n int, last bool, visit func(key string, data []byte)) (bool, error)
}

// localPageDecoder returns the decoder for the pages that are read without their fragment, nil if that is needed.
func localPageDecoder(p *plan.Pages, page *gatherOp) *catalog.Decoder {
	a := page.access
	if a == nil || len(a.Ranges) > 1 || !a.Exact || a.Fixed > a.Single || a.index != nil || a.search != nil {
		return nil
	}
	columns := make([]int, len(page.layout.ids))
	for i, id := range page.layout.ids {
		columns[i] = slices.Index(p.Scan.Columns, id)
	}
	return p.Scan.Table.Decoder(columns)
}

// A pageBuffer collects the stored rows of a page.
type pageBuffer struct {
	bytes   []byte // each key and its row
	ends    []int
	addFunc func(key string, data []byte) // the method value add, kept to allocate it once
}

var idlePageBuffers = sync.Pool{New: func() any {
	p := new(pageBuffer)
	p.addFunc = p.add
	return p
}}

func (p *pageBuffer) add(key string, data []byte) {
	p.bytes = append(p.bytes, key...)
	p.ends = append(p.ends, len(p.bytes))
	p.bytes = append(p.bytes, data...)
	p.ends = append(p.ends, len(p.bytes))
}

// A localPage is a page that was read on this node.
type localPage struct {
	rows     batch.Batch
	taken    bool
	nextFunc cursor // the method value next, kept to allocate it once
}

func (p *localPage) next() (*batch.Batch, error) {
	if p.taken {
		return nil, nil
	}
	p.taken = true
	return &p.rows, nil
}

// decode decodes the rows. It returns false if one has a large value or is malformed, which the fragment handles.
func (p *localPage) decode(d *catalog.Decoder, stored *pageBuffer, reversed bool) bool {
	text, from := string(stored.bytes), 0
	p.rows.Rows, p.taken = len(stored.ends)/2, false
	d.Begin(p.rows.Columns, p.rows.Rows)
	for i := range p.rows.Rows {
		key, end, at := stored.ends[2*i], stored.ends[2*i+1], i
		if reversed {
			at = p.rows.Rows - 1 - i
		}
		if d.Decode(text[from:key], text[key:end], p.rows.Columns, at) != nil {
			return false
		}
		from = end
	}
	return true
}

// readLocally gives a bucket its next page of up to size rows without a request, and reports whether it has.
func (s *pagedScan) readLocally(b *pagedBucket, size int) (ok bool, err error) {
	source, ok := s.input.Source.(edgeSource)
	if !ok || s.op.decoder == nil || s.input.Report != nil || s.needsFragment || len(b.spans) > 1 || !shortcut.LocalPage.On() {
		return false, nil
	}
	for len(s.localPages) <= b.index {
		p := &localPage{rows: batch.Batch{Columns: newVectors(&s.layout)}}
		p.nextFunc = p.next
		s.localPages = append(s.localPages, p)
	}
	p, stored := s.localPages[b.index], idlePageBuffers.Get().(*pageBuffer) //nolint:forcetypeassert // the pool has no others
	defer idlePageBuffers.Put(stored)
	stored.bytes, stored.ends, size = stored.bytes[:0], stored.ends[:0], min(size, shortcut.LocalPage.Limit(maxLocalPageRows))
	ok, err = source.EdgeRows(s.r.ctx, b.asked.start, b.asked.end, size, s.isBackward(), stored.addFunc)
	if s.needsFragment = !ok || !p.decode(s.op.decoder, stored, s.isBackward()); s.needsFragment {
		return false, err
	}
	b.page, b.size, b.left, b.bytes = p.nextFunc, size, size, 0
	// Asking several shards at once saves round trips, of which this page had none.
	b.passed = 0
	if s.input.stream != nil { // a cursor converts whole batches, and may want only a few rows
		b.page = inSmallBatches(b.page, firstMergeRows)
	}
	return true, err
}
