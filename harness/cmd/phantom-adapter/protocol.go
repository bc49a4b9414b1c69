package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"
)

// A client is a connection that speaks the simple query protocol of PostgreSQL.
type client struct {
	wire    *pgproto3.Backend
	session session
	info    serverInfo
}

// serveClient answers queries until the client leaves, or the connection to the server breaks.
func serveClient(ctx context.Context, conn net.Conn, db database, info serverInfo) {
	defer conn.Close()
	c := &client{wire: pgproto3.NewBackend(conn, conn), info: info}
	m, err := c.wire.ReceiveStartupMessage()
	startup, ok := m.(*pgproto3.StartupMessage)
	if err != nil || !ok { // such as a request to cancel a query
		return
	}
	if c.session, err = db.openSession(ctx, startup.Parameters["default_transaction_isolation"]); err != nil {
		c.sendFatal(connectionFailure, err.Error())
		return
	}
	defer c.session.close()
	c.wire.Send(&pgproto3.AuthenticationOk{})
	for c.serveQuery(ctx) {
	}
}

// serveQuery waits for the next query and answers it. It reports whether the connection remains usable.
func (c *client) serveQuery(ctx context.Context) bool {
	c.wire.Send(&pgproto3.ReadyForQuery{TxStatus: c.session.status()})
	if c.wire.Flush() != nil {
		return false
	}
	for {
		m, err := c.wire.Receive()
		if err != nil {
			return false
		}
		switch m := m.(type) {
		case *pgproto3.Query:
			return c.sendError(c.execAll(ctx, m.String))
		case *pgproto3.CopyData, *pgproto3.CopyDone, *pgproto3.CopyFail: // of a COPY that has failed
		case *pgproto3.Terminate:
			return false
		default:
			c.sendFatal(featureNotSupported, "the adapter has only the simple query protocol")
			return false
		}
	}
}

// sendError sends err unless it is nil, and reports whether the connection remains usable. If the connection to the server broke, that
// of the client ends too: the client then knows that a commit has an unknown outcome.
func (c *client) sendError(err error) bool {
	var e *sqlError
	switch {
	case errors.As(err, &e):
		c.wire.Send(&pgproto3.ErrorResponse{Severity: "ERROR", Code: e.code, Message: e.message})
	case err != nil:
		c.sendFatal(connectionFailure, err.Error())
		return false
	}
	return true
}

func (c *client) sendFatal(code, message string) {
	c.wire.Send(&pgproto3.ErrorResponse{Severity: "FATAL", SeverityUnlocalized: "FATAL", Code: code, Message: message})
	_ = c.wire.Flush()
}

// execAll runs the statements of a query until one fails.
func (c *client) execAll(ctx context.Context, query string) error {
	statements, err := splitStatements(query)
	if err != nil {
		return err
	}
	if len(statements) == 0 {
		c.wire.Send(&pgproto3.EmptyQueryResponse{})
	}
	for _, s := range statements {
		tag := strings.ToUpper(s[0].text)
		r, err := c.exec(ctx, s)
		if err != nil {
			return err
		}
		c.sendRows(r)
		c.wire.Send(&pgproto3.CommandComplete{CommandTag: []byte(tag)})
	}
	return nil
}

// exec answers version() and SHOW itself, receives the data of COPY, and passes other statements to the session.
func (c *client) exec(ctx context.Context, s statement) (result, error) {
	switch {
	case len(s) == 4 && s.hasPrefix("select", "version", "(", ")"):
		return singleValue("version", c.info.version), nil
	case len(s) == 2 && s.hasPrefix("show"):
		return c.show(s[1].name())
	case len(s) == 4 && s.hasPrefix("copy") && s[2:].hasPrefix("from", "stdin"):
		return result{}, c.copyFrom(ctx, s[1].name())
	}
	return c.session.exec(ctx, s)
}

// show returns a setting under the name that it has in PostgreSQL.
func (c *client) show(name string) (result, error) {
	value := ""
	switch name {
	case "fsync", "synchronous_commit":
		value = c.info.fsync
	case "default_transaction_isolation":
		value = c.session.isolation()
	case "shared_buffers":
		value = c.info.cache
	case "copies":
		if c.info.copies > 0 {
			value = strconv.Itoa(c.info.copies)
		}
	}
	if value == "" {
		return result{}, errorf(undefinedObject, "the server does not report %s", name)
	}
	return singleValue(name, value), nil
}

// singleValue returns a result with one row and one column.
func singleValue(column, value string) result {
	return result{[]string{column}, []row{{[]byte(value)}}}
}

// textOID is the type of all columns.
const textOID = 25

// sendRows queues the description of a result's columns, all as text, and its rows. It sends nothing without columns.
func (c *client) sendRows(r result) {
	if len(r.columns) == 0 {
		return
	}
	fields := make([]pgproto3.FieldDescription, len(r.columns))
	for i, name := range r.columns {
		fields[i] = pgproto3.FieldDescription{Name: []byte(name), DataTypeOID: textOID, DataTypeSize: -1, TypeModifier: -1}
	}
	c.wire.Send(&pgproto3.RowDescription{Fields: fields})
	for _, values := range r.rows {
		c.wire.Send(&pgproto3.DataRow{Values: values})
	}
}

// copyFrom runs COPY FROM STDIN in the text format.
func (c *client) copyFrom(ctx context.Context, table string) error {
	c.wire.Send(&pgproto3.CopyInResponse{})
	if err := c.wire.Flush(); err != nil {
		return err
	}
	lines := bufio.NewReader(&copyReader{wire: c.wire})
	return c.session.copyRows(ctx, table, func() (row, error) {
		line, err := lines.ReadBytes('\n')
		if err != nil && (len(line) == 0 || !errors.Is(err, io.EOF)) {
			return nil, err
		}
		return parseCopyLine(bytes.TrimSuffix(line, []byte("\n")))
	})
}

// parseCopyLine splits a line of COPY. The rows of workloads have no escape but that of NULL.
func parseCopyLine(line []byte) (row, error) {
	values := bytes.Split(line, []byte("\t"))
	for i, v := range values {
		if string(v) == `\N` {
			values[i] = nil
		} else if bytes.IndexByte(v, '\\') >= 0 {
			return nil, errorf(featureNotSupported, `COPY: the value %q has an escape other than \N`, v)
		}
	}
	return values, nil
}

// A copyReader reads the data of a COPY.
type copyReader struct {
	wire *pgproto3.Backend
	data []byte
	err  error
}

// Read returns the data of the client's CopyData messages, and io.EOF after CopyDone. Any other message cancels the COPY.
func (r *copyReader) Read(p []byte) (int, error) {
	for len(r.data) == 0 && r.err == nil {
		m, err := r.wire.Receive()
		switch m := m.(type) {
		case *pgproto3.CopyData:
			r.data = m.Data
		case *pgproto3.CopyDone:
			r.err = io.EOF
		default: // never io.EOF, which would commit a part of the rows
			r.err = errorf(queryCanceled, "COPY was not finished by the client (%v)", err)
		}
	}
	if len(r.data) == 0 {
		return 0, r.err
	}
	n := copy(p, r.data)
	r.data = r.data[n:]
	return n, nil
}

// readBatch returns the next rows of a COPY, at most limit. It returns none at the end.
func readBatch(next func() (row, error), limit int) (rows []row, err error) {
	for len(rows) < limit {
		r, err := next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		rows = append(rows, r)
	}
	return rows, nil
}
