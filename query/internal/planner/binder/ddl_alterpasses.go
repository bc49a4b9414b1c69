package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// An alterPass is a stage of ALTER TABLE. As in PostgreSQL, the commands run pass by pass, and only within a pass in the order of the
// statement. So a dropped default need not fit a new type, and a constraint can use a column or a key that the statement adds after it.
type alterPass byte

const (
	dropPass alterPass = iota
	retypePass
	addColumnPass
	notNullPass
	keyByIndexPass
	addKeyPass
	constraintPass // also SET DEFAULT and ADD GENERATED
	otherPass
	alterPasses
)

// An alterState is what the commands of one ALTER TABLE share.
type alterState struct {
	// rewrite computes the new rows. It is nil for a new table that follows its parent.
	rewrite *tableRewrite
	passes  [alterPasses][]func() error
	// reachesChildren is true for an ALTER TABLE without ONLY.
	reachesChildren bool
	// disowned are the IDs of the sequences to drop. passedKeys are the new keys that all partitions get.
	disowned   []uint32
	passedKeys []passedKey
}

// beginAlter prepares the binder for commands on a table.
func (b *ddlBinder) beginAlter(t *catalog.Table) error {
	rewrite, err := b.newTableRewrite(t)
	b.alterState = &alterState{rewrite: rewrite}
	return err
}

// dropsSequence reports whether the statement drops the sequence with a qualified name.
func (b *ddlBinder) dropsSequence(name string) bool {
	q := b.schema.Sequence(name)
	return q != nil && b.alterState != nil && slices.Contains(b.disowned, q.ID)
}

// passOf returns the pass of a command.
func passOf(c *pgquery.AlterTableCmd) alterPass {
	switch c.Subtype {
	case pgquery.AlterTableType_AT_DropColumn, pgquery.AlterTableType_AT_DropConstraint, pgquery.AlterTableType_AT_DropNotNull,
		pgquery.AlterTableType_AT_DropIdentity, pgquery.AlterTableType_AT_DropExpression:
		return dropPass
	case pgquery.AlterTableType_AT_ColumnDefault:
		if c.Def == nil {
			return dropPass
		}
		return constraintPass
	case pgquery.AlterTableType_AT_AlterColumnType:
		return retypePass
	case pgquery.AlterTableType_AT_AddColumn:
		return addColumnPass
	case pgquery.AlterTableType_AT_SetNotNull:
		return notNullPass
	case pgquery.AlterTableType_AT_AddIdentity:
		return constraintPass
	case pgquery.AlterTableType_AT_AddConstraint: // it goes on to its own pass, behind the constraints of new columns
		return notNullPass
	}
	return otherPass
}

// schedule adds a step to a pass that has not begun.
func (b *ddlBinder) schedule(pass alterPass, step func() error) {
	b.passes[pass] = append(b.passes[pass], step)
}

// scheduleConstraint schedules the addition of a constraint of any kind.
func (b *ddlBinder) scheduleConstraint(a *Alteration, c *pgquery.Constraint) {
	pass := addKeyPass
	switch {
	case c.Contype == pgquery.ConstrType_CONSTR_CHECK, c.Contype == pgquery.ConstrType_CONSTR_FOREIGN:
		pass = constraintPass
	case c.Indexname != "":
		pass = keyByIndexPass
	}
	b.schedule(pass, func() error { return b.alterAddConstraint(a, c) })
}

// runPasses runs the scheduled steps on a.Table.
func (b *ddlBinder) runPasses(a *Alteration) error {
	for pass := range alterPasses {
		a.pass = pass
		err := inOrder(b.passes[pass]...)
		if err == nil && pass == retypePass {
			err = b.retypeDependents(a.Table)
		}
		if err != nil {
			return err
		}
	}
	a.values, a.Disowned = b.rewrite.values, b.disowned
	return b.revalidate(a)
}

// inOrder runs steps until one fails.
func inOrder(steps ...func() error) (err error) {
	for i := 0; err == nil && i < len(steps); i++ {
		err = steps[i]()
	}
	return err
}
