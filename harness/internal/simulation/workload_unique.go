package simulation

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

const seats = 8

// unique lets guests take, change and leave seats. A unique index keeps two from having the same one. Each guest has a large
// note, which follows from the number of its edits.
type unique struct{}

func (unique) setup(ctx context.Context, c *client) error {
	return c.exec(ctx, "create table guests (id int primary key, seat int not null unique, edits int, note text) shard by hash (id) buckets 3")
}

func (unique) expects(code sqlstate.Code) bool {
	return code == sqlstate.UniqueViolation || conflicting{}.expects(code)
}

func (unique) touch(ctx context.Context, c *client) error {
	return c.exec(ctx, "update guests set seat = seat")
}

func (u unique) step(ctx context.Context, c *client) error {
	guest, seat := c.IntN(2*seats), c.IntN(seats)
	return c.transact(ctx, anyBegin(c), oneOf(c,
		fmt.Sprintf("insert into guests values (%d, %d, 0, repeat('0', 2100))", guest, seat),
		fmt.Sprintf("insert into guests values (%d, %d, 0, repeat('0', 2100)) on conflict do nothing", guest, seat),
		fmt.Sprintf("insert into guests values (%d, %d, 0, repeat('0', 2100)) on conflict (id) do update set seat = excluded.seat", guest, seat),
		fmt.Sprintf("update guests set seat = %d where id = %d", seat, guest),
		fmt.Sprint("update guests set edits = edits + 1, note = repeat((edits + 1)::text, 2100) where ", oneOf(c, "id = ", "seat <= "), seat),
		fmt.Sprint("delete from guests where seat = ", seat),
	))
}

func (unique) check(ctx context.Context, c *client) error {
	if err := c.expectNone(ctx, "unique", "select seat + 0 from guests group by 1 having count(*) > 1"); err != nil {
		return err
	}
	if err := c.expectNone(ctx, "unique", "select id from guests where note is distinct from repeat(edits::text, 2100)"); err != nil {
		return err
	}
	return c.checkIndex(ctx, "guests", "seat", 0, seats-1)
}
