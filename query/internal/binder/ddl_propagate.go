package binder

import (
	"cmp"
	"reflect"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/inheritance"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A ParentChange is a change of a table that its children must follow. For a new child, Old has only the columns.
type ParentChange struct {
	Old, New *catalog.Table
	// Commands are those of the ALTER TABLE. The children repeat those about a column, and derive the rest from the two definitions.
	Commands []*pgquery.Node
	Cascade  bool
}

// Adoption returns the change by which a table gets the constraints, indexes and triggers of a new parent.
func Adoption(parent *catalog.Table) ParentChange {
	return ParentChange{Old: &catalog.Table{Columns: parent.Columns}, New: parent}
}

// inheritedCommands are the commands of ALTER TABLE that children repeat.
var inheritedCommands = []pgquery.AlterTableType{
	pgquery.AlterTableType_AT_ColumnDefault, pgquery.AlterTableType_AT_DropNotNull, pgquery.AlterTableType_AT_SetNotNull,
	pgquery.AlterTableType_AT_AlterColumnType, pgquery.AlterTableType_AT_DropExpression,
}

// BindInherited returns what a change of a parent does to the child t. The schema has the new parent. The caller fills all new indexes.
func BindInherited(schema *catalog.Schema, sql string, t *catalog.Table, change ParentChange) (a *Alteration, err error) {
	a = &Alteration{Table: t.Copy()}
	h := &heir{ddlBinder: newDDLBinder(schema, sql), ParentChange: change, a: a, t: a.Table}
	if h.rewrite, err = h.newTableRewrite(t); err != nil {
		return nil, err
	}
	if err := refuseWhileMoving(t); err != nil {
		return nil, err
	}
	if err := inOrder(h.dropConstraints, h.followColumns, h.repeatCommands, h.addIndexes, h.addConstraints); err != nil {
		return nil, err
	}
	if err := cmp.Or(h.retypeDependents(h.t), h.revalidate(a)); err != nil {
		return nil, err
	}
	a.Rewrites, a.values, a.Disowned = h.rewrite.needed, h.rewrite.values, h.disowned
	return a, nil
}

// An heir applies a ParentChange to t, which is a.Table.
type heir struct {
	*ddlBinder
	ParentChange
	a *Alteration
	t *catalog.Table
}

// heirOfNew returns the heir for a table that is being created.
func (b *ddlBinder) heirOfNew(t, parent *catalog.Table) *heir {
	return &heir{ddlBinder: b, ParentChange: Adoption(parent), a: &Alteration{Table: t}, t: t}
}

// keepsIndex reports whether another version of a table has one of its inheritance.Indexes.
func keepsIndex(t *catalog.Table, x catalog.Index) bool {
	return t.IndexByID(x.ID) != nil || (x.ID == 0 && slices.Equal(t.Key, x.Columns))
}

// dropConstraints drops the checks, and from a partition the indexes, foreign keys and triggers, that the parent has lost.
func (h *heir) dropConstraints() error {
	t := h.t
	t.Checks = slices.DeleteFunc(t.Checks, func(c catalog.Check) bool {
		old, next := inheritance.Check(h.Old, c.Name), inheritance.Check(h.New, c.Name)
		return c.Inherited && old != nil && (inheritance.Count(h.schema, t, inheritance.Check, c.Name) == 0 || (next != nil && next.ID != old.ID))
	})
	if !h.Old.IsPartitioned() {
		return nil
	}
	t.Triggers = slices.DeleteFunc(t.Triggers, func(g catalog.Trigger) bool {
		return inheritance.Trigger(h.Old, g.Name) != nil && h.changesTrigger(g.Name)
	})
	for original, id := range inheritance.MatchForeignKeys(h.Old, t) {
		if own, i := foreignKeyByID(t, id), foreignKeyByID(h.New, original); i < 0 {
			t.ForeignKeys = slices.Delete(t.ForeignKeys, own, own+1)
		} else {
			t.ForeignKeys[own].Deferrable, t.ForeignKeys[own].Deferred = h.New.ForeignKeys[i].Deferrable, h.New.ForeignKeys[i].Deferred
		}
	}
	matches := inheritance.MatchIndexes(h.Old, t)
	for _, x := range inheritance.Indexes(h.Old) {
		if id, ok := matches[x.ID]; ok && !keepsIndex(h.New, x) {
			if err := h.dropKey(h.a, id, h.Cascade); err != nil {
				return err
			}
		}
	}
	return nil
}

func (h *heir) changesTrigger(name string) bool {
	return !reflect.DeepEqual(inheritance.Trigger(h.Old, name), inheritance.Trigger(h.New, name))
}

// followColumns drops and adds the columns that the parent has dropped and added.
func (h *heir) followColumns() (err error) {
	t := h.t
	for i, c := range h.Old.Columns {
		own, others := inheritance.Column(t, c.Name), inheritance.Count(h.schema, t, inheritance.Column, c.Name)
		if inheritance.Column(h.New, c.Name) != nil { // the statement may add it again
			others--
		}
		if err == nil && h.New.Columns[i].Dropped() && own != nil && own.Inherited && others == 0 {
			err = h.dropColumn(h.a, t.Column(c.Name), nil, h.Cascade)
		}
	}
	for _, c := range h.New.Columns[len(h.Old.Columns):] {
		switch own := inheritance.Column(t, c.Name); {
		case c.Hidden || err != nil:
		case c.Identity != "":
			return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot recursively add identity column to table that has child tables")
		case own == nil:
			yieldKeyName(t, c.Name)
			t.Columns = append(t.Columns, inheritedColumn(c))
			t.Dependencies = h.schema.DependenciesOf(t)
			err = h.noteAddedColumn(h.a)
		case !sameColumnType(own, &c):
			return sqlstate.New(sqlstate.DatatypeMismatch, "child table %q has different type for column %q", t.Name, c.Name)
		}
	}
	return err
}

func (h *heir) repeatCommands() (err error) {
	byPass := func(a, b *pgquery.Node) int {
		return cmp.Compare(passOf(a.GetAlterTableCmd()), passOf(b.GetAlterTableCmd()))
	}
	for _, n := range slices.SortedStableFunc(slices.Values(h.Commands), byPass) {
		if c := n.GetAlterTableCmd(); err == nil && slices.Contains(inheritedCommands, c.Subtype) {
			err = h.alterColumn(h.a, c)
		}
	}
	for i, c := range h.Old.Columns {
		if next := h.New.Columns[i]; err == nil && next.NotNull && !c.NotNull { // by a new primary key
			err = h.alterColumn(h.a, &pgquery.AlterTableCmd{Subtype: pgquery.AlterTableType_AT_SetNotNull, Name: next.Name})
		}
	}
	return err
}

// addIndexes gives a partition the new indexes of its parent, unless it has such indexes.
func (h *heir) addIndexes() (err error) {
	if !h.New.IsPartitioned() {
		return nil
	}
	matches := inheritance.MatchIndexes(h.New, h.t)
	for _, x := range inheritance.Indexes(h.New) {
		switch _, ok := matches[x.ID]; {
		case ok || keepsIndex(h.Old, x) || err != nil:
		case x.ID == 0:
			key := &pgquery.Constraint{Contype: pgquery.ConstrType_CONSTR_PRIMARY, Location: -1}
			for _, c := range x.Columns {
				key.Keys = append(key.Keys, pgquery.MakeStrNode(h.New.Columns[c].Name))
			}
			err = h.addPrimary(h.a, key)
		default:
			err = h.copyIndex(h.t, h.New, x)
		}
	}
	return err
}

// addConstraints adds the new checks of the parent, and to a partition its new foreign keys and row triggers.
func (h *heir) addConstraints() (err error) {
	t := h.t
	for _, c := range h.New.Checks {
		if err := h.addInheritedCheck(c); err != nil {
			return err
		}
	}
	t.Dependencies = h.schema.DependenciesOf(t)
	if !h.New.IsPartitioned() {
		return nil
	}
	if h.Old.ForeignKeysOff != h.New.ForeignKeysOff {
		t.ForeignKeysOff = h.New.ForeignKeysOff
	}
	matches := inheritance.MatchForeignKeys(h.New, t)
	for _, k := range h.New.ForeignKeys {
		if matches[k.ID] != 0 {
			continue
		}
		k = inheritance.ForeignKeyFor(h.New, t, k)
		if t.HasConstraint(k.Name) {
			k.Name = freeName(t.Name, t.Columns[k.Columns[0]].Name, "fkey", t.HasConstraint)
		}
		k.ID = t.AddConstraint()
		t.ForeignKeys, h.a.Validate = append(t.ForeignKeys, k), append(h.a.Validate, k.ID)
	}
	for _, g := range h.New.Triggers {
		switch {
		case !g.EachRow || !h.changesTrigger(g.Name):
		case t.Trigger(g.Name) >= 0:
			return sqlstate.New(sqlstate.DuplicateObject, "trigger %q for relation %q already exists", g.Name, t.Name)
		default:
			g.Columns, g.Comment = t.ColumnsOf(h.New, g.Columns), ""
			t.Triggers = append(t.Triggers, g)
		}
	}
	return nil
}

// addInheritedCheck adds a check of the parent or merges it with an equal one, and validates it if the parent's is valid.
func (h *heir) addInheritedCheck(c catalog.Check) error {
	t, isNew := h.t, !slices.ContainsFunc(h.Old.Checks, func(o catalog.Check) bool { return o.ID == c.ID })
	if c.NoInherit {
		return nil
	}
	if !t.HasConstraint(c.Name) {
		t.Checks = append(t.Checks, catalog.Check{ID: t.AddConstraint(), Name: c.Name, Condition: c.Condition, Unvalidated: true, Inherited: true})
	}
	own := inheritance.Check(t, c.Name)
	if own == nil || (isNew && !h.sameCheck(t, own, &c)) {
		return sqlstate.New(sqlstate.DuplicateObject, "constraint %q for relation %q already exists", c.Name, t.Name)
	}
	own.Inherited = own.Inherited || h.New.IsPartitioned()
	if own.Unvalidated && !c.Unvalidated {
		h.a.Validate = append(h.a.Validate, own.ID)
	}
	return nil
}
