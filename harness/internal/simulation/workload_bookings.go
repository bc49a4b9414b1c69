package simulation

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// bookings lets guests book, move and cancel stays at all isolation levels. An exclusion constraint keeps two from having a room at once.
type bookings struct{ timing string }

const exclusionViolation sqlstate.Code = "23P01"

func (b bookings) setup(ctx context.Context, c *client) error {
	if err := c.exec(ctx, "create extension btree_gist"); err != nil {
		return err
	}
	return c.exec(ctx, fmt.Sprintf(`create table stays (id int primary key, room int, during int4range, exclude using gist (room with =, during with &&) %s)
		shard by hash (id) buckets 3`, b.timing))
}

func (bookings) expects(code sqlstate.Code) bool {
	return code == exclusionViolation || unique{}.expects(code)
}

func (bookings) touch(ctx context.Context, c *client) error {
	return c.exec(ctx, "update stays set room = room")
}

// step also checks, because a later one could cancel a double booking.
func (b bookings) step(ctx context.Context, c *client) error {
	guest, room, day := c.IntN(12), c.IntN(2), c.IntN(8)
	during := fmt.Sprintf("int4range(%d, %d)", day, day+1+c.IntN(4))
	book := fmt.Sprintf("insert into stays values (%d, %d, %s)", guest, room, during)
	sql := oneOf(c, book, book, book+" on conflict (id) do update set during = excluded.during",
		fmt.Sprintf("update stays set room = %d, during = %s where id = %d", room, during, guest), "delete from stays where during && "+during)
	var err error
	if c.IntN(4) == 0 {
		err = c.exec(ctx, sql)
	} else {
		err = c.transact(ctx, anyBegin(c), sql)
	}
	if err != nil {
		return err
	}
	return b.check(ctx, c)
}

// check does not use the constraint's index.
func (bookings) check(ctx context.Context, c *client) error {
	return c.expectNone(ctx, "no double booking", "select room from stays, generate_series(lower(during), upper(during) - 1) d group by room, d having count(*) > 1")
}
