package trace

import (
	"context"
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// Planned returns the outline of the plan that a server would choose for a statement, in a read-only transaction and without running
// it. It is nil if the server does not tell.
func Planned(ctx context.Context, conn *pgconn.PgConn, isPhantomDB bool, example statementtimes.Example) []string {
	t := &Tracer{conn: conn, isPhantomDB: isPhantomDB}
	defer pgbench.Rollback(ctx, conn)
	const begin = "begin read only; set local statement_timeout = '2s'; " + sqlrows.ShortLockTimeout
	if parts := pgbench.Split(example.SQL); len(parts) != 1 || !isExplainable(parts[0]) || t.exec(ctx, begin) != nil {
		return nil
	}
	plans, _ := t.plansOf(ctx, "costs on", example)
	return (&Execution{Plans: plans}).Outline()
}

// A Preparation is what a server knows of a statement without running it.
type Preparation struct {
	// Err is the server's refusal to parse it. PlanErr is that to plan and start it, for which it also checks privileges.
	Err, PlanErr error
	// Columns are those of the result.
	Columns []pgconn.FieldDescription
	// Plan uses an index wherever one applies, as it would for large tables. It is nil on PhantomDB.
	Plan *Node
}

// Prepare prepares a statement. Without values for its parameters it gets the generic plan. A session that a pooler shares must not be used.
// It returns nil for a text that is not one query or change of rows, and fails only if the session is lost.
func Prepare(ctx context.Context, conn *pgconn.PgConn, isPhantomDB bool, example statementtimes.Example) (_ *Preparation, err error) {
	const name = "phantom_prepared"
	parts := pgbench.Split(example.SQL)
	if len(parts) != 1 || (!isExplainable(parts[0]) && parts[0].FirstWord != "call") {
		return nil, nil
	}
	t, begin, end := &Tracer{conn: conn}, "begin", "rollback"
	if conn.TxStatus() == 'T' {
		begin, end = "savepoint "+name, "rollback to "+name+"; release "+name
	}
	if err := t.exec(ctx, begin); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, t.exec(ctx, end), conn.Deallocate(ctx, name)) }()
	described, err := conn.Prepare(ctx, name, example.SQL, nil)
	if errors.As(err, new(*pgconn.PgError)) {
		return &Preparation{Err: err}, nil
	} else if err != nil {
		return nil, err
	}
	p := &Preparation{Columns: described.Fields}
	if isPhantomDB || !isExplainable(parts[0]) {
		return p, nil
	}
	settings := "set local enable_seqscan = off; set local enable_hashjoin = off; set local enable_mergejoin = off; set local jit = off"
	if n := len(described.ParamOIDs); n > len(example.Parameters) { // the nulls must not decide anything
		settings += "; set local plan_cache_mode = force_generic_plan; set local enable_partition_pruning = off"
		example = statementtimes.Example{SQL: "execute " + name + "(null" + strings.Repeat(", null", n-1) + ")"}
	}
	p.PlanErr = t.exec(ctx, settings)
	if p.PlanErr == nil {
		var plans []Plan
		plans, p.PlanErr = t.plansOf(ctx, "costs on", example)
		if len(plans) > 0 {
			p.Plan = plans[0].Root
		}
	}
	return p, nil
}
