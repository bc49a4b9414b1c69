package monitor

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// DatabaseCounters count what the sessions of this node do in a database, for pg_stat_database.
type DatabaseCounters struct {
	commits, rollbacks, returned, inserted, updated, deleted, deadlocks, sessions atomic.Int64

	since atomic.Int64 // when Clear was called, in microseconds since 1970; 0: never

	mu     sync.Mutex
	tables map[uint32]*tableCounters // guarded by mu; by OID, as a load of rows changes the ID
	// changed are the tables whose use has changed since TakeChanged, which has last seen that version of the schema. mu guards both.
	changed map[uint32]struct{}
	version uint64
}

// AddTransaction counts a commit or a rollback. err is the reason for a rollback, and may be nil.
func (c *DatabaseCounters) AddTransaction(committed bool, err error) {
	if committed {
		c.commits.Add(1)
		return
	}
	c.rollbacks.Add(1)
	if err != nil && sqlstate.Of(err) == sqlstate.DeadlockDetected {
		c.deadlocks.Add(1)
	}
}

// AddReturned counts the rows of a statement.
func (c *DatabaseCounters) AddReturned(rows int) { c.returned.Add(int64(rows)) }

// AddSession counts a login.
func (c *DatabaseCounters) AddSession() { c.sessions.Add(1) }

// Clear sets all counters to 0.
func (c *DatabaseCounters) Clear() {
	for _, n := range []*atomic.Int64{&c.commits, &c.rollbacks, &c.returned, &c.inserted, &c.updated, &c.deleted, &c.deadlocks, &c.sessions} {
		n.Store(0)
	}
	c.since.Store(time.Now().UnixMicro())
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range c.tables {
		t.clear()
	}
}

// ConflictRows returns the rows of pg_stat_database_conflicts. Their counters are 0, as only a standby of PostgreSQL has such conflicts.
func ConflictRows(v Viewer) [][]value.Value {
	var list []map[string]any
	for _, db := range v.Databases {
		list = append(list, map[string]any{"datid": system.DatabaseOID(db), "datname": db.Name})
	}
	return system.CounterRows("pg_stat_database_conflicts", list)
}

// DatabaseRows returns the rows of pg_stat_database.
func (sessions *Sessions) DatabaseRows(v Viewer, countersOf func(*catalog.Database) *DatabaseCounters) [][]value.Value {
	connected := map[string]int{}
	for _, a := range sessions.list() {
		connected[v.databaseName(a.client.Database)]++
	}
	var list []map[string]any
	for _, db := range v.Databases {
		r := map[string]any{"datid": system.DatabaseOID(db), "datname": db.Name, "numbackends": connected[db.Name]}
		c := countersOf(db)
		r["xact_commit"], r["xact_rollback"], r["tup_returned"], r["tup_fetched"] = c.commits.Load(), c.rollbacks.Load(), c.returned.Load(), c.returned.Load()
		r["tup_inserted"], r["tup_updated"], r["tup_deleted"] = c.inserted.Load(), c.updated.Load(), c.deleted.Load()
		r["deadlocks"], r["sessions"] = c.deadlocks.Load(), c.sessions.Load()
		if since := c.since.Load(); since != 0 {
			r["stats_reset"] = timestampOrNull(time.UnixMicro(since))
		}
		list = append(list, r)
	}
	return system.CounterRows("pg_stat_database", list)
}
