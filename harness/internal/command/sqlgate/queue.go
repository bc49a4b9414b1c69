package sqlgate

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
)

// A longTransaction is one of the application, with a relation that it locks.
type longTransaction struct {
	name   string
	table  trace.Relation
	writes bool
	length time.Duration
}

// A queue is a lock of the migration with the longest transaction that it may have to wait for. All later requests wait behind it.
type queue struct {
	heldLock
	behind longTransaction
	// wait is how long the migration would stay in it.
	wait       time.Duration
	isSequence bool
}

// ownWaiting matches a step that limits its own waits.
var ownWaiting = regexp.MustCompile(`(?i)\b(nowait|lock_timeout)\b`)

// findQueues returns one for each step that takes a lock which the application needs, the longest wait first.
func (g *gate) findQueues() (all []queue) {
	for l, timeout := range g.applied.timeouts {
		var rivals []longTransaction
		if g.usage != nil {
			rivals = slices.Clone(g.usage.open)
		}
		for _, st := range g.statements {
			if g.needs(st, l.table, schemadiff.Any) && st.isRegular {
				rivals = append(rivals, longTransaction{"the transaction of " + st.Place, l.table, g.needs(st, l.table, schemadiff.Writes), st.held})
			}
		}
		rivals = slices.DeleteFunc(rivals, func(t longTransaction) bool { return t.table != l.table || (l.mode != exclusiveLock && !t.writes) })
		if len(rivals) == 0 || (timeout == 0 && ownWaiting.MatchString(l.step.Text)) {
			continue
		}
		longest := slices.MaxFunc(rivals, func(a, b longTransaction) int { return cmp.Compare(a.length, b.length) })
		all = append(all, queue{l, longest, min(longest.length, cmp.Or(timeout, longest.length)), g.applied.isSequence[l.table]})
	}
	slices.SortFunc(all, func(a, b queue) int {
		return cmp.Or(cmp.Compare(b.wait, a.wait), g.applied.order[a.step]-g.applied.order[b.step], cmp.Compare(a.String(), b.String()))
	})
	return slices.CompactFunc(all, func(a, b queue) bool { return a.step == b.step })
}

// maxStandIn bounds the transaction that stands in for the longest one.
const maxStandIn = 3 * time.Second

// occupy takes the lock of the longest transaction in another session, and keeps it for that time. The application's own may be too
// rare to be open at the right moment, and pg_stat_statements has none.
func (q *queue) occupy(ctx context.Context, admin *pgconn.Config, running *sync.WaitGroup) {
	quoted := func(text, quote string) string { return quote + strings.ReplaceAll(text, quote, quote+quote) + quote }
	name := quoted(q.table.Schema, `"`) + "." + quoted(q.table.Name, `"`)
	lock := "select from only " + name + " limit 0" // LOCK refuses sequences and materialized views
	switch {
	case q.behind.writes && q.isSequence:
		lock = "select nextval(" + quoted(name, "'") + ")"
	case q.behind.writes:
		lock = "lock table only " + name + " in row exclusive mode"
	}
	isHeld := make(chan struct{}, 2)
	running.Go(func() {
		// It fails if an earlier step has renamed or locked the table. The verdict does not depend on it.
		_ = sqladdress.With(ctx, admin, func(conn *pgconn.PgConn) error {
			err := conn.Exec(ctx, "begin; set local lock_timeout = 1; "+lock).Close()
			isHeld <- struct{}{}
			if err == nil {
				pace.Sleep(ctx, min(q.behind.length, maxStandIn))
			}
			return err
		})
		isHeld <- struct{}{}
	})
	<-isHeld
}

// judgeQueue makes a wait that is too long a regression.
func (g *gate) judgeQueue(j *judgement, q queue) {
	timeout := "it has no lock_timeout"
	if limit := g.applied.timeouts[q.heldLock]; limit > 0 {
		timeout = "its timeout is " + formatDuration(limit)
	}
	j.regress("its %s waits behind %s, which lasts %s, and all later requests wait behind that lock: %s. Set lock_timeout below %s, and retry",
		q.heldLock, q.behind.name, formatDuration(q.behind.length), timeout, formatDuration(g.maxBlock))
}
