package txn

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A Row is a key with the value that a transaction reads.
// Beside Key and Value it has TS, the timestamp of the version, or 0 if only the transaction's buffered write provides the row.
type Row = protocol.Row

// Scan returns the rows with keys in [start, end) in order of keys, at most limit of them. A limit of 0 means no limit; an
// empty end means no upper bound. It sees the transaction's own writes, and adds the scanned span to the read set.
func (t *Tx) Scan(ctx context.Context, start, end string, limit int) ([]Row, error) {
	rows, _, err := t.scanUpTo(ctx, start, end, limit, math.MaxInt, false)
	return rows, err
}

// ScanPage is Scan for a caller that reads a span in pages: it also stops after a few megabytes. next is the start of the next
// page, and empty if the span has no more rows. A page before the last one may have no rows.
func (t *Tx) ScanPage(ctx context.Context, start, end string, limit int) (rows []Row, next string, err error) {
	return t.scanUpTo(ctx, start, end, limit, protocol.MaxScanBytes/2, false)
}

// ScanWithAttachments is ScanPage that also returns attachments, which other scans skip: see mvcc.IsAttachment.
func (t *Tx) ScanWithAttachments(ctx context.Context, start, end string, limit int) (rows []Row, next string, err error) {
	return t.scanUpTo(ctx, start, end, limit, protocol.MaxScanBytes/2, true)
}

// scanUpTo implements Scan and ScanPage. It sends no further request once it has maxBytes of values.
func (t *Tx) scanUpTo(ctx context.Context, start, end string, limit, maxBytes int, withAttachments bool) (rows []Row, next string, err error) {
	if err := t.checkOpen("scan"); err != nil {
		return nil, "", err
	}
	if limit < 0 {
		return nil, "", fmt.Errorf("txn: scan [%q, %q): limit %d, expected 0 or more", start, end, limit)
	}
	if end != "" && end < start {
		return nil, "", fmt.Errorf("txn: scan [%q, %q): expected the lower one first", start, end)
	}
	t.limitReadSet()
	for {
		rows, at, err := t.scan(ctx, meta.Span{Start: start, End: end}, limit, maxBytes, withAttachments)
		switch {
		case err != nil:
			return nil, "", t.abortIfRefused(ctx, err)
		case at.restart:
		case limit > 0 && len(rows) >= limit:
			return rows[:limit], rows[limit-1].Key + "\x00", nil
		default:
			return rows, at.key, nil
		}
	}
}

// scan makes one attempt of Scan, and adds the span to the read set. It can return more than limit rows. stop has a key
// if the scan has reached maxBytes before its limit and its end.
func (t *Tx) scan(ctx context.Context, span meta.Span, limit, maxBytes int, withAttachments bool) (rows []Row, stop scanPosition, err error) {
	own := t.buffer.appendWritesIn(nil, &span, limit, withAttachments)
	want := limit
	if limit > 0 {
		want += len(own) // the transaction may delete that many of the rows
	}
	at := span.Start
	for at != span.End || span.End == "" {
		parts := t.c.n.Parts(meta.Span{Start: at, End: span.End})
		if len(parts) == 0 {
			break
		}
		got, next, err := t.scanShard(ctx, parts[0].Span, want-len(rows)*min(want, 1), withAttachments)
		if errors.Is(err, cluster.ErrSplit) {
			continue
		}
		if err != nil {
			return nil, stop, err
		}
		if next.restart {
			return nil, next, nil
		}
		if len(rows) == 0 {
			rows = got
		} else {
			rows = append(rows, got...)
		}
		if at = next.key; want > 0 && len(rows) >= want || next.end {
			break
		}
		for i := range got {
			maxBytes -= len(got[i].Value) + mvcc.AttachedBytes(got[i].Value)
		}
		if maxBytes <= 0 && at != span.End {
			stop.key = at
			own = slices.DeleteFunc(own, func(w *mvcc.Write) bool { return w.Key >= at })
			break
		}
	}
	read := span
	if limit > 0 && len(rows) >= want || stop.key != "" {
		read.End = at
	}
	if read.Start != read.End || read.End == "" {
		t.reads.spans = append(t.reads.spans, read)
	}
	rows = mergeWrites(rows, own)
	return rows, stop, t.applyAdditions(rows)
}

// A scanPosition is where a scan continues.
type scanPosition struct {
	key     string
	end     bool // the scan is complete
	restart bool // the read timestamp has moved
}

// scanShard reads the first rows of a span in one shard, as many as fit into one response, and returns where to
// continue. If it meets a version in the uncertainty interval, it advances the read timestamp instead.
func (t *Tx) scanShard(ctx context.Context, span meta.Span, limit int, withAttachments bool) ([]Row, scanPosition, error) {
	service := protocol.ServiceScan
	if t.readsFollowers {
		rows, next, ask, err := t.scanLocal(ctx, span, max(0, limit), withAttachments)
		if err != nil || ask == "" {
			return rows, positionAfter(span, next), err
		}
		service = ask
	}
	if err := t.observeKeys(ctx, span.Start); err != nil {
		return nil, scanPosition{}, err
	}
	g := protocol.ScanRequest{ReadView: t.readView(), Span: span, Limit: max(0, limit), WithAttachments: withAttachments}
	b, err := t.c.callRead(ctx, service, span, g.Encode())
	if err != nil {
		return nil, scanPosition{}, err
	}
	reply, rows, err := protocol.ParseScanReply(b)
	if err != nil {
		return nil, scanPosition{}, err
	}
	if invariant.Enabled {
		invariant.Always(reply.Next == "" || (reply.Next > span.Start && span.Contains(reply.Next)), "a scan of %v continues at %q", span, reply.Next)
	}
	if reply.Above > t.at { // that version may have been committed before the transaction began, so these rows may be stale
		return nil, scanPosition{restart: true}, t.advanceReadTimestamp(ctx, reply.Above)
	}
	return rows, positionAfter(span, reply.Next), nil
}

// positionAfter returns the position at next, or after the span if next is empty.
func positionAfter(span meta.Span, next string) scanPosition {
	if next == "" {
		next = span.End
	}
	return scanPosition{key: next, end: next == ""}
}

// mergeWrites applies the transaction's own writes to the rows that it has read. Where it adds to a
// counter, Value remains what was read, or nil.
func mergeWrites(rows []Row, own []*mvcc.Write) []Row {
	if len(own) == 0 {
		return rows
	}
	all := make([]Row, 0, len(rows)+len(own))
	for len(rows) > 0 || len(own) > 0 {
		switch {
		case len(own) == 0 || len(rows) > 0 && rows[0].Key < own[0].Key:
			all, rows = append(all, rows[0]), rows[1:]
			continue
		case len(rows) > 0 && rows[0].Key == own[0].Key:
			if own[0].Kind == mvcc.Add {
				all = append(all, rows[0])
			}
			rows = rows[1:]
		case own[0].Kind == mvcc.Add:
			all = append(all, Row{Key: own[0].Key})
		}
		if own[0].Kind == mvcc.Put {
			all = append(all, Row{Key: own[0].Key, Value: slices.Clone(own[0].Value)})
		}
		own = own[1:]
	}
	return all
}

// applyAdditions adds the transaction's own additions to the counters that it has read.
func (t *Tx) applyAdditions(rows []Row) error {
	for i := range rows {
		w := t.buffer.visibleWrite(rows[i].Key)
		if w == nil || w.Kind != mvcc.Add {
			continue
		}
		n, ok := mvcc.Counter(&mvcc.Version{TS: 1, Deleted: rows[i].Value == nil, Value: rows[i].Value})
		if !ok {
			return &Refusal{Reason: NoCounter, Key: rows[i].Key}
		}
		rows[i].Value = mvcc.AppendCounter(nil, n+w.Delta)
	}
	return nil
}
