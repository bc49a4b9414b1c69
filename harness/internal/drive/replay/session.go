package replay

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/read/serverlog"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// replayedSessions are the sessions of a replay, in the order of their first statement.
type replayedSessions struct {
	Options
	recording *Recording
	started   time.Time
	all       []*replayedSession
	work      sync.WaitGroup // connects
	retries   atomic.Int64
	types     parameterTypes
	// failedAgain counts statements that failed in the log and in the replay, and succeededNow those that failed only in the log.
	failedAgain, succeededNow atomic.Int64
}

// A replayedSession runs the statements of a recorded session over its own connection.
type replayedSession struct {
	*replayedSessions
	*recordedSession
	next  int           // of the statements
	ready chan struct{} // closed when the attempt to connect has finished

	// Owned by the goroutine that runs the statements.
	conn     *pgconn.PgConn // nil: none could be made yet
	node     int
	prepared map[string]preparedText // the prepared statements of the extended protocol, by their names
	defined  map[string]bool         // the texts of PREPARE
	// transaction has the statements of the open transaction, to retry it; nil if a retry is impossible.
	transaction []*serverlog.Statement
	isPartial   bool // the transaction cannot be retried
	isLost      bool // its connection broke; its remaining statements are skipped
	hasOwnBlock bool // the replay has begun it: see runAsLogged
}

// A preparedText is a statement with the declared types of its parameters.
type preparedText struct {
	sql   string
	types []uint32
}

// newSessions returns an unconnected session for each one in the recording.
func (rec *Recording) newSessions(o Options) *replayedSessions {
	r := &replayedSessions{Options: o, recording: rec}
	for i, s := range rec.order {
		r.all = append(r.all, &replayedSession{replayedSessions: r, recordedSession: s, ready: make(chan struct{}), node: i % len(o.Nodes)})
	}
	return r
}

// connectEarly is how long before its first statement a session connects. The log does not have the time.
const connectEarly = time.Second

// connectFirst connects the sessions that begin within the first second, and starts the replay's clock.
func (r *replayedSessions) connectFirst(ctx context.Context) {
	var first sync.WaitGroup
	for _, s := range r.all {
		if r.recording.due(s.begin) < connectEarly {
			first.Go(func() { s.connect(ctx) })
		}
	}
	first.Wait()
	r.started = time.Now()
}

// connectAhead connects the sessions that begin later, shortly before their first statement.
func (r *replayedSessions) connectAhead(ctx context.Context) {
	for _, s := range r.all {
		due := r.recording.due(s.begin)
		if due < connectEarly {
			continue
		}
		if !pace.Sleep(ctx, due-connectEarly-time.Since(r.started)) {
			close(s.ready)
			continue
		}
		r.work.Go(func() { s.connect(ctx) })
	}
}

// connect makes the first attempt to connect, and then closes s.ready.
func (s *replayedSession) connect(ctx context.Context) {
	defer close(s.ready)
	_ = s.reconnect(ctx) // the first statement tries again, and reports the error
}

// reconnect opens a new connection unless the current one is open.
func (s *replayedSession) reconnect(ctx context.Context) error {
	if s.conn != nil && !s.conn.IsClosed() {
		return nil
	}
	conn, node, err := s.Nodes.Dial(ctx, s.node)
	if err != nil {
		return err
	}
	s.conn, s.node, s.prepared, s.defined = conn, node, map[string]preparedText{}, map[string]bool{}
	return nil
}

// close waits for running attempts to connect, and then disconnects all sessions.
func (r *replayedSessions) close() {
	r.work.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	for _, s := range r.all {
		s.disconnect(ctx)
	}
}

func (s *replayedSession) disconnect(ctx context.Context) {
	if s.conn != nil {
		_ = s.conn.Close(ctx)
	}
}

// sessionOf returns the session of a log record, nil if its statement is not replayed.
func (r *replayedSessions) sessionOf(e *serverlog.Entry) *replayedSession {
	s := r.recording.sessions[e.Session]
	if s == nil || e.Statement == nil || e.Statement.Lacks != "" || e.Statement.IsRejected && r.all[s.number].next == 0 {
		return nil
	}
	return r.all[s.number]
}

// step returns the replay step that runs the statement of e, and advances the session to its next statement. The
// last step also disconnects.
func (s *replayedSession) step(e *serverlog.Entry) *loadtest.Step {
	role := s.roles[s.next]
	s.next++
	isLast, key := s.next == s.statements, statementtimes.Key{Text: statementtimes.Normalize(e.Statement.SQL)}
	return &loadtest.Step{
		Session: s.number, Due: s.recording.due(e.At), Kind: s.recording.kindOf(e.Statement.SQL), IsLast: isLast,
		Do: func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(cli.UntilSecondInterrupt(ctx), s.Timeout)
			defer cancel()
			<-s.ready
			begin := time.Now()
			err := s.runAsLogged(ctx, e.Statement, role)
			s.Times.Add(key, time.Since(begin), err, func() statementtimes.Example {
				return statementtimes.Example{SQL: e.Statement.SQL, Parameters: e.Statement.Parameters}
			})
			if err != nil {
				s.Failed(err)
			}
			if isLast {
				s.disconnect(ctx)
			}
			return err
		},
	}
}

// errLost is the error of the remaining statements in a transaction whose connection broke.
var errLost = errors.New("the connection broke earlier in the transaction")

// runStatement runs a statement with retries, and keeps it in s.transaction for a later retry. After a broken connection it
// skips the rest of the transaction with errLost. A failure is no error if the statement also failed in the log.
func (s *replayedSession) runStatement(ctx context.Context, st *serverlog.Statement, failedBefore bool) error {
	if s.isLost {
		s.isLost = !endsTransaction(st.SQL)
		return errLost
	}
	err := s.runWithRetries(ctx, st, failedBefore)
	switch {
	case s.conn == nil || s.conn.IsClosed():
		s.isLost = (len(s.transaction) > 0 || s.isPartial) && !endsTransaction(st.SQL)
		s.transaction, s.isPartial = nil, false
	case s.conn.TxStatus() == 'I':
		s.transaction, s.isPartial = nil, false
	case err != nil || len(s.transaction) == maxRetriedStatements:
		s.transaction, s.isPartial = nil, true
	case !s.isPartial:
		s.transaction = append(s.transaction, st)
	}
	if !failedBefore {
		return err
	}
	if err == nil {
		s.succeededNow.Add(1)
	} else {
		s.failedAgain.Add(1)
	}
	return nil
}

// maxRetriedStatements bounds the statements that are kept to retry a transaction.
const maxRetriedStatements = 10_000

// runWithRetries runs a statement, and retries its transaction after a transient error, unless the client did so itself in the
// log or s.isPartial is set. Instead of retrying a transaction that may have been committed, it returns errUnknown.
func (s *replayedSession) runWithRetries(ctx context.Context, st *serverlog.Statement, failedBefore bool) error {
	all := []*serverlog.Statement{st}
	for try := 1; ; try++ {
		types := s.types.of(st.SQL)
		mayBeCommitted, err := s.sendAll(ctx, all)
		lacksTypes := err != nil && !failedBefore && s.types.learn(st, types, err)
		if lacksTypes {
			try-- // each one declares a further type
		}
		if err == nil || failedBefore || s.isPartial || try == s.MaxTries || ctx.Err() != nil {
			return err
		}
		if mayBeCommitted {
			return dbserver.ErrUnknown
		}
		closed := s.conn == nil || s.conn.IsClosed()
		if !lacksTypes {
			if !dbserver.IsTransient(err, closed) {
				return err
			}
			s.retries.Add(1)
		}
		if closed {
			pace.Sleep(ctx, time.Duration(try)*20*time.Millisecond)
		} else if s.conn.TxStatus() != 'I' {
			_ = s.conn.Exec(ctx, "ROLLBACK").Close()
		}
		all = append(slices.Clone(s.transaction), st)
	}
}

// sendAll reconnects if necessary, and sends statements until one fails. mayBeCommitted says that the transaction may still
// have been committed.
func (s *replayedSession) sendAll(ctx context.Context, all []*serverlog.Statement) (mayBeCommitted bool, err error) {
	if err := s.reconnect(ctx); err != nil {
		return false, err
	}
	for _, st := range all {
		status := s.conn.TxStatus()
		if err := s.send(ctx, st, s.types.of(st.SQL)); err != nil {
			return pgbench.IsOutcomeUnknown(s.conn, st.SQL, status, err), err
		}
	}
	return false, nil
}

// endsTransaction reports whether a statement commits or rolls back.
func endsTransaction(sql string) bool {
	switch serverlog.FirstWord(sql) {
	case "commit", "end", "abort":
		return true
	case "rollback":
		return !slices.Contains(strings.Fields(strings.ToLower(sqllex.WithoutLiterals(sql))), "to") // a savepoint
	}
	return false
}

// send sends a statement by the same protocol as in the log: simple or extended. It first prepares a named statement that the
// connection does not have yet. types are those of the parameters, or nil.
func (s *replayedSession) send(ctx context.Context, st *serverlog.Statement, types []uint32) error {
	if err := s.restoreEncoding(ctx); err != nil {
		return err
	}
	if st.IsRejected { // only its effect on the transaction is known
		st = abortStatement
	}
	if !st.IsExtended {
		if st.Prepare != "" && !s.defined[st.Prepare] { // before the log began
			if err := s.conn.Exec(ctx, st.Prepare).Close(); err != nil {
				return err
			}
			s.defined[st.Prepare] = true
		}
		err := s.sendSimple(ctx, st.SQL)
		if err == nil {
			s.trackPrepared(st.SQL)
		}
		return err
	}
	if st.Name == "" {
		_, err := s.conn.ExecParams(ctx, st.SQL, st.Parameters, types, nil, nil).Close()
		return err
	}
	if old, ok := s.prepared[st.Name]; !ok || old.sql != st.SQL || !slices.Equal(old.types, types) {
		if ok {
			if err := s.conn.Deallocate(ctx, st.Name); err != nil {
				return err
			}
			delete(s.prepared, st.Name)
		}
		if _, err := s.conn.Prepare(ctx, st.Name, st.SQL, types); err != nil {
			return err
		}
		s.prepared[st.Name] = preparedText{st.SQL, types}
	}
	_, err := s.conn.ExecPrepared(ctx, st.Name, st.Parameters, nil, nil).Close()
	return err
}

// restoreEncoding sets client_encoding to that of the database. The server has converted the log's statements to it, so any other would
// convert them twice. The server reports each change, whether by SET, set_config or the settings of a role.
func (s *replayedSession) restoreEncoding(ctx context.Context) error {
	own := s.conn.ParameterStatus("server_encoding")
	if own == "" || own == s.conn.ParameterStatus("client_encoding") || s.conn.TxStatus() == 'E' {
		return nil
	}
	return s.conn.Exec(ctx, "SET client_encoding = '"+strings.ReplaceAll(own, "'", "''")+"'").Close()
}

// sendSimple sends a text by the simple protocol. If a part of it commits and the session goes on, it sets s.isPartial: a retry would
// repeat that part.
func (s *replayedSession) sendSimple(ctx context.Context, sql string) error {
	results, committed := s.conn.Exec(ctx, sql), false
	for results.NextResult() {
		tag, _ := results.ResultReader().Close() // results.Close returns the error too
		committed = committed || tag.String() == "COMMIT"
	}
	err := results.Close()
	s.isPartial = s.isPartial || committed && !s.conn.IsClosed()
	return err
}

// trackPrepared keeps track of the prepared statements that the server has.
func (s *replayedSession) trackPrepared(sql string) {
	switch serverlog.FirstWord(sql) {
	case "prepare":
		s.defined[sql] = true
	case "deallocate", "discard":
		words := strings.Fields(strings.TrimRight(sql, "; \t\r\n"))
		if name := words[len(words)-1]; strings.EqualFold(name, "all") {
			clear(s.prepared)
			clear(s.defined)
		} else {
			delete(s.prepared, strings.Trim(name, `"`))
		}
	}
}
