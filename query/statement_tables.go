package query

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A statement gets its plan in three steps. It compiles for the schema of its snapshot. It locks the plan's tables, which makes DDL wait,
// and begins again if DDL has come first. And it holds their version keys, so that its commit fails if a lock could not do its work.

// plan returns a plan for the schema that a transaction sees, and locks its tables. It first writes the block's bulk loads if the statement
// reads tables. At READ COMMITTED it can return txn.ErrStatementStale.
func (st *statement) plan(ctx context.Context, tx *txn.Tx, began time.Time) (*compiled, error) {
	if st.statistics = st.session.db.Statistics(ctx); st.foreign != nil {
		st.statistics = st.foreign.statisticsForChecks(st.statistics)
	}
	p, err := st.compileAndLock(ctx, tx, began)
	block := &st.session.block
	if err != nil || block.tx == nil || len(p.tables) == 0 || st.foreign != nil && tx.PerStatement() {
		return p, err
	}
	if block.note(readTables); block.loads.IsEmpty() {
		return p, nil
	}
	if err := st.session.writeLoadsInBlock(ctx); err != nil {
		return nil, err
	}
	return st.plan(ctx, tx, began) // that can change the schema and move the read timestamp
}

// A schemaSource says how a statement has got its schema.
type schemaSource struct {
	schema *catalog.Schema
	at     hlc.Timestamp // at which it is valid
	leased bool          // see catalogcache.Database.LeasedSchema
}

// compileAndLock takes the three steps.
func (st *statement) compileAndLock(ctx context.Context, tx *txn.Tx, began time.Time) (*compiled, error) {
	for {
		p, from, err := st.compileAtSnapshot(ctx, tx)
		if err == nil {
			p, err = st.underCurrentAccess(ctx, tx, p)
		}
		if err == nil && p.expansions != nil && (!p.query.bound.Changes || st.explained != nil) { // otherwise each part gets its own plan
			p, err = st.expand(ctx, p, began)
		}
		locks := []txn.ObjectLock(nil)
		if err == nil {
			locks = p.tableLocks
		} else if from.schema != nil && st.foreign == nil && (!st.session.db.Locks.Gates.IsEmpty() || sqlstate.Of(err) == sqlstate.ObjectInUse) {
			locks = st.lockOfTarget(from.schema) // the DDL for which the statement would wait, or that has just ended, may make it valid
		}
		stale, failure := st.useTables(ctx, tx, from.at, locks, p == nil || p.change != nil)
		// Above READ COMMITTED a snapshot stays once a statement has read from it. The commit then fails if a table has changed.
		again := stale && (tx.PerStatement() || st.foreign == nil && !st.session.block.has(readTables))
		switch {
		case failure != nil || err != nil && !again:
			return nil, cmp.Or(failure, err)
		case !again:
			st.plannedAt = from.at
			return p, st.holdDefinitions(tx, p, &from)
		case tx.PerStatement():
			return nil, txn.ErrStatementStale
		}
		if err := tx.AdvanceSnapshot(ctx); err != nil {
			return nil, err
		}
	}
}

// compileAtSnapshot returns a plan for the leased schema if it can. Otherwise it reads the catalog, which may have tables that the lease
// lacks, and renews the lease.
func (st *statement) compileAtSnapshot(ctx context.Context, tx *txn.Tx) (p *compiled, from schemaSource, err error) {
	s := st.session
	if f := st.foreign; f != nil { // an action of a foreign key works with the schema of its statement
		p, err = st.compile(ctx, f.schema)
		return p, schemaSource{schema: f.schema, at: f.plannedAt}, err
	}
	from = st.leasedSchema(tx)
	if from.schema == nil && s.db.AwaitRenewal(ctx, tx) {
		from = st.leasedSchema(tx)
	}
	if from.schema != nil {
		if from.schema, err = s.overlay.Over(from.schema); err == nil {
			p, err = st.compile(ctx, from.schema)
		}
		if err == nil && !p.query.bound.Tells {
			return p, from, nil
		}
	}
	schema, err := st.readSchema(ctx, tx)
	if err != nil {
		return nil, schemaSource{}, err
	}
	p, err = st.compile(ctx, schema)
	return p, schemaSource{schema: schema, at: tx.At()}, err
}

// leasedSchema returns the committed schema from a lease, or none if the transaction cannot use one.
func (st *statement) leasedSchema(tx *txn.Tx) schemaSource {
	return schemaSource{schema: st.session.db.LeasedSchema(tx), at: tx.At(), leased: true}
}

// readSchema is schemaWithLease that reads the catalog only once for each snapshot of a transaction block above READ COMMITTED.
func (st *statement) readSchema(ctx context.Context, tx *txn.Tx) (*catalog.Schema, error) {
	s := st.session
	if s.block.tx == nil || tx.PerStatement() || s.overlay.IsEditing() {
		return s.schemaWithLease(ctx, tx)
	}
	if seen := s.block.seen; seen.tx == tx && seen.at == tx.At() { // publishing a load changes the table's ID
		return seen.schema, nil
	}
	schema, err := s.schemaWithLease(ctx, tx)
	if err == nil {
		s.block.seen = seenSchema{schema, tx, tx.At()}
	}
	return schema, err
}

// listTableLocks sets the table locks of a statement with the query q.
func (c *compiled) listTableLocks(q *plan.Query) {
	add := func(t *catalog.Table, mode lock.Mode) {
		if !slices.ContainsFunc(c.tableLocks, func(l txn.ObjectLock) bool { return l.Key == t.LockKey() }) {
			c.tableLocks = append(c.tableLocks, txn.ObjectLock{Key: t.LockKey(), Mode: mode})
		}
	}
	if c.change != nil {
		c.written[0] = c.change.Table
		add(c.change.Table, lock.Add)
		for t := c.change.Table; binder.NamesParent(c.change) && t != nil; t = c.schema.PartitionParent(t) {
			add(t, lock.Add)
		}
		slices.Reverse(c.tableLocks) // DDL begins at the root too
	}
	for i := range q.Locks {
		add(q.Locks[i].Table, lock.RowShare)
	}
	for _, t := range q.Tables {
		add(t, lock.Read)
	}
}

// lockOfTarget returns the lock of the table that a statement changes, none if there is no such table.
func (st *statement) lockOfTarget(schema *catalog.Schema) []txn.ObjectLock {
	n, err := st.syntaxTree(false)
	if err != nil {
		return nil
	}
	target := cmp.Or(n.GetInsertStmt().GetRelation(), n.GetUpdateStmt().GetRelation(), n.GetDeleteStmt().GetRelation(), n.GetMergeStmt().GetRelation())
	if schema = st.session.underSearchPath(schema); target == nil || schema.Table(syntax.RelationName(schema, target)) == nil {
		return nil
	}
	return []txn.ObjectLock{{Key: schema.Table(syntax.RelationName(schema, target)).LockKey(), Mode: lock.Add}}
}

// useTables takes the table locks of a statement whose schema is valid at a timestamp. stale is as in useTable.
func (st *statement) useTables(ctx context.Context, tx *txn.Tx, at hlc.Timestamp, locks []txn.ObjectLock, writes bool) (stale bool, err error) {
	s := st.session
	for _, l := range locks {
		// A single query has its snapshot, so no one need wait for it.
		if s.block.tx == nil && !writes && !s.db.Locks.Gates.Blocks(l) || tx.ReadsFollowers() {
			continue
		}
		// A transaction with one snapshot reads old versions whatever DDL does. The others would mix them with new ones, so DDL waits.
		reads := l.Mode == lock.Read
		if reads && (tx.PerStatement() || s.block.tx == nil && writes) {
			l.Mode = lock.KeyShared
		}
		late, err := s.useTable(ctx, tx, at, l)
		if err != nil {
			return false, err
		}
		// The query of a stable function reads the snapshot of its caller, which old versions can serve.
		stale = stale || late && (!reads || st.embedded == nil || st.repeats)
	}
	return stale, nil
}

// useTable takes a weak table lock. stale is true if the table may have changed after a timestamp.
func (s *Session) useTable(ctx context.Context, tx *txn.Tx, at hlc.Timestamp, l txn.ObjectLock) (stale bool, err error) {
	locked, stale := s.db.Locks.Gates.Use(tx, at, l)
	if !locked {
		err = tablelock.Await(s.watched(ctx), tx, l)
	}
	return stale, err
}

// useLate locks and holds a member into which a running statement is about to write, and holds the tables of its foreign keys.
func (st *statement) useLate(ctx context.Context, tx *txn.Tx, t *catalog.Table, related []*catalog.Table) error {
	s, tables := st.session, append([]*catalog.Table{t}, related...)
	if stale, err := s.useTable(ctx, tx, st.plannedAt, txn.ObjectLock{Key: t.LockKey(), Mode: lock.Add}); err != nil || (stale && tx.PerStatement()) {
		return cmp.Or(err, txn.ErrStatementStale)
	}
	ignoreBackfills(tx, tables[:1])
	if tx.PerStatement() {
		tables = tables[:1]
	}
	leased := s.db.LeasedSchema(tx)
	if leased != nil && !slices.ContainsFunc(tables, func(t *catalog.Table) bool { return leased.Table(t.QualifiedName()) != t }) {
		return s.db.HoldLeased(tx, tables)
	}
	return s.db.Root().HoldTablesSince(tx, tables, st.plannedAt) // the snapshot may have moved since
}

// holdDefinitions makes the commit, or a move of the snapshot, fail if a definition changes on which the statement depends.
func (st *statement) holdDefinitions(tx *txn.Tx, p *compiled, from *schemaSource) (err error) {
	db, tables := st.session.db, p.tables
	switch isQuery := st.session.block.tx == nil && p.change == nil; {
	case isQuery && !from.leased:
		// It has no table locks, and at txn.Strict an uncertain version moves its snapshot. No DDL commits as far as a lease lets it move.
		return holdVersions(tx, tables)
	case isQuery || tx.PerStatement() && !p.locks():
		return nil
	}
	ignoreBackfills(tx, tables)
	if tables = heldTables(tx, tables, p.written[:]); st.foreign != nil {
		if tx.PerStatement() && p.change != nil { // otherwise its statement holds all related tables
			return db.Root().HoldTablesSince(tx, tables, from.at)
		}
		return nil
	}
	if from.leased {
		err = db.HoldLeased(tx, tables)
	} else {
		err = holdVersions(tx, tables)
	}
	if err != nil || !p.locks() {
		return err
	}
	return db.HoldFence(tx, from.leased)
}

// heldTables returns those of a statement's tables whose versions it holds. written has the one that it changes, or nil.
func heldTables(tx *txn.Tx, all, written []*catalog.Table) []*catalog.Table {
	switch {
	case !tx.PerStatement():
		return all
	case written[0] == nil:
		return nil
	}
	return written // its locks let some DDL on the others commit, which only later statements must see
}

func holdVersions(tx *txn.Tx, tables []*catalog.Table) (err error) {
	for i := 0; err == nil && i < len(tables); i++ {
		err = catalog.HoldTableVersion(tx, tables[i])
	}
	return err
}

// ignoreBackfills keeps a writer from conflicting with the entries that the build of an index writes for its rows. It locks those of a
// unique index instead.
func ignoreBackfills(tx *txn.Tx, tables []*catalog.Table) {
	for _, t := range tables {
		for i := range t.Indexes {
			if x := &t.Indexes[i]; x.Filling && !x.Unique {
				for _, span := range t.IndexSpans(x.ID) {
					tx.WriteBlindly(span.Start, span.End)
				}
			}
		}
	}
}
