package ddl

import (
	"context"
	"errors"
	"fmt"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

func sequenceNames(s *catalog.Schema) (names []string) {
	for q := range s.AllSequences() {
		names = append(names, q.QualifiedName())
	}
	slices.Sort(names)
	return names
}

// createSequenceIn runs CREATE SEQUENCE.
func (ch *Change) createSequenceIn(tx *txn.Tx, schema *catalog.Schema) error {
	s := ch.node.GetCreateSeqStmt()
	if ch.notices = nil; s.IfNotExists && schema.IsNameTaken(binder.NewRelationName(schema, s.Sequence)) {
		ch.noticeSkipped("relation %q already exists", s.Sequence.Relname)
		return nil
	}
	c, err := binder.BindCreateSequence(schema, ch.sql, s)
	if err != nil {
		return err
	}
	c.Sequence.Access = ch.newAccess(schema, catalog.SequenceObject, c.Sequence.SchemaName())
	q, next, err := schema.CreateSequence(tx, c.Sequence)
	if err == nil && c.OwnerTable != nil {
		err = setOwningColumn(tx, next, q, c.OwnerTable, c.OwnerColumn)
	}
	return err
}

// setOwningColumn implements OWNED BY: it detaches q from its present column, and attaches it to a column of t unless
// t is nil. It refuses for the sequence of an identity column.
func setOwningColumn(tx *txn.Tx, schema *catalog.Schema, q *catalog.Sequence, t *catalog.Table, column int) error {
	if old, i := schema.OwnerOf(q); old != nil {
		if old.Columns[i].Identity != "" {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot change ownership of identity sequence").
				With(fmt.Sprintf("Sequence %q is linked to table %q.", q.Name, old.Name), "")
		}
		c := old.Copy()
		c.Disown(q.ID)
		var err error
		if schema, err = schema.Alter(tx, old, c); err != nil {
			return err
		}
	}
	switch {
	case t == nil:
		return nil
	case q.Access.OwnerID() != t.Access.OwnerID():
		return sqlstate.New(sqlstate.NotInPrerequisiteState, "sequence must have same owner as table it is linked to")
	case q.SchemaName() != t.SchemaName():
		return sqlstate.New(sqlstate.NotInPrerequisiteState, "sequence must be in same schema as table it is linked to")
	}
	c := schema.Table(t.QualifiedName()).Copy()
	c.Own(column, q.ID)
	_, err := schema.Alter(tx, schema.Table(t.QualifiedName()), c)
	return err
}

// createColumnSequences creates the sequences of new serial and identity columns, which then own them.
func (ch *Change) createColumnSequences(tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, list []binder.ColumnSequence) (*catalog.Schema, error) {
	for _, c := range list {
		c.Sequence.Access = ch.newAccess(schema, catalog.SequenceObject, c.Sequence.SchemaName())
		q, next, err := schema.CreateSequence(tx, c.Sequence)
		if err != nil {
			return nil, err
		}
		schema = next
		t.Own(c.Column, q.ID)
	}
	return schema, nil
}

// alterSequenceIn runs ALTER SEQUENCE.
func (ch *Change) alterSequenceIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) error {
	s := ch.node.GetAlterSeqStmt()
	ch.notices = nil
	old, c, err := binder.BindAlterSequence(schema, ch.sql, s)
	if err != nil {
		return err
	}
	if old == nil {
		ch.noticeSkipped("relation %q does not exist", s.Sequence.Relname)
		return nil
	}
	if c.Sequence != *old || c.Restart != nil {
		if err := ch.resetSequence(ctx, tx, old, c.Restart); err != nil {
			return err
		}
		state, err := ch.DB.Root().SequenceState(ctx, tx, old, false)
		if err != nil {
			return err
		}
		if state.Last > c.Max {
			return sqlstate.New(sqlstate.InvalidParameterValue, "RESTART value (%d) cannot be greater than MAXVALUE (%d)", state.Last, c.Max)
		}
		if state.Last < c.Min {
			return sqlstate.New(sqlstate.InvalidParameterValue, "RESTART value (%d) cannot be less than MINVALUE (%d)", state.Last, c.Min)
		}
		if schema, err = schema.AlterSequence(tx, old, c.Sequence); err != nil {
			return err
		}
	}
	if !c.Owned {
		return nil
	}
	return setOwningColumn(tx, schema, schema.Sequence(old.QualifiedName()), c.OwnerTable, c.OwnerColumn)
}

// returnUnusedNumbers gives the unused numbers of their blocks back to the sequences that the statement is about to alter.
func (ch *Change) returnUnusedNumbers(ctx context.Context) error {
	root, tx := ch.DB.Root(), ch.Host.Tx()
	for _, q := range ch.alteredSequences() {
		if key := root.SequenceKey(q); tx != nil && tx.Wrote(key, key+"\x00") {
			continue
		}
		if err := ch.Sequences.ReturnUnused(ctx, root, q); err != nil && !errors.Is(err, catalog.ErrSequenceDropped) {
			return err
		}
	}
	return nil
}

// alteredSequences returns the sequence of ALTER SEQUENCE, or those of a table in which ALTER TABLE may change an identity column.
func (ch *Change) alteredSequences() []*catalog.Sequence {
	alter, table := ch.node.GetAlterSeqStmt(), ch.node.GetAlterTableStmt()
	changesIdentity := slices.ContainsFunc(table.GetCmds(), func(n *pgquery.Node) bool {
		kind := n.GetAlterTableCmd().GetSubtype()
		return kind == pgquery.AlterTableType_AT_SetIdentity || kind == pgquery.AlterTableType_AT_AlterColumnType
	})
	if alter == nil && !changesIdentity {
		return nil
	}
	schema := ch.Host.LatestSchema()
	if alter != nil {
		if q := schema.Sequence(syntax.RelationName(schema, alter.Sequence)); q != nil {
			return []*catalog.Sequence{q}
		}
	} else if t := schema.Table(syntax.RelationName(schema, table.Relation)); t != nil {
		return sequencesOf(schema, t)
	}
	return nil
}

// resetSequence restarts a sequence at a number, or keeps its position if restart is nil. All nodes discard their
// blocks after the commit.
func (ch *Change) resetSequence(ctx context.Context, tx *txn.Tx, q *catalog.Sequence, restart *int64) error {
	root := ch.DB.Root()
	key := root.SequenceKey(q)
	state, err := root.SequenceState(ctx, tx, q, true)
	if err != nil {
		return err
	}
	if state.Resets++; restart != nil {
		state.Last, state.Called = *restart, false
	}
	ch.Host.NoteSequenceReset(key)
	return root.SetSequence(tx, q, state)
}

// lockSequencesOf makes nextval wait for the open transaction, which is about to restart the sequences of some tables.
func (ch *Change) lockSequencesOf(ctx context.Context, schema *catalog.Schema, tables []*catalog.Table) error {
	var list []tablelock.Request
	for _, t := range tables {
		for _, q := range sequencesOf(schema, t) {
			list = append(list, tablelock.OfSequence(q, lock.Exclusive))
		}
	}
	return ch.Overlay.LockTables(ctx, ch.DB, ch.Host.TableLocks(), list)
}

// sequencesOf returns the sequences that the columns of a table own.
func sequencesOf(schema *catalog.Schema, t *catalog.Table) (list []*catalog.Sequence) {
	for _, o := range t.Sequences {
		if q := schema.SequenceByID(o.Sequence); q != nil {
			list = append(list, q)
		}
	}
	return list
}

// restartSequences restarts the sequences of a table, for TRUNCATE ... RESTART IDENTITY.
func (ch *Change) restartSequences(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, t *catalog.Table) error {
	for _, q := range sequencesOf(schema, t) {
		if err := ch.resetSequence(ctx, tx, q, &q.Start); err != nil {
			return err
		}
	}
	return nil
}

// renameSequence gives a sequence another qualified name, also in stored SQL.
func renameSequence(tx *txn.Tx, schema *catalog.Schema, old *catalog.Sequence, name string) (*catalog.Schema, error) {
	q := *old
	q.Rename(name)
	schema, err := schema.AlterSequence(tx, old, q)
	if err != nil {
		return nil, err
	}
	return schema.RenameInLiterals(tx, old.QualifiedName(), name)
}

// alterSequencesOf creates, drops and alters the sequences of the serial and identity columns that an ALTER TABLE
// changes. It returns the new schema.
func (ch *Change) alterSequencesOf(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, a *binder.Alteration) (_ *catalog.Schema, err error) {
	for _, id := range a.Disowned { // first, since a new sequence can take the name
		if q := schema.SequenceByID(id); q != nil {
			if schema, err = schema.DropSequence(tx, q); err != nil {
				return nil, err
			}
		}
	}
	if schema, err = ch.createColumnSequences(tx, schema, a.Table, a.Sequences); err != nil {
		return nil, err
	}
	for _, c := range a.Identities {
		c.Sequence = schema.SequenceByID(c.Sequence.ID) // with the changes of earlier commands
		change, err := binder.BindSequenceOptions(schema, ch.sql, c.Sequence, c.Options)
		if err != nil {
			return nil, err
		}
		if err := ch.resetSequence(ctx, tx, c.Sequence, change.Restart); err != nil {
			return nil, err
		}
		if schema, err = schema.AlterSequence(tx, c.Sequence, change.Sequence); err != nil {
			return nil, err
		}
	}
	return schema, nil
}
