package query

import (
	"context"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/query/internal/state/monitor"
)

// countRetry records that the statement runs again after a conflict.
func countRetry(ctx context.Context) {
	cluster.MeterOf(ctx).Add(cluster.Cost{}, cluster.Cost{Retries: 1})
}

// logIfSlow implements log_min_duration_statement. EXECUTE is logged once, as the client has sent it.
func (o *observedSession) logIfSlow(st *statement, call *monitor.Call, err error) {
	if limit, isOn := o.session.settings.Timers().MinLoggedDuration(); isOn && call.Took >= limit && o.depth == 0 {
		o.activity.LogSlow(o.session.engine.logger, &monitor.SlowCall{
			Call: *call, Prepared: st.preparedStmt != nil, Args: st.args, Transaction: o.transaction, Err: err,
		})
	}
}

// logLockWaits implements log_lock_waits for the next statement. The result may be nil.
func (o *observedSession) logLockWaits() *monitor.LockWaitLog {
	s := o.session
	interval, isOn := s.settings.Timers().LockWaitLogInterval()
	if !isOn || o.activity == nil || s.guest != nil || o.depth > 0 {
		return nil
	}
	return s.engine.sessions.LogLockWaits(s.engine.logger, o.activity, s.sharedStateDatabase(), interval)
}
