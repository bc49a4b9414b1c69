package simulation

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/value"
)

// batchIDs is how many row IDs each batch has to itself.
const batchIDs = 1000

// batches writes new rows, so that no two transactions conflict. Each batch is there as a whole if it was acknowledged, and
// not at all if its error said so.
type batches struct {
	infallible
	table string
	write func(ctx context.Context, c *client, table string, batch, rows int) error
	list  []*batch
}

type batch struct {
	rows         int
	err          error
	acknowledged time.Time // zero unless and until it is
}

func (b *batches) setup(ctx context.Context, c *client) error {
	return c.exec(ctx, "create table "+b.table+" (id int primary key, batch int not null) shard by "+[]string{"range", "hash (id) buckets 3"}[c.w.Seed%2])
}

func (b *batches) touch(ctx context.Context, c *client) error { return b.add(ctx, c, 10) }

func (b *batches) step(ctx context.Context, c *client) error {
	b.readEarlier(ctx, c)
	return b.add(ctx, c, oneOf(c, 1, 1, 2, 5, 50))
}

// readEarlier checks that the latest acknowledged batch is there, whatever faults have happened since.
func (b *batches) readEarlier(ctx context.Context, c *client) {
	for number, old := range slices.Backward(b.list) {
		if old.acknowledged.IsZero() || time.Since(old.acknowledged) < time.Duration(c.w.LinkDelay) { // the news takes time too
			continue
		}
		if found, err := b.count(ctx, c, number); err == nil && found != old.rows {
			c.w.fail("stale read", "%v has %d of the %d rows of batch %d, %v after its commit", c.process.m, found, old.rows, number, time.Since(old.acknowledged))
		}
		return
	}
}

// count returns the number of rows of a batch.
func (b *batches) count(ctx context.Context, c *client, batch int) (int, error) {
	found, err := c.query(ctx, fmt.Sprintf("select count(*) from %s where id / %d = %d and id >= %d", b.table, batchIDs, batch, batch*batchIDs))
	if err != nil {
		return 0, err
	}
	return int(found[0][0].Int()), nil
}

func (b *batches) add(ctx context.Context, c *client, rows int) error {
	next, number := &batch{rows: rows}, len(b.list)
	b.list = append(b.list, next)
	next.err = b.write(ctx, c, b.table, number, rows)
	if next.err == nil {
		next.acknowledged = time.Now()
	}
	if next.err == nil && c.Rand != nil {
		b.readElsewhere(ctx, c, number, rows)
	}
	return next.err
}

// readElsewhere checks that another node has a batch at once, as behind a load balancer. A paused node reads when it resumes.
func (b *batches) readElsewhere(ctx context.Context, c *client, batch, rows int) {
	time.Sleep(time.Duration(c.w.LinkDelay)) // a client's messages take time too
	running := c.w.running()
	if len(running) == 0 {
		return
	}
	other := connect(oneOf(c, running...), c.id, nil)
	defer other.close(ctx)
	found, err := b.count(ctx, other, batch)
	if err == nil && found != rows {
		c.w.fail("stale read", "%v has %v of the %d rows of batch %d, which %v has committed", other.process.m, found, rows, batch, c.process.m)
	}
}

func insertBatch(ctx context.Context, c *client, table string, batch, rows int) error {
	return c.transact(ctx, "begin", fmt.Sprintf("insert into %s select %d + i, %d from generate_series(1, %d) i", table, batch*batchIDs, batch, rows))
}

func copyBatch(ctx context.Context, c *client, table string, batch, rows int) error {
	sql := "copy " + table + " from stdin"
	return c.do(ctx, fmt.Sprintf("%s: batch %d of %d rows", sql, batch, rows), func(ctx context.Context) error {
		return c.session.RunAll(ctx, sql, func(r *query.Result) error {
			for i := range rows {
				if err := r.Copy.Add(ctx, []value.Value{value.NewInt(value.Int4, int64(batch*batchIDs+i)), value.NewInt(value.Int4, int64(batch))}); err != nil {
					return err
				}
			}
			_, err := r.Copy.Done(ctx)
			return err
		})
	})
}

func (b *batches) check(ctx context.Context, c *client) error {
	rows, err := c.query(ctx, "select batch, count(*) from "+b.table+" group by batch")
	if err != nil {
		return err
	}
	found := make([]int, len(b.list))
	for _, row := range rows {
		found[row[0].Int()] = int(row[1].Int())
	}
	for i, want := range b.list {
		switch n := found[i]; {
		case n != want.rows && (n > 0 || want.err == nil):
			c.w.fail("lost write", "%v: %s has %d of the %d rows of batch %d", c.process.m, b.table, n, want.rows, i)
		case n > 0 && hadNoEffect(want.err):
			c.w.fail("failed write", "%v: %s has batch %d despite the error: %v", c.process.m, b.table, i, want.err)
		}
	}
	return nil
}
