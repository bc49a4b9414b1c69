package query

import (
	"context"
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/rowwriter"
	"github.com/phantomdb/phantomdb/query/internal/schemaindex"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// constraintModes records SET CONSTRAINTS in a transaction block: whether a constraint is deferred, by its name, or with an empty name
// for all others. It is immutable.
type constraintModes map[string]bool

// isDeferred reports whether a foreign key is checked at the commit.
func (b *transactionBlock) isDeferred(k *catalog.ForeignKey) bool {
	if !k.Deferrable {
		return false
	}
	for _, name := range []string{k.Name, ""} {
		if deferred, isSet := b.constraintModes[name]; isSet {
			return deferred
		}
	}
	return k.Deferred
}

// setConstraints runs SET CONSTRAINTS.
func (st *statement) setConstraints(ctx context.Context) (*Result, error) {
	s, n := st.session, st.node
	set := n.GetConstraintsSetStmt()
	const command = "SET CONSTRAINTS"
	if !s.isInBlock() {
		return s.warn(sqlstate.New(sqlstate.NoActiveTransaction, "SET CONSTRAINTS can only be used in transaction blocks"), command)
	}
	if err := s.beginShared(ctx); err != nil {
		return nil, err
	}
	modes := constraintModes{"": set.Deferred}
	if len(set.Constraints) > 0 {
		schema, err := s.schemaFor(ctx, s.block.tx)
		if err != nil {
			return nil, err
		}
		if modes = maps.Clone(s.block.constraintModes); modes == nil {
			modes = constraintModes{}
		}
		for _, c := range set.Constraints {
			name := c.GetRangeVar().Relname
			if err := checkSetConstraint(schema, name, set.Deferred); err != nil {
				return nil, err
			}
			modes[name] = set.Deferred
		}
	}
	s.block.constraintModes = modes
	s.block.note(ranStatement)
	if !set.Deferred {
		if err := s.checkDeferred(ctx); err != nil {
			return nil, err
		}
	}
	return &Result{Command: command}, nil
}

// checkSetConstraint returns an error if no constraint has the name, or if deferred is set and one is not DEFERRABLE.
func checkSetConstraint(schema *catalog.Schema, name string, deferred bool) error {
	found := false
	for t := range schema.TablesWith(schemaindex.Name.Text(name)) {
		i := slices.IndexFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool { return k.Name == name })
		if i < 0 && !t.HasConstraint(name) {
			continue
		}
		if found = true; deferred && (i < 0 || !t.ForeignKeys[i].Deferrable) {
			return sqlstate.New(sqlstate.WrongObjectType, "constraint %q is not deferrable", name)
		}
	}
	if !found {
		return sqlstate.New(sqlstate.UndefinedObject, "constraint %q does not exist", name)
	}
	return nil
}

// checkDeferred runs the transaction's postponed foreign key checks whose constraints are now immediate.
func (s *Session) checkDeferred(ctx context.Context) error {
	var immediate, later []*foreignKeyCheck
	for _, c := range s.block.deferred {
		if s.block.isDeferred(c.ForeignKey) {
			later = append(later, c)
		} else {
			immediate = append(immediate, c)
		}
	}
	if len(immediate) == 0 {
		return nil
	}
	if err := s.block.tx.NextSnapshot(ctx); err != nil {
		return err
	}
	schema, err := s.schemaFor(ctx, s.block.tx)
	if err != nil {
		return err
	}
	f := &foreignKeys{session: s, tx: s.block.tx, schema: schema, plannedAt: s.block.tx.At(), began: s.block.began, immediate: true}
	if err = f.checkDeferred(ctx, immediate); err == nil {
		s.block.deferred = later
	}
	return s.discloseRow(err, nil) // before the rollback ends SET LOCAL ROLE
}

// allImmediate is the result of SET CONSTRAINTS ALL IMMEDIATE. Like all constraintModes it is never changed.
var allImmediate = constraintModes{"": false}

// checkAllDeferred makes all constraints immediate and runs the transaction's postponed foreign key checks, before a commit.
func (s *Session) checkAllDeferred(ctx context.Context) error {
	s.block.constraintModes = allImmediate
	return s.checkDeferred(ctx)
}

// refusePendingChecks refuses to change a table for which foreign keys are still to be checked, or that a running statement uses.
func (s *Session) refusePendingChecks(tx *txn.Tx, command string, t *catalog.Table, concerns func(*foreignKeyCheck, string) bool) error {
	if err := s.calls.refuseInUse(command, t); err != nil {
		return err
	}
	if tx != s.block.tx || !slices.ContainsFunc(s.block.deferred, func(c *foreignKeyCheck) bool { return concerns(c, t.QualifiedName()) }) {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectInUse, "cannot %s %q because it has pending trigger events", command, t.Name)
}

// involves reports whether a table is on either side of the foreign key.
func (c *foreignKeyCheck) involves(table string) bool {
	return c.From.QualifiedName() == table || c.References == table
}

// isForRowsOf reports whether changed rows of a table have caused the check.
func (c *foreignKeyCheck) isForRowsOf(table string) bool {
	if c.event == keyReferenced {
		return c.From.QualifiedName() == table
	}
	return c.References == table
}

// rebind returns a copy of a deferred check for the tables of a later schema: the transaction may have altered the table that the check
// reads. It returns nil if that has dropped the foreign key.
func (c *foreignKeyCheck) rebind(schema *catalog.Schema) *foreignKeyCheck {
	next := new(*c)
	next.keys = slices.Clone(c.keys) // ROLLBACK TO can bring the check back, without the locks of this one
	next.From, next.referenced = schema.Table(c.From.QualifiedName()), schema.Table(c.References)
	if next.From == nil {
		return nil
	}
	i := slices.IndexFunc(next.From.ForeignKeys, func(k catalog.ForeignKey) bool { return k.ID == c.ID })
	if i < 0 {
		return nil
	}
	next.ForeignKey = &next.From.ForeignKeys[i]
	if next.References != c.References && next.referenced != nil {
		next.Referrer, _ = next.ToPartition(schema.Table(next.References), next.referenced)
	}
	if c.event == keyReferenced && next.referenced != c.referenced { // a rewrite moves the keys
		for i := range next.keys {
			next.keys[i].row = next.referencedKey(next.keys[i].values)
		}
	}
	return next
}

// queuedKeyBytes is the memory of a key in a foreignKeyCheck, with its entry in the set and without its values.
const queuedKeyBytes = 128

// keyBytes estimates the memory of the keys of some checks, by the first of each.
func keyBytes(checks []*foreignKeyCheck) (n int64) {
	for _, c := range checks {
		if len(c.keys) > 0 {
			v := &c.keys[0]
			n += int64(len(c.keys)) * (queuedKeyBytes + 2*int64(len(v.row)) + rowsource.ValueBytes*int64(len(v.values)+len(v.next)))
		}
	}
	return n
}

// checkMemory fails if the keys that wait for the end of the statement, or of the transaction, take too much memory.
func (f *foreignKeys) checkMemory() error {
	if keyBytes(f.queue)+keyBytes(f.deferred) <= max(f.session.engine.runner.MemoryBytes, function.MaxTextBytes) {
		return nil
	}
	return sqlstate.New(sqlstate.OutOfMemory, "out of memory").
		With("The keys that foreign keys must check exceed the memory for a statement.", "Change the rows in several statements.")
}

// addWritten queues the checks for the rows that a change has written. last is true if the statement writes no others. The keys of a DELETE
// do not depend on each other, so it then enforces them whenever they fill the statement's memory.
func (f *foreignKeys) addWritten(ctx context.Context, c *binder.Change, changed *rowwriter.ChangedRows, last bool) error {
	return changed.EachDistinctChunk(c, func(rows [][]value.Value) error {
		if err := f.addChanges(ctx, c, rows); err != nil || c.New || !last || keyBytes(f.queue) < f.session.engine.runner.StatementBytes {
			return err
		}
		if slices.ContainsFunc(f.queue, func(c *foreignKeyCheck) bool { return c.event != keyDeleted }) {
			return nil
		}
		if err := f.tx.NextSnapshot(ctx); err != nil {
			return err
		}
		return f.Finish(ctx)
	})
}
