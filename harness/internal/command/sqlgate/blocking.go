package sqlgate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/command/sqlload"
	"github.com/phantomdb/phantomdb/harness/internal/drive/migration"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
)

// A block is a lock of the migration for which requests have waited.
type block struct {
	heldLock
	// longest is the age of the oldest one. Meanwhile the step worker ran, and isQueued says that this still waited for the lock itself.
	longest  time.Duration
	request  string
	worker   migration.Step
	isQueued bool
	sessions map[string]bool
	// isUnexplained says that it is none of the locks under which the quiet run counts the work.
	isUnexplained bool
}

// A loadedRun is a migration under the load.
type loadedRun struct {
	load   sqlload.Trial
	rate   float64
	took   time.Duration
	blocks []*block // the longest first
	// failure is that of a step, or nil.
	failure error
}

func (r *loadedRun) longest() time.Duration {
	if len(r.blocks) == 0 {
		return 0
	}
	return r.blocks[0].longest
}

// A watcher samples the sessions that wait for a migration.
type watcher struct {
	relations map[string]relation

	mu       sync.Mutex // guards the rest
	conn     *pgconn.PgConn
	sessions map[*pgconn.PgConn]*watchedSession
	blocks   []*block
	err      error
}

// A watchedSession is one of the migration.
type watchedSession struct {
	pid []byte
	lockSet
	// current is the step that runs, worker the last one that is no BEGIN or COMMIT, and writer the last one that may have locked rows.
	current, worker, writer migration.Step
	// takenBy has the step during which each lock that it holds now was first seen, by the lock's target.
	takenBy map[string]migration.Step
}

const (
	sampleInterval = 5 * time.Millisecond
	// locksQuery returns the migration's locks, and the requests that wait for it with their ages. The last column is a lock's target.
	locksQuery = `select l.relation, l.mode, l.granted, l.pid = $1, l.locktype, l.pid, a.query, extract(epoch from clock_timestamp() - a.query_start),
		concat_ws(' ', l.locktype, l.relation, l.classid, l.objid, l.objsubid)
		from pg_locks l left join pg_stat_activity a on a.pid = l.pid
		where case when l.pid = $1 then l.locktype in ('relation', 'advisory', 'object') when not l.granted then $1 = any (pg_blocking_pids(l.pid)) else false end`
)

// migrateUnderLoad runs the migration as it is written, while a copy gets a rate of transactions. With a queue, its step starts in that.
func (g *gate) migrateUnderLoad(ctx context.Context, copied dbcopy.Copy, q *queue, rate float64, seed uint64) (*loadedRun, error) {
	owner, err := copied.Owner(ctx)
	if err != nil {
		return nil, err
	}
	r := &loadedRun{rate: rate}
	return r, sqladdress.With(ctx, copied.Admin(), func(watching *pgconn.PgConn) (err error) {
		w := &watcher{conn: watching, sessions: map[*pgconn.PgConn]*watchedSession{}}
		if w.relations, err = readRelations(ctx, watching); err != nil {
			return err
		}
		r.load, err = g.Trials.RunDuring(ctx, copied.Config(), rate, seed, func() {
			migrating, stop := context.WithCancel(ctx)
			var beside sync.WaitGroup
			defer beside.Wait()
			defer stop()
			beside.Go(func() {
				for pace.Sleep(migrating, sampleInterval) {
					w.sample(ctx)
				}
			})
			var occupied sync.Once
			began := time.Now()
			r.failure = g.migration.Apply(ctx, owner, func(_ context.Context, conn *pgconn.PgConn, s migration.Step, run func() error) error {
				if q != nil && s == q.step {
					occupied.Do(func() { q.occupy(migrating, copied.Admin(), &beside) })
				}
				return w.observe(ctx, conn, s, run)
			})
			r.took = time.Since(began)
		})
		if r.failure != nil && !errors.As(r.failure, new(*migration.StepError)) {
			return r.failure
		}
		r.blocks = slices.SortedStableFunc(slices.Values(w.blocks), func(a, b *block) int { return cmp.Compare(b.longest, a.longest) })
		return errors.Join(err, w.err)
	})
}

func (w *watcher) observe(ctx context.Context, conn *pgconn.PgConn, s migration.Step, run func() error) error {
	if err := w.begin(ctx, conn, s); err != nil {
		return err
	}
	err := run()
	keepsLocks := conn.TxStatus() == 'T' || strings.Contains(strings.ToLower(s.Text), "advisory_lock")
	if keepsLocks && !slices.Contains(rowWords, s.FirstWord) { // or the locks of a short step would count for the next
		w.sample(ctx)
	}
	return err
}

// rowWords begin the statements that change rows. A migration may have millions.
var rowWords = []string{"update", "delete", "insert", "merge", "with"}

func (w *watcher) begin(ctx context.Context, conn *pgconn.PgConn, s migration.Step) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.sessions[conn] == nil {
		pid, err := sqlrows.Text(ctx, conn, "select pg_backend_pid()")
		if err != nil {
			return err
		}
		w.sessions[conn] = &watchedSession{pid: []byte(pid), lockSet: lockSet{relations: w.relations}}
	}
	session, isIdle := w.sessions[conn], conn.TxStatus() == 'I'
	session.current = s
	if isIdle {
		session.held = nil
		maps.DeleteFunc(session.takenBy, func(target string, _ migration.Step) bool { return !strings.HasPrefix(target, "advisory") })
	}
	if !s.ControlsTransaction() {
		session.worker = s
	}
	if isIdle || slices.Contains(rowWords, s.FirstWord) || s.FirstWord == "do" || s.FirstWord == "call" {
		session.writer = s
	}
	return nil
}

func (w *watcher) sample(ctx context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for conn, session := range w.sessions {
		select {
		case <-conn.CleanupDone():
			delete(w.sessions, conn)
		default:
			w.sampleSession(ctx, session)
		}
	}
}

func (w *watcher) sampleSession(ctx context.Context, session *watchedSession) {
	rows, err := sqlrows.Query(ctx, w.conn, locksQuery, session.pid)
	if err != nil {
		w.err = cmp.Or(w.err, fmt.Errorf("reading the locks: %w", err))
		return
	}
	own := slices.DeleteFunc(slices.Clone(rows), func(r sqlrows.Row) bool { return r[3] != "t" })
	session.update(own, session.current)
	takenBy := map[string]migration.Step{}
	for _, r := range own {
		takenBy[r[8]] = cmp.Or(session.takenBy[r[8]], session.current)
	}
	session.takenBy = takenBy
	for _, r := range rows {
		if r[3] == "t" {
			continue
		}
		l, isExplained := session.blockerOf(r, own)
		i := slices.IndexFunc(w.blocks, func(b *block) bool { return b.heldLock == l })
		if i < 0 {
			i, w.blocks = len(w.blocks), append(w.blocks, &block{heldLock: l, sessions: map[string]bool{}, isUnexplained: !isExplained})
		}
		b, age := w.blocks[i], time.Duration(r.Number(7)*float64(time.Second))
		if b.sessions[r[5]] = true; age >= b.longest {
			b.longest, b.request, b.worker = age, r[6], session.worker
			b.isQueued = slices.ContainsFunc(own, func(mine sqlrows.Row) bool { return mine[8] == r[8] && mine[2] != "t" })
		}
	}
}

// blockerOf returns the lock for which a request waits. Both it and the session's own locks are rows of locksQuery.
func (s *watchedSession) blockerOf(request sqlrows.Row, own []sqlrows.Row) (l heldLock, isExplained bool) {
	table, lockType, target := s.relations[request[0]].table, request[4], request[8]
	switch lockType {
	case "transactionid", "tuple", "spectoken":
		return heldLock{mode: rowLocks, step: s.writer}, true
	case "extend", "page": // these end within a statement, whatever the size of the table
		return heldLock{table, "page lock", s.current}, true
	}
	if i := slices.IndexFunc(s.held, func(l heldLock) bool { return l.table == table }); i >= 0 {
		return s.held[i], true
	}
	l = heldLock{table, lockType + " lock", cmp.Or(s.takenBy[target], s.current)}
	if i := slices.IndexFunc(own, func(mine sqlrows.Row) bool { return mine[8] == target }); i >= 0 && table.Name != "" {
		l.mode = own[i][1]
	}
	return l, false
}
