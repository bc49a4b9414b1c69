package migration

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
)

// A proxySession cuts the messages of a client into units of one statement, and runs each through the observer. The server is ready for
// the observer's queries after each unit. That would commit the implicit transaction of a Query with several statements, or of several
// Executes before a Sync, so an explicit transaction stands in for it.
type proxySession struct {
	proxy    *proxy
	client   *proxyClient
	conn     *pgconn.PgConn
	reported map[string]string // the parameters as the client knows them

	statements map[string]request // the Parse of each
	portals    map[string]string  // the SQL of each
	pending    []request
	// isImplicit says that the open transaction is the proxy's. isSkipping lasts from an error to the next Sync.
	isImplicit, isSkipping bool
	// completedAt is the client's position before the last CommandComplete.
	completedAt int64
}

// unnamedPortal is the server's name for the client's unnamed portal, which the observer's queries would destroy.
const unnamedPortal = "phantom_unnamed"

var (
	reportedParameters = []string{
		"application_name", "client_encoding", "DateStyle", "default_transaction_read_only", "in_hot_standby", "integer_datetimes", "IntervalStyle",
		"is_superuser", "search_path", "server_encoding", "server_version", "session_authorization", "standard_conforming_strings", "TimeZone",
	}
	savepointOrChain = regexp.MustCompile(`(?is)^\s*(savepoint|release|rollback\b.*\bto|(commit|end|rollback|abort)\b.*\band\s+chain)\b`)
)

// needsBegin reports whether a statement fails in an implicit transaction as it does without any.
func needsBegin(p pgbench.Part) bool {
	return savepointOrChain.MatchString(sqllex.WithoutLiterals(p.Text))
}

func (s *proxySession) serve(ctx context.Context) error {
	err := s.sendReady()
	for err == nil {
		switch m := s.client.receive().(type) {
		case *pgproto3.Terminate:
			return errClientLeft
		case *pgproto3.Sync:
			err = s.finish(ctx, s.sendPending(ctx))
		default:
			if !s.isSkipping {
				err = s.handle(ctx, m)
			}
		}
	}
	return err
}

// handle returns only the errors that end the session. Like a server, it ignores the rest of a COPY that has failed.
func (s *proxySession) handle(ctx context.Context, message pgproto3.FrontendMessage) error {
	switch m := message.(type) {
	case *pgproto3.Query:
		return s.finish(ctx, s.runQuery(ctx, m.String))
	case *pgproto3.FunctionCall:
		s.pending = append(s.pending, requestOf(m))
		return s.finish(ctx, s.sendPending(ctx))
	case *pgproto3.Parse:
		s.pending = append(s.pending, requestOf(m))
	case *pgproto3.Bind:
		if m.DestinationPortal == "" {
			s.closeUnnamedPortal()
			m.DestinationPortal = unnamedPortal
		}
		s.portals[m.DestinationPortal] = s.useStatement(m.PreparedStatement)
		s.pending = append(s.pending, requestOf(m))
	case *pgproto3.Describe:
		if m.ObjectType == 'P' {
			m.Name = cmp.Or(m.Name, unnamedPortal)
		} else {
			s.useStatement(m.Name)
		}
		s.pending = append(s.pending, requestOf(m))
	case *pgproto3.Close:
		if m.ObjectType == 'P' {
			m.Name = cmp.Or(m.Name, unnamedPortal)
			delete(s.portals, m.Name)
		} else {
			delete(s.statements, m.Name)
		}
		s.pending = append(s.pending, requestOf(m))
	case *pgproto3.Execute:
		m.Portal = cmp.Or(m.Portal, unnamedPortal)
		s.pending = append(s.pending, requestOf(m))
		return s.sendError(ctx, s.runExecute(ctx, partOf(s.portals[m.Portal])))
	case *pgproto3.Flush:
		if slices.ContainsFunc(s.pending, func(r request) bool { return r.kind() == bindKind }) { // a portal ends with its transaction
			if err := s.beginImplicit(ctx); err != nil {
				return err
			}
		}
		return cmp.Or(s.sendError(ctx, s.sendPending(ctx)), s.client.flush())
	}
	return nil
}

// partOf returns a text as one statement. Its FirstWord is empty if it has none.
func partOf(sql string) (p pgbench.Part) {
	if parts := pgbench.Split(sql); len(parts) > 0 {
		p = parts[0]
	}
	p.Text = sql
	return p
}

// useStatement returns the SQL of a prepared statement. It parses the unnamed one again if the observer may have replaced it.
func (s *proxySession) useStatement(name string) string {
	for _, r := range slices.Backward(s.pending) {
		if r.kind() == parseKind && r.name == name {
			return r.sql
		}
	}
	parse, isKnown := s.statements[name]
	if !isKnown {
		parse = requestOf(&pgproto3.Close{ObjectType: 'S'}) // or the client would run the observer's
		parse.sql = "execute " + name                       // PREPARE may have made it
	}
	if name == "" {
		s.pending = append(s.pending, parse.hidden())
	}
	return parse.sql
}

func (s *proxySession) closeUnnamedPortal() {
	if _, isOpen := s.portals[unnamedPortal]; isOpen {
		s.pending = append(s.pending, requestOf(&pgproto3.Close{ObjectType: 'P', Name: unnamedPortal}).hidden())
	}
}

func (s *proxySession) takePending() []request {
	unit := s.pending
	s.pending = nil
	return unit
}

// sendPending sends requests that execute no statement.
func (s *proxySession) sendPending(ctx context.Context) error {
	unit := s.takePending()
	if len(unit) == 0 {
		return nil
	}
	acknowledged, err := s.exchange(ctx, unit, false)
	if err != nil && acknowledged < len(unit) && unit[acknowledged].kind() == parseKind {
		s.proxy.noteStep(s.proxy.steps.intern(partOf(unit[acknowledged].sql)), err)
	}
	return err
}

// runQuery runs the statements of a simple query up to the first error.
func (s *proxySession) runQuery(ctx context.Context, sql string) error {
	s.closeUnnamedPortal()
	if err := s.sendPending(ctx); err != nil {
		return err
	}
	delete(s.statements, "")
	delete(s.portals, unnamedPortal)
	parts := pgbench.Split(sql)
	offsets := offsetsOf(parts, sql)
	if len(offsets) < 2 {
		parts, offsets = []pgbench.Part{partOf(sql)}, []int{0}
	}
	for i, p := range parts {
		if len(parts) > 1 && !p.ControlsTransaction() {
			if err := s.beginImplicit(ctx); err != nil {
				return err
			}
		}
		s.completedAt = -1
		err := s.runStatement(ctx, p, []request{requestOf(&pgproto3.Query{String: p.Text})})
		if err == nil && i == len(parts)-1 {
			err = s.endImplicit(ctx, "commit")
		}
		if answer, ok := errors.AsType[*pgconn.PgError](err); ok && answer.Position > 0 {
			answer.Position += int32(utf8.RuneCountInString(sql[:offsets[i]]))
		}
		if err != nil {
			s.client.rewind(s.completedAt) // a server commits before it completes the last statement
			return err
		}
	}
	return nil
}

// offsetsOf returns where the parts of a text begin. It returns nil if the text has more than statements, such as a command of psql: the
// server must get that whole, and refuse it.
func offsetsOf(parts []pgbench.Part, sql string) (offsets []int) {
	end := 0
	for _, p := range parts {
		gap := strings.Index(sql[end:], p.Text)
		if gap < 0 || p.FirstWord == "" {
			return nil
		}
		offsets = append(offsets, end+gap)
		end += gap + len(p.Text)
	}
	// Split omits a piece without a word, such as a stray parenthesis.
	significant := func(text string) int {
		return len(strings.Join(strings.Fields(strings.ReplaceAll(sqllex.WithoutLiterals(text), ";", "")), ""))
	}
	if len(parts) > 1 {
		omitted := significant(sql)
		for _, p := range parts {
			omitted -= significant(p.Text)
		}
		if omitted != 0 {
			return nil
		}
	}
	return offsets
}

// runExecute runs the pending requests, which end with an Execute.
func (s *proxySession) runExecute(ctx context.Context, p pgbench.Part) error {
	unit := s.takePending()
	_, isLast := s.client.peek().(*pgproto3.Sync)
	if isLast || s.conn.TxStatus() != 'I' || p.ControlsTransaction() || needsBegin(p) {
		return s.runStatement(ctx, p, unit)
	}
	if err := s.beginImplicit(ctx); err != nil {
		return err
	}
	run := s.repeatable(ctx, p, unit)
	err := s.observe(ctx, p, run)
	if !trace.NeedsOwnTransaction(err) {
		return err
	}
	// A server allows such a statement only as the first of a pipeline.
	if err := s.endImplicit(ctx, "rollback"); err != nil {
		return err
	}
	s.proxy.locked(func() { s.proxy.seen.failure = nil })
	if err := s.observe(ctx, p, run); err != nil {
		return err
	}
	return s.beginImplicit(ctx)
}

func (s *proxySession) runStatement(ctx context.Context, p pgbench.Part, unit []request) error {
	if s.isImplicit && needsBegin(p) {
		if err := s.endImplicit(ctx, "rollback"); err != nil {
			return err
		}
	}
	err := s.observe(ctx, p, s.repeatable(ctx, p, unit))
	if s.isImplicit && (s.conn.TxStatus() == 'I' || (err == nil && p.ControlsTransaction())) { // BEGIN makes it the client's
		s.isImplicit = false
	}
	return err
}

func (s *proxySession) observe(ctx context.Context, p pgbench.Part, run func() error) error {
	if p.FirstWord == "" {
		return run()
	}
	step := s.proxy.steps.intern(p)
	err := s.proxy.observe(ctx, s.conn, step, run)
	s.proxy.noteStep(step, err)
	return err
}

func (s *proxySession) beginImplicit(ctx context.Context) error {
	if s.conn.TxStatus() != 'I' {
		return nil
	}
	s.isImplicit = true
	return s.runOwn(ctx, "begin")
}

func (s *proxySession) endImplicit(ctx context.Context, sql string) error {
	if !s.isImplicit {
		return nil
	}
	s.isImplicit = false
	return s.runOwn(ctx, sql)
}

// runOwn runs a statement that the observer sees, and the client does not.
func (s *proxySession) runOwn(ctx context.Context, sql string) error {
	return s.observe(ctx, partOf(sql), func() error { return s.conn.Exec(ctx, sql).Close() })
}

// sendError passes the error of a statement to the client, and returns any other.
func (s *proxySession) sendError(ctx context.Context, err error) error {
	if !isAnswer(err) || s.conn.IsClosed() {
		return err
	}
	s.isSkipping = true
	s.client.send(errorResponse(err))
	return cmp.Or(s.endImplicit(ctx, "rollback"), s.client.flush())
}

// finish ends a query or a pipeline whose last result was err.
func (s *proxySession) finish(ctx context.Context, err error) error {
	if err == nil {
		err = s.endImplicit(ctx, "commit")
	}
	if err := s.sendError(ctx, err); err != nil {
		return err
	}
	s.isSkipping = false
	if s.conn.TxStatus() == 'I' {
		clear(s.portals)
	}
	return s.sendReady()
}

// sendReady also reports the parameters that have changed. The server may have told them to the observer.
func (s *proxySession) sendReady() error {
	for _, name := range reportedParameters {
		if value := s.conn.ParameterStatus(name); value != s.reported[name] {
			s.reported[name] = value
			s.client.send(&pgproto3.ParameterStatus{Name: name, Value: value})
		}
	}
	s.client.send(&pgproto3.ReadyForQuery{TxStatus: s.conn.TxStatus()})
	return s.client.flush()
}
