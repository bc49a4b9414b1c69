package sqlgate

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/migration"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
)

// A quietRun applies a migration to an idle copy, and counts what each step does under which locks.
type quietRun struct {
	// These describe the copy before the migration.
	relations    map[string]relation
	isSequence   map[trace.Relation]bool
	rows         map[trace.Relation]float64
	root         func(trace.Relation) trace.Relation
	dependencies schemadiff.Dependencies

	mu       sync.Mutex // guards the rest
	sessions map[*pgconn.PgConn]*quietSession
	order    map[migration.Step]int
	calls    map[migration.Step]int
	spans    map[migration.Step]span
	hazards  []hazard
	indexes  indexHistory
	// unseen are the steps that alter tables in transactions of their own.
	unseen []migration.Step
	// timeouts has each lock that blocks others, with the time after which the migration would stop waiting for it, 0 for never.
	timeouts map[heldLock]time.Duration
	// written has the tables whose rows it has changed: Added if it has only inserted.
	written map[trace.Relation]schemadiff.Action
	// hasMaintained says that it has done something that changes neither the schema nor the rows.
	hasMaintained bool
}

// A quietSession has the state of the open transaction of a session.
type quietSession struct {
	lockSet
	counters   trace.Counters // after the last step that was counted
	hasSkipped bool           // since then
	hasDDL     bool
	// underLock are the rows of work since each lock was taken, and removed and inserted those that are locked in each table.
	underLock         map[heldLock]float64
	removed, inserted map[trace.Relation]float64
}

// migrateQuietly applies the migration to the second copy.
func (g *gate) migrateQuietly(ctx context.Context) (err error) {
	q := &quietRun{
		rows: g.rows, root: g.before.root, dependencies: g.before.dependencies,
		sessions: map[*pgconn.PgConn]*quietSession{}, order: map[migration.Step]int{}, indexes: indexHistory{byOID: map[string]*indexLife{}},
		spans: map[migration.Step]span{}, calls: map[migration.Step]int{}, timeouts: map[heldLock]time.Duration{}, written: map[trace.Relation]schemadiff.Action{},
	}
	g.applied = q
	owner, err := g.after.copied.Owner(ctx)
	if err != nil {
		return err
	}
	if err := sqladdress.With(ctx, owner, func(conn *pgconn.PgConn) (err error) {
		q.relations, err = readRelations(ctx, conn)
		return errors.Join(err, q.noteIndexes(ctx, conn, migration.Step{}))
	}); err != nil {
		return err
	}
	q.isSequence = map[trace.Relation]bool{}
	for _, r := range q.relations {
		q.isSequence[r.table] = r.kind == "S"
	}
	observe := q.observeText
	if !g.source.IsPhantomDB {
		observe = q.observe
		owner.RuntimeParams["max_parallel_workers"] = "0" // their work would not count
	}
	err = g.migration.Apply(ctx, owner, q.notingIndexes(observe))
	for s := range q.order {
		g.redactor.AllowStatements(s.Text)
	}
	return err
}

// enter notes a step, and returns the state of its transaction.
func (q *quietRun) enter(conn *pgconn.PgConn, s migration.Step) *quietSession {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.order[s] = cmp.Or(q.order[s], len(q.order)+1)
	q.hasMaintained = q.hasMaintained || slices.Contains([]string{"analyze", "vacuum", "reindex", "cluster", "refresh"}, s.FirstWord)
	if conn.TxStatus() == 'I' || q.sessions[conn] == nil {
		q.sessions[conn] = &quietSession{
			lockSet: lockSet{relations: q.relations}, underLock: map[heldLock]float64{}, removed: map[trace.Relation]float64{}, inserted: map[trace.Relation]float64{},
		}
	}
	return q.sessions[conn]
}

// observeText takes the writes of a step from its text, where no counters of a transaction show them.
func (q *quietRun) observeText(_ context.Context, conn *pgconn.PgConn, s migration.Step, run func() error) error {
	q.enter(conn, s)
	if reach := schemadiff.ReachOfText(s.Text); s.FirstWord != "create" {
		q.mu.Lock()
		for table := range q.rows {
			if reach.Does(schemadiff.Writes, table.Name) {
				q.written[table] = schemadiff.Altered
			}
		}
		q.hasMaintained = q.hasMaintained || s.FirstWord == "call" // its writes are unknown
		q.mu.Unlock()
	}
	return run()
}

// observe runs a step. Its locks and counts are only visible until its commit, so one outside of a transaction gets its own if it can.
func (q *quietRun) observe(ctx context.Context, conn *pgconn.PgConn, s migration.Step, run func() error) error {
	session := q.enter(conn, s)
	exec := func(sql string) error { return conn.Exec(ctx, sql).Close() }
	switch {
	case s.ControlsTransaction() || conn.TxStatus() == 'E' || slices.Contains([]string{"set", "reset", "show", "savepoint", "release", "discard", "deallocate"}, s.FirstWord):
		return run()
	case q.skips(session, s):
		return run()
	case conn.TxStatus() != 'I':
		return q.count(ctx, conn, session, s, run)
	}
	if err := exec("begin"); err != nil {
		return err
	}
	err := q.count(ctx, conn, session, s, run)
	if err == nil {
		return exec("commit")
	}
	if wrong := exec("rollback"); wrong != nil || !trace.NeedsOwnTransaction(err) {
		return err
	}
	return q.findRewrites(ctx, conn, s, run)
}

// countedCalls of a change of rows are counted, and then one in as many. A tool may send millions, and counting takes longer than each.
const countedCalls = 100

// skips reports whether a step is not counted now. Its work then counts with its next call that is, if that is in the same transaction.
func (q *quietRun) skips(session *quietSession, s migration.Step) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.calls[s]++
	isRepeated := q.calls[s] > countedCalls && (s.FirstWord == "select" || slices.Contains(rowWords, s.FirstWord))
	if session.hasSkipped && !isRepeated {
		session.counters = nil
	}
	session.hasSkipped = isRepeated && q.calls[s]%countedCalls != 0
	return session.hasSkipped
}

// ownLocksQuery returns the locks of a session with the files of their relations, and its shortest timeout in milliseconds.
const ownLocksQuery = `select relation, mode, pg_catalog.pg_relation_filenode(relation), 1000 * extract(epoch from
	least(nullif(current_setting('lock_timeout'), '0')::interval, nullif(current_setting('statement_timeout'), '0')::interval))
	from pg_catalog.pg_locks where pid = pg_backend_pid() and locktype = 'relation'`

// count runs a step in the open transaction.
func (q *quietRun) count(ctx context.Context, conn *pgconn.PgConn, session *quietSession, s migration.Step, run func() error) (err error) {
	before := session.counters
	if before == nil {
		if before, err = trace.ReadCounters(ctx, conn); err != nil {
			return err
		}
	}
	if err := run(); err != nil {
		return err
	}
	if session.counters, err = trace.ReadCounters(ctx, conn); err != nil {
		return err
	}
	locks, err := sqlrows.Query(ctx, conn, ownLocksQuery)
	if err != nil {
		return err
	}
	work := session.counters.Since(before)
	span, err := q.spanOf(ctx, conn, session, s, work)
	if err == nil {
		// The portal of our last query keeps its snapshot until a simple query replaces it. CREATE INDEX CONCURRENTLY in another
		// session of the tool would wait for that for ever.
		err = conn.Exec(ctx, "select").Close()
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	session.update(locks, s)
	rewritten := map[trace.Relation]bool{}
	for _, r := range locks {
		if old, ok := q.relations[r[0]]; ok && r[2] != "" && r[2] != old.file && old.hasRows() {
			old.file = r[2]
			q.relations[r[0]], rewritten[q.root(old.table)] = old, true
		}
	}
	for _, l := range session.held {
		if _, isKnown := q.timeouts[l]; !isKnown {
			q.timeouts[l] = time.Duration(locks[0].Number(3)) * time.Millisecond
		}
	}
	if s.FirstWord == "truncate" { // it builds empty indexes
		for table := range rewritten {
			q.written[table] = schemadiff.Dropped
		}
		return err
	}
	q.findHazards(session, s, span, q.workByTable(work), rewritten)
	return err
}

// statisticsDelay lets the counts of a session that has ended arrive.
const statisticsDelay = 600 * time.Millisecond

// vacuumChanged does at once what autovacuum would do after a migration, whose dead rows would otherwise count against it.
func vacuumChanged(ctx context.Context, admin *pgconn.Config) error {
	pace.Sleep(ctx, statisticsDelay)
	return sqladdress.With(ctx, admin, func(conn *pgconn.PgConn) error {
		statements, err := sqlrows.Column(ctx, conn, `select 'vacuum ' || case when n_mod_since_analyze > 50 + reltuples / 10 then 'analyze ' else '' end || relid::regclass
			from pg_stat_user_tables join pg_class on oid = relid where n_mod_since_analyze + n_dead_tup > 50 + reltuples / 10
			and not coalesce(reloptions && '{autovacuum_enabled=off, autovacuum_enabled=false}', false)`)
		err = errors.Join(err, dbcopy.Execute(ctx, admin, statements...))
		_ = dbcopy.Execute(ctx, admin, "checkpoint") // not every role of a clone may
		return err
	})
}
