//go:build unix

package faults

import (
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlmark"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgmock"
)

const commentQuery = "select obj_description('" + HistoryTable + "'::regclass, 'pg_class')"

func TestFailedCleanupIsNoAnomaly(t *testing.T) {
	history := &historyChecker{timeout: time.Minute}
	answers := map[string]string{"*": "-", "show transaction_isolation": "serializable", commentQuery: "made by phantom load --faults"}
	require.NoError(t, history.nodes.Add(pgmock.ListenAnswering(t, answers)))
	history.create(t.Context())
	require.NoError(t, history.err)
	answers = maps.Clone(answers)
	answers["drop table "+HistoryTable], history.nodes = "", nil
	require.NoError(t, history.nodes.Add(pgmock.ListenAnswering(t, answers)))
	history.start(t.Context(), func() bool { return true })
	require.Empty(t, history.check(t.Context()).Violation)
}

// A history in which no transaction has committed proves nothing.
func TestHistoryOfFailuresDoesNotHold(t *testing.T) {
	history := &historyChecker{timeout: time.Minute}
	answers := map[string]string{"*": "-", "show transaction_isolation": "serializable", "begin": "", commentQuery: "made by phantom load --faults"}
	require.NoError(t, history.nodes.Add(pgmock.ListenAnswering(t, answers)))
	history.create(t.Context())
	history.start(t.Context(), func() bool { return false })
	require.Eventually(t, func() bool { return history.failures.Load() >= historyMinAppends }, time.Minute, time.Millisecond)
	result := history.check(t.Context())
	require.Contains(t, result.Violation, "only 0 appends were acknowledged")
	require.Zero(t, result.Transactions)
}

func TestUsersTableOfListsStays(t *testing.T) {
	history := &historyChecker{timeout: time.Minute}
	require.NoError(t, history.nodes.Add(pgmock.ListenAnswering(t, map[string]string{commentQuery: "my lists"})))
	history.create(t.Context())
	require.ErrorIs(t, history.err, sqlmark.ErrForeign)
}
