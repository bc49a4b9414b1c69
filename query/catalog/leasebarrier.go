package catalog

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"sort"

	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A LeaseBarrier prevents new leases of the schema while it is changed. A transaction that reads the catalog when
// there is no barrier gets a lease: the node may use that schema for some time without reading the catalog
// again.
type LeaseBarrier struct {
	key string
	// At is the timestamp of the transaction that wrote it.
	At hlc.Timestamp
}

// LongLeasesKey has a value from the timestamp on at which the leases of all databases may be long. It is among the advisory keys, which a
// restore neither removes nor copies.
const LongLeasesKey = Home + advisoryKeys + "long-leases"

// Close writes a LeaseBarrier to the catalog of the first database: see Root.Close.
func Close(tx *txn.Tx, at hlc.Timestamp) (LeaseBarrier, error) { return First.Close(tx, at) }

// Close writes a LeaseBarrier to the catalog. at is the timestamp of the transaction that began it. It must remain
// until all leases of the old schema have ended, and is removed by the transaction that changes the schema.
func (r *Root) Close(tx *txn.Tx, at hlc.Timestamp) (LeaseBarrier, error) {
	// Keys in the order of time leave their tombstones in one run, which the scan of each lease renewal skips.
	c := LeaseBarrier{fmt.Sprintf("%s%016x%016x", r.barriersPrefix(), uint64(at), rand.Uint64()), at}
	return c, tx.Put(c.key, binary.BigEndian.AppendUint64(nil, uint64(c.At)))
}

// Lock locks the barrier, so that a transaction that began before it was written can Remove it.
func (c *LeaseBarrier) Lock(ctx context.Context, tx *txn.Tx) error {
	_, err := tx.Lock(ctx, []string{c.key}, txn.LockOptions{})
	return err
}

// Remove removes the barrier. It returns false if another session has removed it because it seemed abandoned.
func (c *LeaseBarrier) Remove(ctx context.Context, tx *txn.Tx) (bool, error) {
	_, there, err := tx.Get(ctx, c.key)
	if err == nil {
		err = tx.Hold(c.key)
	}
	if err != nil || !there {
		return false, err
	}
	return true, tx.Delete(c.key)
}

// LeaseBarriers is Root.LeaseBarriers for the first database.
func LeaseBarriers(ctx context.Context, tx *txn.Tx) ([]LeaseBarrier, error) {
	return First.LeaseBarriers(ctx, tx)
}

// LeaseBarriers returns the barriers that a transaction sees.
func (r *Root) LeaseBarriers(ctx context.Context, tx *txn.Tx) ([]LeaseBarrier, error) {
	list, _, err := r.BarriersAndGates(ctx, tx)
	return list, err
}

// GateKeys begins the names of the gates of table locks: see Root.Key. They follow the barriers, so that one scan reads both.
const GateKeys = "closing0/"

// BarriersAndGates is LeaseBarriers that also returns the rows below GateKeys.
func (r *Root) BarriersAndGates(ctx context.Context, tx *txn.Tx) (_ []LeaseBarrier, gates []txn.Row, _ error) {
	rows, err := tx.Scan(ctx, r.barriersPrefix(), r.prefix+GateKeys+"\xff", 0)
	if err != nil {
		return nil, nil, err
	}
	n := sort.Search(len(rows), func(i int) bool { return rows[i].Key >= r.prefix+GateKeys })
	rows, gates = rows[:n], rows[n:]
	list := make([]LeaseBarrier, len(rows))
	for i, r := range rows {
		if len(r.Value) != 8 {
			return nil, nil, fmt.Errorf("catalog: lease barrier at %q: %x, expected 8 bytes", r.Key, r.Value)
		}
		list[i] = LeaseBarrier{r.Key, hlc.Timestamp(binary.BigEndian.Uint64(r.Value))}
	}
	return list, gates, nil
}
