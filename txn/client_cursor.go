package txn

import (
	"context"
	"sync"
	"unsafe"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/server"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// A localCursor reads for a transaction from the row cache of this node. Later transactions use it again.
type localCursor struct {
	server.Cursor
	// spare is the unused end of the allocation that the latest keys and values share.
	spare []byte
}

// cursorChunkBytes is the size of such an allocation. Longer values have their own.
const cursorChunkBytes = 4 << 10

var idleCursors = sync.Pool{New: func() any { return new(localCursor) }}

// hasCursorFor reports whether t.cursor can read a key.
func (t *Tx) hasCursorFor(key string) bool { return t.cursor != nil && t.cursor.IsOpenFor(key, t.at) }

// openCursor makes t.cursor that of the shard with a key, and reports whether its leaseholder is on this node.
func (t *Tx) openCursor(ctx context.Context, key string) bool {
	if t.readsFollowers || len(t.buffer.streamed) > 0 { // the general path notices if recovery has aborted these
		return false
	}
	if t.hasCursorFor(key) {
		return true
	}
	s := t.leaseholderOf(key)
	if s == nil {
		return false
	}
	if t.cursor == nil {
		t.cursor = idleCursors.Get().(*localCursor) //nolint:forcetypeassert // the pool has no others
	}
	t.cursor.Cursor = s.OpenCursor(ctx, t.clientNode(), &protocol.ReadView{Txn: t.id.Key, At: t.at, Horizon: t.horizon})
	return t.hasCursorFor(key)
}

func (t *Tx) closeCursor() {
	if c := t.cursor; c != nil {
		t.cursor, c.Cursor = nil, server.Cursor{}
		idleCursors.Put(c)
	}
}

// get reads a key, unless the cursor gives up.
func (c *localCursor) get(key string) (protocol.KeyRead, bool) {
	if cap(c.spare) < cursorChunkBytes/16 {
		c.spare = make([]byte, 0, cursorChunkBytes)
	}
	read, ok := c.Get(key, c.spare)
	if n := len(read.Value); read.Found {
		// What is left after the value is either the rest of spare, or that of the value's own allocation.
		read.Value, c.spare = read.Value[:n:n], read.Value[n:n]
	}
	return read, ok
}

// keep returns a copy of b.
func (c *localCursor) keep(b []byte) []byte {
	if c.spare == nil || cap(c.spare) < len(b) {
		c.spare = make([]byte, 0, max(len(b), cursorChunkBytes))
	}
	kept := append(c.spare, b...)
	c.spare = kept[len(b):len(b)]
	return kept[:len(b):len(b)]
}

// appendRows appends copies of the rows of server.Cursor.Scan.
func (c *localCursor) appendRows(ctx context.Context, rows []Row, span meta.Span, n int, last bool) (_ []Row, read meta.Span, ok bool) {
	read, ok = c.Scan(ctx, span, n, last, func(key string, value []byte, ts hlc.Timestamp) {
		own := c.keep(unsafe.Slice(unsafe.StringData(key), len(key)))
		rows = append(rows, Row{Key: unsafe.String(unsafe.SliceData(own), len(own)), Value: c.keep(value), TS: ts})
	})
	return rows, read, ok
}

// scan returns the rows of sorted spans, unless the cursor gives up. It ends after limit+1 rows.
func (c *localCursor) scan(ctx context.Context, spans []meta.Span, limit int) (rows []Row, ok bool) {
	bytesLeft := shortcut.Cursor.LimitBytes(server.MaxLocalScanBytes)
	for i := 0; i < len(spans) && len(rows) <= limit; i++ {
		had := len(rows)
		rows, _, ok = c.appendRows(ctx, rows, spans[i], min(limit-had, bytesLeft)+1, false)
		for _, row := range rows[had:] {
			bytesLeft -= len(row.Key) + len(row.Value)
		}
		if !ok || bytesLeft < 0 {
			return nil, false
		}
	}
	return rows, true
}
