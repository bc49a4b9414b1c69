package txn

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/server"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// readLocal calls fn to read a span from this node's own replica, if that has closed the
// transaction's read timestamp, and counts the follower read. See server.Participant.ReadLocal.
func (t *Tx) readLocal(span meta.Span, fn func(*cluster.Replica, *mvcc.Store) error) (server.LocalRead, error) {
	f, err := t.c.p.ReadLocal(&protocol.ReadView{Txn: t.id.Key, At: t.at}, t.barrierOf(span.Start), span, fn)
	if f == server.ReadLocally && err == nil {
		t.followerReads++
	}
	return f, err
}

// getLocal reads a key from this node's own replica. If it cannot, ask is the leaseholder's service
// to use instead.
func (t *Tx) getLocal(ctx context.Context, key string) (value []byte, there bool, ask string, err error) {
	f, err := t.readLocal(protocol.Point(key), func(r *cluster.Replica, store *mvcc.Store) (err error) {
		value, there, err = server.GetFromReplica(ctx, r, store, key, t.at)
		return err
	})
	switch f {
	case server.NotClosed:
		return nil, false, protocol.ServiceGetClosing, err
	case server.NotLocal:
		return nil, false, protocol.ServiceGet, err
	}
	if invariant.Enabled && err == nil {
		t.auditRead("this node's replica", key, value, there)
	}
	return value, there, "", err
}

// scanLocal reads a span like getLocal. next is the key to continue at if there are more rows than
// limit; a limit of 0 means no limit.
func (t *Tx) scanLocal(ctx context.Context, span meta.Span, limit int, withAttachments bool) (rows []Row, next, ask string, err error) {
	f, err := t.readLocal(span, func(_ *cluster.Replica, store *mvcc.Store) error {
		r, err := store.ReaderFor(ctx)
		if err != nil {
			return err
		}
		r.IncludeAttachments(withAttachments)
		_, err = r.Scan(span.Start, span.End, t.at, 0, func(key string, v *mvcc.Version) bool {
			if limit > 0 && len(rows) == limit {
				next = key
				return false
			}
			rows = append(rows, Row{Key: key, Value: append([]byte{}, v.Value...), TS: v.TS})
			return true
		})
		return errors.Join(err, r.Close())
	})
	switch f {
	case server.NotClosed:
		return nil, "", protocol.ServiceScanClosing, err
	case server.NotLocal:
		return nil, "", protocol.ServiceScan, err
	}
	return rows, next, "", err
}
