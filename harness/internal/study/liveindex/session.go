package liveindex

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgconn/ctxwatch"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlmark"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
)

// A session is the connection that holds the advisory lock of a database.
type session struct {
	conn        *pgconn.PgConn
	config      *pgconn.Config // for further connections
	isPhantomDB bool
	// version is server_version_num.
	version        string
	allowsStandbys bool
	// database identifies the database under any address. Databases of different PhantomDB clusters can be alike.
	database string
}

const (
	// lockKey is "ph apply" in ASCII.
	lockKey = "8099759532696169593"
	// lockPatience lets the server notice that the last holder was killed.
	lockPatience = 3 * time.Second
	// cancelPatience is how long a canceled statement has to end. PhantomDB first drops its unfinished index.
	cancelPatience = 30 * time.Second
	// sessionSettings replace those of the role. A build waits for old transactions as for locks, and nobody waits behind it, so
	// lock_timeout only keeps a forgotten transaction from stopping all rounds.
	sessionSettings = `set statement_timeout = 0; set lock_timeout = '10min'; set idle_session_timeout = 0;
		set default_transaction_isolation = 'read committed'; set search_path = pg_catalog`
)

// openSession connects, and takes the lock.
func openSession(ctx context.Context, config *pgconn.Config) (*session, error) {
	canceling := config.Copy()
	canceling.BuildContextWatcherHandler = func(conn *pgconn.PgConn) ctxwatch.Handler { // by default the connection would end, with the lock
		return &pgconn.CancelRequestContextWatcherHandler{Conn: conn, DeadlineDelay: cancelPatience}
	}
	conn, err := sqladdress.Connect(ctx, canceling)
	if err != nil {
		return nil, err
	}
	s := &session{conn: conn, config: config}
	if err := s.claim(ctx); err != nil {
		s.close(ctx)
		return nil, err
	}
	return s, nil
}

func (s *session) claim(ctx context.Context) error {
	if sqladdress.IsPooled(ctx, s.conn) {
		return errors.New("the address is a pooler's, whose sessions cannot hold a lock: expected that of the server")
	}
	if err := s.conn.Exec(ctx, sessionSettings).Close(); err != nil {
		return err
	}
	// Not every version and system has these. The first ends the build of a killed process, which would otherwise keep the lock.
	for _, optional := range []string{"set client_connection_check_interval = '500ms'", "set transaction_timeout = 0"} {
		_ = s.conn.Exec(ctx, optional).Close()
	}
	rows, err := sqlrows.Query(ctx, s.conn, "select version(), pg_is_in_recovery(), oid, current_setting('server_version_num') from pg_database where datname = current_database()")
	switch {
	case err != nil:
		return err
	case len(rows) == 0:
		return errors.New("the database has no tables")
	case rows[0][1] == "t":
		return errors.New("the server is a standby: expected the address of its primary")
	}
	s.version = rows[0][3]
	system := "PhantomDB"
	if s.isPhantomDB = sqladdress.IsPhantomDB(rows[0][0]); !s.isPhantomDB {
		identifier, _ := sqlrows.Text(ctx, s.conn, "select system_identifier from pg_control_system()") // a provider may forbid it
		system = "PostgreSQL " + cmp.Or(identifier, "?")
	}
	s.database = fmt.Sprintf("database %s of %s", rows[0][2], system)
	for begin := time.Now(); time.Since(begin) < lockPatience; pace.Sleep(ctx, lockPatience/20) {
		if isFree, err := sqlrows.Text(ctx, s.conn, "select pg_try_advisory_lock("+lockKey+")"); err != nil || isFree == "t" {
			return err
		}
	}
	return errors.New("another phantom tune is changing the indexes of this database: stop it, or wait for its end")
}

func (s *session) close(ctx context.Context) { _ = s.conn.Close(context.WithoutCancel(ctx)) } // the server releases the lock in any case

// errInTheWay is the error of a statement that was canceled for the application's sake.
var errInTheWay = errors.New("it gave way to a session that waited for its lock on the table")

const (
	// waitersQuery finds a client that waits for a table lock of a session. Autovacuum has no user.
	waitersQuery = `select pid from pg_catalog.pg_locks where locktype = 'relation' and not granted and $1::int = any (pg_catalog.pg_blocking_pids(pid))
		and pid in (select pid from pg_catalog.pg_stat_activity where usesysid is not null)`
	lookoutInterval = 100 * time.Millisecond
	// The sessions for which a statement waits are named after each namingInterval.
	namingInterval = 2 * time.Second
)

// alter runs DDL, and cancels it if another session waits for it. Reads and writes never wait for these statements themselves. But an
// ALTER TABLE or a TRUNCATE does, and all reads and writes would queue behind that. The statements are sent at once, so the server runs
// each if the one before has succeeded, even if this process is killed. onWait gets the sessions that they wait for, when those change.
func (s *session) alter(ctx context.Context, statements []string, onWait func(sessions string)) error {
	return sqladdress.With(ctx, s.config, func(lookout *pgconn.PgConn) error {
		if err := s.checkFitness(ctx, lookout); err != nil {
			return err
		}
		running, stop := context.WithCancelCause(ctx)
		var looking sync.WaitGroup
		looking.Go(func() { stop(s.lookOut(running, lookout, onWait)) })
		batch := new(pgconn.Batch)
		for _, sql := range statements {
			batch.ExecParams(sql, nil, nil, nil, nil)
		}
		results, err := s.conn.ExecBatch(running, batch).ReadAll()
		completed := slices.DeleteFunc(results, func(r *pgconn.Result) bool { return r.Err != nil })
		if err != nil {
			err = cmp.Or(context.Cause(running), err)
		}
		stop(nil)
		looking.Wait()
		if len(completed) > 0 && len(completed) < len(statements) { // the index may be valid, and then only its mark lets it be dropped
			lasting, cancel := sqlmark.WithGrace(ctx)
			defer cancel()
			err = errors.Join(err, s.conn.Exec(lasting, strings.Join(statements[len(completed):], "; ")).Close())
		}
		return err
	})
}

// lookOut returns errInTheWay as soon as a session waits for this one, and otherwise ends with ctx.
func (s *session) lookOut(ctx context.Context, lookout *pgconn.PgConn, onWait func(sessions string)) error {
	pid := strconv.AppendUint(nil, uint64(s.conn.PID()), 10)
	var named []string
	for looked := time.Now(); pace.Sleep(ctx, lookoutInterval); {
		if waiters, err := sqlrows.Query(ctx, lookout, waitersQuery, pid); err != nil || len(waiters) > 0 {
			return cmp.Or(err, errInTheWay)
		}
		if time.Since(looked) < namingInterval {
			continue
		}
		looked = time.Now()
		blockers, err := sqlrows.Column(ctx, lookout, blockersQuery, pid)
		if err != nil {
			return err
		}
		if len(blockers) == 0 || slices.Equal(blockers, named) {
			continue
		}
		sessions, err := describeSessions(ctx, lookout, blockers)
		if err != nil {
			return err
		}
		named = blockers
		onWait(sessions)
	}
	return nil
}

// withPath calls f with a search path. At all other times the session has only pg_catalog, so that definitions read the same in every run.
func (s *session) withPath(ctx context.Context, searchPath string, f func() error) error {
	if _, err := sqlrows.Query(ctx, s.conn, "select set_config('search_path', $1, false)", []byte(searchPath)); err != nil {
		return err
	}
	err := f()
	return cmp.Or(err, s.conn.Exec(context.WithoutCancel(ctx), "set search_path = pg_catalog").Close())
}
