package query

// A failure undoes the changes of settings in its statement, and in the statements that share an implicit block with
// it. A transaction keeps its own undo state in Session.before. But SET begins no transaction: it must work without a
// majority, and a later BEGIN must still be able to choose the isolation level. So changes before the transaction are
// pending until one adopts them, or until the statement or the implicit block ends.

// beforeSettingChange must precede each change of a setting.
func (s *Session) beforeSettingChange() {
	if s.tx == nil && s.beforePending == nil {
		s.beforePending = new(s.kept)
	}
}

// adoptPendingSettings makes the pending changes part of the transaction that has just begun.
func (s *Session) adoptPendingSettings() {
	if s.beforePending != nil {
		s.before, s.beforePending = *s.beforePending, nil
	}
}

// endPendingSettings commits or rolls back the pending changes. Those of SET LOCAL end either way.
func (s *Session) endPendingSettings(commit bool) {
	if s.beforePending == nil || s.tx != nil { // a statement's own block has no say about them
		return
	}
	if !commit {
		s.kept = *s.beforePending
	}
	s.now, s.beforePending = s.kept, nil
}
