package pgwire

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A conn is a client's connection. It belongs to the goroutine of run. Other goroutines may only call cancelWithKey,
// cancelStatement, interruptRead, notify, terminate and watchPeer.
type conn struct {
	s       *Server
	id      uint32
	key     [4]byte      // secret of a cancel request
	auth    *authOptions // at the time of the connection
	net     net.Conn     // the accepted connection
	wire    net.Conn     // net, or the TLS connection over it
	in      *messageReader
	out     messageWriter
	session *query.Session

	extended
	reportedSettings [len(reportedNames)]string // the settings in the latest ParameterStatus messages
	style            settings.Output
	idleTimeout      time.Duration // outside of a transaction block; 0: none
	idleInTxnTimeout time.Duration // in a transaction block; 0: none
	readTimeout      time.Duration // idleTimeout or idleInTxnTimeout
	writeTimeout     time.Duration // 0: none
	copying          *query.Copy   // the running COPY FROM STDIN, if any

	terminated atomic.Bool // terminate was called
	notified   atomic.Bool // notify was called

	metered  context.Context //nolint:containedctx // ctx with the session's meter; nil before its first statement
	requests *query.Requests // of the session, from then on

	// peerTimer calls watchPeer periodically while statements run. It stops itself, so that a statement need not reset it.
	peerTimer *time.Timer

	mu     sync.Mutex
	ctx    context.Context    //nolint:containedctx // guarded by mu; of the running or next statement
	cancel context.CancelFunc // guarded by mu
	busy   bool               // guarded by mu; a statement is running
	// watching says that peerTimer is set, and sameStatement that no statement has begun since. Guarded by mu.
	watching, sameStatement bool

	// The other flags are here too, so that they need no padding.
	admitted        bool // guarded by Server.mu
	isSuperuser     bool // guarded by Server.mu; it counts among Server.superusers
	settingsChanged bool // the current transaction has changed a setting, and its end can undo that
	sawDraining     bool // receive has noticed that the server is draining, and continues a transaction block
}

// newConn returns the state of a client's connection, with a random cancel key and the server's current authentication.
func newConn(s *Server, id uint32, n net.Conn) *conn {
	c := &conn{s: s, id: id, auth: s.auth.Load(), net: n}
	_, _ = rand.Read(c.key[:]) // never fails
	c.ctx, c.cancel = context.WithCancel(s.ctx)
	c.resetStream(n)
	return c
}

// resetStream continues the connection over n, with empty buffers.
func (c *conn) resetStream(n net.Conn) {
	c.wire, c.in, c.out.conn = n, newReader(countingConn{n, c}), countingConn{n, c}
}

// A countingConn counts the bytes of a connection, and applies its timeouts.
type countingConn struct {
	net.Conn
	c *conn
}

// Read reads under the idle timeout or the deadline of a COPY, and counts the bytes. After terminate, and after an interruption whose
// deadline it may have overwritten, it returns os.ErrDeadlineExceeded without reading.
func (n countingConn) Read(b []byte) (int, error) {
	if n.c.terminated.Load() {
		return 0, os.ErrDeadlineExceeded
	}
	if deadline := n.c.readDeadline(); !deadline.IsZero() {
		if err := n.SetReadDeadline(deadline); err != nil {
			return 0, err
		}
		if n.c.busy && n.c.cancellationError() != nil {
			return 0, os.ErrDeadlineExceeded
		}
		if n.c.terminated.Load() || n.c.notified.Load() || n.c.s.draining.Load() && !n.c.sawDraining { // its deadline may have been overwritten just now
			return 0, os.ErrDeadlineExceeded
		}
	}
	got, err := n.read(b)
	n.c.s.stats.in.Add(uint64(got))
	return got, err
}

// readDeadline returns when a read that begins now must end, and the zero time if it may wait for ever.
func (c *conn) readDeadline() time.Time {
	limit := c.copyDeadline()
	if c.readTimeout <= 0 {
		return limit
	}
	idle := time.Now().Add(c.readTimeout)
	if limit.IsZero() || idle.Before(limit) {
		return idle
	}
	return limit
}

// copyDeadline returns when statement_timeout ends the running COPY FROM STDIN, and otherwise the zero time.
func (c *conn) copyDeadline() time.Time {
	if c.copying == nil {
		return time.Time{}
	}
	return c.copying.Deadline()
}

// read reads a request, or more data of the running statement.
func (n countingConn) read(b []byte) (int, error) {
	c := n.c
	if c.busy && c.metered != nil { // only this goroutine changes the two
		defer account.Begin(c.metered).End(account.Client)
		return n.Conn.Read(b)
	}
	if c.requests != nil {
		c.requests.End()
	}
	return n.Conn.Read(b)
}

// largeWriteBytes is the size from which a write is timed. A smaller one fits into the socket's buffer, unless a large one has filled that.
const largeWriteBytes = 8 << 10

// Write writes b within the write timeout, if there is one, and adds the bytes to the server's statistics.
func (n countingConn) Write(b []byte) (int, error) {
	if n.c.writeTimeout > 0 {
		if err := n.SetWriteDeadline(time.Now().Add(n.c.writeTimeout)); err != nil {
			return 0, err
		}
	}
	if len(b) >= largeWriteBytes && n.c.metered != nil {
		defer account.Begin(n.c.metered).End(account.Client)
	}
	put, err := n.Conn.Write(b)
	n.c.s.stats.out.Add(uint64(put))
	return put, err
}

// A connectionEnd is the error that the client gets before the server closes the connection.
type connectionEnd struct{ why *sqlstate.Error }

func (e connectionEnd) Error() string { return e.why.Error() }

func newConnectionEnd(code sqlstate.Code, format string, args ...any) error {
	return connectionEnd{sqlstate.New(code, format, args...)}
}

// errClientClosed ends a connection without an error message.
var errClientClosed = errors.New("the client is done")

// run serves the client until the client or the server ends the connection. Then it closes the session and the connection.
func (c *conn) run() {
	err := c.serveClient()
	var why connectionEnd
	var size *sizeError
	if errors.As(err, &size) {
		err = newConnectionEnd(sqlstate.ProtocolViolation, "%w", size)
	}
	if errors.As(err, &why) {
		c.s.o.Logger.Info("pgwire: connection closed", "client", c.net.RemoteAddr(), "why", why)
		c.writeTimeout = time.Second
		c.out.send(errorResponse("FATAL", why.why))
		_ = c.out.flush()
	}
	c.endCancellation() // also after a panic
	if c.peerTimer != nil {
		c.peerTimer.Stop()
	}
	c.cancel()
	c.closePortals()
	if c.session != nil {
		c.session.Close(context.WithoutCancel(c.s.ctx))
	}
	c.in.releaseBuffer()
	_ = c.wire.Close()
}

// serveClient logs the client in and handles its messages. A panic ends only this connection.
func (c *conn) serveClient() (err error) {
	defer func() {
		if d := recover(); d != nil {
			err = connectionEnd{c.s.e.Defects().FromPanic(d, "client", c.net.RemoteAddr())}
		}
	}()
	if err := c.startUp(); err != nil {
		return err
	}
	c.in.session = c.session
	return c.serveMessages()
}

// serveMessages handles messages until the connection ends.
func (c *conn) serveMessages() error {
	for {
		kind, body, err := c.receive()
		if long, ok := errors.AsType[messageTooLongError](err); ok {
			if !c.skipping {
				err = c.rejectLongMessage(kind, long.why)
			} else {
				err = nil
			}
			if err == nil {
				continue
			}
		}
		if err != nil {
			return err
		}
		if c.skipping && kind != 'S' && kind != 'X' {
			continue
		}
		switch kind {
		case 'B', 'C', 'D', 'E', 'H', 'P', 'S':
			err = c.handleExtended(kind, body)
		case 'Q':
			err = c.handleQuery(body)
		case 'F':
			c.sendError(sqlstate.New(sqlstate.FeatureNotSupported, "function calls are not supported"))
			err = c.readyForQuery()
		case 'c', 'd', 'f': // of a COPY that has failed
		case 'X':
			return errClientClosed
		default:
			return newConnectionEnd(sqlstate.ProtocolViolation, "invalid frontend message type %d", kind)
		}
		if err != nil {
			return err
		}
	}
}

// A messageTooLongError reports that a message was skipped because it is too long. The connection remains usable.
type messageTooLongError struct{ why *sqlstate.Error }

func (e messageTooLongError) Error() string { return e.why.Error() }

// Unwrap returns the error for the client.
func (e messageTooLongError) Unwrap() error { return e.why }

// rejectLongMessage responds to a skipped message as to a failed statement: it fails the transaction and sends err. After a
// Query it sends ReadyForQuery; otherwise messages are skipped until the next Sync.
func (c *conn) rejectLongMessage(kind byte, err error) error {
	c.sendError(c.session.Fail(err))
	if kind == 'Q' {
		return c.readyForQuery()
	}
	c.skipping, c.pendingSync = true, true
	return c.out.flush()
}

// receive waits for the next message, and sends notifications meanwhile. It returns an error after an idle timeout, a
// cancellation or terminate, and outside of a transaction block while the server is draining. For a message that is too long
// and can be skipped it returns a messageTooLongError.
func (c *conn) receive() (kind byte, body []byte, err error) {
	for {
		kind, body, err = c.in.message()
		if size, ok := errors.AsType[*sizeError](err); ok && size.size > 0 && strings.IndexByte("BPQd", kind) >= 0 {
			c.in.skipNext(size)
			if refusal := (*sqlstate.Error)(nil); errors.As(size.refusal, &refusal) {
				return kind, nil, messageTooLongError{refusal.With(fmt.Sprintf("The node does not have enough memory for a message of %d bytes.", size.size), "")}
			}
			return kind, nil, messageTooLongError{sqlstate.New(sqlstate.ProgramLimit, "%w", size).
				With("", "The limit is set by phantom serve --message-size.")}
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return kind, body, err
		}
		block := c.session.State() != query.Idle
		notified, err := c.resumeAfterInterrupt()
		if err != nil {
			return 0, nil, err
		}
		switch {
		case c.terminated.Load():
			return 0, nil, errShutdown()
		case c.cancellationError() != nil:
			return 0, nil, c.cancellationError()
		case !c.copyDeadline().IsZero() && !time.Now().Before(c.copyDeadline()):
			return 0, nil, sqlstate.New(sqlstate.QueryCanceled, "canceling statement due to statement timeout")
		case c.s.draining.Load() && !c.sawDraining:
			if !block && !c.pendingSync {
				return 0, nil, errShutdown()
			}
			c.sawDraining = true
		case notified:
		case block:
			return 0, nil, newConnectionEnd(sqlstate.IdleInTransaction, "terminating connection due to idle-in-transaction timeout")
		default:
			return 0, nil, newConnectionEnd(sqlstate.IdleSession, "terminating connection due to idle-session timeout")
		}
	}
}

func errShutdown() error {
	return newConnectionEnd(sqlstate.AdminShutdown, "terminating connection due to administrator command")
}

// readyForQuery sends a ReadyForQuery message, flushes the output and sets the idle timeout. Outside of a transaction
// block it first closes the portals and sends the notifications, and returns errShutdown if the server is draining.
func (c *conn) readyForQuery() error {
	c.session.ReleaseMessage()
	state := c.session.State()
	if c.settingsChanged {
		c.reportSettings(false)
		c.settingsChanged = state != query.Idle
	}
	if state == query.Idle {
		c.closePortals()
		c.sendNotifications()
	}
	c.out.finishMessage(append(c.out.startMessage(), 'Z', 0, 0, 0, 5, byte(state)))
	if err := c.out.flush(); err != nil {
		return err
	}
	if c.readTimeout = c.idleTimeout; state != query.Idle {
		c.readTimeout = c.idleInTxnTimeout
	} else if c.s.draining.Load() {
		return errShutdown()
	}
	return nil
}

// notify makes the connection send the notifications of its session as soon as it is idle.
func (c *conn) notify() {
	c.notified.Store(true)
	c.interruptRead()
}

// resumeAfterInterrupt resets the read deadline after an interruption, so that a later one counts. It reports whether
// notify was the reason. It then sends the notifications, except during a statement, in a transaction block or before a
// Sync.
func (c *conn) resumeAfterInterrupt() (notified bool, err error) {
	if err := c.wire.SetReadDeadline(time.Time{}); err != nil || !c.notified.Swap(false) {
		return false, err
	}
	c.mu.Lock()
	busy := c.busy
	c.mu.Unlock()
	if busy || c.pendingSync || c.session.State() != query.Idle {
		return true, nil
	}
	c.sendNotifications()
	return true, c.out.flush()
}

// sendNotifications sends a NotificationResponse for each notification that the session has received.
func (c *conn) sendNotifications() {
	for _, n := range c.session.Notifications() {
		c.out.send(&pgproto3.NotificationResponse{PID: n.Backend, Channel: n.Channel, Payload: n.Payload})
	}
}

// interruptRead interrupts a pending read by a deadline in the past. receive then notices notifications, terminate, that the
// server is draining, or that a COPY FROM STDIN was cancelled.
func (c *conn) interruptRead() { _ = c.net.SetReadDeadline(time.Unix(1, 0)) }

// beginStatement marks a statement as running, so that it can be canceled, starts the timer of watchPeer and returns
// the statement's context. finishStatement or endCancellation must follow.
func (c *conn) beginStatement() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.busy = true
	if c.sameStatement = false; !c.watching {
		c.setPeerTimer()
	}
	if c.metered == nil {
		c.requests = query.RequestsOf(c.session, arrivalOf(c.net))
		c.metered = c.requests.Metered(c.ctx)
	}
	return c.metered
}

// setPeerTimer has watchPeer called for the running statement. The caller holds mu.
func (c *conn) setPeerTimer() {
	if c.watching, c.sameStatement = true, true; c.peerTimer == nil {
		c.peerTimer = time.AfterFunc(peerCheckInterval, c.watchPeer)
	} else {
		c.peerTimer.Reset(peerCheckInterval)
	}
}

// peerCheckInterval is the interval at which watchPeer checks a client whose statement is running.
const peerCheckInterval = time.Second

// watchPeer cancels a statement that has run for an interval if the client has closed the connection. It restarts its timer
// while the connection is busy.
// Without it, only the next read would notice the close, after the statement.
func (c *conn) watchPeer() {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch c.watching = false; {
	case !c.busy:
	case c.sameStatement && closedByPeer(c.net):
		c.s.stats.canceled.Add(1)
		c.cancel()
	default:
		c.setPeerTimer()
	}
}

// finishStatement counts a statement in the server's statistics, and calls endCancellation.
func (c *conn) finishStatement(began time.Time, err error) {
	c.s.stats.countStatement(time.Since(began))
	if err != nil {
		c.s.stats.errors.Add(1)
	}
	c.endCancellation()
}

// endCancellation marks the statement as no longer running, and replaces its context if that was canceled. So a late
// cancel request does not cancel the next statement.
func (c *conn) endCancellation() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.busy = false
	if c.ctx.Err() != nil {
		c.ctx, c.cancel = context.WithCancel(c.s.ctx)
		c.metered = nil
		_ = c.wire.SetReadDeadline(time.Time{}) // resets the deadline of interruptRead; if this fails, so does the next read
	}
}

// cancelWithKey cancels the running statement if key is the connection's secret for cancel requests.
func (c *conn) cancelWithKey(key []byte) {
	if subtle.ConstantTimeCompare(key, c.key[:]) == 1 {
		c.cancelStatement()
	}
}

// cancelStatement cancels the running statement, if there is one, and interrupts a pending read, as of a COPY FROM STDIN.
func (c *conn) cancelStatement() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.busy {
		c.s.stats.canceled.Add(1)
		c.cancel()
		c.interruptRead()
	}
}

// terminate cancels the running statement and ends the connection.
func (c *conn) terminate() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.terminated.Store(true)
	if c.busy {
		c.cancel()
	}
	c.interruptRead()
}

// cancellationError returns an error if the running statement was canceled.
func (c *conn) cancellationError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.busy && c.ctx.Err() != nil {
		return sqlstate.New(sqlstate.QueryCanceled, "canceling statement due to user request")
	}
	return nil
}

// sendError sends an error. It does not flush the output. A statement that was canceled because the server or the
// connection ends is reported as a fatal shutdown, so that the client connects again.
func (c *conn) sendError(err error) {
	var known *sqlstate.Error
	if !errors.As(err, &known) {
		known = sqlstate.New(sqlstate.InternalError, "%w", err)
	}
	if known.Code == sqlstate.QueryCanceled && (c.terminated.Load() || c.s.ctx.Err() != nil) { // the client did not ask for it
		c.out.send(errorResponse("FATAL", sqlstate.New(sqlstate.AdminShutdown, "terminating connection due to administrator command")))
		return
	}
	c.out.send(errorResponse("ERROR", known))
}

// sendNotice sends a warning or a notice.
func (c *conn) sendNotice(err *sqlstate.Error) {
	severity := "WARNING"
	if err.Severity != "" {
		severity = err.Severity
	} else if err.Code == sqlstate.Success {
		severity = "NOTICE"
	}
	c.out.send((*pgproto3.NoticeResponse)(errorResponse(severity, err)))
}

// errorResponse returns the message for an error.
func errorResponse(severity string, err *sqlstate.Error) *pgproto3.ErrorResponse {
	return &pgproto3.ErrorResponse{
		Severity: severity, SeverityUnlocalized: severity, Code: string(err.Code), Message: err.Message, Detail: err.Detail, Hint: err.Hint,
		Position: int32(err.Position), Where: err.Context, SchemaName: err.Schema, TableName: err.Table, ColumnName: err.Column, ConstraintName: err.Constraint,
	}
}
