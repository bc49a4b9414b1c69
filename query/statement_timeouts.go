package query

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// errTimeout is the cause when statement_timeout cancels a statement. Lower layers may return it in place of the context's error.
var errTimeout = fmt.Errorf("statement timeout: %w", context.DeadlineExceeded)

// statementLimits are statement_timeout and lock_timeout of one statement, which last until its last message. As in PostgreSQL, each
// message of the extended protocol counts as a statement.
type statementLimits struct {
	deadline    time.Time // zero without statement_timeout
	lockTimeout time.Duration
	scan        *parse.Scanner // has the text, for the report of a panic

	// limited is caller with the limits. It lasts until end, because a bulk load writes in the background between messages.
	caller, limited context.Context //nolint:containedctx // of the last message
	cancel          context.CancelFunc
}

// startLimits starts the timeouts of a statement. The caller must call end.
func (s *Session) startLimits(scan *parse.Scanner) statementLimits {
	now := s.settings.Timers()
	l := statementLimits{lockTimeout: now.LockTimeout(), scan: scan}
	if d := now.StatementTimeout(); d > 0 {
		l.deadline = time.Now().Add(d)
	}
	return l
}

// enter is the only way into a statement, for each message of its client. It runs step under the limits. A panic ends the statement like an
// error, and the session continues. step must return its error in SQL form.
func (s *Session) enter(ctx context.Context, l *statementLimits, step func(ctx context.Context) error) (err error) {
	ctx = l.apply(ctx)
	defer func() {
		if d := recover(); d != nil {
			err = s.fail(s.engine.runner.Defects.FromPanic(d, "statement", string(l.scan.Text())))
		}
		if err != nil {
			err = asTimeoutError(ctx, err)
		}
	}()
	return step(ctx)
}

// enterOnce is enter for a statement with one message.
func (s *Session) enterOnce(ctx context.Context, scan *parse.Scanner, step func(ctx context.Context) error) error {
	l := s.startLimits(scan)
	defer l.end()
	return s.enter(ctx, &l, step)
}

// apply returns ctx with the limits.
func (l *statementLimits) apply(ctx context.Context) context.Context {
	if l.deadline.IsZero() && l.lockTimeout <= 0 {
		return ctx
	}
	if ctx == l.caller {
		return l.limited
	}
	l.caller, l.limited = ctx, lockwait.WithTimeout(ctx, l.lockTimeout)
	if !l.deadline.IsZero() {
		earlier := l.cancel
		l.limited, l.cancel = context.WithDeadlineCause(l.limited, l.deadline, errTimeout)
		if latest := l.cancel; earlier != nil {
			l.cancel = func() {
				earlier()
				latest()
			}
		}
	}
	return l.limited
}

// end releases the contexts of the messages so far. The limits still apply to later ones.
func (l *statementLimits) end() {
	if l.cancel != nil {
		l.cancel()
	}
	l.caller, l.limited, l.cancel = nil, nil, nil
}

// asTimeoutError returns the error of statement_timeout if that has caused err, and otherwise err.
func asTimeoutError(ctx context.Context, err error) error {
	code := sqlstate.Of(err)
	// A transaction that is canceled while it waits for a lock is aborted, and would otherwise be retried.
	if (code == sqlstate.QueryCanceled || code == sqlstate.SerializationFailure) && errors.Is(context.Cause(ctx), errTimeout) {
		return sqlstate.New(sqlstate.QueryCanceled, "canceling statement due to statement timeout")
	}
	return err
}
