package simulation

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

const tallies = 6

// lockIsTaken is the error of a call that finds its own advisory lock taken. Only an earlier run of that call can have it.
const lockIsTaken sqlstate.Code = "FW001"

// forwarded sends whole transactions at once, so that they run at the leaseholder of their rows. Each adds to a tally, and logs its
// number and the new total in a new row, so that a second run would show. A transaction is logged once if it was acknowledged,
// with the total that its client got, and not at all if its error said so.
type forwarded struct {
	conflicting
	calls []*forwardedCall
}

type forwardedCall struct {
	ended bool
	total int64 // that the client got; 0 for none
	err   error
}

func (*forwarded) setup(ctx context.Context, c *client) error {
	sharding := []string{"range", "hash (id) buckets 3"}[c.w.Seed%2]
	logKey := []string{") shard by range", ", entry serial primary key) shard by hash (entry) buckets 3"}[c.w.Seed/2%2]
	return c.exec(ctx,
		"create table tallies (id int primary key, total int not null) shard by "+sharding,
		"create table tally_log (call int not null, id int not null, total int not null"+logKey,
		fmt.Sprintf("insert into tallies select i, 0 from generate_series(0, %d) i", tallies-1),
		`create function add_to_tally(number int, tally int) returns int language plpgsql as $$ declare n int; begin
			perform from tallies where id = (tally + number) % 3;
			update tallies set total = total + 1 where id = tally returning total into n;
			insert into tally_log values (number, tally, n);
			return n; end $$`,
	)
}

func (*forwarded) touch(ctx context.Context, c *client) error {
	return c.transact(ctx, "begin", "update tallies set total = total", "update tally_log set total = total where call = 0")
}

func (f *forwarded) step(ctx context.Context, c *client) error {
	call, number, tally := new(forwardedCall), len(f.calls), c.IntN(tallies)
	f.calls = append(f.calls, call)
	add := fmt.Sprint("update tallies set total = total + 1 where id = ", tally)
	log := fmt.Sprintf("insert into tally_log select %d, id, total from tallies where id = %d returning total", number, tally)
	statements := oneOf(c,
		[]string{fmt.Sprintf("with added as (%s returning *) insert into tally_log select %d, id, total from added returning total", add, number)},
		[]string{fmt.Sprintf("select add_to_tally(%d, %d)", number, tally)},
		[]string{fmt.Sprintf("do $$ begin perform add_to_tally(%d, %d); end $$", number, tally)},
		[]string{fmt.Sprintf(`do $$ begin perform add_to_tally(%d, %d);
			if not pg_try_advisory_xact_lock(%d, %[1]d) then raise sqlstate '%[4]s'; end if;
			perform pg_sleep(%v); end $$`, number, tally, tallies, lockIsTaken, oneOf(c, 0, 0, 0, 0, 0.02, 0.02, 0.02, 0.1))},
		[]string{add, log},
		[]string{anyBegin(c), add, log, "commit"},
	)
	if c.IntN(200) == 0 { // it commits at about the moment at which the leaseholder revokes it
		statements = []string{add, log, fmt.Sprintf("do $$ begin perform pg_sleep(%v); end $$", 1+0.2*c.Float64())}
	}
	if running := c.w.running(); len(running) > 0 { // a fault that waits for a commit may then hit the node that runs it
		select {
		case c.w.committers <- oneOf(c, running...).m:
		default:
		}
	}
	send := oneOf(c, sendText, sendPipeline)
	call.err = c.do(ctx, strings.Join(statements, "; "), func(ctx context.Context) error {
		return send(ctx, c.session, statements, func(r *query.Result) error {
			if len(r.Rows) > 0 {
				call.total = r.Rows[0][0].Int()
			}
			return nil
		})
	})
	if sqlstate.Of(call.err) == lockIsTaken {
		c.w.fail("lock left", "%v: call %d has met the advisory lock of its earlier run", c.process.m, number)
	}
	if call.ended = true; call.err != nil {
		return call.err
	}
	return c.expectNone(ctx, "stale read", fmt.Sprintf("select total from tallies where id = %d and total < %d", tally, call.total))
}

// sendText runs statements as one query string of a client of the wire protocol.
func sendText(ctx context.Context, s *query.Session, statements []string, each func(*query.Result) error) error {
	s.Client.Backend = 1
	return s.RunAll(ctx, strings.Join(statements, "; "), each)
}

// sendPipeline runs statements as the wire protocol does if they arrive together with their Sync.
func sendPipeline(ctx context.Context, s *query.Session, statements []string, each func(*query.Result) error) (err error) {
	list := make([]*query.Prepared, len(statements))
	for i, sql := range statements {
		if list[i], err = s.Prepare(ctx, sql, nil); err != nil {
			return err
		}
	}
	if len(list) > 1 {
		s.ForwardPipeline(ctx, len(list), func(yield func(*query.Prepared, []value.Value) bool) {
			for i := 0; i < len(list) && yield(list[i], nil); i++ {
			}
		})
		s.BeginStatements()
	}
	for i := 0; err == nil && i < len(list); i++ {
		var r *query.Result
		if r, err = s.RunPrepared(ctx, list[i], nil); err == nil {
			err = each(r)
		}
	}
	return errors.Join(err, s.EndImplicitBlock(ctx))
}

func (f *forwarded) check(ctx context.Context, c *client) error {
	rows, err := c.query(ctx, "select call, count(*), min(total) from tally_log group by call")
	if err != nil {
		return err
	}
	runs, totals := make([]int64, len(f.calls)), make([]int64, len(f.calls))
	for _, row := range rows {
		runs[row[0].Int()], totals[row[0].Int()] = row[1].Int(), row[2].Int()
	}
	for i, call := range f.calls {
		switch acknowledged := call.ended && call.err == nil; {
		case runs[i] > 1:
			c.w.fail("ran twice", "%v: call %d has committed %d times", c.process.m, i, runs[i])
		case acknowledged && runs[i] == 0:
			c.w.fail("lost write", "%v: call %d was acknowledged, and is not logged", c.process.m, i)
		case acknowledged && call.total != 0 && call.total != totals[i]:
			c.w.fail("wrong reply", "%v: call %d has returned %d, and logged %d", c.process.m, i, call.total, totals[i])
		case runs[i] > 0 && hadNoEffect(call.err):
			c.w.fail("failed write", "%v: call %d has committed despite the error %s: %v", c.process.m, i, sqlstate.Of(call.err), call.err)
		}
	}
	return c.expectNone(ctx, "tallies", "select id, total from tallies t where total <> (select count(*) from tally_log l where l.id = t.id)")
}
