package faults

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/fault"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
)

// A target is the database in which faults are injected: a cluster that the command has started, or the user's, through hooks.
type target struct {
	Cluster  // nil without --nodes: then only hooks and statements do something
	hooks    Hooks
	nodes    dbserver.Nodes
	workload *workload.Workload
	timeout  time.Duration
	affected int // by hooks and statements
}

// customKinds returns the kinds of fault that go through Begin and End: those of hooks, of statements and of the
// cluster.
func (t *target) customKinds() []fault.Kind {
	return slices.Concat(t.hooks.kinds(), statementKinds, clusterKinds)
}

// Affected implements Cluster. It returns how often faults took effect since the last call.
func (t *target) Affected() int {
	n := t.affected
	t.affected = 0
	if t.Cluster != nil {
		n += t.Cluster.Affected()
	}
	return n
}

// Recover implements Cluster. It waits until all nodes of the started cluster are healthy, and restarts those that have exited.
// It has nothing to do for hooks, whose second command heals the fault before it returns.
func (t *target) Recover(ctx context.Context) error {
	if t.Cluster == nil {
		return nil
	}
	return t.Cluster.Recover(ctx)
}

// Begin implements fault.Injector. It runs the fault's hook or statement, or passes the fault to the cluster.
func (t *target) Begin(ctx context.Context, e fault.Event) error {
	if h := t.hooks[e.Kind]; h != nil {
		t.affected++
		return h.begin.run(ctx, t.nodes, e.Nodes[0])
	}
	switch e.Kind {
	case indexBuild:
		t.affected++
		return t.nodes.With(ctx, func(conn *pgconn.PgConn) error { return t.buildIndex(ctx, conn) })
	case analyze:
		t.affected++
		return t.nodes.Exec(ctx, "analyze")
	}
	return t.Cluster.Begin(ctx, e)
}

// End implements fault.Injector. It runs the heal hook, drops the built index, or passes the end to the cluster.
func (t *target) End(e fault.Event) error {
	if h := t.hooks[e.Kind]; h != nil {
		return h.heal.run(context.Background(), t.nodes, e.Nodes[0]) // also after an interrupt
	}
	switch e.Kind {
	case indexBuild:
		ctx, cancel := context.WithTimeout(context.Background(), t.timeout)
		defer cancel()
		return t.nodes.Exec(ctx, "drop index if exists "+builtIndex)
	case analyze:
		return nil
	}
	return t.Cluster.End(e)
}

// builtIndex is the index that a fault builds. An interrupted build leaves it without a comment, so its random name is the mark.
var builtIndex = "phantom_load_built_" + strings.ToLower(rand.Text())

// buildIndex builds an index on the last column of the largest table while the load changes it.
func (t *target) buildIndex(ctx context.Context, conn *pgconn.PgConn) error {
	largest, most := "", -1
	for _, table := range t.workload.Tables {
		all, err := conn.Exec(ctx, "select count(*) from "+table.Name).ReadAll()
		if err != nil {
			return err
		}
		var n int
		if _, err := fmt.Sscan(string(all[0].Rows[0][0]), &n); err != nil {
			return err
		}
		if n > most {
			largest, most = table.Name, n
		}
	}
	all, err := conn.Exec(ctx, fmt.Sprintf("select quote_ident(attname) from pg_attribute where attrelid = '%s'::regclass and attnum > 0 order by attnum desc limit 1", largest)).ReadAll()
	if err != nil {
		return err
	}
	return conn.Exec(ctx, fmt.Sprintf("create index concurrently %s on %s (%s)", builtIndex, largest, all[0].Rows[0][0])).Close()
}
