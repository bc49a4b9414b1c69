package query_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A transaction is committed, and its notifications cannot be written again after the slow commit. That is no error: the
// client would repeat the transaction.
func TestLateNotificationsDoNotFailCommit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 1)
		w.Engines[0].KeepNotifications(0) // all commits are late
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{{"create table t (a int)", nil}})
		var warnings []string
		s.Warn = func(w *sqlstate.Error) { warnings = append(warnings, w.Message) }
		require.NoError(t, s.NotifyAndThen(t.Context(), "c", func(cancel context.CancelFunc) { cancel() }))
		require.Empty(t, warnings, "a cancellation does not stop the second write")
		require.NoError(t, s.NotifyAndThen(t.Context(), "c", func(context.CancelFunc) { w.Fence(1) }))
		require.Len(t, warnings, 1)
	})
}

// COMMIT AND CHAIN reports its commit even if no transaction can begin. The statements that follow are refused, and do not
// commit one by one.
func TestChainDoesNotFailCommit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 1)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{{"begin", nil}})
		w.Fence(1)
		r, err := s.Run(t.Context(), "commit and chain")
		require.NoError(t, err)
		require.Equal(t, "COMMIT", r.Command)
		require.Equal(t, query.Failed, s.State())
		play(t, s, []step{{"select 1", []string{"!25P02"}}, {"rollback", nil}})
		require.Equal(t, query.Idle, s.State())
	})
}
