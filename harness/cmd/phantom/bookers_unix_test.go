//go:build unix

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
)

// bookers number the bookings of rooms at READ COMMITTED. Only a lock keeps two of them from using the same number.
type bookers struct{ c *faultClients }

// roomLocks has the lock of each room.
var roomLocks = []string{"select from rooms where id = 0 for update", "select pg_advisory_xact_lock(1)"}

func newBookers(c *faultClients) *bookers {
	c.f.query(1, "create table rooms (id int primary key); insert into rooms values (0)")
	c.f.query(1, "create table bookings (room int, number int, id bigint, primary key (room, number, id))")
	return &bookers{c}
}

// work books one room until ctx ends. It stays with a node that does not answer, so that a late commit meets the next holder.
func (b *bookers) work(ctx context.Context, client int, rng *rand.Rand) {
	room := client % len(roomLocks)
	for ctx.Err() == nil {
		conn, err := b.c.f.dial(ctx, 1+rng.IntN(3))
		for err == nil {
			err = book(ctx, conn, room, rng.Int64())
			time.Sleep(10 * time.Millisecond) // leaves the processors to the other clients
		}
		if conn != nil {
			_ = conn.Close(context.WithoutCancel(ctx))
		}
		if ctx.Err() == nil {
			b.c.failed(err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// book adds a booking with the next number. Each statement is a round trip, so that faults fall between them.
func book(ctx context.Context, conn *faultSession, room int, id int64) error {
	conn.advisory = strings.Contains(roomLocks[room], "advisory")
	for _, sql := range []string{
		"begin isolation level read committed", roomLocks[room],
		fmt.Sprintf("insert into bookings select %d, coalesce(max(number), 0) + 1, %d from bookings where room = %[1]d", room, id), "commit",
	} {
		if _, err := conn.exec(ctx, sql, sql == "commit"); err != nil {
			return err
		}
	}
	return nil
}

// check fails if two holders of a lock have both committed.
func (b *bookers) check() {
	f := b.c.f
	rooms := f.query(1, "select room, count(*), count(distinct number) from bookings group by room order by room")
	require.Len(f.t, rooms, len(roomLocks))
	for _, r := range rooms {
		room, err := strconv.Atoi(string(r[0]))
		require.NoError(f.t, err)
		require.Equal(f.t, string(r[1]), string(r[2]), "bookings and their numbers under %q", roomLocks[room])
		f.t.Logf("%s bookings under %q", r[1], roomLocks[room])
	}
}
