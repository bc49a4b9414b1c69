package txn

import (
	"context"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A read of a key on another node costs a round trip. So a transaction remembers the rows that came with other requests: those of
// Prefetch, and of Lock with Values. A row joins the read set only when Get returns it, so the commit does not depend on the others.

// serviceGetMany returns the values of many keys of a shard.
const serviceGetMany = "txn.get.many"

// maxKnownRows and maxKnownBytes bound the rows of a reply, and those that a transaction remembers.
const maxKnownRows, maxKnownBytes = 1 << 10, 1 << 20

// A knownRow is the latest version of a key up to a read timestamp, or for as long as a lock is held.
type knownRow struct {
	value []byte
	found bool
	ts    hlc.Timestamp // of the version
	// at is the read timestamp of a row without a lock. Nothing validates the row when that moves.
	at hlc.Timestamp
	// grant is the hold under which it was read, or 0. If that is lost, the commit fails.
	grant lock.Grant
}

// knownRows are those of a transaction.
type knownRows struct {
	byKey map[string]knownRow
	bytes int
}

// remember adds a row if there is room: see makeRoom.
func (t *Tx) remember(key string, row knownRow) {
	h := t.keepHistory()
	if h.known == nil {
		h.known = &knownRows{byKey: map[string]knownRow{}}
	}
	if k := h.known; k.bytes <= shortcut.KnownRows.LimitBytes(maxKnownBytes) {
		k.byKey[key] = row
		k.bytes += len(key) + len(row.value)
	}
}

// knownRow returns what a read of a key with a lock, or without one, would return from its shard.
func (t *Tx) knownRow(key string, l readLock) (row knownRow, ok bool) {
	if t.history == nil || t.history.known == nil || len(t.buffer.streamed) > 0 { // the shard may have a write of this transaction
		return row, false
	}
	if row, ok = t.history.known.byKey[key]; !ok || row.ts > t.at || !shortcut.KnownRows.On() {
		return row, false
	}
	if row.grant == 0 {
		return row, row.at == t.at && (l.mode == 0 || l.existing && !row.found)
	}
	g := t.locks.guards[key]
	return row, g.grant == row.grant && g.mode.Join(l.mode) == g.mode
}

// isKnownLocked reports whether Lock has locked a key in at least a mode, and its row is that of the snapshot.
func (t *Tx) isKnownLocked(key string, mode lock.Mode) bool {
	_, ok := t.knownRow(key, readLock{mode: mode})
	return ok
}

// readsBatches reports whether all nodes know the requests of meta.FormatRowBatches.
func (t *Tx) readsBatches() bool { return t.Format() >= meta.FormatRowBatches && !t.readsFollowers }

// isRemote reports whether a read of a key needs a message.
func (t *Tx) isRemote(key string) bool {
	return !t.leaseholder.serves(key) && t.c.p.leaseholderOf(key) == nil
}

// Prefetch reads those of up to about a thousand keys that are on other nodes, in one round trip, so that Get then needs none. It changes
// no result, and adds nothing to the read set. Before format 4 it does nothing.
func (t *Tx) Prefetch(ctx context.Context, keys []string) error {
	if err := t.checkOpen("prefetch"); err != nil || !t.readsBatches() || len(t.buffer.streamed) > 0 {
		return err
	}
	var todo []meta.Span
	for _, key := range keys[:min(len(keys), shortcut.KnownRows.Limit(maxKnownRows))] {
		if _, known := t.knownRow(key, readLock{}); !known && t.isRemote(key) && t.buffer.visibleWrite(key) == nil && checkKey(key) == nil {
			todo = append(todo, point(key))
		}
	}
	if len(todo) < 2 || !shortcut.KnownRows.On() {
		return nil
	}
	parts := t.groupByShard(todo)
	if err := t.observeParts(ctx, parts); err != nil {
		return err
	}
	rows, errs := make([][]*knownRow, len(parts)), make([]error, len(parts))
	t.c.p.parallel.forEach(len(parts), func(i int) { rows[i], errs[i] = t.getMany(ctx, parts[i]) })
	t.makeRoom(len(todo))
	for i, p := range parts {
		if errs[i] != nil && !errors.Is(errs[i], cluster.ErrSplit) { // after a split, Get finds the keys
			return t.abortIfRefused(ctx, errs[i])
		}
		for j, row := range rows[i] {
			if row != nil {
				t.remember(p.spans[j].Start, *row)
			}
		}
	}
	return nil
}

// makeRoom forgets all rows if n more would be too many. They have most likely been used.
func (t *Tx) makeRoom(n int) {
	rows, bytes := shortcut.KnownRows.Limit(maxKnownRows), shortcut.KnownRows.LimitBytes(maxKnownBytes)
	if h := t.history; h != nil && h.known != nil && (len(h.known.byKey)+n > rows || h.known.bytes > bytes/2) {
		h.known = nil
	}
}

// getMany reads the keys of a shard. A row is nil if the reply has left it out.
func (t *Tx) getMany(ctx context.Context, p *shardSpans) ([]*knownRow, error) {
	q := existRequest{readView: readView{txn: t.id.Key, at: t.at, horizon: t.horizon}}
	for _, span := range p.spans {
		q.keys = append(q.keys, span.Start)
	}
	b, err := t.c.callRead(ctx, serviceGetMany, p.span, q.encode())
	if err != nil {
		return nil, err
	}
	return parseGetManyReply(b, &q)
}

// serveGetMany replies with the row of each key. It leaves out those that would move the read timestamp.
func (p *participant) serveGetMany(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	a, err := parseExist(q.Body)
	if err != nil {
		return nil, err
	}
	if err := s.prepareSnapshotRead(&a.readView); err != nil {
		return encodeRefusal(nil, err)
	}
	reply := newGetManyReply()
	for _, key := range a.keys {
		if !q.Span.Contains(key) {
			return nil, errors.New("txn: the key is in another shard")
		}
		read, err := s.get(ctx, &getRequest{a.readView, key})
		if err != nil {
			return encodeRefusal(nil, err)
		}
		reply = reply.append(&a, &read)
	}
	return reply, nil
}

// appendKnownRow appends a row to a reply, or a mark that it is left out: on request, or if the reply is full.
func appendKnownRow(b []byte, read *keyRead, isWanted bool) []byte {
	isWanted = isWanted && len(b)+len(read.value) <= shortcut.KnownRows.LimitBytes(maxKnownBytes)
	if b = codec.AppendBool(b, isWanted); isWanted {
		b = appendVersion(b, &mvcc.Version{TS: read.ts, Deleted: !read.found, Value: read.value})
	}
	return b
}

// knownRow decodes what appendKnownRow has written. The value aliases the message.
func (r *reader) knownRow() *knownRow {
	if !r.Bool() {
		return nil
	}
	row := new(knownRow)
	if row.value, row.ts, row.found = r.version(); row.found && row.value == nil {
		row.value = []byte{}
	}
	return row
}

// getKnown is get for a key whose row the transaction may remember.
func (t *Tx) getKnown(key string, l readLock) (value []byte, found, ok bool) {
	row, ok := t.knownRow(key, l)
	if !shortcut.KnownRows.Count(ok) {
		return nil, false, false
	}
	if invariant.Enabled && row.grant == 0 { // a lock may be lost, which only the commit notices
		t.auditRead("a known row", key, row.value, row.found)
	}
	t.notePoint(key)
	return slices.Clone(row.value), row.found, true
}
