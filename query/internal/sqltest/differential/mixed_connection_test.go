package differential_test

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A server is PhantomDB or PostgreSQL, with the connection of a superuser that outlives the sessions.
type server struct {
	t       *testing.T
	address string
	admin   *connection
}

func newServer(t *testing.T, address string) *server {
	s := &server{t: t, address: address}
	s.admin = s.mustLogIn(login{})
	t.Cleanup(s.admin.close)
	return s
}

// A login replaces those parts of a server's address that it has.
type login struct{ database, user, options string }

func (s *server) logIn(l login) (*connection, error) {
	config, err := pgconn.ParseConfig(s.address)
	require.NoError(s.t, err)
	if l.user != "" {
		config.Database, config.User = l.database, l.user
	}
	if l.options != "" {
		config.RuntimeParams["options"] = l.options
	}
	c, err := pgconn.ConnectConfig(s.t.Context(), config)
	if err != nil {
		return nil, refusalOf(s.t, err)
	}
	return &connection{c, s.t}, nil
}

func (s *server) mustLogIn(l login) *connection {
	c, err := s.logIn(l)
	require.NoError(s.t, err)
	return c
}

// refusalOf returns the error that a server has sent. It ends the test after any other error.
func refusalOf(t *testing.T, err error) error {
	var refusal *pgconn.PgError
	if !errors.As(err, &refusal) {
		t.Fatal(err)
	}
	return sqlstate.New(sqlstate.Code(refusal.Code), "%.200s", refusal.Message)
}

type connection struct {
	*pgconn.PgConn
	t *testing.T
}

func (c *connection) close() { c.Close(context.WithoutCancel(c.t.Context())) }

func (c *connection) isInBlock() bool { return c.TxStatus() != 'I' }

// results runs the statements of a string.
func (c *connection) results(sql string) ([]*pgconn.Result, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	results, err := c.Exec(ctx, sql).ReadAll()
	if err != nil {
		return nil, refusalOf(c.t, fmt.Errorf("%s: %w", sql, err))
	}
	return results, nil
}

// ask returns one answer for all statements of a string.
func (c *connection) ask(sql string) answer {
	results, err := c.results(sql)
	a := answer{err: err}
	for _, r := range results {
		if !r.CommandTag.Select() {
			a.changed += int(r.CommandTag.RowsAffected())
		}
		for _, row := range r.Rows {
			a.rows = append(a.rows, formatRow(row))
		}
	}
	slices.Sort(a.rows)
	return a
}

func (c *connection) mustAsk(sql string) answer {
	a := c.ask(sql)
	require.NoError(c.t, a.err, sql)
	return a
}

// values returns the rows of a statement as text, except for the numbers that have several spellings.
func (c *connection) values(sql string) (rows [][]value.Value, err error) {
	results, err := c.results(sql)
	if err != nil {
		return nil, err
	}
	kinds := map[uint32]value.Kind{pgtype.NumericOID: value.Numeric, pgtype.Float8OID: value.Float8}
	for _, fields := range results[0].Rows {
		row := make([]value.Value, len(fields))
		for i, field := range fields {
			if field != nil {
				row[i], err = value.Parse(string(field), value.Type{Kind: cmp.Or(kinds[results[0].FieldDescriptions[i].DataTypeOID], value.Text)})
				require.NoError(c.t, err)
			}
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// formatRow abbreviates long values.
func formatRow(row [][]byte) string {
	fields := make([]string, len(row))
	for i, field := range row {
		switch {
		case field == nil:
			fields[i] = "null"
		case len(field) > 200:
			fields[i] = fmt.Sprintf("%.10s... (%d bytes, %.4x)", field, len(field), sha256.Sum256(field))
		default:
			fields[i] = string(field)
		}
	}
	return strings.Join(fields, "|")
}
