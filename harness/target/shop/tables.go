package shop

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// connectTimeout bounds the wait for an unresponsive server, unless the address sets connect_timeout.
const connectTimeout = 10 * time.Second

// A Shop has the tables of a dataset in a database.
type Shop struct {
	nodes        []*pgx.ConnConfig
	data         *dataset
	prefix       string // of the names of tables
	prefixTables *strings.Replacer
	created      []string // the tables that fill has created; others with such names are the user's
}

// Open creates and fills the tables orders and customer. The addresses are nodes of one database, over which
// clients are distributed; all must answer. The table names begin with prefix. If buckets is not 0 the tables
// are sharded by customer into that many, which only PhantomDB supports. After an error no tables remain,
// unless the error says so.
func Open(ctx context.Context, addresses []string, prefix string, buckets int) (*Shop, error) {
	return openDataset(ctx, addresses, prefix, buckets, &shopTables)
}

// openDataset is Open for the tables of any dataset.
func openDataset(ctx context.Context, addresses []string, prefix string, buckets int, data *dataset) (*Shop, error) {
	s := &Shop{data: data, prefix: prefix}
	var names []string
	for _, table := range data.tables {
		names = append(names, table, prefix+table)
	}
	s.prefixTables = strings.NewReplacer(names...)
	for _, a := range addresses {
		c, err := pgx.ParseConfig(a)
		if err != nil {
			return nil, fmt.Errorf("shop: %w", err)
		}
		if c.ConnectTimeout == 0 {
			c.ConnectTimeout = connectTimeout
		}
		s.nodes = append(s.nodes, c)
	}
	var last *pgx.Conn
	for i := range s.nodes {
		c, err := s.connect(ctx, i)
		if err != nil {
			return nil, err
		}
		defer func() { _ = c.Close(ctx) }()
		last = c
	}
	if err := s.fill(ctx, last.PgConn(), buckets); err != nil {
		return nil, errors.Join(err, s.Drop(ctx))
	}
	return s, nil
}

// connect connects a client to a node. Clients are distributed over the nodes in turn.
func (s *Shop) connect(ctx context.Context, client int) (*pgx.Conn, error) {
	c, err := pgx.ConnectConfig(ctx, s.nodes[client%len(s.nodes)])
	if err != nil {
		return nil, fmt.Errorf("shop: %w", err)
	}
	return c, nil
}

// fill creates, fills and analyzes the tables.
func (s *Shop) fill(ctx context.Context, c *pgconn.PgConn, buckets int) error {
	statements := s.data.statements(buckets)
	for _, table := range s.data.tables {
		statements = append(statements, "analyze "+table)
	}
	for _, sql := range statements {
		if _, err := c.Exec(ctx, s.prefixTables.Replace(sql)).ReadAll(); err != nil {
			return fmt.Errorf("shop: %.60s: %w", s.prefixTables.Replace(sql), err)
		}
		if rest, ok := strings.CutPrefix(sql, "create table "); ok {
			s.created = append(s.created, strings.Fields(rest)[0])
		}
	}
	return nil
}

// Drop removes the tables that Open has created. The error names those that remain.
func (s *Shop) Drop(ctx context.Context) error {
	c, err := pgx.ConnectConfig(ctx, s.nodes[0])
	if err != nil {
		return fmt.Errorf("shop: tables not dropped: %s%s: %w", s.prefix, strings.Join(s.data.tables, ", "+s.prefix), err)
	}
	defer func() { _ = c.Close(ctx) }()
	var errs []error
	for _, table := range s.created {
		if _, err := c.PgConn().Exec(ctx, "drop table if exists "+s.prefix+table).ReadAll(); err != nil {
			errs = append(errs, fmt.Errorf("shop: table not dropped: %s%s: %w", s.prefix, table, err))
		}
	}
	return errors.Join(errs...)
}
