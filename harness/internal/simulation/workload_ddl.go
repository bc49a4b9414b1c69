package simulation

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

const colours = 5

// schemaChanges adds and drops indexes, columns and tables while others write rows. An index that exists has all rows, and a new
// column has its default in all of them.
type schemaChanges struct {
	changing bool // one client at a time
	tables   int
}

func (*schemaChanges) setup(ctx context.Context, c *client) error {
	return c.exec(ctx, "create table paints (id int primary key, colour int not null) shard by hash (id) buckets 2",
		fmt.Sprintf("insert into paints select i, i %% %d from generate_series(1, 20) i", colours))
}

// expects includes the errors of DDL that meets the remains of an interrupted one.
func (*schemaChanges) expects(code sqlstate.Code) bool {
	return code == sqlstate.ObjectInUse || conflicting{}.expects(code)
}

func (*schemaChanges) touch(ctx context.Context, c *client) error {
	return c.exec(ctx, "update paints set colour = colour")
}

func (s *schemaChanges) step(ctx context.Context, c *client) error {
	id := c.IntN(30)
	switch n := c.IntN(10); {
	case n < 3 && !s.changing:
		s.changing = true
		defer func() { s.changing = false }()
		return s.change(ctx, c)
	case n < 4:
		return c.checkIndex(ctx, "paints", "colour", 0, colours-1)
	case n < 5:
		return c.transact(ctx, anyBegin(c), fmt.Sprint("delete from paints where id = ", id))
	}
	return c.transact(ctx, anyBegin(c), fmt.Sprintf("insert into paints (id, colour) values (%d, %d) on conflict (id) do update set colour = excluded.colour", id, c.IntN(colours)))
}

func (s *schemaChanges) change(ctx context.Context, c *client) error {
	switch c.IntN(6) {
	case 0:
		return c.exec(ctx, "drop index if exists by_colour")
	case 1:
		return c.exec(ctx, "alter table paints drop column if exists gloss")
	case 2:
		if err := c.exec(ctx, "alter table paints add column if not exists gloss int default 7"); err != nil {
			return err
		}
		return c.expectNone(ctx, "new column", "select id, gloss from paints where gloss is distinct from 7")
	case 3: // a bulk load
		s.tables++
		table := fmt.Sprint("palette", s.tables)
		if err := c.exec(ctx, "create table "+table+" (id int primary key)", "insert into "+table+" select generate_series(1, 200)"); err != nil {
			return err
		}
		if err := c.expectNone(ctx, "lost write", "select count(*) from "+table+" having count(*) <> 200"); err != nil {
			return err
		}
		return c.exec(ctx, "drop table "+table)
	}
	return c.exec(ctx, "create index if not exists by_colour on paints (colour)")
}

func (*schemaChanges) check(ctx context.Context, c *client) error {
	return c.checkIndex(ctx, "paints", "colour", 0, colours-1)
}
