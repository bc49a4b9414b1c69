package query

import (
	"context"
	"errors"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/txn"
)

// At READ COMMITTED each statement of a transaction reads what was committed before it began. UPDATE, DELETE, SELECT ... FOR UPDATE
// and INSERT ... ON CONFLICT lock the rows that they find. If one has changed since the snapshot, the statement runs again at a later
// one, and keeps its locks: so it continues with the new row, as EvalPlanQual of PostgreSQL does.

// runAtSnapshots runs a statement of a transaction. At READ COMMITTED it takes a new snapshot, and repeats the statement at a later
// one while it finds changed rows.
func (st *statement) runAtSnapshots(ctx context.Context, tx *txn.Tx, began time.Time) (*Result, error) {
	if !tx.PerStatement() {
		return st.planAndRun(ctx, tx, began)
	}
	return st.repeatWhileStale(ctx, tx, func() (*Result, error) { return st.planAndRun(ctx, tx, began) })
}

// repeatWhileStale calls run, which runs the statement, at a new snapshot until it finds no changed rows.
func (st *statement) repeatWhileStale(ctx context.Context, tx *txn.Tx, run func() (*Result, error)) (*Result, error) {
	mark, sent := tx.MarkStatement(), st.session.mailbox.Mark()
	for {
		if err := tx.NextSnapshot(ctx); err != nil {
			return nil, err
		}
		at := tx.At()
		r, err := run()
		if (err == nil && st.reads || errors.Is(err, row.ErrMalformed)) && tx.At() != at && !st.session.db.IsUnchangedSince(tx, at) {
			// It has waited for a lock, and the definition of the table may have changed meanwhile. A row may then have more columns.
			err = txn.ErrStatementStale
		}
		if !errors.Is(err, txn.ErrStatementStale) {
			return r, err
		}
		if err := tx.RestartStatement(ctx, mark); err != nil {
			return nil, err
		}
		st.session.mailbox.RollbackTo(sent)
	}
}

// planAtSnapshot compiles a statement of a transaction at READ COMMITTED, whose statements can see different schemas. It uses the
// leased schema if it can, and otherwise reads the catalog and renews the lease. Before format 3 a leased schema may lack new indexes. So if the
// statement changes or locks rows, the commit validates that its tables' definitions are unchanged.
func (st *statement) planAtSnapshot(ctx context.Context, tx *txn.Tx) (*compiled, error) {
	if st.foreign != nil { // an action of a foreign key works with the schema of its statement
		return st.compile(ctx, st.session.block.seen.schema)
	}
	if leased, read := st.session.db.LeasedSchema(tx); leased != nil {
		if p, err := st.compile(ctx, leased); err == nil && !p.query.bound.Tells {
			if p.locks() {
				ignoreBackfills(tx, p.tables)
				err = st.session.db.Root().HoldTablesSince(tx, p.tables, read)
			}
			return p, err
		}
	}
	schema, err := st.session.schemaWithLease(ctx, tx)
	if err != nil {
		return nil, err
	}
	p, err := st.compile(ctx, schema)
	if err == nil && p.locks() {
		ignoreBackfills(tx, p.tables)
	}
	for i := 0; err == nil && p.locks() && i < len(p.tables); i++ {
		err = catalog.HoldTableVersion(tx, p.tables[i])
	}
	return p, err
}

// ignoreBackfills keeps a writer from conflicting with the entries that the build of an index writes for its rows. It locks those of a
// unique index instead.
func ignoreBackfills(tx *txn.Tx, tables []*catalog.Table) {
	for _, t := range tables {
		for i := range t.Indexes {
			for bucket := 0; t.Indexes[i].Filling && !t.Indexes[i].Unique && bucket < t.Group.Buckets; bucket++ {
				tx.WriteBlindly(t.IndexSpan(bucket, t.Indexes[i].ID))
			}
		}
	}
}

// locks reports whether the statement changes or locks rows.
func (c *compiled) locks() bool { return c.change != nil || len(c.query.Locks) > 0 }

// statementOptions returns the options of a transaction for one statement. There a snapshot is enough for READ COMMITTED:
// the statement is tried again if a row has changed since.
func (s *Session) statementOptions() txn.TxOptions {
	o, _ := s.defaultTxOptions()
	if o.Level == txn.ReadCommitted {
		o.Level = txn.Snapshot
	}
	return o
}
