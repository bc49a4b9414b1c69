package catalog

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/txn"
)

// A node that has one epoch of the statistics reads only those that have changed since. The log of changes is a ring, which needs no
// trimming:
//
//	census/SLOT   the epoch (8 bytes), and the IDs of the tables that it has changed (4 each)
//
// The log only saves work. If a slot has another epoch, as after a restore or an ANALYZE by 0.4.0, the node forgets what it has read.

// statisticsLogSlots is the number of epochs in the log.
const statisticsLogSlots = 256

func (r *Root) statisticsLogKey(epoch uint64) string {
	return fmt.Sprintf("%s/%02x", r.statisticsVersionKey(), epoch%statisticsLogSlots)
}

// logStatistics increments the epoch for a change of the statistics of some tables.
func (r *Root) logStatistics(ctx context.Context, tx *txn.Tx, ids ...uint32) error {
	epoch, err := r.readStatisticsEpoch(ctx, tx)
	if err != nil {
		return err
	}
	entry := binary.BigEndian.AppendUint64(nil, epoch+1)
	slices.Sort(ids)
	for _, id := range ids {
		entry = binary.BigEndian.AppendUint32(entry, id)
	}
	if err := tx.Put(r.statisticsVersionKey(), entry[:8:8]); err != nil {
		return err
	}
	return tx.Put(r.statisticsLogKey(epoch+1), entry)
}

// changedStatistics returns the IDs of the tables whose statistics have changed between known and an epoch. ok is false if the log does not tell.
func (r *Root) changedStatistics(ctx context.Context, tx *txn.Tx, known *AllStatistics, epoch uint64) (changed []uint32, ok bool, err error) {
	if known == nil || epoch-known.Epoch > statisticsLogSlots {
		return nil, false, nil
	}
	var slots []string
	for e := known.Epoch + 1; e <= epoch; e++ {
		slots = append(slots, r.statisticsLogKey(e))
	}
	entries, err := getRows(ctx, tx, slots)
	if err != nil {
		return nil, false, err
	}
	for i, e := range entries {
		if len(e.Value) < 8 || binary.BigEndian.Uint64(e.Value) != known.Epoch+1+uint64(i) {
			return nil, false, nil
		}
		for ids := e.Value[8:]; len(ids) >= 4; ids = ids[4:] {
			changed = append(changed, binary.BigEndian.Uint32(ids))
		}
	}
	return changed, true, nil
}

// getRows returns a row for each key, without a value if it is absent.
func getRows(ctx context.Context, tx *txn.Tx, keys []string) ([]txn.Row, error) {
	rows := make([]txn.Row, len(keys))
	err := tx.Prefetch(ctx, keys)
	for i := 0; err == nil && i < len(keys); i++ {
		rows[i].Key = keys[i]
		rows[i].Value, _, err = tx.Get(ctx, keys[i])
	}
	return rows, err
}
