package query

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/state/monitor"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// viewer returns the session as the statistics views need it.
func (s *Session) viewer() monitor.Viewer {
	v := monitor.Viewer{Authority: s.knownAuthority(), Databases: s.databases(), FirstName: catalog.FirstName}
	if dir := s.engine.cluster.LastDirectory(); dir != nil {
		v.FirstName = dir.First().Name
	}
	return v
}

// startActivity makes a session that has logged in appear in pg_stat_activity.
func (o *observedSession) startActivity() {
	s := o.session
	c := &s.Client
	o.activity = s.engine.sessions.Add(monitor.Client{
		Backend: c.Backend, User: c.User, Database: c.Database, Address: c.Address, ClientPort: c.ClientPort, TLS: c.TLS,
		Login: s.identity.Login, LockOwner: s.locks.SessionID(), End: s.end,
	})
	s.db.counters.AddSession()
}

// markIdle records in pg_stat_activity that the session waits for its client.
func (o *observedSession) markIdle(now time.Time) {
	s := o.session
	state, began := monitor.StateIdle, time.Time{}
	switch s.State() {
	case InBlock:
		state, began = monitor.StateInBlock, s.block.began
	case Failed:
		state, began = monitor.StateFailed, s.block.began
	}
	o.activity.MarkIdle(state, began, s.settings.Now(), now)
}

// countStatement adds a statement that has ended to the counters of its database, to the account, and to pg_stat_statements if it
// succeeded. It marks the session as idle unless a COPY follows.
func (o *observedSession) countStatement(st *statement, began time.Time, cost cluster.Cost, r *Result, err error) {
	now := time.Now()
	o.turn.noteEnd(now)
	if r == nil || r.Copy == nil {
		o.markIdle(now)
	}
	if o.session.block.tx == nil {
		o.countTransactionEnd(r, err)
	}
	took := now.Sub(began)
	t := o.stopAccount(took, now)
	o.countCall(st, took, cost, t, r, err)
	if t != nil {
		o.finishAccount(r.takesTimeToTransfer())
	}
}

// countCall counts a statement, and logs it if it is slow. The origin counts those of forwarded work, like its transaction.
func (o *observedSession) countCall(st *statement, took time.Duration, cost cluster.Cost, t *monitor.Timing, r *Result, err error) {
	s := o.session
	if s.guest != nil {
		return
	}
	rows := 0
	if r != nil {
		rows = max(len(r.Rows), r.Changed)
	}
	call := monitor.Call{Login: s.identity.Login, Database: s.Client.Database, SQL: st.sql, Scan: st.scan, Took: took, Rows: rows, Cost: cost, Timing: t, HasFailed: err != nil, HasRun: err != nil && showsThatItRan(err, took)}
	o.logIfSlow(st, &call, err)
	s.db.counters.AddReturned(rows)
	if t == nil {
		_, o.key = s.engine.statements.Count(&call, nil, o.key)
		return
	}
	t.LockWait = cost.LockWait
	o.entry, o.key = s.engine.statements.Count(&call, o.entry, o.key)
	if p := st.preparedStmt; p != nil && p.entry != o.entry {
		p.entry = o.entry
	}
}

// showsThatItRan reports whether an error proves that its statement was valid SQL. It is a timeout, a cancellation, a conflict or a refusal
// of admission, or has come late.
func showsThatItRan(err error, took time.Duration) bool {
	const late = 100 * time.Millisecond
	code := sqlstate.Of(err)
	if took >= late && !strings.HasPrefix(string(code), "42") { // a wrong name can also wait, for a lock or the catalog
		return true
	}
	return code == sqlstate.LockNotAvailable || code == sqlstate.QueryCanceled || strings.HasPrefix(string(code), "40") || strings.HasPrefix(string(code), "53")
}

// countTransactionEnd counts a commit or a rollback, by the outcome of the statement that has ended a transaction.
func (o *observedSession) countTransactionEnd(r *Result, err error) {
	s := o.session
	if s.guest != nil {
		return
	}
	committed := err == nil && (r == nil || r.Command != "ROLLBACK")
	s.db.counters.AddTransaction(committed, err)
	s.db.counters.EndChanges(&o.changes, committed)
}

// countScans counts a run of a plan for the tables and indexes that it reads.
func (q *plannedQuery) countScans(db *monitor.DatabaseCounters) {
	counters := q.scans.Load()
	if counters == nil {
		counters = new([]*atomic.Int64)
		plan.EachAccess(q.Rel, func(t *catalog.Table, index uint16, sequential bool) {
			id := int(index)
			if sequential {
				id = monitor.SequentialScan
			}
			*counters = append(*counters, db.ScanCounter(t, id))
		})
		q.scans.Store(counters)
	}
	for _, n := range *counters {
		n.Add(1)
	}
}

// statisticRows returns the rows of a pg_stat_* view or of pg_locks.
func (s *Session) statisticRows(f system.Fact) [][]value.Value {
	v, sessions := s.viewer(), s.engine.sessions
	switch f {
	case system.Activity:
		return s.survey(context.Background(), false).ActivityRows(v)
	case system.DatabaseStatistics:
		return sessions.DatabaseRows(v, func(db *catalog.Database) *monitor.DatabaseCounters { return &s.engine.databaseOf(db.Root()).counters })
	case system.TableStatistics:
		return s.db.counters.TableRows(s.latestSchema(), s.db.RowCounts(context.Background()))
	case system.IndexStatistics:
		return s.db.counters.IndexRows(s.latestSchema())
	case system.StatementStatistics:
		rows, err := s.engine.statements.Rows(context.Background(), s.engine.runner, v)
		if err != nil {
			s.notice(sqlstate.New(sqlstate.Warning, "some calls are not counted: %w", err))
		}
		return rows
	case system.TimeStatistics:
		rows, err := s.engine.statements.TimeRows(context.Background(), s.engine.runner, v)
		if err != nil {
			s.notice(sqlstate.New(sqlstate.Warning, "some calls are not counted: %w", err))
		}
		return rows
	case system.NodeStatistics:
		rows, err := s.engine.nodes.Rows(context.Background())
		if err != nil {
			s.notice(sqlstate.New(sqlstate.Warning, "some nodes are not shown: %w", err))
		}
		return rows
	case system.StatementInfo:
		return s.engine.statements.InfoRows()
	case system.Encryption:
		return sessions.EncryptionRows(v)
	case system.Conflicts:
		return monitor.ConflictRows(v)
	case system.GSSAPI:
		return sessions.GSSAPIRows()
	}
	return s.survey(context.Background(), true).LockRows(v, s.Client.Database, s.latestSchema())
}

// survey returns the sessions of the cluster, with the advisory locks of the database if asked. It warns of what it cannot read, because
// these views matter most when the cluster is in trouble.
func (s *Session) survey(ctx context.Context, advisoryLocks bool) *monitor.Survey {
	survey, err := s.engine.sessions.Survey(ctx)
	if advisoryLocks {
		err = errors.Join(err, survey.AddAdvisoryLocks(ctx, s.sharedStateDatabase()))
	}
	if err != nil {
		s.notice(sqlstate.New(sqlstate.Warning, "some sessions or locks are not shown: %w", err))
	}
	return survey
}

// blockingBackends computes pg_blocking_pids for several rows.
func (s *Session) blockingBackends(ctx context.Context, args [][]value.Value) ([]value.Value, error) {
	survey := s.survey(ctx, true)
	list := make([]value.Value, len(args))
	for i, a := range args {
		list[i] = value.NewArray(survey.BlockingBackends(uint32(int32(a[0].Int()))))
	}
	return list, context.Cause(ctx)
}

// watched returns a context for work that can wait for table locks or advisory locks. The wait graph shows its transactions as the
// session's, and its deadlocks are found.
func (s *Session) watched(ctx context.Context) context.Context {
	id := s.locks.SessionID()
	return lockwait.WithDetector(runner.WithSession(ctx, id), s.engine.sessions.Detector(id, s.sharedStateDatabase()))
}

// An observedSession is a session's part of the statistics views.
type observedSession struct {
	session     *Session
	activity    *monitor.Activity // nil if Connect has not made the session
	changes     monitor.PendingChanges
	key         []byte                  // the buffer for a statement's key in pg_stat_statements
	meter       *sessionMeter           // nil before the first statement
	account     *sessionAccount         // see ownAccount
	entry       *monitor.StatementCount // of the running statement, or else the last one; may be nil
	transaction uint64                  // counts the transactions, for the log
	depth       int32                   // of the running statement; EXECUTE runs one inside itself
	turn        cpuTurn
}

// OnCancel makes pg_cancel_backend call cancel to end the session's statement. It must be called before the first statement.
func (s *Session) OnCancel(cancel func()) {
	s.observed.activity.OnCancel(cancel)
}

// resetStatistics implements the SQL function name: pg_stat_reset clears this node's counters of the session's
// database, pg_stat_statements_reset the statement statistics of all nodes. Only superusers may call them.
func (s *Session) resetStatistics(ctx context.Context, name string) (value.Value, error) {
	if k := s.knownAuthority(); k != nil && !k.Super {
		return value.Value{}, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for function %s", name)
	}
	if name != function.ResetStatements {
		s.db.counters.Clear()
	} else if err := s.engine.statements.Reset(ctx, s.engine.runner); err != nil {
		s.notice(sqlstate.New(sqlstate.Warning, "some calls are still counted: %w", err))
	}
	return value.NewText(""), nil
}

// newProgress returns the progress record of a command on t in this session. It does not register the record.
func (s *Session) newProgress(t *catalog.Table, command string) *monitor.Progress {
	name := s.databaseName()
	oid, _ := s.viewer().DatabaseOID(name).(uint32)
	return &monitor.Progress{Info: system.Progress{Backend: s.Client.Backend, Database: name, DatabaseOID: oid, Table: t, Command: command}}
}
