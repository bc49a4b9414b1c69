package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The records have the messages and the keys of PostgreSQL's jsonlog, so that phantom load replays both.

// maxLoggedValueBytes is the length at which a parameter is cut.
const maxLoggedValueBytes = 64 << 10

// A SlowCall is a statement that has taken log_min_duration_statement.
type SlowCall struct {
	Call
	Prepared bool // it came by the extended protocol
	Args     []value.Value
	// Transaction is the same for the statements of one transaction of the session.
	Transaction uint64
	Err         error
}

// LogSlow writes the record of a slow statement of the session.
func (a *Activity) LogSlow(logger *slog.Logger, c *SlowCall) {
	if a == nil {
		return
	}
	kind := "statement"
	if c.Prepared {
		kind = "execute <unnamed>"
	}
	attrs := append(a.logAttrs(), slog.String("vxid", fmt.Sprintf("%d/%d", a.client.Backend, c.Transaction)), slog.Int("rows", c.Rows),
		slog.Int64("round_trips", c.Cost.RoundTrips), slog.Int64("retries", c.Cost.Retries), slog.Int64("lock_waits", c.Cost.LockWaits),
		slog.Float64("lock_wait_ms", milliseconds(c.Cost.LockWait.Round(time.Microsecond))))
	if len(c.Args) > 0 {
		attrs = append(attrs, slog.String("detail", describeParameters(c.Args)))
	}
	if known, ok := errors.AsType[*sqlstate.Error](c.Err); ok {
		attrs = append(attrs, slog.String("state_code", string(known.Code)), slog.String("err", known.Message))
	}
	logger.LogAttrs(context.Background(), slog.LevelInfo, fmt.Sprintf("duration: %.3f ms  %s: %s", milliseconds(c.Took), kind, c.SQL), attrs...)
}

// logAttrs returns the keys that identify the session in a record.
func (a *Activity) logAttrs() []slog.Attr {
	c := &a.client
	return []slog.Attr{
		slog.String("user", c.User), slog.String("dbname", c.Database), slog.Int("pid", int(int32(c.Backend))),
		slog.String("session_id", fmt.Sprintf("%x.%x", a.began.Unix(), c.Backend)),
		slog.String("session_start", a.began.UTC().Format("2006-01-02 15:04:05 UTC")),
	}
}

// describeParameters returns the values as SQL literals: "parameters: $1 = '5', $2 = NULL".
func describeParameters(args []value.Value) string {
	list := make([]string, len(args))
	for i, v := range args {
		literal := "NULL"
		if !v.IsNull() {
			text := v.String()
			if len(text) > maxLoggedValueBytes {
				text = strings.ToValidUTF8(text[:maxLoggedValueBytes], "") + "..."
			}
			literal = "'" + strings.ReplaceAll(text, "'", "''") + "'"
		}
		list[i] = fmt.Sprintf("$%d = %s", i+1, literal)
	}
	return "parameters: " + strings.Join(list, ", ")
}

// A LockWaitLog implements log_lock_waits for one statement.
type LockWaitLog struct {
	cancel context.CancelFunc
	timer  *time.Timer
	ended  chan struct{} // closed when a watch that has begun has ended
}

// LogLockWaits logs whenever the session's statement is found to wait for other sessions than before. It looks after each interval, until
// Stop. The shards know neither sessions nor their settings, so it asks the wait graph, which also has forwarded work and advisory locks.
func (sessions *Sessions) LogLockWaits(logger *slog.Logger, a *Activity, database string, interval time.Duration) *LockWaitLog {
	ctx, cancel := context.WithCancel(context.Background())
	l, began := &LockWaitLog{cancel: cancel, ended: make(chan struct{})}, time.Now()
	l.timer = time.AfterFunc(interval, func() {
		defer close(l.ended)
		for logged := ""; ; {
			kind, holders := sessions.recentSurveys.lockWaitOf(ctx, sessions, database, a)
			if holders != logged && holders != "" && ctx.Err() == nil {
				a.logLockWait(logger, kind, holders, time.Since(began))
			}
			logged = holders
			if runner.Sleep(ctx, max(interval, surveyReuse)) != nil {
				return
			}
		}
	})
	return l
}

// Stop ends the watch. It does nothing on nil.
func (l *LockWaitLog) Stop() {
	if l == nil {
		return
	}
	if l.cancel(); !l.timer.Stop() {
		<-l.ended
	}
}

func (a *Activity) logLockWait(logger *slog.Logger, kind, holders string, after time.Duration) {
	a.mu.Lock()
	sql := a.sql
	a.mu.Unlock()
	text := fmt.Sprintf("process %d still waiting for lock on %s after %.3f ms", int32(a.client.Backend), kind, milliseconds(after))
	logger.LogAttrs(context.Background(), slog.LevelInfo, text, append(a.logAttrs(), slog.String("detail", holders), slog.String("statement", sql))...)
}

// surveyReuse is how long the waiters of a node share a survey. A convoy would otherwise ask all nodes once for each of its sessions.
const surveyReuse = 250 * time.Millisecond

// recentSurveys has the latest survey of each database with waiters.
type recentSurveys struct {
	mu         sync.Mutex
	byDatabase map[string]*sharedSurvey // guarded by mu
}

type sharedSurvey struct {
	began  time.Time
	done   chan struct{}
	survey *Survey // is set before done is closed; nil if its first user has left
}

// lockWaitOf returns the kind of lock for which a session waits, and describes the sessions in its way. Both are empty if there are none.
func (r *recentSurveys) lockWaitOf(ctx context.Context, sessions *Sessions, database string, a *Activity) (kind, holders string) {
	s, isNew := r.join(database)
	if isNew {
		survey, _ := sessions.Survey(ctx) // the sessions of a silent node are unknown
		_ = survey.AddAdvisoryLocks(ctx, database)
		if survey.blockers(); ctx.Err() == nil { // from here on it is only read
			s.survey = survey
		}
		close(s.done)
	}
	select {
	case <-s.done:
	case <-ctx.Done():
		return "", ""
	}
	if s.survey == nil {
		return "", ""
	}
	return s.survey.describeWait(a.client.Backend)
}

// join returns the survey to use, and whether the caller has to make it.
func (r *recentSurveys) join(database string) (s *sharedSurvey, isNew bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.byDatabase, func(_ string, s *sharedSurvey) bool { return time.Since(s.began) >= surveyReuse })
	if s = r.byDatabase[database]; s != nil {
		return s, false
	}
	if r.byDatabase == nil {
		r.byDatabase = map[string]*sharedSurvey{}
	}
	s = &sharedSurvey{began: time.Now(), done: make(chan struct{})}
	r.byDatabase[database] = s
	return s, true
}

// maxLoggedHolders bounds the sessions that the record of a wait names.
const maxLoggedHolders = 3

// describeWait implements lockWaitOf.
func (survey *Survey) describeWait(pid uint32) (kind, holders string) {
	blocking := survey.BlockingBackends(pid)
	if len(blocking) == 0 {
		return "", ""
	}
	var list []string
	for _, v := range blocking[:min(len(blocking), maxLoggedHolders)] {
		if holder := survey.byBackend(uint32(int32(v.Int()))); holder != nil {
			list = append(list, fmt.Sprintf("Process %d (%s) is in the way: %s", v.Int(), holder.State, holder.SQL))
		}
	}
	waiter := survey.byBackend(pid)
	return cmp.Or(waiter.Awaits, survey.awaitedKind(waiter.Session)), strings.Join(list, "\n")
}
