package query

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/executor/naive"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/mirror"
	"github.com/phantomdb/phantomdb/query/internal/state/advisory"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// Statistics reloads the statistics now, and returns those of a table, nil if there are none.
func (e *Engine) Statistics(ctx context.Context, table string) *catalog.Statistics {
	e.first.ExpireStatistics()
	c, s := e.first.Statistics(ctx), e.first.LastSchema()
	if c == nil || s == nil || s.Table(table) == nil {
		return nil
	}
	return e.first.StatisticsFor(ctx, c, []*catalog.Table{s.Table(table)}).Tables[s.Table(table).ID]
}

// LoadedStatistics returns the number of tables whose statistics the node has read.
func (e *Engine) LoadedStatistics() (n int) {
	for _, s := range e.first.LastStatistics().Tables {
		if s != nil {
			n++
		}
	}
	return n
}

// AdoptStatistics gives e the statistics of another node now. Its own follower read would find them only after more than a second.
func (e *Engine) AdoptStatistics(from *Engine) { e.first.AdoptStatistics(from.first.LastStatistics()) }

// Leased reports whether a statement that only reads needs no read of the catalog.
func (e *Engine) Leased(ctx context.Context) (bool, error) {
	return e.LeasedBy(ctx, txn.TxOptions{ReadOnly: true})
}

// LeasedBy is Leased in a transaction with options.
func (e *Engine) LeasedBy(ctx context.Context, o txn.TxOptions) (leased bool, err error) {
	err = e.runner.Run(ctx, o, func(tx *txn.Tx) error {
		schema := e.first.LeasedSchema(tx)
		leased = schema != nil
		return nil
	})
	return leased, err
}

// NumberBlocks returns how many blocks of sequences the node has after it has had numbers of some that were dropped since.
func (e *Engine) NumberBlocks(dropped int) int { return e.sequences.AddDropped(dropped) }

// Opened is how many databases the engine keeps beside the first one.
func (e *Engine) Opened() int {
	e.opening.Lock()
	defer e.opening.Unlock()
	return len(e.databases)
}

// SessionCount returns how many client sessions the engine tracks.
func (e *Engine) SessionCount() (n int) {
	e.opening.Lock()
	defer e.opening.Unlock()
	n = len(e.first.users)
	for _, d := range e.databases {
		n += len(d.users)
	}
	return n
}

// Unread reports whether rows of the latest result have a file.
func (s *Session) Unread() bool { return s.running.unread != nil }

// KeepLease extends the current schema lease for a long time.
func (e *Engine) KeepLease() { e.first.ExtendLease(time.Hour) }

// KeepLease is that of an engine for the session's database, and reports false if there is no lease of it.
func (s *Session) KeepLease() bool { return s.db.ExtendLease(time.Hour) }

// CachedSchemas returns the two cached schemas: the latest one, and the past one that a stale read has used.
func (e *Engine) CachedSchemas() (latest, past *catalog.Schema) {
	return e.first.LastSchema(), e.first.PastSchema()
}

// CloseCatalog closes the catalog as a schema change does that began some time ago and then failed.
func (e *Engine) CloseCatalog(ctx context.Context, ago time.Duration) error {
	return e.runner.Run(ctx, txn.TxOptions{Level: txn.Strict, Set: true}, func(tx *txn.Tx) error {
		_, err := catalog.Close(tx, tx.At().Add(-ago))
		return err
	})
}

// BeginMove begins to move the rows of a table to new keys, as a session does that then fails. Its node was of an epoch.
func (e *Engine) BeginMove(ctx context.Context, table string, epoch uint64) error {
	return e.first.Change(ctx, func(tx *txn.Tx, s *catalog.Schema) (err error) {
		build, err := s.BeginBuild(tx, uint64(e.runner.Node.ID()), epoch)
		if err == nil {
			_, err = s.BeginMove(tx, s.Table(table), s.Table(table), build)
		}
		return err
	})
}

// BeginIndex begins to make a unique index of the first column of a table, likewise.
func (e *Engine) BeginIndex(ctx context.Context, table string, epoch uint64) error {
	return e.first.Change(ctx, func(tx *txn.Tx, s *catalog.Schema) (err error) {
		c := s.Table(table).Copy()
		x := catalog.Index{Name: table + "_x", Columns: []int{0}, Unique: true, Filling: true}
		if x.Build, err = s.BeginBuild(tx, uint64(e.runner.Node.ID()), epoch); err == nil {
			c.AddIndex(x)
			_, err = s.Alter(tx, s.Table(table), c)
		}
		return err
	})
}

// IsTableless reports whether a statement would run without a transaction.
func (s *Session) IsTableless(sql string) bool {
	st := s.newStatement(request{sql: sql, scan: &s.running.scan})
	if s.running.scan.Scan(sql) != nil {
		return false
	}
	st.key = st.planCacheKey(s)
	return st.planWithoutTables() != nil
}

// Plans returns the cached plans of a statement without arguments, the latest first.
func (s *Session) Plans(sql string) (trees []string, err error) {
	if err = s.running.scan.Scan(sql); err != nil {
		return nil, err
	}
	for _, c := range s.db.plans.find((&request{scan: &s.running.scan}).planCacheKey(s)) {
		trees = append(trees, plan.Tree(c.query.Rel))
	}
	return trees, nil
}

// MirrorPrograms are Programs that keep no more than so many bytes of tables as columns, and none
// at all for zero.
func MirrorPrograms(bytes int64) map[string]txn.Program {
	if bytes == 0 {
		return rowsource.Programs(exec.NewMemory(rowsource.FragmentBytes), nil, new(sqlstate.Defects))
	}
	return rowsource.Programs(exec.NewMemory(rowsource.FragmentBytes), mirror.New(bytes), new(sqlstate.Defects))
}

// Memory returns the memory limit of the engine's statements.
func (e *Engine) Memory() *exec.Memory { return e.runner.Memory }

// Verify checks rows as SET verify checks the result of a query without tables.
func (s *Session) Verify(ctx context.Context, sql string, rows [][]value.Value) error {
	c, err := s.newStatement(request{sql: sql, scan: &noConstants}).buildPlan(ctx, s.db.LastSchema(), false)
	if err != nil {
		return err
	}
	_, err = naive.Verify(ctx, c.query.bound, naive.Input{}, rows)
	return err
}

// RemoveIndexEntries damages a table: it removes the entries of its last index.
func (e *Engine) RemoveIndexEntries(ctx context.Context, table string) error {
	t := e.first.LastSchema().Table(table)
	return e.runner.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) (err error) {
		for bucket := 0; err == nil && bucket < t.Group.Buckets; bucket++ {
			var rows []txn.Row
			start, end := t.IndexSpan(bucket, t.LastIndex)
			rows, err = tx.Scan(ctx, start, end, 0)
			for _, r := range rows {
				err = errors.Join(err, tx.Delete(r.Key))
			}
		}
		return err
	})
}

// planned keeps the allocation of a statement, which belongs to its execution, out of BenchmarkPlan.
var planned = sync.Pool{New: func() any { return new(statement) }}

// Plan builds a plan for a statement, or finds it in the cache.
func (s *Session) Plan(sql string, args []value.Value, kept bool) error {
	if err := s.running.scan.Scan(sql); err != nil {
		return err
	}
	st := planned.Get().(*statement)
	defer planned.Put(st)
	*st = *s.newStatement(request{sql: sql, args: args, scan: &s.running.scan})
	st.statistics = s.db.Statistics(context.Background())
	if kept {
		st.key = st.planCacheKey(s)
	}
	_, err := st.compile(context.Background(), s.db.LastSchema())
	return err
}

// RenewBehind tries to begin a lease with the schema of a transaction that began before fn was called.
// It reports whether there is a lease then.
func (e *Engine) RenewBehind(ctx context.Context, fn func() error) (bool, error) {
	done := false
	o := txn.TxOptions{ReadOnly: true, Set: true, Level: txn.Serializable}
	err := e.runner.Run(ctx, o, func(tx *txn.Tx) error {
		if done {
			return nil
		}
		s, err := e.first.SchemaFor(ctx, tx)
		if err == nil {
			done, err = true, fn()
		}
		if err == nil {
			err = e.first.RenewLease(ctx, tx, s)
		}
		return err
	})
	if err != nil {
		return false, err
	}
	return e.LeasedBy(ctx, o)
}

// HorizonLeased returns the latest timestamp that a transaction sees under a lease, 0 if there is no lease.
func (e *Engine) HorizonLeased(ctx context.Context, o txn.TxOptions) (at hlc.Timestamp, err error) {
	err = e.runner.Run(ctx, o, func(tx *txn.Tx) error {
		at = 0
		if schema := e.first.LeasedSchema(tx); schema != nil {
			at = tx.Horizon()
		}
		return nil
	})
	return at, err
}

// GiveUp ends leases, and returns the timestamp up to which transactions may have used one.
func (e *Engine) GiveUp(at hlc.Timestamp) hlc.Timestamp { return e.first.GiveUpLease(at) }

// ReadUnderLease acts like a transaction that can read under a schema lease until some time from now.
func (e *Engine) ReadUnderLease(d time.Duration) { e.first.SetLeaseHorizon(hlc.At(time.Now().Add(d))) }

// AsSQL converts an error to the form that clients receive.
func AsSQL(err error) error { return sqlerror.From(err) }

// KeepChanged sets how much of the rows that a statement changes is in memory.
func (e *Engine) KeepChanged(bytes int64) {
	e.runner.ChangeBytes = bytes
	e.admission = e.newAdmissionQueue()
}

// GrantedBytes returns the memory that statements reserve, and that sessions keep.
func (e *Engine) GrantedBytes() (reserved, kept int64) { return e.admission.Bytes() }

// SetLogger sets Options.Logger.
func (e *Engine) SetLogger(l *slog.Logger) { e.logger = l }

// KeepAdvisoryLocks sets for how long the node keeps its advisory locks without a renewal.
func (e *Engine) KeepAdvisoryLocks(d time.Duration) { e.advisory.SetLeaseDuration(d) }

// LeaveTemporary ends a session as the death of its node does: without dropping its temporary tables.
func (s *Session) LeaveTemporary(ctx context.Context) {
	s.temporary.token = 0
	s.Close(ctx)
}

// KeepNotifications sets how far back nodes look for notifications.
func (e *Engine) KeepNotifications(d time.Duration) { e.notifications.SetWindow(d) }

// NotifyAndDie commits a notification and announces it to no node, as if the session's node had died.
func (s *Session) NotifyAndDie(ctx context.Context, channel, payload string) error {
	defer s.mailbox.Discard()
	return errors.Join(s.mailbox.Notify(channel, payload), s.engine.runner.Run(ctx, txn.TxOptions{}, s.mailbox.Write))
}

// NotifyAndThen commits a notification, and calls between before it does what follows a commit.
func (s *Session) NotifyAndThen(ctx context.Context, channel string, between func(context.CancelFunc)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := errors.Join(s.mailbox.Notify(channel, ""), s.engine.runner.Run(ctx, txn.TxOptions{}, s.mailbox.Write)); err != nil {
		return err
	}
	between(cancel)
	return s.mailbox.Finish(ctx, nil)
}

// KeepSorted sets the memory in which a load sorts.
func (e *Engine) KeepSorted(bytes int) { e.runner.SortBytes = bytes }

// BeginValidation returns the last step of ADD CONSTRAINT for the first check of a table, so that a test can change the table before it.
func (s *Session) BeginValidation(table string) (finish func(context.Context) error) {
	t := s.db.LastSchema().Table(table)
	return func(ctx context.Context) error {
		st := s.newStatement(request{scan: &s.running.scan})
		return st.newSchemaChange().ChangeConstraints(ctx, &binder.Alteration{Table: t}, func(c *catalog.Table) { c.MarkValid([]uint16{t.Checks[0].ID}) })
	}
}

// AbandonAdvisoryLocks releases the session's advisory locks as if each release had failed.
func (s *Session) AbandonAdvisoryLocks() { s.locks.Abandon() }

// Advisory returns the manager of the node's advisory locks.
func (e *Engine) Advisory() *advisory.Manager { return e.advisory }

// RemoveAbandonedClaims repeats the failed releases of advisory locks now.
func (e *Engine) RemoveAbandonedClaims(ctx context.Context) { e.advisory.RemoveAbandonedClaims(ctx) }

// SuspendedBytes returns the memory of the suspended queries.
func (e *Engine) SuspendedBytes() int64 { return e.suspendedBytes.Load() }

// RetainedMemory returns the limit of what sessions keep between statements.
func (e *Engine) RetainedMemory() *exec.Memory { return e.retainedMemory }

// RenewAdvisoryLeaseAmongOthers renews the lease as if the node were not alone in its cluster.
func (e *Engine) RenewAdvisoryLeaseAmongOthers(ctx context.Context) error {
	defer e.runner.PretendSeveralNodes()()
	return e.advisory.RenewLease(ctx)
}

// WroteRows reports whether the open transaction has written rows of any table.
func (s *Session) WroteRows() bool { return s.block.tx.Wrote(catalog.Prefix, catalog.Prefix+"\xff") }

// KeptPlans returns the number of plans that a prepared statement keeps in memory.
func (p *Prepared) KeptPlans() int { return len(p.kept.entry.plans()) }

// WholeSchema reads all definitions of the first database, without the node's cache.
func (e *Engine) WholeSchema(ctx context.Context) (schema *catalog.Schema, err error) {
	err = e.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
		schema, err = catalog.First.Load(ctx, tx, nil)
		return err
	})
	return schema, err
}

// KnowsGates reports whether the session's node knows a gate of a table lock in its database.
func (s *Session) KnowsGates() bool { return !s.db.Locks.Gates.IsEmpty() }

// UseUpKeyShares acts as if the transaction's foreign keys had locked as many rows as they may.
func (s *Session) UseUpKeyShares() { s.holder.KeyShares = maxKeyShares }

// SchemaVersion returns the version of the latest schema that the session's node has read.
func (s *Session) SchemaVersion() uint64 { return s.db.LastSchema().Version }

// SessionsWithTemporary returns how many sessions have temporary objects in the catalog of the first database.
func (e *Engine) SessionsWithTemporary(ctx context.Context) (n int, err error) {
	err = e.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		private, err := catalog.First.PrivateTokens(ctx, tx)
		if err != nil {
			return err
		}
		public, err := catalog.First.TemporaryNamespaces(ctx, tx)
		n = len(private) + len(public)
		return err
	})
	return n, err
}

// BestSplitKey chooses among the keys at which a shard may be split.
var BestSplitKey = bestSplitKey

// SplitLargeShards is one round of Maintain's splits.
var SplitLargeShards = (*Engine).splitLargeShards
