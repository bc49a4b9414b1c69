package migration

import (
	"context"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
)

// A request is a message for the server.
type request struct {
	encoded   []byte
	name, sql string // of a Parse
	// isHidden says that the proxy has added it, so the client expects no reply.
	isHidden bool
}

// The first bytes of messages.
const parseKind, bindKind, queryKind, functionCallKind = 'P', 'B', 'Q', 'F'

// maxHeldBytes bounds the replies that wait for the observer. Beyond it rows go to the client, and notices are dropped.
const maxHeldBytes = 1 << 20

func requestOf(m pgproto3.FrontendMessage) request {
	r := request{encoded: encode(nil, m)}
	if parse, ok := m.(*pgproto3.Parse); ok {
		r.name, r.sql = parse.Name, parse.Query
	}
	return r
}

func (r request) kind() byte { return r.encoded[0] }

func (r request) hidden() request {
	r.isHidden = true
	return r
}

// repeatable returns a function that sends a unit. A further call first undoes what a rollback leaves: replies and prepared statements.
func (s *proxySession) repeatable(ctx context.Context, p pgbench.Part, unit []request) func() error {
	start := s.client.position()
	var undo []request
	var err error
	return func() error {
		if !s.client.rewind(start) { // it has returned rows, so it would fail outside of a transaction too
			return err
		}
		var acknowledged int
		all := slices.Concat(undo, unit)
		acknowledged, err = s.exchange(ctx, all, p.ReadsStdin)
		for _, r := range all[:acknowledged] {
			if r.kind() == parseKind {
				undo = append(undo, requestOf(&pgproto3.Close{ObjectType: 'S', Name: r.name}).hidden())
			}
		}
		return err
	}
}

// exchange sends a unit, and holds the replies for the client until the server is ready again. It returns the server's error instead of
// holding it, and the number of requests that were answered before that, without an Execute or a Query.
func (s *proxySession) exchange(ctx context.Context, unit []request, readsStdin bool) (acknowledged int, failure error) {
	var out []byte
	for _, r := range unit {
		out = append(out, r.encoded...)
	}
	last := unit[len(unit)-1].kind()
	isExtended := last != queryKind && last != functionCallKind
	owesSync := isExtended && readsStdin // a server ignores a Sync during COPY
	if owesSync {
		out = encode(out, &pgproto3.Flush{})
	} else if isExtended {
		out = encode(out, &pgproto3.Sync{})
	}
	// The server may stop reading until we read its replies. If a write fails, so does the next read.
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() { _, _ = s.conn.Conn().Write(out) })
	for {
		message, err := s.conn.ReceiveMessage(ctx)
		isOver, mustFlush := false, false
		switch m := message.(type) {
		case *pgproto3.ReadyForQuery:
			return acknowledged, failure
		case *pgproto3.ErrorResponse:
			failure = pgconn.ErrorResponseToPgError(m)
			isOver = true
		case *pgproto3.CommandComplete:
			s.completedAt = s.client.position()
			s.client.send(m)
			isOver = true
		case *pgproto3.ParseComplete, *pgproto3.BindComplete, *pgproto3.CloseComplete, *pgproto3.RowDescription, *pgproto3.NoData:
			r := unit[acknowledged]
			if r.kind() == parseKind {
				s.statements[r.name] = r
			}
			if !r.isHidden {
				s.client.send(m)
			}
			if r.kind() != queryKind {
				acknowledged++
			}
		case *pgproto3.NoticeResponse:
			const alreadyInTransaction = "25001"
			if len(s.client.held) < maxHeldBytes && !(s.isImplicit && m.Code == alreadyInTransaction) {
				s.client.send(m)
			}
		case *pgproto3.CopyInResponse:
			s.client.send(m)
			mustFlush = true
			writing.Go(s.relayCopyData)
		case *pgproto3.ParameterStatus, nil: // sendReady reports parameters
		default:
			s.client.send(m)
			mustFlush = len(s.client.held) >= maxHeldBytes
		}
		if mustFlush {
			err = s.client.flush()
		}
		if isOver && owesSync {
			owesSync = false
			writing.Wait()
			_, err = s.conn.Conn().Write(encode(nil, &pgproto3.Sync{}))
		}
		if err != nil { // the statement would go on, with its locks
			cancelStatement(ctx, s.conn)
			_ = s.conn.Conn().Close()
			_ = s.conn.Close(ctx)
			return acknowledged, err
		}
	}
}

// relayCopyData passes the rows of a COPY FROM STDIN to the server.
func (s *proxySession) relayCopyData() {
	for isOver := false; !isOver; {
		message := s.client.receive()
		switch message.(type) {
		case *pgproto3.Flush, *pgproto3.Sync:
			continue
		case *pgproto3.CopyData:
		case *pgproto3.CopyDone, *pgproto3.CopyFail:
			isOver = true
		default:
			message = &pgproto3.CopyFail{Message: "the client has not finished it"}
			isOver = true
		}
		if _, err := s.conn.Conn().Write(encode(nil, message)); err != nil {
			return
		}
	}
	_, _ = s.conn.Conn().Write(encode(nil, &pgproto3.Flush{})) // the server has ignored the one before the rows
}
