package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// The time that each statement has. PostgreSQL needs several seconds for the slowest one, and more on a busy machine.
const (
	nodeTimeout     = 20 * time.Second
	postgresTimeout = 2 * time.Minute
)

// lost stands for the SQLSTATE of a statement that timed out or lost its connection.
const lost = "lost"

// An answer is a server's reply to a statement.
type answer struct {
	Columns []string
	// Rows has texts, with \N for null. A line of COPY TO is a row of one column.
	Rows [][]string
	// Changed is the command tag of a statement that changes rows.
	Changed       string
	Code, Message string
	// InBlock says that a transaction block is open after the statement.
	InBlock bool
	// Varies says that PostgreSQL's answer differs from run to run.
	Varies bool
}

// A client is a session that connects on demand.
type client struct {
	url     string
	timeout time.Duration // for each statement
	conn    *pgconn.PgConn
}

// runFile runs the statements of a file in a new session. It fails if the server is gone.
func runFile(url string, r *recording, timeout time.Duration) ([]answer, error) {
	c := client{url: url, timeout: timeout}
	defer c.close()
	answers := make([]answer, len(r.Statements))
	for i, s := range r.Statements {
		var err error
		if answers[i], err = c.ask(s); err != nil {
			return nil, fmt.Errorf("no server after %s.sql:%d: %w", r.Name, r.Statements[max(i-1, 0)].Line, err)
		}
	}
	return answers, nil
}

func (c *client) close() {
	if c.conn != nil {
		_ = c.conn.Close(context.Background())
		c.conn = nil
	}
}

// ask runs a statement, and connects first if needed. After a timeout or a broken connection it cancels the statement, ends the
// session and returns an answer with the code lost. It fails only if it cannot connect.
func (c *client) ask(s statement) (a answer, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), c.timeout)
	defer cancel()
	if c.conn == nil {
		if c.conn, err = pgconn.Connect(ctx, c.url); err != nil {
			return a, err
		}
	}
	if a, err = c.exchange(ctx, s); err != nil {
		ctx, cancel := context.WithTimeout(context.Background(), c.timeout)
		defer cancel()
		_ = c.conn.CancelRequest(ctx)
		c.close()
		return answer{Code: lost, Message: err.Error()}, nil
	}
	return a, nil
}

// exchange sends a statement by the simple query protocol, and collects the reply.
func (c *client) exchange(ctx context.Context, s statement) (a answer, err error) {
	out := c.conn.Frontend()
	out.Send(&pgproto3.Query{String: s.SQL})
	for {
		if err := out.Flush(); err != nil {
			return a, err
		}
		m, err := c.conn.ReceiveMessage(ctx)
		if err != nil {
			return a, err
		}
		switch m := m.(type) {
		case *pgproto3.RowDescription:
			a.Columns = nil
			for _, f := range m.Fields {
				a.Columns = append(a.Columns, string(f.Name))
			}
		case *pgproto3.DataRow:
			row := make([]string, len(m.Values))
			for i, v := range m.Values {
				if row[i] = string(v); v == nil {
					row[i] = `\N`
				}
			}
			a.Rows = append(a.Rows, row)
		case *pgproto3.CopyData:
			for line := range strings.Lines(string(m.Data)) {
				a.Rows = append(a.Rows, []string{strings.TrimSuffix(line, "\n")})
			}
		case *pgproto3.CopyInResponse:
			out.Send(&pgproto3.CopyData{Data: []byte(s.Input)})
			out.Send(&pgproto3.CopyDone{})
		case *pgproto3.CommandComplete:
			if tag := pgconn.NewCommandTag(string(m.CommandTag)); !tag.Select() && tag.RowsAffected() > 0 {
				a.Changed = tag.String()
			}
		case *pgproto3.ErrorResponse:
			a = answer{Code: m.Code, Message: m.Message}
		case *pgproto3.ReadyForQuery:
			a.InBlock = m.TxStatus != 'I'
			return a, nil
		}
	}
}
