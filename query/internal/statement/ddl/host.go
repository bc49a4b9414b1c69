package ddl

import (
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/monitor"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/query/internal/statement/bulk"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A Host connects a schema change with its client's transaction, and runs the queries and DML that are part of it.
type Host interface {
	// Tx returns the client's open transaction, nil outside a transaction block.
	Tx() *txn.Tx
	// InTransaction calls run in the open transaction block, or in one that it begins and commits. It then takes the locks of the edits. It
	// undoes run and calls it again after txn.ErrStatementStale, and may do so after a conflict.
	InTransaction(ctx context.Context, run func() error) error
	// SchemaFor returns the schema that a transaction of the session sees. The open transaction also sees its own DDL.
	SchemaFor(ctx context.Context, tx *txn.Tx) (*catalog.Schema, error)
	// TableLocks returns the holder of the open transaction's locks.
	TableLocks() *tablelock.Holder
	// HoldsNothing reports whether the session has read and written no table, has no savepoints, and runs no other statement.
	HoldsNothing() bool
	// RefusePendingChecks returns an error if a transaction has deferred foreign key checks that involve a table.
	RefusePendingChecks(tx *txn.Tx, command string, t *catalog.Table) error
	// RefuseOwnPendingChecks is RefusePendingChecks for which only checks for rows of that table count.
	RefuseOwnPendingChecks(tx *txn.Tx, command string, t *catalog.Table) error
	// RefuseInUse is for an ALTER TABLE that pending checks can follow. It returns an error only if a running statement uses the table.
	RefuseInUse(t *catalog.Table) error
	// NoteSequenceReset makes all nodes give up their numbers of the sequence with a key after the commit.
	NoteSequenceReset(key string)
	// ChangeDirectoryAtCommit defers a change of the list of databases, which would otherwise conflict with all others.
	ChangeDirectoryAtCommit(write func(context.Context, *txn.Tx) error)

	// Authority returns the current role.
	Authority(ctx context.Context) (*acl.Authority, error)
	// UnderSearchPath returns a schema with the session's search path.
	UnderSearchPath(schema *catalog.Schema) *catalog.Schema
	// LatestSchema returns the latest schema that the node or the transaction has read, with the search path.
	LatestSchema() *catalog.Schema
	// Setting returns what SHOW prints: the name of a setting, and its value.
	Setting(name string) (shown, text string, err error)
	// DatabaseName returns the name by which the client knows its database.
	DatabaseName() string
	// IsListedUser reports whether the node admits a user by a list of its own.
	IsListedUser(name string) bool
	// TemporaryToken returns the number that identifies the session's temporary schema. The first call acquires its lock.
	TemporaryToken(ctx context.Context) (int64, error)
	// Notice sends a notice to the client.
	Notice(n *sqlstate.Error)
	// ShowIndexProgress lists an index build in pg_stat_progress_create_index until end is called. Index 0 is the primary key.
	ShowIndexProgress(ctx context.Context, t *catalog.Table, index uint16) (p *monitor.Progress, end func())

	// Query runs a bound query without checking privileges. If overflow is not nil, it receives the rows that exceed memory.
	Query(ctx context.Context, tx *txn.Tx, q *plan.Query, overflow *rowwriter.ChangedRows) ([][]value.Value, error)
	// ParameterTypes returns the types of the statement's parameters, as far as they are known.
	ParameterTypes() []value.Type
	// Insert runs an INSERT with the statement's parameters in the transaction, and returns the number of rows. If they are many, it
	// offers them to load.
	Insert(ctx context.Context, insert *pgquery.InsertStmt, load bulk.Inserter) (int, error)
	// FillView is Insert for the rows of a materialized view's query.
	FillView(ctx context.Context, view *catalog.Table, query string, load bulk.Inserter) error
	// KeepLoad makes a load end with the open transaction.
	KeepLoad(l *bulk.NewTableLoad)
	// DeleteAllRows empties a temporary table in the transaction, without triggers and the checks and actions of foreign keys.
	DeleteAllRows(ctx context.Context, t *catalog.Table) error
	// WithTruncateTriggers calls truncate between the BEFORE and the AFTER TRUNCATE triggers of some tables.
	WithTruncateTriggers(ctx context.Context, schema *catalog.Schema, tables []*catalog.Table, truncate func() error) error
	// ForeignKeyChecker returns a checker for existing rows, which defers and locks nothing.
	ForeignKeyChecker(tx *txn.Tx, schema *catalog.Schema) ForeignKeyChecker
	// CheckBody checks the body of a new function, which is already in schema.
	CheckBody(ctx context.Context, schema *catalog.Schema, f *catalog.Function) error
}

// A ForeignKeyChecker checks that the rows which others refer to exist.
type ForeignKeyChecker interface {
	// AddRow queues the checks for a changed row. old is nil if it is new.
	AddRow(ctx context.Context, t *catalog.Table, old, next []value.Value) error
	// Finish runs the queued checks.
	Finish(ctx context.Context) error
}
