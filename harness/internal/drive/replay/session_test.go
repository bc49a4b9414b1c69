package replay

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/pgmock"
	"github.com/phantomdb/phantomdb/harness/internal/read/serverlog"
)

// A replay follows the same rules. Each text is one statement of the log, and the last one fails once.
func TestReplayDoesNotRetryCommittedWork(t *testing.T) {
	for _, x := range []struct {
		texts          []string
		code, received string
	}{
		{[]string{"select count(*) from fail"}, "", "select count(*) from fail; select count(*) from fail"},
		{[]string{"begin", "select fail(1)"}, "", "begin; select fail(1); begin; select fail(1)"},
		{[]string{"select fail(1)"}, "", "select fail(1)"},
		{[]string{"select a into fail"}, "", "select a into fail"},
		{[]string{"select 1; fail"}, "", "select 1; fail"},
		{[]string{"insert fail"}, "08007", "insert fail"},
		{[]string{"begin; a; commit; fail"}, "40001", "begin; a; commit; fail"},
		{[]string{"begin; a; commit", "begin", "fail"}, "40001", "begin; a; commit; begin; fail; ROLLBACK; begin; fail"},
	} {
		server := &pgmock.FailOnceServer{Code: x.code}
		p := Options{MaxTries: 3}
		require.NoError(t, p.Nodes.Add(server.Listen(t)))
		s := &replayedSession{replayedSessions: &replayedSessions{Options: p}}
		for _, sql := range x.texts {
			_ = s.runStatement(t.Context(), &serverlog.Statement{SQL: sql}, false)
		}
		s.disconnect(t.Context())
		assert.Equal(t, x.received, server.Statements(), x.texts)
	}
}
