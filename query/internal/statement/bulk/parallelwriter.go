package bulk

import (
	"cmp"
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/phantomdb/phantomdb/query/internal/state/runner"
)

// maxParallelWrites is how many transactions write a load at a time, to keep the client, the CPU and the disk busy.
const maxParallelWrites = 4

// A parallelWriter runs up to maxParallelWrites functions of a statement at a time. The first error cancels
// the others.
type parallelWriter struct {
	runner *runner.Runner
	sql    string // the statement, for the report of a panic
	group  *errgroup.Group
	ctx    context.Context
}

func newParallelWriter(ctx context.Context, r *runner.Runner, sql string) *parallelWriter {
	c := &parallelWriter{runner: r, sql: sql}
	c.group, c.ctx = errgroup.WithContext(ctx)
	c.group.SetLimit(maxParallelWrites)
	return c
}

// start runs part in a goroutine, and blocks while maxParallelWrites are running. A panic in part becomes an error of the
// statement. start returns the error that canceled the writer, if one did.
func (c *parallelWriter) start(part func(ctx context.Context) error) error {
	if err := c.failure(); err != nil {
		return err
	}
	c.group.Go(c.runner.Recovering(c.sql, func() error { return part(c.ctx) }))
	return nil
}

// failure returns nil unless the writer is canceled. Then it waits for the running parts, and returns the first error.
func (c *parallelWriter) failure() error {
	if err := context.Cause(c.ctx); err != nil {
		return cmp.Or(c.group.Wait(), err)
	}
	return nil
}

// wait blocks until all parts have returned, and returns the first error.
func (c *parallelWriter) wait() error { return c.group.Wait() }
