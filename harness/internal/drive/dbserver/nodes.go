package dbserver

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
)

// A Nodes has the addresses of the nodes of one database.
type Nodes []*pgconn.Config

// Add parses SQL addresses and appends them.
func (n *Nodes) Add(addresses ...string) error {
	var errs []error
	for _, a := range addresses {
		node, err := sqladdress.ParseNode(a, "phantom load")
		*n, errs = append(*n, node), append(errs, err)
	}
	return errors.Join(errs...)
}

// Dial connects to the first node that answers, beginning with the one given.
func (n Nodes) Dial(ctx context.Context, from int) (conn *pgconn.PgConn, node int, err error) {
	var errs []error
	for i := range n {
		node = (from + i) % len(n)
		if conn, err = sqladdress.Connect(ctx, n[node]); err == nil {
			return conn, node, nil
		}
		errs = append(errs, err)
	}
	return nil, from, errors.Join(errs...)
}

// With calls f with a new connection to the first node that answers, and closes it afterwards.
func (n Nodes) With(ctx context.Context, f func(*pgconn.PgConn) error) error {
	conn, _, err := n.Dial(ctx, 0)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	return f(conn)
}

// Exec runs a statement over a new connection.
func (n Nodes) Exec(ctx context.Context, sql string) error {
	return n.With(ctx, func(conn *pgconn.PgConn) error { return conn.Exec(ctx, sql).Close() })
}

// QueryValue returns the first value of a query's only row, "" if there is none or the query fails.
func QueryValue(ctx context.Context, conn *pgconn.PgConn, sql string) string {
	results, err := conn.Exec(ctx, sql).ReadAll()
	if err != nil || len(results) != 1 || len(results[0].Rows) != 1 || len(results[0].Rows[0]) == 0 {
		return ""
	}
	return string(results[0].Rows[0][0])
}
