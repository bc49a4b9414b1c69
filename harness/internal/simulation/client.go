package simulation

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

const (
	// statementLimit is the timeout of a statement.
	statementLimit = 5 * time.Second
	// maxWait bounds a statement that needs no lock of another client, while a majority and the leaseholder of each shard are healthy.
	maxWait = 2500 * time.Millisecond
)

// A client has a session on a node, for one transaction.
type client struct {
	*rand.Rand // nil outside of the steps of workloads
	w          *world
	id         int // 0 for checks
	process    *process
	session    *query.Session
	began      time.Time
	statements []string      // so far, for the timeline
	longest    time.Duration // of those statements
}

func connect(p *process, id int, r *rand.Rand) *client {
	return &client{Rand: r, w: p.m.w, id: id, process: p, session: p.Engine().Session(), began: time.Now()}
}

// do runs a request, which the timeline shows as text, in the client's process.
func (c *client) do(ctx context.Context, text string, request func(context.Context) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, statementLimit)
	defer cancel()
	c.statements = append(c.statements, text)
	if text == "commit" {
		select {
		case c.w.committers <- c.process.m:
		default:
		}
	}
	began := time.Now()
	c.process.run(func() { err = request(ctx) })
	c.longest = max(c.longest, time.Since(began))
	if c.process.dead {
		return errDead
	}
	return err
}

func (c *client) close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, statementLimit)
	defer cancel()
	c.process.run(func() { c.session.Close(ctx) })
}

// query runs a statement, and returns its rows.
func (c *client) query(ctx context.Context, sql string) ([][]value.Value, error) {
	var r *query.Result
	err := c.do(ctx, sql, func(ctx context.Context) (err error) {
		r, err = c.session.Run(ctx, sql)
		return err
	})
	if err != nil {
		return nil, err
	}
	return r.Rows, nil
}

// exec runs statements up to the first error.
func (c *client) exec(ctx context.Context, statements ...string) error {
	for _, sql := range statements {
		if _, err := c.query(ctx, sql); err != nil {
			return err
		}
	}
	return nil
}

// transact runs statements between begin and COMMIT. In a workload's step it pauses between them, so that faults hit
// open transactions.
func (c *client) transact(ctx context.Context, begin string, statements ...string) error {
	for _, sql := range append([]string{begin}, statements...) {
		if err := c.exec(ctx, sql); err != nil {
			return err
		}
		if c.Rand != nil {
			time.Sleep(time.Duration(c.Int64N(int64(oneOf(c, 2, 20, 20, 200)) * int64(time.Millisecond))))
		}
	}
	return c.exec(ctx, "commit")
}

func oneOf[T any](c *client, list ...T) T { return list[c.IntN(len(list))] }

// expectNone fails a check if a query has rows.
func (c *client) expectNone(ctx context.Context, check, sql string) error {
	rows, err := c.query(ctx, sql)
	if len(rows) > 0 {
		c.w.fail(check, "%v: %s: %v", c.process.m, sql, rows)
	}
	return err
}

// checkIndex fails unless searches for the values of a column from low to high, which use an index if there is one, find the same rows
// as a scan.
func (c *client) checkIndex(ctx context.Context, table, column string, low, high int) error {
	rows := fmt.Sprintf("select id, %[2]s from %[1]s where %[2]s", table, column)
	var searches []string
	for v := low; v <= high; v++ {
		searches = append(searches, fmt.Sprint(rows, " = ", v))
	}
	return c.expectNone(ctx, "index", fmt.Sprintf("select id, %[1]s, sum(n) from (select *, 1 n from (%[2]s) searched union all select *, -1 from (%[3]s + 0 between %[4]d and %[5]d) scanned) found group by 1, 2 having sum(n) <> 0",
		column, strings.Join(searches, " union all "), rows, low, high))
}

// report adds the client's transaction to the timeline, and checks that its workload or the faults so far explain its error and its waits.
func (c *client) report(l workload, err error) {
	text, code := fmt.Sprintf("client %d at %v: %s", c.id, c.process.m, strings.Join(c.statements, "; ")), sqlstate.Of(err)
	if c.longest > maxWait && isUncontended(l) && !c.hadOutage() {
		c.w.fail("long wait", "%s: a statement took %v, although all leaseholders and majorities are healthy", text, c.longest)
	}
	if err == nil {
		c.w.result.Commits++
		c.w.note("%s", text)
		return
	}
	c.w.note("%s: %v", text, err)
	expired := code == sqlstate.SerializationFailure && time.Since(c.began) > time.Duration(c.w.Retention)
	switch {
	case errors.Is(err, errDead) || expired || slices.Contains(c.w.explained, code):
	case c.process.m == c.w.slowFollower && slices.Contains(outageCodes, code):
	case code == sqlstate.SerializationFailure && slices.Contains(c.statements, beginReadCommitted):
		c.w.fail("40001 at read committed", "%s: %v", text, err)
	case !l.expects(code):
		c.w.fail("error "+string(code), "%s: %v", text, err)
	}
}

// hadOutage reports whether the cluster or the client's own node has had a fault.
func (c *client) hadOutage() bool { return c.w.hadOutage() || c.process.m == c.w.slowFollower }

// hadNoEffect reports whether the error of a commit promises that the transaction is rolled back.
func hadNoEffect(err error) bool {
	return err != nil && !errors.Is(err, errDead) && sqlstate.Of(err) != sqlstate.StatementUnknown
}
