package query

import (
	"errors"
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

// A new field of a session must be restored before a retry, or be listed here with the reason why it need not be.
func TestCheckpointCoversSession(t *testing.T) {
	// The field of attemptStart or undoObject that restores each one.
	restoredBy := map[string]string{
		"settings": "allSettings", "prepared": "prepared", "cursors": "cursors", "suspended": "cursors", "locks": "advisory", "overlay": "edits",
		"mailbox": "mailbox", "sequences.history": "sequences", "observed.changes": "changes", "block.state": "state", "block.done": "done",
		"block.mode": "mode", "block.ownRoles": "roles", "block.deferred": "deferred", "block.constraintModes": "constraintModes", "block.loads": "newTable",
	}
	exempt := map[string][]string{
		"no attempt changes it": {
			"Warn", "Client", "RolledBack", "engine", "db", "end", "batch", "hadLocks", "injectConflict", "observed.depth", "observed.transaction",
			"observed.session", "sequences.session", "reported", "received",
		},
		"each call restores it when it returns, also with an error":      {"Streams", "identity", "calls", "block.savepoints", "nestedPlans", "sequences.drawn"},
		"it belongs to the transaction, which a retry keeps or replaces": {"holder", "block.tx", "block.began"},
		"it is a cache whose entries name what they depend on":           {"ownPlans", "block.seen"},
		"it counts the resources of all attempts":                        {"memory", "grant", "ticket", "observed.activity", "observed.key", "observed.meter", "observed.account", "observed.entry", "observed.turn"},
		"it spans the attempts; undoAttempt discards their rows":         {"running", "undo", "forwarding", "guest"},
		"a token without a schema is not visible":                        {"temporary"},
		"a needless reset only leaves a gap in a sequence":               {"sequences.changes"},
	}
	var listed, fields []string
	for field, by := range restoredBy {
		_, isCopied := reflect.TypeFor[attemptStart]().FieldByName(by)
		_, isLogged := reflect.TypeFor[undoObject]().FieldByName(by)
		assert.True(t, isCopied || isLogged, "nothing named %s restores %s", by, field)
		listed = append(listed, field)
	}
	for _, list := range exempt {
		listed = append(listed, list...)
	}
	for field := range reflect.TypeFor[Session]().Fields() {
		if field.Name != "block" && field.Name != "observed" && field.Name != "sequences" {
			fields = append(fields, field.Name)
			continue
		}
		for inner := range field.Type.Fields() {
			fields = append(fields, field.Name+"."+inner.Name)
		}
	}
	assert.ElementsMatch(t, listed, fields)
}

func TestNextStep(t *testing.T) {
	conflict, stale := &txn.AbortedError{Refusal: txn.Refusal{Reason: txn.Conflict}}, txn.ErrStatementStale
	for want, attempts := range map[retryStep][]failedAttempt{
		retryNone: {
			{err: errors.New("other"), scope: ownTransaction},
			{err: &txn.UnknownError{Err: txn.ErrUnanswered}, scope: ownBlock},
			{err: &txn.AbortedError{Refusal: txn.Refusal{Reason: txn.DiskFull}}, scope: ownBlock},
			{err: conflict, scope: usedBlock, movesSnapshot: true},
			{err: conflict, scope: unusedBlock, tries: maxBlockTries},
			{err: conflict, scope: ownTransaction, isFinal: true},
			{err: stale, scope: usedBlock, movesSnapshot: true, isFinal: true},
		},
		retryAtNewSnapshot: {{err: stale, scope: usedBlock, movesSnapshot: true}, {err: stale, scope: ownBlock, movesSnapshot: true, tries: maxBlockTries}},
		retryInNewTransaction: {
			{err: conflict, scope: ownTransaction, tries: maxBlockTries},
			{err: conflict, scope: ownTransaction, mustNotFail: true},
			{err: conflict, scope: unusedBlock},
			{err: stale, scope: ownBlock},
		},
		retryInOwnBlock: {
			{err: errNeedsBlock, scope: ownTransaction, isFinal: true},
			{err: stale, scope: ownTransaction},
			{err: conflict, scope: ownTransaction, mustNotFail: true, tries: 1},
		},
		retryAtLeaseholder: {{err: conflict, scope: ownBlock, leaves: true, isFinal: true}},
	} {
		for _, a := range attempts {
			assert.Equal(t, want, a.nextStep(), "%+v", a)
		}
	}
}

// A Retry is a kind of retry that a test can force.
type Retry string

// The kinds. At READ COMMITTED a stale statement outside a transaction block moves to a block of its own.
const (
	RetryStale   Retry = "stale"
	RetryAborted Retry = "aborted"
	RetryForward Retry = "forward"
)

// ForceRetries makes the next statement call fails after each of its function calls, nested statements and attempts, if it could be
// retried there. If that returns true, the attempt ends as after a conflict. hasDrawn says that a retry may leave a gap in a sequence.
func (s *Session) ForceRetries(kind Retry, fails func(hasDrawn bool) bool) {
	isFirst, sequences := s.block.tx == nil || s.block.isUnused(), s.sequences.history
	wasRewound := false // the history can then return to its first value
	s.injectConflict = func() error {
		for object := range s.undo.top() {
			wasRewound = wasRewound || object.rewound.sequence != 0
		}
		var possible bool
		switch tx := s.block.tx; kind {
		case RetryStale:
			possible = tx == nil || tx.PerStatement()
		case RetryAborted:
			possible = isFirst
		case RetryForward:
			possible = s.forwarding != nil && s.forwarding.probe.IsWatching() && s.mayLeave(true)
		}
		if !possible || s.undo.depth == 0 || s.undo.irreversible > 0 || !fails(wasRewound || s.sequences.history != sequences) {
			return nil
		}
		switch kind {
		case RetryStale:
			return txn.ErrStatementStale
		case RetryAborted:
			return &txn.AbortedError{Refusal: txn.Refusal{Reason: txn.Conflict}}
		}
		return s.forwarding.probe.Reach(catalog.Prefix+"\x7f", s.engine.runner.Node.ID()+1) // the key decides where it goes
	}
}
