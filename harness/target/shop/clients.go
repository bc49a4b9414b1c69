package shop

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// A client runs queries over its own connection.
type client interface {
	execute(ctx context.Context, args []int32) error
	close()
}

// newClient connects a client of a case.
func (s *Shop) newClient(ctx context.Context, c Case, id int) (client, error) {
	conn, err := s.connect(ctx, id)
	if err != nil {
		return nil, err
	}
	sql := s.prefixTables.Replace(c.queryTemplate().sql)
	if c.Client == "pgx" {
		return &pgxClient{conn, sql, c.Prepared}, nil
	}
	return newRawClient(conn.PgConn(), sql, c.Prepared)
}

// A pgxClient runs queries with pgx.
type pgxClient struct {
	conn     *pgx.Conn
	sql      string
	prepared bool
}

// execute runs the statement through pgx and discards its rows. Unless it is prepared, args are written into its text.
func (d *pgxClient) execute(ctx context.Context, args []int32) error {
	sql, all := d.sql, make([]any, 0, 4)
	if d.prepared {
		for _, a := range args {
			all = append(all, a)
		}
	} else {
		sql, all = inlineArgs(sql, args), append(all, pgx.QueryExecModeSimpleProtocol)
	}
	rows, err := d.conn.Query(ctx, sql, all...)
	if err != nil {
		return err
	}
	for rows.Next() {
	}
	return rows.Err()
}

func (d *pgxClient) close() { _ = d.conn.Close(context.Background()) }

// A rawClient runs queries with as little client code as possible, so that the measurement is mostly the
// server.
type rawClient struct {
	net.Conn
	sql      string
	prepared bool
	out, in  []byte
}

// newRawClient takes over a connection, and prepares the query as the statement "s".
func newRawClient(from *pgconn.PgConn, sql string, prepared bool) (*rawClient, error) {
	c, err := from.Hijack()
	if err != nil {
		return nil, err
	}
	r := &rawClient{Conn: c.Conn, sql: sql, prepared: prepared, in: make([]byte, 64<<10)}
	r.out, _ = (&pgproto3.Parse{Name: "s", Query: sql, ParameterOIDs: []uint32{23, 23}[:strings.Count(sql, "$")]}).Encode(nil)
	r.out, _ = (&pgproto3.Sync{}).Encode(r.out)
	if err := r.exchange(); err != nil {
		r.close()
		return nil, err
	}
	return r, nil
}

// exchange sends the buffered messages, and reads until the server is ready for the next query.
func (r *rawClient) exchange() error {
	if _, err := r.Write(r.out); err != nil {
		return err
	}
	r.out = r.out[:0]
	var said error
	for have := 0; ; {
		if have == len(r.in) {
			r.in = append(r.in, make([]byte, have)...)
		}
		n, err := r.Read(r.in[have:])
		if err != nil {
			return errors.Join(said, err)
		}
		at := 0
		for have += n; have-at >= 5; {
			size := 1 + int(binary.BigEndian.Uint32(r.in[at+1:]))
			if have-at < size {
				break
			}
			switch r.in[at] {
			case 'E':
				var e pgproto3.ErrorResponse
				if said = e.Decode(r.in[at+5 : at+size]); said == nil {
					said = pgconn.ErrorResponseToPgError(&e)
				}
			case 'Z':
				return said
			}
			at += size
		}
		have = copy(r.in, r.in[at:have])
	}
}

// execute sends the statement and reads the reply: as Bind, Execute and Sync with binary args if it is prepared, and
// otherwise as a Query with args written into its text.
func (r *rawClient) execute(_ context.Context, args []int32) error {
	if !r.prepared {
		r.out, _ = (&pgproto3.Query{String: inlineArgs(r.sql, args)}).Encode(r.out)
		return r.exchange()
	}
	r.out = append(r.out, 'B', 0, 0, 0, byte(4+1+2+4+2+8*len(args)+4), 0, 's', 0, 0, 1, 0, 1, 0, byte(len(args)))
	for _, a := range args {
		r.out = binary.BigEndian.AppendUint32(append(r.out, 0, 0, 0, 4), uint32(a))
	}
	r.out = append(r.out, 0, 1, 0, 1, 'E', 0, 0, 0, 9, 0, 0, 0, 0, 0, 'S', 0, 0, 0, 4)
	return r.exchange()
}

func (r *rawClient) close() { _ = r.Close() }
