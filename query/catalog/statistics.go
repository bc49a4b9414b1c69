package catalog

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/txn"
)

// An AllStatistics has the statistics of all analyzed tables by table ID. It is immutable.
type AllStatistics struct {
	// Epoch grows with each change of any table's statistics.
	Epoch  uint64
	Tables map[uint32]*Statistics
	// Alone says that the cluster has one node, which affects plans. It is not stored.
	Alone bool
	// Divided has the groups with a bucket that is in several shards, each with the sorted IDs of the tables in which a shard begins. It
	// affects plans but not their results, and is not stored.
	Divided map[uint32][]uint32
}

// LoadStatistics is Root.LoadStatistics for the first database.
func LoadStatistics(ctx context.Context, tx *txn.Tx, known *AllStatistics) (*AllStatistics, error) {
	return First.LoadStatistics(ctx, tx, known)
}

// LoadStatistics returns the statistics that a transaction sees. known is an earlier result or nil. It is
// returned unless they are newer. Otherwise the result shares the Statistics of unchanged tables with it.
func (r *Root) LoadStatistics(ctx context.Context, tx *txn.Tx, known *AllStatistics) (*AllStatistics, error) {
	epoch, err := r.readStatisticsEpoch(ctx, tx)
	if err != nil {
		return nil, err
	}
	if known != nil && known.Epoch >= epoch { // a follower can be behind
		return known, nil
	}
	rows, isLogged, err := r.changedStatistics(ctx, tx, known, epoch)
	if err != nil {
		return nil, err
	}
	next := &AllStatistics{Epoch: epoch, Tables: map[uint32]*Statistics{}}
	if isLogged {
		next.Tables = maps.Clone(known.Tables)
	} else if rows, err = tx.Scan(ctx, r.statisticsPrefix(), r.statisticsPrefix()+"\xff", 0); err != nil {
		return nil, err
	}
	for _, row := range rows {
		if err := next.setStored(row.Key[len(r.statisticsPrefix()):], row.Value, known); err != nil {
			return nil, fmt.Errorf("catalog: statistics at %q: %w", row.Key, err)
		}
	}
	return next, nil
}

// setStored sets the statistics of a table, or removes them if stored is empty. It decodes them unless known, which may be nil, has them.
func (a *AllStatistics) setStored(hexID string, stored []byte, known *AllStatistics) error {
	n, err := strconv.ParseUint(hexID, 16, 32)
	if err != nil {
		return err
	}
	switch id, sum := uint32(n), xxhash.Sum64(stored); {
	case len(stored) == 0:
		delete(a.Tables, id)
	case known != nil && known.Tables[id] != nil && known.Tables[id].sum == sum:
		a.Tables[id] = known.Tables[id]
	default:
		a.Tables[id] = &Statistics{sum: sum}
		return json.Unmarshal(stored, a.Tables[id])
	}
	return nil
}

// readStatisticsEpoch returns the version of the statistics, 0 before the first ANALYZE.
func (r *Root) readStatisticsEpoch(ctx context.Context, tx *txn.Tx) (uint64, error) {
	b, there, err := tx.Get(ctx, r.statisticsVersionKey())
	if err != nil || !there {
		return 0, err
	}
	if len(b) != 8 {
		return 0, fmt.Errorf("catalog: epoch of statistics %x, expected 8 bytes", b)
	}
	return binary.BigEndian.Uint64(b), nil
}

// statisticsKey returns the key of a table's statistics. A truncated table has another ID, and so no statistics.
func (r *Root) statisticsKey(t *Table) string {
	return fmt.Sprintf("%s%08x", r.statisticsPrefix(), t.ID)
}

// DDL must not conflict with ANALYZE, which runs at any time. So it validates no read of statistics, and writes neither the epoch nor a key
// that ANALYZE knows. It leaves a Remnant, and the sweep calls RetireStatistics.

// recordRewrite schedules the removal of the rows of old, and copies its statistics to the table that replaces it.
func (r *Root) recordRewrite(ctx context.Context, tx *txn.Tx, old, to *Table) error {
	remnant := remnantOf(old, 0)
	var b []byte
	err := tx.ReadUnvalidated(func() (err error) {
		b, _, err = tx.Get(ctx, r.statisticsKey(old))
		return err
	})
	if err == nil && len(b) > 0 {
		remnant.Successor = to.ID
		err = tx.Put(r.statisticsKey(to), b)
	}
	return errors.Join(err, remnant.put(tx))
}

// RetireStatistics deletes the statistics of the remnant's table, if it has any, and makes the nodes load those of its Successor.
func (r *Remnant) RetireStatistics(ctx context.Context, tx *txn.Tx) error {
	if r.Index != 0 || r.Keys != nil {
		return nil
	}
	root, err := Owner(ctx, tx, r.Table)
	if root == nil || err != nil {
		return err
	}
	key := root.statisticsKey(&Table{ID: r.Table})
	if _, found, err := tx.Get(ctx, key); !found || err != nil {
		return err
	}
	return errors.Join(tx.Delete(key), root.logStatistics(ctx, tx, r.Table, cmp.Or(r.Successor, r.Table)))
}

// SaveStatistics is Root.SaveStatistics for the first database.
func SaveStatistics(ctx context.Context, tx *txn.Tx, of map[*Table]*Statistics) error {
	return First.SaveStatistics(ctx, tx, of)
}

// SaveStatistics stores the statistics of some tables, and increments the epoch.
func (r *Root) SaveStatistics(ctx context.Context, tx *txn.Tx, of map[*Table]*Statistics) error {
	ids := make([]uint32, 0, len(of))
	for t, s := range of {
		ids = append(ids, t.ID)
		b, err := json.Marshal(s)
		if err != nil {
			return err
		}
		if err := tx.Put(r.statisticsKey(t), b); err != nil {
			return err
		}
	}
	return r.logStatistics(ctx, tx, ids...)
}

// A Statistics has the statistics of a table at the time of its last ANALYZE. They only affect the choice of
// plans.
type Statistics struct {
	// Rows is the number of rows.
	Rows int64
	// Columns has an element for each column of the table.
	Columns []Distribution

	sum uint64 // the hash of the stored form, if they were loaded
}
