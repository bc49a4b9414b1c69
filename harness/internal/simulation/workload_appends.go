package simulation

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/verify/isolation"
)

const listKeys = 12

// appends appends unique numbers to lists and reads the lists, so that the isolation checker can order the transactions.
type appends struct {
	conflicting
	table, begin string
	level        isolation.Level
	history      isolation.History
	last         uint64
}

func (a *appends) setup(ctx context.Context, c *client) error {
	return c.exec(ctx,
		"create table "+a.table+" (k int primary key, list text not null) shard by range",
		fmt.Sprintf("insert into %s select i, '' from generate_series(0, %d) i", a.table, listKeys-1),
	)
}

func (a *appends) touch(ctx context.Context, c *client) error {
	return c.transact(ctx, "begin", "update "+a.table+" set list = list")
}

func (a *appends) step(ctx context.Context, c *client) error {
	ops := make([]isolation.Op, 1+c.IntN(4))
	for i := range ops {
		if ops[i] = (isolation.Op{Kind: isolation.ReadList, Key: strconv.Itoa(c.IntN(listKeys))}); c.IntN(2) == 0 {
			a.last++
			ops[i].Kind, ops[i].Value = isolation.Append, a.last
		}
	}
	return a.record(ctx, c, ops)
}

// record runs operations in a transaction, sets the lists that they read, and adds the transaction to the history.
func (a *appends) record(ctx context.Context, c *client, ops []isolation.Op) error {
	t := isolation.Txn{Client: c.id, Begin: time.Since(c.w.began), Outcome: isolation.Aborted}
	_, err := c.query(ctx, a.begin)
	for i := 0; err == nil && i < len(ops); i++ {
		if err = a.apply(ctx, c, &ops[i]); err == nil || ops[i].Kind == isolation.Append {
			t.Ops = ops[:i+1]
		}
	}
	if err == nil {
		if _, err = c.query(ctx, "commit"); err == nil {
			t.Outcome = isolation.Committed
		} else if !hadNoEffect(err) {
			t.Outcome = isolation.Unknown
		}
	}
	t.End = time.Since(c.w.began)
	a.history.Add(t)
	return err
}

func (a *appends) apply(ctx context.Context, c *client, op *isolation.Op) error {
	if op.Kind == isolation.Append {
		_, err := c.query(ctx, fmt.Sprintf("update %s set list = list || ' %d' where k = %s", a.table, op.Value, op.Key))
		return err
	}
	rows, err := c.query(ctx, fmt.Sprintf("select list from %s where k = %s", a.table, op.Key))
	if err != nil {
		return err
	}
	if len(rows) != 1 {
		c.w.fail("lost write", "%v: key %s of %s has %d rows", c.process.m, op.Key, a.table, len(rows))
		return nil
	}
	for word := range strings.FieldsSeq(rows[0][0].Text()) {
		n, _ := strconv.ParseUint(word, 10, 64) // the checker reports a value that was never written
		op.List = append(op.List, n)
	}
	return nil
}

func (a *appends) check(ctx context.Context, c *client) error {
	reads, final := make([]isolation.Op, listKeys), map[string][]uint64{}
	for k := range reads {
		reads[k] = isolation.Op{Kind: isolation.ReadList, Key: strconv.Itoa(k)}
	}
	if err := a.record(ctx, c, reads); err != nil {
		return err
	}
	for _, op := range reads {
		final[op.Key] = op.List
	}
	for i := range a.history.Len() {
		t := a.history.Txn(i)
		for _, op := range t.Ops {
			if t.Outcome == isolation.Committed && op.Kind == isolation.Append && !slices.Contains(final[op.Key], op.Value) {
				c.w.fail("lost write", "%v: %s lacks %v", c.process.m, a.table, op)
			}
		}
	}
	report, err := isolation.Check(&a.history, a.level)
	if err == nil {
		err = report.Err()
	}
	if err != nil {
		c.w.fail("isolation", "%s: %v", a.table, err)
	}
	return nil
}
