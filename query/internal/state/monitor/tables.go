package monitor

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// Changes are the rows of a table that statements have changed.
type Changes struct{ Inserted, Updated, Deleted int64 }

// Rows returns the number of all changed rows.
func (c Changes) Rows() int64 { return c.Inserted + c.Updated + c.Deleted }

func (c *Changes) add(o Changes, sign int64) {
	c.Inserted, c.Updated, c.Deleted = c.Inserted+sign*o.Inserted, c.Updated+sign*o.Updated, c.Deleted+sign*o.Deleted
}

// PendingChanges are the changes of a session's transaction. The zero value has none.
type PendingChanges struct {
	list  []tableChanges
	floor int // the entries before it belong to earlier marks, and do not change
}

// A ChangesMark is a state to which PendingChanges can be rolled back. Marks nest.
type ChangesMark struct{ outerFloor int }

// Mark begins counts that Rollback can discard. Release must follow.
func (p *PendingChanges) Mark() ChangesMark {
	m := ChangesMark{p.floor}
	p.floor = len(p.list)
	return m
}

// Rollback discards the counts since the innermost mark.
func (p *PendingChanges) Rollback() { p.list = p.list[:p.floor] }

// Release adds the counts since the innermost mark to those before it.
func (p *PendingChanges) Release(m ChangesMark) {
	inner := p.list[p.floor:]
	p.list, p.floor = p.list[:p.floor], min(m.outerFloor, p.floor)
	for _, c := range inner { // entry only overwrites those that were read
		p.entry(c.oid).add(c.Changes, 1)
	}
}

// entry returns the counts of a table since the innermost mark.
func (p *PendingChanges) entry(oid uint32) *Changes {
	for i := p.floor; i < len(p.list); i++ {
		if p.list[i].oid == oid {
			return &p.list[i].Changes
		}
	}
	p.list = append(p.list, tableChanges{oid: oid})
	return &p.list[len(p.list)-1].Changes
}

type tableChanges struct {
	oid uint32
	Changes
}

// Add counts the rows that a statement has changed.
func (p *PendingChanges) Add(t *catalog.Table, command string, rows int) {
	switch c := p.entry(system.TableOID(t)); command {
	case "INSERT":
		c.Inserted += int64(rows)
	case "UPDATE":
		c.Updated += int64(rows)
	case "DELETE":
		c.Deleted += int64(rows)
	}
}

// Append encodes the changes, for the node of the session.
func (p *PendingChanges) Append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(p.list)))
	for _, c := range p.list {
		for _, n := range [...]int64{int64(c.oid), c.Inserted, c.Updated, c.Deleted} {
			b = binary.AppendUvarint(b, uint64(n))
		}
	}
	return b
}

// ReadPendingChanges decodes the result of Append.
func ReadPendingChanges(r *codec.Reader) (p PendingChanges) {
	for range r.Count(len(r.Rest)) {
		p.list = append(p.list, tableChanges{uint32(r.Uvarint()), Changes{int64(r.Uvarint()), int64(r.Uvarint()), int64(r.Uvarint())}})
	}
	return p
}

// SequentialScan stands for the ID of an index where a statement reads a table without one. That of the primary key is 0.
const SequentialScan = -1

// tableCounters count what this node's sessions do with a table. DatabaseCounters.mu guards the fields.
type tableCounters struct {
	changes Changes
	scans   map[int]*atomic.Int64 // by the ID of an index, or SequentialScan
	TableUse
	manual, automatic analyses
	// statistics are those of the last call of NoteStatistics, at notedAt. They are nil after an analysis on this node.
	statistics *catalog.Statistics
	notedAt    time.Time
}

// A TableUse is what has happened to a table since its last analysis on this node.
type TableUse struct {
	Changes // the committed ones
	// Total are all committed changes, also those before.
	Total Changes
	// AnalyzedAt is when it was last analyzed, as far as this node knows. It is zero if that knows of no analysis.
	AnalyzedAt time.Time
	// Planned is true if a plan reads the table.
	Planned bool
}

// analyses count the analyses of a table of one kind.
type analyses struct {
	count int64
	last  time.Time
}

// clear resets the counters that views show. Plans keep pointers to those of scans.
func (t *tableCounters) clear() {
	t.changes, t.manual, t.automatic = Changes{}, analyses{}, analyses{}
	for _, n := range t.scans {
		n.Store(0)
	}
}

// table returns the counters of a table. mu must be held.
func (c *DatabaseCounters) table(oid uint32) *tableCounters {
	if c.tables[oid] == nil {
		if c.tables == nil {
			c.tables, c.changed = map[uint32]*tableCounters{}, map[uint32]struct{}{}
		}
		c.tables[oid] = &tableCounters{scans: map[int]*atomic.Int64{}}
	}
	return c.tables[oid]
}

// EndChanges counts the changes of a transaction that has ended, and empties p.
func (c *DatabaseCounters) EndChanges(p *PendingChanges, committed bool) {
	if len(p.list) == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, of := range p.list {
		t := c.table(of.oid)
		if t.changes.add(of.Changes, 1); committed {
			t.add(of.Changes, 1)
			t.Total.add(of.Changes, 1)
			c.changed[of.oid] = struct{}{}
		}
		c.inserted.Add(of.Inserted)
		c.updated.Add(of.Updated)
		c.deleted.Add(of.Deleted)
	}
	p.list, p.floor = p.list[:0], 0
}

// ScanCounter returns the counter of the scans of a table by the ID of an index, or SequentialScan.
func (c *DatabaseCounters) ScanCounter(t *catalog.Table, index int) *atomic.Int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := c.table(system.TableOID(t))
	c.changed[system.TableOID(t)] = struct{}{}
	if counts.Planned = true; counts.scans[index] == nil {
		counts.scans[index] = new(atomic.Int64)
	}
	return counts.scans[index]
}

// Use returns the use of a table.
func (c *DatabaseCounters) Use(t *catalog.Table) TableUse {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.table(system.TableOID(t)).TableUse
}

// TakeChanged returns the uses that have changed since its last call. For another version of the schema it returns all, because their
// tables may have been altered or dropped.
func (c *DatabaseCounters) TakeChanged(version uint64) map[uint32]TableUse {
	c.mu.Lock()
	defer c.mu.Unlock()
	oids := maps.Keys(c.changed)
	if version != c.version {
		oids, c.version = maps.Keys(c.tables), version
	}
	uses := map[uint32]TableUse{}
	for oid := range oids {
		uses[oid] = c.tables[oid].TableUse
	}
	clear(c.changed)
	return uses
}

// MarkChanged makes the next TakeChanged return the use of a table.
func (c *DatabaseCounters) MarkChanged(oid uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tables[oid] != nil {
		c.changed[oid] = struct{}{}
	}
}

// Forget removes the counters of a table that was dropped.
func (c *DatabaseCounters) Forget(oid uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.tables, oid)
	delete(c.changed, oid)
}

// NoteStatistics records a table's current statistics, and returns its use. Other ones than at the last call show that another node has
// analyzed the table since then. The changes stay, because it is not known which of them that has seen.
func (c *DatabaseCounters) NoteStatistics(t *catalog.Table, s *catalog.Statistics) TableUse {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := c.table(system.TableOID(t))
	if counts.statistics != nil && s != nil && s != counts.statistics {
		counts.AnalyzedAt = counts.notedAt
	}
	counts.statistics, counts.notedAt = s, time.Now()
	return counts.TableUse
}

// NoteAnalyzed counts an analysis of a table. seen is TableUse.Total when it began. Analyses can overlap.
func (c *DatabaseCounters) NoteAnalyzed(t *catalog.Table, seen Changes, automatic bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := c.table(system.TableOID(t))
	kind := &counts.manual
	if automatic {
		kind = &counts.automatic
	}
	counts.AnalyzedAt = time.Now()
	counts.statistics = nil
	since := counts.Total
	if since.add(seen, -1); since.Rows() < counts.Rows() && min(since.Inserted, since.Updated, since.Deleted) >= 0 { // Forget resets Total
		counts.Changes = since
	}
	kind.count, kind.last = kind.count+1, counts.AnalyzedAt
}

// storedTables returns the tables of a schema that have rows, in the order of their IDs.
func storedTables(schema *catalog.Schema) []*catalog.Table {
	tables := slices.SortedStableFunc(schema.AllTables(), func(a, b *catalog.Table) int { return cmp.Compare(a.ID, b.ID) })
	return slices.DeleteFunc(tables, (*catalog.Table).IsView)
}

// scansBy returns the number of scans by an index.
func (t *tableCounters) scansBy(index int) int64 {
	if t == nil || t.scans[index] == nil {
		return 0
	}
	return t.scans[index].Load()
}

// TableRows returns the rows of pg_stat_user_tables. What is not counted, such as the rows that scans have read, is null.
func (c *DatabaseCounters) TableRows(schema *catalog.Schema, statistics *catalog.AllStatistics) [][]value.Value {
	c.mu.Lock()
	defer c.mu.Unlock()
	var list []map[string]any
	for _, t := range storedTables(schema) {
		n := cmp.Or(c.tables[system.TableOID(t)], new(tableCounters))
		r := map[string]any{
			"relid": system.TableOID(t), "schemaname": t.SchemaName(), "relname": t.Name, "seq_scan": n.scansBy(SequentialScan),
			"n_tup_ins": n.changes.Inserted, "n_tup_upd": n.changes.Updated, "n_tup_del": n.changes.Deleted, "n_tup_hot_upd": 0, "n_dead_tup": 0,
			"n_mod_since_analyze": n.Rows(), "analyze_count": n.manual.count, "autoanalyze_count": n.automatic.count,
			"last_analyze": timestampOrNull(n.manual.last), "last_autoanalyze": timestampOrNull(n.automatic.last), "vacuum_count": 0, "autovacuum_count": 0,
		}
		indexScans, live := n.scansBy(0), n.Inserted-n.Deleted
		for _, x := range t.Indexes {
			indexScans += n.scansBy(int(x.ID))
		}
		if t.HasPrimaryKey() || len(t.Indexes) > 0 {
			r["idx_scan"] = indexScans
		}
		if statistics != nil && statistics.Tables[t.ID] != nil {
			live += statistics.Tables[t.ID].Rows
		}
		r["n_live_tup"] = max(0, live)
		list = append(list, r)
	}
	return system.RowsOf("pg_stat_user_tables", list)
}

// IndexRows returns the rows of pg_stat_user_indexes.
func (c *DatabaseCounters) IndexRows(schema *catalog.Schema) [][]value.Value {
	c.mu.Lock()
	defer c.mu.Unlock()
	return system.IndexStatisticRows(schema, func(table uint32, index uint16) int64 { return c.tables[table].scansBy(int(index)) })
}
