package simulation

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/simulation/scenario"
	"github.com/phantomdb/phantomdb/harness/verify/isolation"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A workload has tables of its own, transactions on them, and an invariant. Its methods report a violation by world.fail, and
// return the errors of statements.
type workload interface {
	// setup creates the tables.
	setup(ctx context.Context, c *client) error
	// step runs one transaction of a client.
	step(ctx context.Context, c *client) error
	// expects reports whether steps may fail with an error on a healthy cluster.
	expects(sqlstate.Code) bool
	// touch writes to all shards of the tables, and keeps the invariant.
	touch(ctx context.Context, c *client) error
	// check checks the invariant after the faults. It is called for each node, and again after an error.
	check(ctx context.Context, c *client) error
}

// workloads has the constructor of each workload.
var workloads = map[scenario.Workload]func(w *world) workload{
	scenario.Appends: func(w *world) workload {
		if w.Strict {
			return &appends{table: "lists", begin: "begin", level: isolation.StrictSerializable}
		}
		return &appends{table: "lists", begin: "begin", level: isolation.Serializable}
	},
	scenario.AppendsSnapshot: func(*world) workload {
		return &appends{table: "snapshot_lists", begin: beginRepeatableRead, level: isolation.Snapshot}
	},
	scenario.AppendsReadCommitted: func(*world) workload {
		return &appends{table: "committed_lists", begin: beginReadCommitted, level: isolation.ReadCommitted}
	},
	scenario.Transfers: func(*world) workload { return transfers{table: "accounts"} },
	scenario.RowMutex: func(*world) workload {
		return &mutex{table: "row_visits", lock: "select from row_visits_doors where id = %d for update"}
	},
	scenario.AdvisoryMutex: func(*world) workload {
		return &mutex{table: "advisory_visits", lock: "select pg_advisory_xact_lock(%d)"}
	},
	scenario.Totals:     func(*world) workload { return new(totals) },
	scenario.Unique:     func(*world) workload { return unique{} },
	scenario.Bookings:   func(w *world) workload { return bookings{[]string{"", "deferrable initially deferred"}[w.Seed%2]} },
	scenario.Sequence:   func(*world) workload { return &sequence{drawn: map[int64]bool{}} },
	scenario.Inserts:    func(*world) workload { return &batches{table: "inserted", write: insertBatch} },
	scenario.Copy:       func(*world) workload { return &batches{table: "copied", write: copyBatch} },
	scenario.DDL:        func(*world) workload { return new(schemaChanges) },
	scenario.Migrations: func(*world) workload { return new(migrations) },
	scenario.Sagas:      func(*world) workload { return new(sagas) },
	scenario.Backup:     func(*world) workload { return &backups{transfers: transfers{table: "saved_accounts"}} },
	scenario.Forwarded:  func(*world) workload { return new(forwarded) },
	scenario.Documents:  func(*world) workload { return new(documents) },
	scenario.Partitions: func(*world) workload { return partitions{} },
	scenario.Queries:    func(*world) workload { return new(queries) },
}

const (
	beginRepeatableRead = "begin isolation level repeatable read"
	beginReadCommitted  = "begin isolation level read committed"
)

// anyBegin returns a BEGIN with a random isolation level.
func anyBegin(c *client) string { return oneOf(c, "begin", beginRepeatableRead, beginReadCommitted) }

// conflicting is a part of workloads whose transactions may abort each other.
type conflicting struct{}

func (conflicting) expects(code sqlstate.Code) bool { return slices.Contains(conflictCodes, code) }

// infallible is a part of workloads whose transactions all commit on a healthy cluster.
type infallible struct{}

func (infallible) expects(sqlstate.Code) bool { return false }

// isUncontended reports whether the clients of a workload never wait for each other's locks.
func isUncontended(l workload) bool {
	switch l.(type) {
	case *batches, *documents, *sequence:
		return true
	}
	return false
}
