package catalog

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/txn"
)

// An AllStatistics has the statistics of the analyzed tables by table ID. It is immutable.
type AllStatistics struct {
	// Epoch grows with each change of any table's statistics.
	Epoch  uint64
	Tables map[uint32]*Statistics
	// Partial says that Tables has only the tables that Root.UpdateStatistics was asked for, with nil for those without statistics.
	Partial bool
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

// LoadStatistics returns the statistics of all tables that a transaction sees. known is an earlier result or nil. It is
// returned unless they are newer. Otherwise the result shares the Statistics of unchanged tables with it.
func (r *Root) LoadStatistics(ctx context.Context, tx *txn.Tx, known *AllStatistics) (*AllStatistics, error) {
	next, err := r.UpdateStatistics(ctx, tx, known, nil, true)
	if err != nil {
		return nil, err
	}
	for id, s := range next.Tables {
		if err := s.Decode(); err != nil {
			return nil, fmt.Errorf("catalog: statistics of table %d: %w", id, err)
		}
	}
	return next, nil
}

// UpdateStatistics is LoadStatistics that reads only the statistics of the wanted tables, or of all, and those of known that have changed. It
// leaves their columns to Statistics.Decode. It returns known if the transaction sees an earlier epoch, as a follower can.
func (r *Root) UpdateStatistics(ctx context.Context, tx *txn.Tx, known *AllStatistics, wanted []*Table, all bool) (*AllStatistics, error) {
	epoch, err := r.readStatisticsEpoch(ctx, tx)
	if err != nil {
		return nil, err
	}
	if known != nil && known.Epoch >= epoch {
		lacksSome := (all && known.Partial) || slices.ContainsFunc(wanted, known.Lacks)
		if known.Epoch > epoch || !lacksSome {
			return known, nil
		}
	}
	ids, isLogged, err := r.changedStatistics(ctx, tx, known, epoch)
	if err != nil {
		return nil, err
	}
	next := &AllStatistics{Epoch: epoch, Tables: map[uint32]*Statistics{}, Partial: epoch > 0}
	if isLogged {
		next.Partial = known.Partial
		maps.Copy(next.Tables, known.Tables)
	}
	var rows []txn.Row
	if all && next.Partial {
		next.Tables, next.Partial = map[uint32]*Statistics{}, false
		rows, err = tx.Scan(ctx, r.statisticsPrefix(), r.statisticsPrefix()+"\xff", 0)
	} else {
		rows, err = getRows(ctx, tx, r.statisticsKeys(next.toRead(ids, wanted)))
	}
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		if err := next.setStored(row.Key[len(r.statisticsPrefix()):], row.Value, known); err != nil {
			return nil, fmt.Errorf("catalog: statistics at %q: %w", row.Key, err)
		}
	}
	return next, nil
}

// Lacks reports whether the statistics of a table, if it has any, are yet to be read. a may be nil.
func (a *AllStatistics) Lacks(t *Table) bool {
	if a == nil || !a.Partial {
		return false
	}
	_, isRead := a.Tables[t.ID]
	return !isRead
}

// maxUnanalyzed is how many more tables without statistics than with them an AllStatistics remembers. Most of that many were dropped.
const maxUnanalyzed = 1024

// toRead returns the IDs of the tables whose statistics must be read, after some have changed. It prepares a for them.
func (a *AllStatistics) toRead(changed []uint32, wanted []*Table) []uint32 {
	if !a.Partial {
		return changed
	}
	unanalyzed := 0
	for _, s := range a.Tables {
		if s == nil {
			unanalyzed++
		}
	}
	if unanalyzed > len(a.Tables)-unanalyzed+maxUnanalyzed {
		maps.DeleteFunc(a.Tables, func(_ uint32, s *Statistics) bool { return s == nil })
	}
	a.Tables[0] = nil // no table has this ID; an empty map would mean that none was analyzed
	ids := slices.DeleteFunc(changed, func(id uint32) bool { return a.Lacks(&Table{ID: id}) })
	for _, t := range wanted {
		if a.Lacks(t) {
			ids = append(ids, t.ID)
		}
	}
	return ids
}

func (r *Root) statisticsKeys(ids []uint32) (keys []string) {
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		keys = append(keys, r.statisticsKey(&Table{ID: id}))
	}
	return keys
}

// setStored sets the statistics of a table, which has none if stored is empty. It shares them with known, which may be nil, if they are the same.
func (a *AllStatistics) setStored(hexID string, stored []byte, known *AllStatistics) error {
	n, err := strconv.ParseUint(hexID, 16, 32)
	if err != nil {
		return err
	}
	switch id, sum := uint32(n), xxhash.Sum64(stored); {
	case len(stored) == 0 && a.Partial:
		a.Tables[id] = nil
	case len(stored) == 0:
		delete(a.Tables, id)
	case known != nil && known.Tables[id] != nil && known.Tables[id].sum == sum:
		a.Tables[id] = known.Tables[id]
	default:
		a.Tables[id], err = undecodedStatistics(bytes.Clone(stored), sum)
	}
	return err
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

	sum     uint64          // the hash of the stored form, if they were loaded
	pending *pendingColumns // nil if they were not loaded
}

// pendingColumns are the columns of stored statistics until their first use. They take nearly all the time to decode.
type pendingColumns struct {
	once   sync.Once
	stored []byte
	err    error
}

// undecodedStatistics returns stored statistics with only the number of rows.
func undecodedStatistics(stored []byte, sum uint64) (s *Statistics, err error) {
	s = &Statistics{sum: sum, pending: &pendingColumns{stored: stored}}
	rows := bytes.TrimPrefix(stored, []byte(`{"Rows":`)) // the first field
	s.Rows, err = strconv.ParseInt(string(rows[:max(bytes.IndexAny(rows, ",}"), 0)]), 10, 64)
	return s, err
}

// Decode sets the Columns of statistics from Root.UpdateStatistics, unless it has done so. s may be nil. It is safe for concurrent use.
func (s *Statistics) Decode() error {
	if s == nil || s.pending == nil {
		return nil
	}
	p := s.pending
	p.once.Do(func() {
		var whole Statistics
		if p.err = json.Unmarshal(p.stored, &whole); p.err == nil {
			s.Columns = whole.Columns
		}
		p.stored = nil
	})
	return p.err
}
