package sqlerror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// retryHint is PostgreSQL's hint for serialization failures.
const retryHint = "The transaction might succeed if retried."

// From converts an error of a transaction to a sqlstate.Error. Its code tells drivers and pools what
// to do next. The message is always the same, so that logs can be counted by it; the detail has the
// rest.
func From(err error) error { return FromIn(err, nil) }

// FromIn converts an error to a sqlstate.Error. schema is for the names in messages, and may be nil.
func FromIn(err error, schema *catalog.Schema) error {
	if err == nil {
		return nil
	}
	if known, ok := errors.AsType[*sqlstate.Error](err); ok {
		return known
	}
	var aborted *txn.AbortedError
	var unknown *txn.UnknownError
	var missing *cluster.UnavailableError
	switch {
	case errors.As(err, &unknown):
		return sqlstate.Wrap(sqlstate.StatementUnknown, err, "the outcome of the transaction is unknown").
			With("The node that commits it does not answer, and the other nodes cannot determine the outcome yet.", "Check whether its changes were applied before you retry it.")
	case errors.Is(err, txn.ErrOutcomeExpired):
		return sqlstate.Wrap(sqlstate.StatementUnknown, err, "the outcome of the transaction is unknown").
			With("The outcome could not be determined in time, and is no longer recorded.", "Check whether its changes were applied before you retry it.")
	case errors.Is(err, txn.ErrBuffersFull):
		return sqlstate.Wrap(sqlstate.OutOfMemory, err, "out of memory").
			With("Open transactions use all memory that the node has for their writes.", "A transaction without savepoints needs little of it.")
	case errors.Is(err, txn.ErrTooLarge):
		return errTooLarge(err)
	case errors.As(err, &aborted):
		return abortedError(aborted, schema)
	case errors.As(err, &missing):
		return errUnavailable(missing)
	case errors.Is(err, txn.ErrReadOnly):
		return sqlstate.Wrap(sqlstate.ReadOnlyTransaction, err, "cannot write in a read-only transaction")
	case errors.Is(err, txn.ErrStatementStale):
		return sqlstate.Wrap(sqlstate.SerializationFailure, err, "could not serialize access due to concurrent update").With("", retryHint)
	case errors.Is(err, txn.ErrSnapshotTooOld):
		return sqlstate.New(sqlstate.SnapshotTooOld, "snapshot too old: %w", err)
	case errors.Is(err, txn.ErrSkewed), errors.Is(err, txn.ErrFuture): // a clock is wrong
		return sqlstate.New(sqlstate.CannotConnectNow, "%w", err)
	case errors.Is(err, context.Canceled):
		return sqlstate.New(sqlstate.QueryCanceled, "canceling statement due to user request%.0w", context.Canceled) // wraps it without its text
	case errors.Is(err, context.DeadlineExceeded):
		return sqlstate.New(sqlstate.QueryCanceled, "canceling statement due to its deadline: %w", context.DeadlineExceeded)
	case errors.Is(err, txn.ErrClosed):
		return sqlstate.Wrap(sqlstate.AdminShutdown, err, "terminating connection due to administrator command").With("", "Connect to another node.")
	case errors.Is(err, txn.ErrRejected), errors.Is(err, txn.ErrUnanswered): // before COMMIT, so the transaction did nothing
		return sqlstate.Wrap(sqlstate.SerializationFailure, err, "could not serialize access because a node stopped answering").With("", retryHint)
	}
	return sqlstate.New(sqlstate.InternalError, "%w", err)
}

// errUnavailable is the error of a statement that too few nodes can serve. For code 57P03, pools replace
// the connection, and drivers with a list of hosts try the next one. 08006 would say that the
// connection is broken, which it is not.
func errUnavailable(m *cluster.UnavailableError) error {
	missing := slices.SortedStableFunc(slices.Values(m.Missing), func(a, b cluster.MissingNode) int { return cmp.Compare(a.ID, b.ID) })
	names := make([]string, len(missing))
	for i, n := range missing {
		names[i] = fmt.Sprintf("%d (%s)", n.ID, n.Address)
	}
	message := "too few nodes are available"
	if 2*len(m.Missing) < len(m.Nodes) {
		message = "a shard has no reachable leader"
	}
	return sqlstate.New(sqlstate.CannotConnectNow, "%s, missing: node %s", message, strings.Join(names, ", node ")).
		With(fmt.Sprintf("Shard %d needs more than half of its %d nodes. The statement has changed nothing.", m.Shard, len(m.Nodes)),
			"Start the missing nodes, or repair the network between them and this node.")
}

// SavepointLost is the error of a rollback to a savepoint in a transaction that has ended.
func SavepointLost(cause error) error {
	return sqlstate.Wrap(sqlstate.SerializationFailure, cause, "could not serialize access because the transaction was aborted").
		With("A conflict or deadlock aborts the whole transaction, with its savepoints.", retryHint)
}

// abortMessages are the messages for transactions that other transactions have aborted, by reason.
var abortMessages = map[txn.Reason]string{
	txn.Conflict:  "could not serialize access due to concurrent update",
	txn.Wounded:   "could not serialize access due to concurrent update",
	txn.Died:      "could not serialize access due to concurrent update",
	txn.Recovered: "could not serialize access because others waited too long for the transaction",
	txn.Fenced:    "could not serialize access because the node was taken for dead",
	txn.Expired:   "could not serialize access because the transaction took too long",
	txn.LockLost:  "could not serialize access because a lock was lost when a node failed",
	txn.Unreached: "could not serialize access because another node did not answer",
}

// abortedError is the error of an aborted transaction. It names the table if schema has it, and the key to a role that may read it.
func abortedError(a *txn.AbortedError, schema *catalog.Schema) error {
	hint := retryHint
	if !a.Retry() {
		hint = ""
	}
	code, message := sqlstate.SerializationFailure, abortMessages[a.Reason]
	switch {
	case a.Reason == txn.DiskFull:
		return sqlstate.Wrap(sqlstate.DiskFull, a, "could not write rows: the disk of a node is nearly full").
			With(a.Text, "Free disk space, or add nodes. The space of deleted rows and dropped tables is freed after a few minutes.")
	case a.Reason == txn.TooManyLocks:
		return sqlstate.Wrap(sqlstate.OutOfMemory, a, "out of memory for row locks").With(a.Text, "Lock fewer rows in one transaction, or retry later.")
	case a.Reason == txn.Deadlock:
		code, message = sqlstate.DeadlockDetected, "deadlock detected"
	case message == "":
		message = "could not serialize access: " + a.Reason.String()
	}
	err := sqlstate.Wrap(code, a, "%s", message)
	if a.Key == "" || (a.Reason == txn.LockLost || a.Reason == txn.Deadlock) && !strings.HasPrefix(a.Key, catalog.Prefix) {
		return err.With("", hint)
	}
	if !strings.HasPrefix(a.Key, catalog.Prefix) {
		return err.With("The definition of a table has changed.", hint)
	}
	t, index, key := schema.Describe(a.Key)
	if t == nil {
		return err.With("The key belongs to an exclusion constraint, or to a table that was just created or dropped.", hint)
	}
	cause := "was changed by another transaction"
	switch a.Reason {
	case txn.Deadlock:
		cause = "was waited for"
	case txn.LockLost:
		cause = "may have been locked by another transaction"
	}
	cause = fmt.Sprintf("of table %q %s.", t.Name, cause)
	detail := indexKeyDetail(t, index, key, cause, "A row "+cause)
	detail.cause = a
	return sqlstate.Wrap(code, detail, "%s", message).With(detail.withoutKey, hint).On(t.QualifiedName(), "", index)
}
