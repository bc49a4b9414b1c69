package simulation

import (
	"context"
	"fmt"
	"slices"
)

// mutex numbers the visits of a room by counting the earlier ones under a lock, at READ COMMITTED. Two holders of the lock
// would choose the same number.
type mutex struct {
	infallible
	table string
	lock  string // a format for the number of the room
	last  int
}

func (m *mutex) setup(ctx context.Context, c *client) error {
	return c.exec(ctx,
		"create table "+m.table+"_doors (id int primary key) shard by hash (id) buckets 2",
		"insert into "+m.table+"_doors values (0), (1)",
		"create table "+m.table+" (id int primary key, room int, number int) shard by hash (id) buckets 3",
	)
}

func (m *mutex) touch(ctx context.Context, c *client) error {
	return c.transact(ctx, beginReadCommitted, slices.Concat(m.visit(0), m.visit(1), []string{"update " + m.table + " set number = number"})...)
}

func (m *mutex) step(ctx context.Context, c *client) error {
	return c.transact(ctx, beginReadCommitted, m.visit(c.IntN(2))...)
}

// visit returns the statements of the next visit of a room.
func (m *mutex) visit(room int) []string {
	m.last++
	return []string{fmt.Sprintf(m.lock, room), fmt.Sprintf("insert into %[1]s select %[2]d, %[3]d, count(*) from %[1]s where room = %[3]d", m.table, m.last, room)}
}

func (m *mutex) check(ctx context.Context, c *client) error {
	return c.expectNone(ctx, "mutual exclusion",
		"select room, count(*), count(distinct number) from "+m.table+" group by room having count(distinct number) <> count(*) or max(number) >= count(*)")
}
