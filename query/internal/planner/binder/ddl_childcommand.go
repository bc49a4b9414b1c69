package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A command on a parent records what each child must do, whether or not it changes the parent. A child runs that with the code of its own
// commands, and so records what its own children must do. This file has the commands for columns and checks, which all children inherit.

// A ChildCommand is the part of a command that each child of its table runs.
type ChildCommand struct {
	pass alterPass
	run  func(h *heir) error
}

// ChildCommands returns what the children of an altered table must do.
func ChildCommands(a *Alteration) []ChildCommand { return a.forChildren }

// passDown records a command for the children of the table, in the current pass.
//
//go:noinline
func (a *Alteration) passDown(c ChildCommand) {
	if a.Table.IsParent() {
		c.pass = a.pass
		a.forChildren = append(a.forChildren, c)
	}
}

// A ParentChange is what one child gets from a statement on a table above it.
type ParentChange struct {
	// Before is the schema with which the statement began.
	Before *catalog.Schema
	// Commands are those of all parents of the child.
	Commands []ChildCommand
	// Untouched are its parents that the statement does not reach.
	Untouched []*catalog.Table
	// NotOwner and NoTriggers are the errors for a command that needs the ownership of the child, or its privilege TRIGGER. Each is nil if
	// the role has that.
	NotOwner, NoTriggers error
}

// An heir runs a ParentChange on t, which is a.Table.
type heir struct {
	binder *ddlBinder
	ParentChange
	a *Alteration
	t *catalog.Table
	// repeated are the commands that it has run. One can come from several parents.
	repeated []*pgquery.AlterTableCmd
}

// BindInherited binds a change of its parents for the table t. The schema has their new definitions. The caller fills all new indexes.
func BindInherited(schema *catalog.Schema, sql string, t *catalog.Table, change ParentChange) (a *Alteration, err error) {
	if err := refuseWhileMoving(t); err != nil {
		return nil, err
	}
	a = &Alteration{Table: t.Copy(), isImposed: true}
	if parent := change.Before.PartitionParent(change.Before.Table(t.QualifiedName())); parent != nil {
		a.Table = inheritance.Linked(parent, a.Table)
	} else if t.IsPartition() { // it is being attached, and has no links yet
		a.Table.EditInheritance().Linked = true
	}
	h := &heir{binder: newDDLBinder(schema, sql), ParentChange: change, a: a, t: a.Table}
	if err := h.binder.beginAlter(t); err != nil {
		return nil, err
	}
	for _, c := range change.Commands {
		h.binder.schedule(c.pass, func() error { return c.run(h) })
	}
	if err := h.binder.runPasses(a); err != nil {
		return nil, err
	}
	a.Rewrites = h.binder.rewrite.needed
	return a, nil
}

// inheritInNew runs commands on a table that is being created.
func (b *ddlBinder) inheritInNew(t *catalog.Table, commands []ChildCommand) (err error) {
	b.alterState = new(alterState)
	h := &heir{binder: b, a: &Alteration{Table: t, isImposed: true}, t: t}
	for i := 0; err == nil && i < len(commands); i++ {
		err = commands[i].run(h)
	}
	return err
}

// refuseOnly returns an error if the statement has ONLY, and the table has children.
func (b *ddlBinder) refuseOnly(a *Alteration, code sqlstate.Code, text string) error {
	if !a.only || len(b.schema.Children(a.Table)) == 0 {
		return nil
	}
	return sqlstate.New(code, "%s", text).With("", "Do not specify the ONLY keyword.")
}

// refuseOnlyPartitioned is refuseOnly for dropping something that partitions cannot have without their parent.
func (b *ddlBinder) refuseOnlyPartitioned(a *Alteration, what string) error {
	if !a.Table.IsPartitioned() {
		return nil
	}
	return b.refuseOnly(a, sqlstate.InvalidTableDefinition, "cannot remove "+what+" from only the partitioned table when partitions exist")
}

// refuseInheritedColumn returns an error if the statement names a column that the table has from a parent.
func (b *ddlBinder) refuseInheritedColumn(a *Alteration, verb, name string) error {
	if a.isImposed || inheritance.Count(b.schema, a.Table, inheritance.Column, name) == 0 {
		return nil
	}
	return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot %s inherited column %q", verb, name)
}

// repeatBelow makes all descendants run a command of ALTER COLUMN, unless the statement has ONLY.
func (a *Alteration) repeatBelow(c *pgquery.AlterTableCmd) {
	if a.only {
		return
	}
	a.passDown(ChildCommand{run: func(h *heir) error {
		if h.NotOwner != nil || slices.Contains(h.repeated, c) {
			return h.NotOwner
		}
		h.repeated = append(h.repeated, c)
		hasColumn := func(parent *catalog.Table) bool { return inheritance.Column(parent, c.Name) != nil }
		if c.Subtype == pgquery.AlterTableType_AT_AlterColumnType && slices.ContainsFunc(h.Untouched, hasColumn) {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot alter inherited column %q of relation %q", c.Name, h.t.Name)
		}
		return h.binder.alter(h.a, c, nil)
	}})
}

// inheritColumn adds a new column of the parent, or merges it with the child's column of that name. The parent then shows that column's
// values, so it takes the child's owner even if nothing changes.
func inheritColumn(c catalog.Column) ChildCommand {
	return ChildCommand{run: func(h *heir) error {
		switch own := inheritance.Column(h.t, c.Name); {
		case c.Identity != "":
			return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot recursively add identity column to table that has child tables")
		case h.NotOwner != nil:
			return h.NotOwner
		case own != nil && !sameColumnType(own, &c):
			return sqlstate.New(sqlstate.DatatypeMismatch, "child table %q has different type for column %q", h.t.Name, c.Name)
		case own != nil:
			return nil
		case len(h.t.Columns) >= maxTableColumns:
			return errTooManyColumns()
		}
		yieldKeyName(h.t, c.Name)
		h.t.Columns = append(h.t.Columns, inheritedColumn(c))
		h.t.Dependencies = h.binder.schema.DependenciesOf(h.t)
		return h.binder.noteAddedColumn(h.a)
	}}
}

// keptByParent reports whether a parent still has something that it had before the statement. Something new of the same name does not count.
func (h *heir) keptByParent(keeps func(old, next *catalog.Table) bool) bool {
	return slices.ContainsFunc(h.binder.schema.Parents(h.t), func(next *catalog.Table) bool { return keeps(h.Before.Table(next.QualifiedName()), next) })
}

// dropInheritedColumn drops a column with the parent's, unless the child declares it or has it from another parent. After ONLY it becomes
// the child's own.
func dropInheritedColumn(name string, only, cascade bool) ChildCommand {
	keeps := func(old, next *catalog.Table) bool {
		return inheritance.Column(old, name) != nil && !next.Columns[old.Column(name)].Dropped()
	}
	return ChildCommand{run: func(h *heir) error {
		switch own := inheritance.Column(h.t, name); {
		case own == nil || !own.Inherited:
		case only:
			own.Inherited = false
		case h.keptByParent(keeps):
		case h.NotOwner != nil:
			return h.NotOwner
		default:
			return h.binder.dropColumn(h.a, h.t.Column(name), nil, cascade)
		}
		return nil
	}}
}

// inheritCheck adds a check of the parent, or merges it with an equal one of that name. validates says that the child's rows must satisfy it.
//
//go:noinline
func inheritCheck(c catalog.Check, validates bool) ChildCommand {
	return ChildCommand{run: func(h *heir) error {
		t := h.t
		switch kind, i := findConstraint(t, c.Name); {
		case h.NotOwner != nil:
			return h.NotOwner
		case !t.HasConstraint(c.Name):
		case kind != checkConstraint || !h.binder.sameCheck(t, &t.Checks[i], &c):
			return sqlstate.New(sqlstate.DuplicateObject, "constraint %q for relation %q already exists", c.Name, t.Name)
		default:
			t.Checks[i].Inherited = t.Checks[i].Inherited || t.IsPartition()
			return h.a.refuseCheckMerge(&t.Checks[i], false, validates)
		}
		own := catalog.Check{ID: t.AddConstraint(), Name: c.Name, Condition: c.Condition, Unvalidated: true, Inherited: true}
		t.Checks = append(t.Checks, own)
		t.Dependencies = h.binder.schema.DependenciesOf(t)
		if validates {
			h.a.Validate = append(h.a.Validate, own.ID)
		}
		h.a.passDown(inheritCheck(own, validates))
		return nil
	}}
}

// refuseCheckMerge returns an error if an existing check cannot also stand for a new one with the same name and condition.
func (a *Alteration) refuseCheckMerge(own *catalog.Check, noInherit, validates bool) error {
	var other string
	switch {
	case own.NoInherit:
		other = "non-inherited"
	case noInherit:
		other = "inherited"
	case validates && own.Unvalidated && !slices.Contains(a.Validate, own.ID):
		other = "NOT VALID"
	default:
		return nil
	}
	return sqlstate.New(sqlstate.InvalidObjectDefinition, "constraint %q conflicts with %s constraint on relation %q", own.Name, other, a.Table.Name)
}

// inheritsCheck reports whether a parent keeps a check.
func (h *heir) inheritsCheck(name string) bool {
	return h.keptByParent(func(old, next *catalog.Table) bool {
		before, after := inheritance.Check(old, name), inheritance.Check(next, name)
		return before != nil && after != nil && before.ID == after.ID
	})
}

// dropInheritedCheck is dropInheritedColumn for a check.
func dropInheritedCheck(name string, only bool) ChildCommand {
	return ChildCommand{run: func(h *heir) error {
		switch own := inheritance.Check(h.t, name); {
		case own == nil || !own.Inherited:
		case only:
			own.Inherited = false
		case h.inheritsCheck(name):
		case h.NotOwner != nil:
			return h.NotOwner
		default:
			h.a.dropConstraint(name)
		}
		return nil
	}}
}

// releaseCheck is for a check that the parent has lost with a column. A child that keeps the column keeps the check as its own.
func releaseCheck(name string) ChildCommand {
	return ChildCommand{run: func(h *heir) error {
		if own := inheritance.Check(h.t, name); own != nil && !h.inheritsCheck(name) {
			own.Inherited = false
		}
		return nil
	}}
}

// validateInheritedCheck validates a check of the child with the parent's.
func validateInheritedCheck(name string) ChildCommand {
	return ChildCommand{run: func(h *heir) error { return h.binder.validateConstraint(h.a, name) }}
}
