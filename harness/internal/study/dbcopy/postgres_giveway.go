package dbcopy

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
)

// A dump holds an ACCESS SHARE lock on each table. DDL waits for that lock, and the application then waits behind the DDL. So the dump
// ends as soon as a session waits for it, and starts again later.
const (
	setLockTimeout = "set local lock_timeout = '500ms'"
	watchInterval  = 100 * time.Millisecond
	// A read of the source is tried readAttempts times. The pause doubles each time.
	readAttempts, firstPause = 5, 500 * time.Millisecond

	// waitsFor is true for a row of pg_locks that a process blocks. CREATE INDEX CONCURRENTLY waits for a virtualxid.
	waitsFor = `case when not granted and locktype in ('relation', 'virtualxid') then %s = any(pg_catalog.pg_blocking_pids(pid)) end`
	// watchingCopy looks for waiters about every 20,000 rows, and fails in a cast if there is one. The server would read pg_locks
	// only once, but it calls a function in the select list of a correlated subquery again.
	watchingCopy = `COPY (select %s from only %s dumped where case when random() > 0.00005 then true else (select max('%s')::int is null
		from (select (l).* from (select pg_lock_status() as l where dumped.ctid is not null) x) locks where ` + waitsFor + `) end) TO stdout`
)

var (
	errGaveWay = errors.New("the dump gave way to a session that waited for its locks")
	tableCopy  = regexp.MustCompile(`(?s)^COPY ((?:"[^"]*"|[^" (])+) \((.+)\) TO stdout;$`)
)

// retryAfterLocks repeats a read of the source that has given way, or has not got a lock in time.
func retryAfterLocks(ctx context.Context, read func() error) error {
	const lockNotAvailable = "55P03"
	for attempt := 1; ; attempt++ {
		err := read()
		answer, ok := errors.AsType[*pgconn.PgError](err)
		hasTimedOut := ok && answer.Code == lockNotAvailable
		if !hasTimedOut && !errors.Is(err, errGaveWay) {
			return err
		}
		if attempt == readAttempts {
			return fmt.Errorf("other sessions needed exclusive locks during %d attempts: run it when no DDL does, or give versus clones with --clone: %w", attempt, err)
		}
		if !pace.Sleep(ctx, firstPause<<(attempt-1)) {
			return context.Cause(ctx)
		}
	}
}

// readCatalog calls read in a transaction that only reads, and does not queue long for a lock. It may call it again.
func readCatalog(ctx context.Context, config *pgconn.Config, read func(*pgconn.PgConn) error) error {
	return retryAfterLocks(ctx, func() error {
		return sqladdress.With(ctx, config, func(conn *pgconn.PgConn) error {
			err := conn.Exec(ctx, "begin read only; set local statement_timeout = 0; set local search_path = ''; "+setLockTimeout+"; "+portableText).Close()
			if err == nil {
				err = read(conn)
			}
			return errors.Join(err, conn.Exec(ctx, "rollback").Close())
		})
	})
}

// A lockWatch looks for sessions that wait for the dump. It uses a second session. While that does not answer, as in a pool of one,
// the dump's own session looks.
type lockWatch struct {
	pid      string                    // of the dump's backend
	answered atomic.Pointer[time.Time] // when the second session last did
	checked  time.Time                 // when the dump's session last looked
}

func (w *lockWatch) check(ctx context.Context, conn *pgconn.PgConn) error {
	waiters, err := sqlrows.Column(ctx, conn, "select pid from pg_catalog.pg_locks where "+fmt.Sprintf(waitsFor, w.pid)+" limit 1")
	if len(waiters) > 0 {
		return errGaveWay
	}
	return err
}

// poll runs the second session until ctx ends, or until it finds a waiter and calls abort.
func (w *lockWatch) poll(ctx context.Context, source *pgconn.Config, abort context.CancelCauseFunc) {
	// A pooler discards a session whose client leaves during a query, so the last query gets time to end.
	lingering, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(5*time.Second, cancel) })()
	err := sqladdress.With(lingering, source, func(conn *pgconn.PgConn) error {
		for ctx.Err() == nil {
			if err := w.check(lingering, conn); err != nil {
				return err
			}
			w.answered.Store(new(time.Now()))
			pace.Sleep(ctx, watchInterval)
		}
		return nil
	})
	if errors.Is(err, errGaveWay) { // after any other error, guard takes over
		abort(err)
	}
}

// guard looks for waiters before a statement of the dump, unless the second session does. It returns the statement to send.
func (w *lockWatch) guard(ctx context.Context, dump *pgconn.PgConn, sql string) (string, error) {
	if last := w.answered.Load(); last != nil && time.Since(*last) < 2*watchInterval {
		return sql, nil
	}
	if m := tableCopy.FindStringSubmatch(sql); m != nil {
		sql = fmt.Sprintf(watchingCopy, m[2], m[1], errGaveWay, w.pid)
	}
	if time.Since(w.checked) < watchInterval {
		return sql, nil
	}
	w.checked = time.Now()
	return sql, w.check(ctx, dump)
}

// dumpError returns errGaveWay for the failure of a watchingCopy, and otherwise the server's error.
func dumpError(answer *pgconn.PgError) error {
	if strings.Contains(answer.Message, errGaveWay.Error()) {
		return errGaveWay
	}
	return answer
}
