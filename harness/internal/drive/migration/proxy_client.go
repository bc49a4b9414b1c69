package migration

import (
	"errors"
	"net"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

var errClientLeft = errors.New("the command has closed its connection")

// A proxyClient is a connection of a command. It can look one message ahead, and take back the replies that it has not flushed.
type proxyClient struct {
	socket  net.Conn
	backend *pgproto3.Backend
	next    pgproto3.FrontendMessage

	held         []byte
	flushedBytes int64
}

// peek returns the next message, which is Terminate if the connection has failed. The message before it is no longer valid.
func (c *proxyClient) peek() pgproto3.FrontendMessage {
	if c.next == nil {
		var err error
		if c.next, err = c.backend.Receive(); err != nil {
			c.next = &pgproto3.Terminate{}
		}
	}
	return c.next
}

func (c *proxyClient) receive() pgproto3.FrontendMessage {
	message := c.peek()
	c.next = nil
	return message
}

func (c *proxyClient) send(m pgproto3.BackendMessage) { c.held = encode(c.held, m) }

// position returns the length of all replies so far.
func (c *proxyClient) position() int64 { return c.flushedBytes + int64(len(c.held)) }

// rewind drops the replies after a position, unless the client has got some of them.
func (c *proxyClient) rewind(position int64) bool {
	if position < c.flushedBytes {
		return false
	}
	c.held = c.held[:position-c.flushedBytes]
	return true
}

func (c *proxyClient) flush() error {
	if _, err := c.socket.Write(c.held); err != nil {
		return errClientLeft
	}
	c.flushedBytes = c.position()
	c.held = c.held[:0]
	return nil
}

func encode(to []byte, m pgproto3.Message) []byte {
	to, _ = m.Encode(to) // it fails only beyond the limits of the protocol, by which the message has come
	return to
}

// isAnswer reports whether an error is the server's.
func isAnswer(err error) bool { return errors.As(err, new(*pgconn.PgError)) }

func errorResponse(err error) *pgproto3.ErrorResponse {
	const rejectedConnection = "08004"
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return &pgproto3.ErrorResponse{Code: rejectedConnection, Message: "phantom versus: " + err.Error()}
	}
	return &pgproto3.ErrorResponse{
		Severity: e.Severity, SeverityUnlocalized: e.SeverityUnlocalized, Code: e.Code, Message: e.Message, Detail: e.Detail, Hint: e.Hint,
		Position: e.Position, InternalPosition: e.InternalPosition, InternalQuery: e.InternalQuery, Where: e.Where,
		SchemaName: e.SchemaName, TableName: e.TableName, ColumnName: e.ColumnName, DataTypeName: e.DataTypeName, ConstraintName: e.ConstraintName,
		File: e.File, Line: e.Line, Routine: e.Routine,
	}
}
