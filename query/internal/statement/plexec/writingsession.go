package plexec

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A WritingSession is the part of a session that CHECK constraints see. It travels in the context, because a load tests its rows in other
// goroutines and transactions. Index entries and generated columns never depend on it.
type WritingSession struct {
	// Began is the start of the session's transaction. It is zero for DDL that runs in transactions of its own.
	Began time.Time
	// Settings decide the time zone and the text form of values. Nil: the defaults.
	Settings settings.Values
}

type writingSessionKey struct{}

// WithWritingSession returns a context in which CHECK constraints see a session.
func WithWritingSession(ctx context.Context, s WritingSession) context.Context {
	return context.WithValue(ctx, writingSessionKey{}, s)
}

// WritingSessionOf returns the argument of WithWritingSession, zero for none.
func WritingSessionOf(ctx context.Context) WritingSession {
	s, _ := ctx.Value(writingSessionKey{}).(WritingSession)
	return s
}

// Now returns the value of now() for work that the session does in tx.
func (s WritingSession) Now(tx *txn.Tx) value.Value {
	if s.Began.IsZero() {
		s.Began = tx.Time()
	}
	return value.NewTimestamp(s.Began.UnixMicro())
}

// TextStyle returns the style of the settings.
func (s WritingSession) TextStyle() (style settings.TextStyle) {
	if s.Settings != nil {
		style = s.Settings.TextStyle()
	}
	return style
}
