package query

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/monitor"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/query/internal/statement/bulk"
	"github.com/phantomdb/phantomdb/query/internal/statement/ddl"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// newSchemaChange returns the statement as package ddl runs it.
func (st *statement) newSchemaChange() *ddl.Change {
	s, e := st.session, st.session.engine
	env := ddl.Environment{
		Runner: e.runner, Cluster: e.cluster, DB: s.db.Database, Overlay: &s.overlay, Sequences: e.sequences,
		Identity: &s.identity, Settings: &s.settings, Host: ddlHost{st},
	}
	return ddl.New(env, st.sql, st.node, *cmp.Or(st.shardBy, new(parse.ShardClause)))
}

// refuseReadOnly returns an error if a command that changes something runs in a read-only transaction.
func (st *statement) refuseReadOnly(command string) error {
	if st.session.isReadOnly() {
		return sqlstate.New(sqlstate.ReadOnlyTransaction, "cannot execute %s in a read-only transaction", command)
	}
	return nil
}

// prepareForDDL chooses the transaction of a DDL statement: see shareSchemaChange. It first writes the transaction block's bulk loads,
// which would otherwise be published even if the block then fails.
func (st *statement) prepareForDDL(ctx context.Context, canShare bool) error {
	if err := st.session.writeLoadsInBlock(ctx); err != nil {
		return err
	}
	return st.session.shareSchemaChange(ctx, canShare)
}

// changeSchema runs a DDL statement: in the open transaction, or in one or more of its own. In the second case, transactions that
// begin after it has returned see the change.
func (st *statement) changeSchema(ctx context.Context) (*Result, error) {
	s, n := st.session, st.node
	isConcurrent := n.GetIndexStmt().GetConcurrent() || n.GetDropStmt().GetConcurrent()
	standalone := ddl.DatabaseCommand(n) != "" || (isConcurrent && !s.block.isImplicit())
	if err := st.prepareForDDL(ctx, !standalone); err != nil {
		return nil, err
	}
	if n.GetAlterTableStmt() != nil || n.GetAlterDomainStmt() != nil { // these test stored rows
		ctx = s.writing(ctx, s.transactionTime())
	}
	ctx = s.watched(ctx)
	if err := st.refuseReadOnly(ddl.Command(n)); err != nil {
		return nil, err
	}
	tag, filled, err := st.newSchemaChange().Run(ctx)
	if err != nil {
		return nil, err
	}
	if s.block.tx == nil {
		s.afterSchemaChange(ctx)
		if s.temporary.token != 0 && !s.overlay.HasTemporary() {
			if err := s.db.Refresh(ctx); err != nil {
				s.warnAfterCommit("the change is committed, but the catalog could not be read again", err)
			}
		}
	}
	return &Result{Command: tag, Changed: filled}, nil
}

// afterSchemaChange cleans up after a committed schema change: it revokes cached sequence numbers, and removes dropped rows.
func (s *Session) afterSchemaChange(ctx context.Context) {
	_ = s.engine.sequences.RevokeBlocks(ctx, s.sequences.changed().reset...) // only fails if the client has gone or the node stops; the reserved numbers then expire by themselves
	if c := s.sequences.changes; c != nil {
		c.reset = nil
	}
	s.engine.runner.RemoveDropped(ctx)
	_ = s.db.TrimChanges(ctx) // the next call deletes what this one leaves
}

// changeRoles runs a statement about roles, in the open transaction or in one of its own.
func (st *statement) changeRoles(ctx context.Context) (*Result, error) {
	s, n := st.session, st.node
	command := ddl.RoleCommand(n)
	change := st.newSchemaChange()
	err := st.refuseReadOnly(command)
	if err == nil {
		err = st.prepareForDDL(ctx, true)
	}
	if err != nil {
		return nil, err
	}
	var next *catalog.Roles
	run := func(tx *txn.Tx) (err error) {
		next, err = change.ChangeRoles(ctx, tx, s.block.ownRoles)
		return err
	}
	if s.block.tx != nil {
		err = ddlHost{st}.InTransaction(ctx, func() error {
			return cmp.Or(s.block.tx.NextSnapshot(ctx), s.block.tx.HoldReads(func() error { return run(s.block.tx) }))
		})
		if err == nil {
			s.block.ownRoles = next
		}
	} else if err = s.engine.runner.Run(ctx, txn.TxOptions{Level: txn.Strict, Set: true}, run); err == nil {
		s.engine.cluster.AnnounceRoles(ctx)
	}
	if err != nil {
		return nil, err
	}
	change.SendNotices()
	return &Result{Command: command}, nil
}

// reindex runs REINDEX. It needs a transaction that writes only if there is an index to rebuild.
func (st *statement) reindex(ctx context.Context) (*Result, error) {
	ctx = st.session.watched(ctx)
	change := st.newSchemaChange()
	var tables []*catalog.Table
	var names []string
	err := st.session.inBlockOrReadOnly(ctx, func(tx *txn.Tx) (err error) {
		tables, names, err = change.PrepareReindex(ctx, tx)
		return err
	})
	if err == nil {
		err = change.LockReindexed(ctx, tables)
	}
	if err == nil && len(names) > 0 {
		if err = st.refuseReadOnly("REINDEX"); err == nil {
			err = st.prepareForDDL(ctx, true)
		}
		if err == nil {
			err = change.RebuildIndexes(ctx, names)
		}
	}
	return &Result{Command: "REINDEX"}, err
}

// A ddlHost implements ddl.Host for a statement.
type ddlHost struct{ st *statement }

func (h ddlHost) Tx() *txn.Tx { return h.st.session.block.tx }

func (h ddlHost) InTransaction(ctx context.Context, run func() error) error {
	s := h.st.session
	_, err := h.st.runAttempts(ctx, retryLoop{scope: s.blockScope(), isDDL: true}, func(tx *txn.Tx) (*Result, error) {
		if err := run(); err != nil {
			return nil, err
		}
		return nil, s.overlay.Lock(ctx, s.db.Database, s.tableLocks(tx))
	})
	return err
}

func (h ddlHost) SchemaFor(ctx context.Context, tx *txn.Tx) (*catalog.Schema, error) {
	return h.st.session.schemaFor(ctx, tx)
}

func (h ddlHost) HoldsNothing() bool {
	b := &h.st.session.block
	if h.st.session.running.nested || b.has(ranStatement) && !b.tx.PerStatement() { // the second transaction would move its snapshot
		return false
	}
	return b.tx == nil || (!h.st.session.overlay.IsEditing() && !b.has(readTables) && !b.tx.Wrote("", "") && len(b.savepoints) == 0)
}

func (h ddlHost) TableLocks() *tablelock.Holder { return h.st.session.tableLocks(h.Tx()) }

func (h ddlHost) RefusePendingChecks(tx *txn.Tx, command string, t *catalog.Table) error {
	return h.st.session.refusePendingChecks(tx, command, t, pendingCheck.involves)
}

func (h ddlHost) RefuseOwnPendingChecks(tx *txn.Tx, command string, t *catalog.Table) error {
	return h.st.session.refusePendingChecks(tx, command, t, pendingCheck.isForRowsOf)
}

func (h ddlHost) RefuseInUse(t *catalog.Table) error {
	return h.st.session.calls.refuseInUse("ALTER TABLE", t)
}

func (h ddlHost) NoteSequenceReset(key string) {
	if c := h.st.session.sequences.change(); !slices.Contains(c.reset, key) {
		c.reset = append(c.reset, key)
	}
}

func (h ddlHost) ChangeDirectoryAtCommit(write func(context.Context, *txn.Tx) error) {
	h.st.session.block.deferred = append(h.st.session.block.deferred, directoryChange(write))
}

// A directoryChange waits among the deferred checks, where a rollback to a savepoint removes it.
type directoryChange func(context.Context, *txn.Tx) error

func (directoryChange) timing() checkTiming             { return checkTiming{deferrable: true, deferred: true} }
func (directoryChange) isForRowsOf(*catalog.Table) bool { return false }
func (directoryChange) involves(*catalog.Table) bool    { return false }

func (write directoryChange) run(ctx context.Context, f *foreignKeys) error {
	f.session.block.note(changedDirectory)
	return f.tx.HoldReads(func() error { return write(ctx, f.tx) })
}

func (h ddlHost) Authority(ctx context.Context) (*acl.Authority, error) {
	return h.st.session.authority(ctx)
}

func (h ddlHost) UnderSearchPath(schema *catalog.Schema) *catalog.Schema {
	return h.st.session.underSearchPath(schema)
}

func (h ddlHost) LatestSchema() *catalog.Schema { return h.st.session.latestSchema() }

func (h ddlHost) Setting(name string) (shown, text string, err error) {
	return h.st.session.setting(name)
}

func (h ddlHost) DatabaseName() string { return h.st.session.databaseName() }

func (h ddlHost) IsListedUser(name string) bool {
	listed := h.st.session.Client.Listed
	return listed != nil && listed.HasUser(name)
}

func (h ddlHost) TemporaryToken(ctx context.Context) (int64, error) {
	if h.st.session.temporary.token == 0 {
		token := rand.Int64()
		if err := h.st.session.locks.LockTemporary(ctx, token); err != nil {
			return 0, err
		}
		h.st.session.temporary.token = token
	}
	return h.st.session.temporary.token, nil
}

func (h ddlHost) Notice(n *sqlstate.Error) { h.st.session.notice(n) }

func (h ddlHost) Query(ctx context.Context, tx *txn.Tx, q *plan.Query, overflow *rowwriter.ChangedRows) ([][]value.Value, error) {
	inner := h.st.session.newStatement(request{sql: h.st.sql, scan: h.st.scan})
	return inner.runUncached(ctx, tx, q, plexec.WritingSessionOf(ctx).Now(tx), &outlet{changed: overflow})
}

func (h ddlHost) ParameterTypes() []value.Type { return h.st.knownTypes() }

// asParent returns the parent for a statement that fills or empties a table.
func (h ddlHost) asParent(kind parentKind) parent {
	return within(kind, h.Tx(), h.st.session.block.began)
}

func (h ddlHost) Insert(ctx context.Context, insert *pgquery.InsertStmt, load bulk.Inserter) (int, error) {
	around := h.asParent(byDDL)
	around.explained = h.st.explained
	fill := h.st.part(&pgquery.Node{Node: &pgquery.Node_InsertStmt{InsertStmt: insert}})
	fill.sharesNode = around.explained != nil // EXPLAIN (VERIFY) lifts its constants
	r, err := h.st.session.execute(ctx, fill, around, toNewTable{load: load})
	if err != nil {
		return 0, err
	}
	return r.Changed, nil
}

func (h ddlHost) FillView(ctx context.Context, view *catalog.Table, query string, load bulk.Inserter) error {
	around := h.asParent(byDDL)
	around.refreshed = view
	_, err := h.st.session.execute(ctx, request{sql: "insert into " + syntax.QuotedTable(view) + " " + query, scan: &noConstants}, around, toNewTable{load: load})
	return err
}

func (h ddlHost) KeepLoad(l *bulk.NewTableLoad) {
	s := h.st.session
	s.block.loads.KeepNew(l)
	s.undo.add(undoObject{newTable: true}, undoEntry{undo: s.block.loads.AbandonNew})
}

func (h ddlHost) DeleteAllRows(ctx context.Context, t *catalog.Table) error {
	around := h.asParent(byTruncate)
	around.trusted = true
	_, err := h.st.session.execute(ctx, request{sql: "delete from only " + syntax.QuotedTable(t), scan: &noConstants}, around, toMemory{})
	return err
}

func (h ddlHost) ForeignKeyChecker(tx *txn.Tx, schema *catalog.Schema) ddl.ForeignKeyChecker {
	return &foreignKeys{session: h.st.session, tx: tx, schema: schema, plannedAt: tx.At(), immediate: true, validates: true}
}

// CheckBody checks the body of a new function, which is already in schema, unless check_function_bodies is off.
func (h ddlHost) CheckBody(ctx context.Context, schema *catalog.Schema, f *catalog.Function) error {
	if h.st.session.settings.Now()["check_function_bodies"] == "off" {
		return nil
	}
	for _, set := range f.Settings {
		if set.Key() == settings.SearchPath {
			defer h.st.session.settings.Override(settings.SearchPath, set.Value)()
		}
	}
	schema = binder.ScopeOfBody(h.st.session.underSearchPath(schema), f)
	return plexec.CheckNewBody(ctx, h.st.session.engine.runner, schema, f, func(sql string, n *pgquery.Node, types []value.Type) ([]plan.Output, int, error) {
		c := &compiled{schema: schema}
		bound, err := c.bindStatement(ctx, value.Locale{}, sql, n, nil, types)
		if err != nil {
			return nil, 0, err
		}
		return c.columns(bound), len(bound.Params) - len(bound.Facts), nil
	})
}

func (h ddlHost) ShowIndexProgress(ctx context.Context, t *catalog.Table, index uint16) (p *monitor.Progress, end func()) {
	p = h.st.session.newProgress(t, "CREATE INDEX")
	p.Info.Index = index
	p.Info.Total = h.st.session.db.AnalyzedRows(ctx, t)
	p.SetPhase(monitor.PhaseScan)
	h.st.session.engine.progress.Add(p)
	return p, func() { h.st.session.engine.progress.Remove(p) }
}

func (h ddlHost) WithTruncateTriggers(ctx context.Context, schema *catalog.Schema, tables []*catalog.Table, truncate func() error) error {
	s := h.st.session
	if !slices.ContainsFunc(tables, func(t *catalog.Table) bool { return len(t.Triggers) > 0 }) {
		return truncate()
	}
	c := s.newStatement(request{}).beginCommand(s.block.tx, schema, tables, s.block.began)
	defer c.end()
	fire := func(before bool) (err error) {
		for i := 0; err == nil && i < len(tables); i++ {
			err = c.fireForStatement(ctx, &triggerGroup{table: tables[i], event: catalog.Truncate}, before)
		}
		return err
	}
	err := fire(true)
	if err == nil {
		err = truncate()
	}
	if err != nil {
		return err
	}
	return fire(false)
}
