package simulation

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/phantomdb/phantomdb/query/random"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// queries runs random statements on random tables. With the setting verify, a node compares each result with that of package naive,
// and reports a difference as XX000.
type queries struct{ next func(*rand.Rand) string }

func (q *queries) setup(ctx context.Context, c *client) error {
	var script []string
	script, q.next = random.Workload(c.w.Seed)
	return c.exec(ctx, script...)
}

// expects includes the classes of unsupported features, cardinality, data, constraints, conflicts and wrong statements, and the
// timeout of slow ones, and NOWAIT.
func (*queries) expects(code sqlstate.Code) bool {
	return code == sqlstate.QueryCanceled || code == sqlstate.LockNotAvailable || code != sqlstate.StatementUnknown && slices.Contains([]sqlstate.Code{"0A", "21", "22", "23", "40", "42"}, code[:2])
}

func (q *queries) step(ctx context.Context, c *client) error {
	ctx, cancel := c.w.withWorkLimit(ctx)
	defer cancel()
	return c.exec(ctx, "set verify = on", "set statement_timeout = '200ms'", q.next(c.Rand))
}

func (*queries) touch(ctx context.Context, c *client) error { return c.exec(ctx, "update p set a = a") }

func (*queries) check(ctx context.Context, c *client) error {
	return c.exec(ctx, "set verify = on", "select * from p")
}
