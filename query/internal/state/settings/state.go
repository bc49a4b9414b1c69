package settings

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// State holds the settings of one session, and undoes their changes as PostgreSQL does: ROLLBACK undoes all changes of the
// transaction, and COMMIT those of SET LOCAL. The zero value holds the defaults. A copy is a snapshot.
//
// A failure also undoes the changes of its statement, and of the statements that share an implicit transaction with it. But SET begins no
// transaction: it must work without a quorum, and a later BEGIN must still be able to choose the isolation level. So changes outside a
// transaction are pending until one adopts them, or until the statement or the implicit transaction ends.
type State struct {
	current     Values
	afterCommit Values
	afterEnd    Values  // in a transaction: what End restores
	initial     Values  // what RESET restores
	pendingUndo *Values // undoes the pending changes; nil if there are none

	inTransaction bool
	// custom has the names of the custom settings that the session has ever changed.
	custom Values
	// untimed is the last value of current that had none of timerSettings.
	untimed Values
}

// timerSettings limit or log the time of each statement.
var timerSettings = [...]string{"statement_timeout", "lock_timeout", "log_min_duration_statement", "log_lock_waits"}

// Timers returns settings that have the current timerSettings. Usually none is set, and a lookup in the empty result costs nothing.
func (s *State) Timers() Values {
	if s.current.Is(s.untimed) {
		return nil
	}
	for _, name := range timerSettings {
		if _, isSet := s.current[name]; isSet {
			return s.current
		}
	}
	s.untimed = s.current
	return nil
}

// Now returns the current settings.
func (s *State) Now() Values { return s.current }

// Change sets a setting, or resets it if set is false. An empty name resets all but role and session_authorization. A change of
// session_authorization also ends SET ROLE. A local change ends with the transaction. text must have passed Check.
func (s *State) Change(name, text string, set, local bool) {
	if !s.inTransaction && s.pendingUndo == nil {
		s.pendingUndo = new(s.afterCommit)
	}
	if name == "" { // RESET ALL does not end SET ROLE
		s.current, s.afterCommit = s.initial.withRoleOf(s.current), s.initial.withRoleOf(s.afterCommit)
		return
	}
	if _, known := s.custom[name]; !known && strings.Contains(name, ".") {
		s.custom = s.custom.with(name, "", true)
	}
	if name == SessionAuthorization {
		_, hasInitialRole := s.initial[Role]
		s.Change(Role, NoRole, set && hasInitialRole, local)
	}
	if !set {
		text, set = s.initial[name]
	}
	if name == dateStyleSetting && set {
		text = completeDateStyle(text, s.current.Get(name))
	}
	s.current = s.current.with(name, text, set)
	if !local {
		s.afterCommit = s.afterCommit.with(name, text, set)
	}
}

// Lookup is Values.Lookup for the current settings. A custom setting stays known, and empty, after its change was undone.
func (s *State) Lookup(name string) (shown, text string, err error) {
	if shown, text, err = s.current.Lookup(name); err != nil {
		if _, known := s.custom[name]; known {
			return name, "", nil
		}
	}
	return shown, text, err
}

// SetInitial checks and sets a setting at the start of the session. RESET restores this value. The caller checks privileges.
func (s *State) SetInitial(name, text string) error {
	name = strings.ToLower(name)
	if name == SessionAuthorization { // PostgreSQL ignores it, and the session keeps the stronger role
		return sqlstate.New(sqlstate.CannotChangeNow, "parameter %q cannot be set at login", name).With("", "Set role instead.")
	}
	text, err := Check(name, text, true)
	if err != nil {
		return err
	}
	if name == dateStyleSetting {
		text = completeDateStyle(text, s.initial.Get(name))
	}
	s.initial = s.initial.with(name, text, true)
	s.current, s.afterCommit = s.initial, s.initial
	return nil
}

// Override gives a setting another value until the caller calls restore.
func (s *State) Override(name, text string) (restore func()) {
	before := s.current
	s.current = before.with(name, text, true)
	return func() { s.current = before }
}

// Begin starts a transaction. It does nothing in one, which keeps its changes when it restarts.
func (s *State) Begin() {
	if !s.inTransaction {
		s.inTransaction, s.afterEnd = true, s.afterCommit
	}
}

// AdoptPending makes the pending changes part of the transaction that has just begun.
func (s *State) AdoptPending() {
	if s.pendingUndo != nil {
		s.afterEnd, s.pendingUndo = *s.pendingUndo, nil
	}
}

// Commit makes the changes of the transaction outlast End, except those of SET LOCAL.
func (s *State) Commit() { s.afterEnd = s.afterCommit }

// End ends the transaction, if there is one. It undoes the changes that Commit has not kept.
func (s *State) End() {
	if s.inTransaction {
		s.inTransaction, s.current, s.afterCommit = false, s.afterEnd, s.afterEnd
	}
}

// EndPending commits or rolls back the pending changes. Those of SET LOCAL end either way. It does nothing in a transaction
// that has not adopted them.
func (s *State) EndPending(commit bool) {
	if s.pendingUndo == nil || s.inTransaction {
		return
	}
	if !commit {
		s.afterCommit = *s.pendingUndo
	}
	s.current, s.pendingUndo = s.afterCommit, nil
}

// A Mark is a state to which the settings can be rolled back.
type Mark struct{ current, afterCommit Values }

// Mark returns the current state, for a savepoint.
func (s *State) Mark() Mark { return Mark{s.current, s.afterCommit} }

// RollbackTo undoes the changes since a mark.
func (s *State) RollbackTo(m Mark) { s.current, s.afterCommit = m.current, m.afterCommit }

// RestoreLocal undoes the local changes of one setting since a mark. A change for the session stays.
func (s *State) RestoreLocal(name string, m Mark) {
	if s.afterCommit[name] == m.afterCommit[name] {
		text, set := m.current[name]
		s.current = s.current.with(name, text, set)
	}
}
