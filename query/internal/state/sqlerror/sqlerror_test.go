package sqlerror_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

func aborted(reason txn.Reason) error {
	err := new(txn.AbortedError)
	err.Reason = reason
	return err
}

func TestCodeTellsClientWhatToDo(t *testing.T) {
	for code, list := range map[sqlstate.Code][]error{
		sqlstate.SerializationFailure: {aborted(txn.Conflict), txn.ErrStatementStale, txn.ErrRejected, txn.ErrUnanswered},
		sqlstate.DeadlockDetected:     {aborted(txn.Deadlock)},
		sqlstate.DiskFull:             {aborted(txn.DiskFull)},
		sqlstate.OutOfMemory:          {aborted(txn.TooManyLocks), txn.ErrBuffersFull},
		sqlstate.QueryCanceled:        {context.Canceled, context.DeadlineExceeded},
		sqlstate.CannotConnectNow:     {txn.ErrSkewed, txn.ErrFuture},
		sqlstate.AdminShutdown:        {txn.ErrClosed},
		sqlstate.InternalError:        {errors.New("unexpected")},
	} {
		for _, cause := range list {
			err := sqlerror.From(fmt.Errorf("wrapped: %w", cause))
			require.Equal(t, code, sqlstate.Of(err), "%v", cause)
			require.ErrorIs(t, err, cause)
			require.Same(t, err, sqlerror.From(err), "a second conversion changes nothing")
		}
	}
}

// A client that retries after one of the other errors could apply its transaction twice.
func TestUnknownOutcomeOutranksItsCause(t *testing.T) {
	for _, cause := range []error{context.Canceled, context.DeadlineExceeded, txn.ErrUnanswered, txn.ErrClosed} {
		require.Equal(t, sqlstate.StatementUnknown, sqlstate.Of(sqlerror.From(errors.Join(cause, txn.ErrOutcomeExpired))), "%v", cause)
	}
}

func TestDetailHasOnlyValuesThatInnermostRoleMayRead(t *testing.T) {
	const owner, reader = 1 << 20, 1<<20 + 1
	table := &catalog.Table{
		Name: "t", Columns: []catalog.Column{{Name: "a"}, {Name: "b"}},
		Access: catalog.OwnedBy(owner).WithColumn(0, []catalog.Grant{{To: reader, By: owner, May: catalog.MaySelect}}),
	}
	as := func(role uint32) func() *acl.Authority {
		return func() *acl.Authority { return &acl.Authority{Has: map[uint32]bool{role: true}} }
	}
	violation := func() error {
		return sqlstate.Wrap(sqlstate.CheckViolation, sqlerror.FailingRow(table, []value.Value{value.NewText("public"), value.NewText("secret")}), "violation")
	}
	textOf := func(err error) string {
		known, ok := errors.AsType[*sqlstate.Error](err)
		require.True(t, ok)
		return known.Error() + known.Detail
	}
	require.NotContains(t, textOf(violation()), "public")
	require.Contains(t, textOf(sqlerror.Disclose(violation(), as(owner), nil)), "secret")
	nested := textOf(sqlerror.Disclose(sqlerror.Disclose(violation(), as(reader), nil), as(owner), nil))
	require.Contains(t, nested, "public")
	require.NotContains(t, nested, "secret")
}
